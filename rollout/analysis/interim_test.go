package analysis

import (
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/metrics"
	"github.com/weir-dev/weir/rollout/decide"
)

func TestInterimComparison(t *testing.T) {
	start := time.Date(2026, 1, 1, 0, 0, 0, 0, time.UTC)
	at := func(seconds int) time.Time { return start.Add(time.Duration(seconds) * time.Second) }
	stable := decide.Pod{Revision: "old", Available: true, AvailableAt: at(-3600)}
	updated := func(since int) decide.Pod {
		return decide.Pod{Revision: "new", Available: true, AvailableAt: at(since)}
	}
	starting := func(since int) decide.Pod { return decide.Pod{Revision: "new", Created: at(since)} }
	stopping := decide.Pod{Revision: "old", Created: at(-3600), Deleted: at(290), Terminating: true}

	type comparison struct {
		Stable, Canary, Metrics string
		Start                   time.Time
	}
	for name, tc := range map[string]struct {
		pods []decide.Pod
		want comparison
	}{
		"no updated pod serves": {[]decide.Pod{stable, stable, starting(10)}, comparison{}},
		"paused":                {[]decide.Pod{stable, updated(50), updated(20)}, comparison{"0", "12", "Ratio Latency Condition", at(50)}},
		"a pod stops":           {[]decide.Pod{stable, stopping, updated(20)}, comparison{}},
		"a pod starts":          {[]decide.Pod{stable, starting(270), updated(20)}, comparison{}},
		"a pod does not start":  {[]decide.Pod{stable, starting(30), updated(20)}, comparison{"0", "2", "Ratio Latency", at(90)}},
		"a pod is not created":  {[]decide.Pod{stable, {}, updated(20)}, comparison{"0", "2", "Ratio Latency", at(20)}},
		"no stable pod is left": {[]decide.Pod{starting(60), updated(50), updated(20)}, comparison{"12", "12", "Ratio", at(120)}},
		"pods are left over":    {[]decide.Pod{stable, stable, updated(-60)}, comparison{"01", "2", "Ratio Latency Condition", start}},
	} {
		rollout := &v1alpha1.Rollout{}
		rollout.Spec.WorkloadRef.Kind = v1alpha1.KindStatefulSet
		rollout.Status.Stable.Revision, rollout.Status.Canary.Revision = "old", "new"
		rollout.Status.Release.StartTime = new(metav1.NewTime(start))
		for i := range tc.pods {
			tc.pods[i].Name = string(rune('0' + i))
		}
		template := metrics.Template{Spec: v1alpha1.AnalysisTemplateSpec{Metrics: []v1alpha1.Metric{
			{Type: v1alpha1.MetricRatio}, {Type: v1alpha1.MetricLatency}, {Type: v1alpha1.MetricCondition},
		}}}

		var got comparison
		if r, ok := NewRequest(rollout, []metrics.Template{template}, Observation{StatefulPods: tc.pods, Now: at(300)}); ok {
			var types []string
			for _, m := range r.Templates[0].Spec.Metrics {
				types = append(types, string(m.Type))
			}
			got = comparison{strings.Join(r.StablePods, ""), strings.Join(r.CanaryPods, ""), strings.Join(types, " "), r.Start}
		}
		if diff := cmp.Diff(tc.want, got); diff != "" {
			t.Errorf("%s: -want, +got:\n%s", name, diff)
		}
	}
}
