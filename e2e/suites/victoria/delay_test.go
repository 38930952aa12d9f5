package victoria

import (
	"strings"
	"testing"
	"time"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/e2e/framework"
	"github.com/weir-dev/weir/e2e/framework/chart"
)

// TestDelay runs the manual's delay through the chart and the controller. The step's timeout is no longer than it.
func TestDelay(t *testing.T) {
	environment := newEnvironment(t)
	f, bad := deploy(t, environment, "late"), deploy(t, environment, "late-bad")
	example, err := framework.ManualBlock("analysis/metric-sources.md", "delay: ")
	f.Must(err)
	delay := strings.TrimSpace(strings.TrimPrefix(example, "delay: "))
	f.Must(chart.ApplyKind(t.Context(), f.Admin, "MetricSource", map[string]any{
		"metricSource": map[string]any{"create": true, "url": framework.PrometheusURL, "delay": delay},
	}))
	for _, shop := range []*framework.Fixture{f, bad} {
		analysis := shop.ErrorAnalysis()
		analysis.Timeout, analysis.OnTimeout = v1alpha1.Duration(delay), v1alpha1.OnTimeoutRollback
		shop.Manage(v1alpha1.RolloutSpec{Traffic: framework.RouteRefs(), Analysis: analysis, Steps: []v1alpha1.Step{framework.Weight(50)}})
	}
	bad.Push("v2", badVersion)
	f.Push("v2", nil)
	isWaiting := func(r *v1alpha1.Rollout) bool {
		return r.Status.Release.Stage == v1alpha1.StageProgressing && strings.Contains(r.Status.Analysis.Message, "after its delay")
	}
	f.Await("the wait for samples", isWaiting)
	f.Consistently("the step waits", 30*time.Second, isWaiting)
	awaitProof(f)
	awaitFailure(bad, 1)
}
