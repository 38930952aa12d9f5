package monitoring

import (
	"path/filepath"
	"testing"
)

// TestAlerts has Prometheus' own tool tell which alerts of the chart fire when.
func TestAlerts(t *testing.T) {
	cases, err := filepath.Abs("alerts.test.yaml")
	if err != nil {
		t.Fatal(err)
	}
	// With these tags most of it is compiled for the sandbox, too.
	out, err := run(t.Context(), "", "run", "-C", "../../sandbox/prometheus", "-tags", "remove_all_sd,enable_kubernetes_sd",
		"github.com/prometheus/prometheus/cmd/promtool", "test", "rules", cases)
	if err != nil {
		t.Errorf("%s%v", out, err)
	}
}
