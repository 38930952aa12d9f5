package plan

import (
	"strings"
	"testing"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/metrics"
	"github.com/weir-dev/weir/rollout/steps"
)

func TestSummary(t *testing.T) {
	templates := []metrics.Template{{Spec: v1alpha1.AnalysisTemplateSpec{Metrics: []v1alpha1.Metric{errorRate("")}}}}
	for rate, want := range map[float64]string{100: "can find errors from about 0.", 0.001: "cannot detect errors"} {
		service := Service{Rate: rate, Baseline: DefaultBaseline, Replicas: 10}
		lasts := "takes about " + About(planned(t, rollout(nil), service, errorRate("")).Lasts.Duration)
		got, passes, err := Summary(t.Context(), rollout(nil), templates, service)
		if err != nil || !passes || !strings.Contains(got, lasts) || !strings.Contains(got, want) {
			t.Errorf("got %q, %t, %v, want %q and %q", got, passes, err, lasts, want)
		}
	}
}

func TestSummaryOfWorker(t *testing.T) {
	r := rollout(func(s *v1alpha1.RolloutSpec) {
		s.Traffic = nil
		s.Steps, _ = steps.ForWorker(s, 2)
	})
	for _, counters := range []*v1alpha1.CountersMetric{nil, {Work: []v1alpha1.Selector{"jobs_total"}}} {
		templates := []metrics.Template{{Spec: v1alpha1.AnalysisTemplateSpec{Metrics: []v1alpha1.Metric{{Name: "counters", Type: v1alpha1.MetricCounters, Counters: counters}}}}}
		got, passes, err := Summary(t.Context(), r, templates, Service{Replicas: 2})
		if err != nil || !passes || !strings.Contains(got, "about 7m,") || !strings.Contains(got, "a counter of errors") {
			t.Errorf("%v: got %q, %t, %v", counters, got, passes, err)
		}
	}
}

func TestShareWithoutTraffic(t *testing.T) {
	p := planned(t, rollout(func(s *v1alpha1.RolloutSpec) { s.Traffic = nil }), Service{Rate: 110})
	if got := p.Steps[0].RequestsPerSecond; got != 10 {
		t.Errorf("one pod of eleven gets %g of 110 requests", got)
	}
}

func TestShareOfSharedService(t *testing.T) {
	p := planned(t, rollout(func(s *v1alpha1.RolloutSpec) { s.Traffic.OtherCallers = v1alpha1.OtherCallersShared }), Service{Rate: 110})
	if got := p.Steps[0].RequestsPerSecond; got != 27.5 {
		t.Errorf("got %g of 110 requests, want 11 by the route and 16.5 for two of twelve pods", got)
	}
}
