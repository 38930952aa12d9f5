package curves

import (
	"context"
	"math"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/metrics"
	"github.com/weir-dev/weir/metrics/evaluate"
)

// durations is a source of histograms with 1,000 events per scrape. The canary has a few more slow events.
type durations struct {
	scraped
	// perSecond is the number of the histogram's units in a second.
	perSecond float64
}

func (d *durations) Histograms(_ context.Context, _ v1alpha1.Selector, owners metrics.Owners, start, end time.Time) (all []metrics.Histogram, _ error) {
	const interval = 15 * time.Second
	bounds := []float64{0, 0.01, 0.025, 0.0625, 0.25, 1, 2.5}
	if owners.Workload != "" {
		owners.Names = []string{"stable"}
	}
	for _, pod := range owners.Names {
		h := metrics.Histogram{Owner: pod, Labels: map[string]string{"pod": pod}}
		counts := map[string][]float64{"stable": {500, 300, 150, 40, 8, 2}, "canary": {490, 300, 150, 40, 18, 2}}[pod]
		for at := start.Truncate(interval).Add(interval); !at.After(end); at = at.Add(interval) {
			scrapes := float64(at.Sub(d.scraped[pod][0]) / interval)
			sample := metrics.Distribution{Time: at, Count: 1000 * scrapes}
			for i, count := range counts {
				sample.Buckets = append(sample.Buckets, metrics.Bucket{Lower: bounds[i] * d.perSecond, Upper: bounds[i+1] * d.perSecond, Count: count * scrapes})
			}
			if scrapes > 0 {
				h.Samples = append(h.Samples, sample)
			}
		}
		if len(h.Samples) > 0 {
			all = append(all, h)
		}
	}
	return all, nil
}

func latencyRelease(histogram v1alpha1.Selector, perSecond float64) (*Reader, metrics.Request) {
	start := time.Date(2026, 3, 4, 12, 0, 0, 0, time.UTC)
	now := start.Add(10 * time.Minute)
	source := &durations{scraped{"stable": {start.Add(-time.Hour), now}, "canary": {start, now}}, perSecond}
	return NewReader(Options{Prometheus: &Prometheus{Source: source}}), metrics.Request{
		Namespace: "shop", Workload: "web", Start: start, StepStart: start, Now: now, StablePods: []string{"stable"}, CanaryPods: []string{"canary"},
		Templates: []metrics.Template{{Spec: v1alpha1.AnalysisTemplateSpec{Metrics: []v1alpha1.Metric{{
			Name: "latency", Type: v1alpha1.MetricLatency, Latency: &v1alpha1.LatencyMetric{Histogram: histogram, Tolerance: &v1alpha1.Tolerance{Absolute: "5ms"}},
		}}}}},
	}
}

// TestThreshold checks that a plot counts the events beyond the threshold that the status names.
func TestThreshold(t *testing.T) {
	for histogram, perSecond := range map[v1alpha1.Selector]float64{"duration_seconds": 1, "duration_milliseconds": 1000} {
		r, request := latencyRelease(histogram, perSecond)
		plot := func(threshold string) evaluate.Curve {
			curves, err := r.evaluator.CurvesAt(t.Context(), request, evaluate.Thresholds([]v1alpha1.MetricStatus{{Name: "latency", Threshold: threshold}}))
			if err != nil || curves[0].Missing != "" {
				t.Fatalf("got %+v and error %v", curves, err)
			}
			return curves[0]
		}
		rounded := map[float64]string{1: "63ms", 1000: "62.5ms"}[perSecond]
		for what, want := range map[string][2]float64{
			"slower than 15ms, stable slower than 10ms": {0.21, 0.5}, "slower than 25ms": {0.21, 0.2}, "slower than " + rounded: {0.06, 0.05}, "slower than 250ms": {0.02, 0.01},
		} {
			c := plot(strings.TrimSuffix(strings.Fields(what)[2], ","))
			w := c.Windows[len(c.Windows)/2]
			if off := math.Hypot(w.Canary.Bad/w.Canary.Total-want[0], w.Stable.Bad/w.Stable.Total-want[1]); c.What != what || math.IsNaN(off) || off > 1e-6 {
				t.Errorf("%s: got %q with %+v, want %q with shares %v", histogram, c.What, w, what, want)
			}
		}
		if got := plot("77ms").What; !strings.Contains(got, "cannot plot the verdict's threshold, 77ms") {
			t.Errorf("%s: without such a bucket, the caption is %q", histogram, got)
		}
	}
}

// TestThresholdOfVerdict checks that the evaluator's own threshold is understood.
func TestThresholdOfVerdict(t *testing.T) {
	r, request := latencyRelease("duration_seconds", 1)
	verdict, err := r.evaluator.Evaluate(t.Context(), request)
	if err != nil {
		t.Fatal(err)
	}
	want, err := r.evaluator.Curves(t.Context(), request)
	if err != nil {
		t.Fatal(err)
	}
	named := evaluate.Thresholds(verdict.Metrics)
	got, err := r.evaluator.CurvesAt(t.Context(), request, named)
	if diff := cmp.Diff(want, got); err != nil || diff != "" || len(named) != 1 {
		t.Errorf("for %+v, got error %v and -want, +got:\n%s", verdict.Metrics, err, diff)
	}
}
