package analysis

import (
	"strings"
	"testing"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/e2e/framework"
	"github.com/weir-dev/weir/e2e/framework/chart"
	"github.com/weir-dev/weir/e2e/sandbox/load"
)

// TestGatewaySignals checks that a gateway's counters roll back a version that hangs, once the
// MetricSource describes them.
func TestGatewaySignals(t *testing.T) {
	t.Parallel()
	f := environment.NewFixture(t, "gateway-signals")
	f.Timeout = timeout
	f.Deploy(framework.ShopOptions{Replicas: 2})
	f.LoadGateway(40)
	source := &v1alpha1.MetricSource{ObjectMeta: metav1.ObjectMeta{Name: f.Namespace}, Spec: v1alpha1.MetricSourceSpec{
		Type: "Prometheus", Prometheus: &v1alpha1.PrometheusSource{URL: framework.PrometheusURL, NamespaceIsolation: &v1alpha1.NamespaceIsolation{}},
	}}
	f.Create(source)
	f.Must(chart.ApplyKind(t.Context(), f.Admin, "ClusterAnalysisTemplate", map[string]any{
		"analysisTemplates": map[string]any{"goldenSignals": map[string]any{"create": true, "metricSourceName": source.Name}},
	}))
	f.Must(f.CreateRolloutOnly(t.Context(), v1alpha1.RolloutSpec{Traffic: framework.RouteRefs(), Steps: holdAt(25), Analysis: framework.GoldenSignals()}))
	f.Await("the missing field", func(r *v1alpha1.Rollout) bool {
		return strings.Contains(framework.Message(r), "requestsByService.failed")
	})

	f.Must(framework.Edit(t.Context(), f.Admin, source, func(s *v1alpha1.MetricSource) { s.Spec.Prometheus.RequestsByService = framework.GatewayRequests() }))
	f.Await("the Rollout to be stable", framework.InState(v1alpha1.ReasonStable))
	f.Sample(baselinePeriod)
	f.Push("v2", map[string]string{"LATENCY": "1m"})
	f.AwaitRollbackBySignal(1)
}

// TestShareByPods checks that, with the chart's MetricSource, a step of 5% waits while its canary gets 80%.
func TestShareByPods(t *testing.T) {
	t.Parallel()
	f := open(t, "share", 20, "0", []v1alpha1.Step{framework.Weight(5), framework.Weight(100)}, errorRate("1%"))
	release(f, nil)
	canary := f.PodsOf(f.Await("the first step", framework.AtStep(0)).Status.Canary.Revision)[0]
	f.LoadProxy("direct", canary.Status.PodIP+":8080", f.Host(), load.HTTP, 80)
	r := f.Await("the wait for the share", func(r *v1alpha1.Rollout) bool {
		return strings.Contains(r.Status.WaitingFor, "measured share") || r.Status.Release.StepIndex > 0
	})
	if r.Status.Release.StepIndex > 0 {
		framework.Unsafe(t, "the step has passed with %+v", r.Status.Exposure)
	}
	f.Abort()
}
