package victoria

import (
	"context"
	"strings"
	"testing"
	"time"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/e2e/framework"
	"github.com/weir-dev/weir/e2e/framework/chart"
)

// TestDelay runs the manual's delay through the chart and the controller. The step's timeout is no longer than it.
func TestDelay(t *testing.T) {
	f := deploy(t, newEnvironment(t), "late")
	setDelay := func(delay string) {
		f.Must(chart.ApplyKind(context.WithoutCancel(t.Context()), f.Admin, "MetricSource", map[string]any{
			"metricSource": map[string]any{"create": true, "url": framework.PrometheusURL, "delay": delay},
		}))
	}
	example, err := framework.ManualBlock("analysis/metric-sources.md", "delay: ")
	f.Must(err)
	delay := strings.TrimSpace(strings.TrimPrefix(example, "delay: "))
	setDelay(delay)
	defer setDelay("")
	analysis := f.ErrorAnalysis()
	analysis.Timeout, analysis.OnTimeout = v1alpha1.Duration(delay), v1alpha1.OnTimeoutRollback
	f.Manage(v1alpha1.RolloutSpec{Traffic: framework.RouteRefs(), Analysis: analysis, Steps: []v1alpha1.Step{framework.Weight(50)}})
	f.Push("v2", nil)
	isWaiting := func(r *v1alpha1.Rollout) bool {
		return r.Status.Release.Stage == v1alpha1.StageProgressing && strings.Contains(r.Status.Analysis.Message, "after its delay")
	}
	f.Await("the wait for samples", isWaiting)
	f.Consistently("the step waits", 30*time.Second, isWaiting)
	promoteThenRollBack(f)
}
