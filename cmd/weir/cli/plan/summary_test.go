package plan

import (
	"strings"
	"testing"
	"time"

	"k8s.io/apimachinery/pkg/util/intstr"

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

func TestProbesCostEachPod(t *testing.T) {
	lasts := func(pods int32, m v1alpha1.Metric, list ...metrics.Probe) time.Duration {
		r := rollout(func(s *v1alpha1.RolloutSpec) {
			s.Steps[0].Replicas = new(intstr.FromInt32(pods))
			s.Analysis.Timeout = "30m" // The step waits for its Pass.
		})
		templates := []metrics.Template{{Spec: v1alpha1.AnalysisTemplateSpec{Metrics: []v1alpha1.Metric{m}}}}
		p := newPlanner(r, templates, Service{Rate: 8, Baseline: DefaultBaseline, Replicas: 6, Scrape: DefaultScrape, Probes: list})
		p.skipsMetrics = true
		plan, err := p.plan(t.Context())
		if err != nil {
			t.Fatal(err)
		}
		return plan.Steps[0].Lasts.Duration
	}
	list := []metrics.Probe{{Path: "/metrics"}, {Path: "/healthz", Period: 10 * time.Second}}
	own := errorRate("")
	if none, few, many := lasts(6, own), lasts(2, own, list...), lasts(6, own, list...); none >= few || few >= many {
		t.Errorf("the step takes %s without probes, %s with those of 2 pods, and %s with those of 6", none, few, many)
	}
	signal := v1alpha1.Metric{Name: "errors", Type: v1alpha1.MetricRatio, Ratio: &v1alpha1.RatioMetric{Signal: v1alpha1.SignalRequestErrors}}
	if got, want := lasts(6, signal, list...), lasts(6, signal); got != want {
		t.Errorf("a gateway sees no probes, but the step takes %s instead of %s", got, want)
	}
}

func TestWarmUpStepLastsTwoScrapes(t *testing.T) {
	r := rollout(func(s *v1alpha1.RolloutSpec) { s.Steps, _ = steps.Fit(s, 2, 5) })
	templates := []metrics.Template{{Spec: v1alpha1.AnalysisTemplateSpec{Metrics: []v1alpha1.Metric{errorRate("")}}}}
	for scrape, want := range map[time.Duration]time.Duration{DefaultScrape: time.Minute, time.Minute: 2 * time.Minute} {
		p := newPlanner(r, templates, Service{Rate: 5, Baseline: DefaultBaseline, Replicas: 2, Scrape: scrape})
		p.skipsMetrics = true
		if got, err := p.plan(t.Context()); err != nil || got.Steps[0].Lasts.Duration != want {
			t.Errorf("with a scrape every %s: got %+v and %v, want a first step of %s", scrape, got, err, want)
		}
	}
}

// TestQuietServices plans the steps that init prints for a service with a few requests a minute.
func TestQuietServices(t *testing.T) {
	lasts := func(perMinute float64) time.Duration {
		r := rollout(func(s *v1alpha1.RolloutSpec) {
			s.WorkloadRef.Name = "web"
			s.Steps = []v1alpha1.Step{{Weight: new(intstr.FromInt32(50))}, {Weight: new(intstr.FromInt32(100)), Gates: &v1alpha1.Gates{Hold: "5m"}}}
		})
		templates := []metrics.Template{{Spec: v1alpha1.AnalysisTemplateSpec{Metrics: []v1alpha1.Metric{errorRate("")}}}}
		p := newPlanner(r, templates, Service{Rate: perMinute / 60, Baseline: DefaultBaseline, Replicas: 2, Scrape: DefaultScrape})
		p.skipsMetrics = true

		plan, err := p.plan(t.Context())
		if err != nil {
			t.Fatal(err)
		}
		if end := plan.Steps[0].End; end != EndPassed && end != EndUnproven {
			t.Fatalf("at %g requests a minute, the first step ends as %s", perMinute, end)
		}

		return plan.Lasts.Duration
	}

	if got := lasts(0.05); got > 11*time.Minute {
		t.Errorf("a service without users takes %s, want 10m", got)
	}
	if got := lasts(0.2); got < 100*time.Minute {
		t.Errorf("a service whose tenth user comes after 100 minutes takes %s", got)
	}

	shortest := 30 * time.Minute
	for _, perMinute := range []float64{1, 2, 3, 4, 6, 9, 12, 30} {
		got := lasts(perMinute)
		t.Logf("%g requests a minute: %s", perMinute, got)
		if got > 30*time.Minute || got > shortest*8/5 {
			t.Errorf("%g requests a minute take %s, and fewer took %s", perMinute, got, shortest)
		}
		shortest = min(shortest, got)
	}
}
