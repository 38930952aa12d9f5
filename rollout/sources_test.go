package rollout

import (
	"testing"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/metrics"
)

func TestDownSource(t *testing.T) {
	source := func(name, reason string) *v1alpha1.MetricSource {
		s := &v1alpha1.MetricSource{ObjectMeta: metav1.ObjectMeta{Name: name}}
		if reason != "" {
			s.Status.Conditions = []metav1.Condition{{Type: v1alpha1.ConditionReady, Reason: reason}}
		}
		return s
	}
	using := func(source string, m v1alpha1.Metric) metrics.Template {
		return metrics.Template{Spec: v1alpha1.AnalysisTemplateSpec{MetricSourceName: source, Metrics: []v1alpha1.Metric{m}}}
	}
	for name, tc := range map[string]struct {
		second metrics.Template
		want   string
	}{
		"Required":  {using("down", v1alpha1.Metric{}), "down"},
		"Guardrail": {using("down", v1alpha1.Metric{Role: v1alpha1.RoleGuardrail}), "down"},
		"Counters":  {using("down", v1alpha1.Metric{Type: v1alpha1.MetricCounters}), "down"},
		"Advisory":  {using("down", v1alpha1.Metric{Role: v1alpha1.RoleAdvisory}), ""},
		"OnlyLeaks": {using("down", v1alpha1.Metric{Gauge: &v1alpha1.GaugeMetric{Limit: "limit"}}), ""},
		"NotProbed": {using("new", v1alpha1.Metric{}), ""},
	} {
		t.Run(name, func(t *testing.T) {
			s := newFleetFixture(t, newRollout(progressing), source("up", "Answering"), source("down", "Unreachable"), source("new", ""))
			s.templates = []metrics.Template{using("up", v1alpha1.Metric{}), tc.second}
			if got := s.lastInput().DownSource.Name; got != tc.want {
				t.Errorf("the source that is down is %q, want %q", got, tc.want)
			}
		})
	}
}
