package monitoring

import (
	"os"
	"path/filepath"
	"testing"

	"sigs.k8s.io/yaml"

	"github.com/weir-dev/weir/e2e/framework"
)

// TestAlerts tests the chart's alerting rules, and the manual's, with promtool.
func TestAlerts(t *testing.T) {
	cases, err := filepath.Abs("alerts.test.yaml")
	if err != nil {
		t.Fatal(err)
	}
	// These build tags let promtool reuse most of the sandbox's build cache.
	out, err := run(t.Context(), "", "run", "-C", "../../sandbox/prometheus", "-tags", "remove_all_sd,enable_kubernetes_sd",
		"github.com/prometheus/prometheus/cmd/promtool", "test", "rules", cases, statefulSetCases(t))
	if err != nil {
		t.Errorf("%s%v", out, err)
	}
}

// statefulSetCases copies the cases for held StatefulSets next to their rules, and returns the path.
func statefulSetCases(t *testing.T) string {
	t.Helper()
	must := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	block, err := framework.ManualBlock("operate/alerts.md", "kube-state-metrics:")
	must(err)
	var values struct{ AdditionalPrometheusRulesMap map[string]any }
	must(yaml.Unmarshal([]byte(block), &values))
	rules, err := yaml.Marshal(values.AdditionalPrometheusRulesMap["weir-statefulsets"])
	must(err)
	const cases = "statefulsets.test.yaml"
	dir := t.TempDir()
	must(os.WriteFile(filepath.Join(dir, "manual.yaml"), rules, 0o600))
	for _, path := range []string{cases, "../../../charts/weir/files/alerts.yaml"} {
		text, err := os.ReadFile(path)
		must(err)
		must(os.WriteFile(filepath.Join(dir, filepath.Base(path)), text, 0o600))
	}
	return filepath.Join(dir, cases)
}
