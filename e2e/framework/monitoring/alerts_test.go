package monitoring

import (
	"path/filepath"
	"testing"
)

// TestAlerts tests the chart's alerting rules with promtool.
func TestAlerts(t *testing.T) {
	cases, err := filepath.Abs("alerts.test.yaml")
	if err != nil {
		t.Fatal(err)
	}
	// These build tags let promtool reuse most of the sandbox's build cache.
	out, err := run(t.Context(), "", "run", "-C", "../../sandbox/prometheus", "-tags", "remove_all_sd,enable_kubernetes_sd",
		"github.com/prometheus/prometheus/cmd/promtool", "test", "rules", cases)
	if err != nil {
		t.Errorf("%s%v", out, err)
	}
}
