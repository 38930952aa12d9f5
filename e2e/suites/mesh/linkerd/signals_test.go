package linkerd

import (
	"testing"
	"time"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/e2e/framework"
	"github.com/weir-dev/weir/e2e/framework/chart"
)

// TestGoldenSignals checks that the proxies' metrics roll back a bad version, and that a good version is
// promoted and then watched.
func TestGoldenSignals(t *testing.T) {
	t.Parallel()
	m := open(t, "signals", oneRoute)
	m.Manage(v1alpha1.RolloutSpec{
		Traffic:  m.byProfile(),
		Steps:    []v1alpha1.Step{framework.Weight(20), framework.Weight(100)},
		Analysis: framework.GoldenSignals(),
	})
	m.Push("v2", map[string]string{"ERROR_RATE": "0.05"})
	m.AwaitRollbackBySignal(1)
	m.PromoteAndBreak("v3", 2)
}

// TestHungRequests checks that the chart's default template rolls back a version whose callers give up,
// which leaves no response in the proxies' metrics. The proxies also give the measured share.
func TestHungRequests(t *testing.T) {
	t.Parallel()
	m := open(t, "hung", oneRoute)
	m.Timeout = 4 * time.Minute
	m.Must(chart.ApplyKind(t.Context(), m.Admin, "ClusterAnalysisTemplate", map[string]any{
		"analysisTemplates": map[string]any{"goldenSignals": map[string]any{"create": true, "name": "defaults"}},
	}))
	analysis := framework.GoldenSignals()
	analysis.TemplateRefs[0].Name = "defaults"
	m.Manage(v1alpha1.RolloutSpec{Traffic: m.byProfile(), Steps: []v1alpha1.Step{framework.Weight(25), framework.Weight(100)}, Analysis: analysis})
	m.Sample(15 * time.Second)
	m.Push("v2", map[string]string{"LATENCY": "1m"})
	m.Await("the measured share", func(r *v1alpha1.Rollout) bool { return r.Status.Exposure.MeasuredRequests > 0 })
	m.AwaitRollbackBySignal(1)
}
