package evaluate

import (
	"math"
	"strings"
	"testing"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/metrics"
)

// TestOutlierPod checks that a version is judged by its other pods if one of several pods is slightly worse.
func TestOutlierPod(t *testing.T) {
	for name, tc := range map[string]struct {
		reason string
		shares []float64
		metric v1alpha1.Metric
		want   v1alpha1.VerdictValue
	}{
		"One":       {reason: "one of three pods has ten times the errors", shares: []float64{0.001, 0.02, 0.001}, metric: errorRate(""), want: pass},
		"Two":       {reason: "errors in two of three pods count against the version", shares: []float64{0.02, 0.02, 0.001}, metric: errorRate(""), want: fail},
		"All":       {reason: "errors in all pods count against the version", shares: []float64{0.02, 0.02, 0.02}, metric: errorRate(""), want: fail},
		"Only":      {reason: "a single pod cannot be identified as an outlier", shares: []float64{0.02}, metric: errorRate(""), want: fail},
		"Grossly":   {reason: "a pod that fails a tenth of its requests may reveal a fault that affects only some pods", shares: []float64{0.001, 0.1, 0.001}, metric: errorRate(""), want: fail},
		"OfCrashes": {reason: "a pod with many crashes may reveal a fault that affects only some pods", shares: []float64{0.001, 0.05, 0.001}, metric: crashes(), want: fail},
	} {
		t.Run(name, func(t *testing.T) {
			pods := fleet(9, -4000, 30, 0.001)
			for i, share := range tc.shares {
				pods = append(pods, steady("canary-"+string(rune('1'+i)), 0, 30, share))
			}
			f := fixture{scrape: 15, pods: pods}
			e := f.evaluator()
			var got metrics.Verdict
			for at := 60.0; at <= 1500 && got.Value != fail; at += 60 {
				var err error
				if got, err = e.Evaluate(t.Context(), f.request(at, template(tc.metric))); err != nil {
					t.Fatal(err)
				}
			}
			if needsSecondPod := name == "Only"; got.Lone != needsSecondPod {
				t.Errorf("%s: a second pod is needed: %t, want %t", tc.reason, got.Lone, needsSecondPod)
			}
			if got.Value != tc.want || tc.want == pass && !strings.Contains(got.Message+got.Metrics[0].Message, "Pod canary-2 is worse than the others and is left out") {
				t.Errorf("%s: got %s %q, want %s", tc.reason, got.Value, got.Metrics[0].Message, tc.want)
			}
		})
	}
}

// TestSecondPod checks that a second pod confirms a bad version, and clears a good version whose first
// pod is on a bad node. It logs the time until the confirmation.
func TestSecondPod(t *testing.T) {
	const starts, rate = 30.0, 20.0 // The second pod's startup time in seconds, and the combined requests per second.
	for name, tc := range map[string]struct {
		first, second float64
		bad           bool
	}{
		"0.5 %": {0.005, 0.005, true}, "1 %": {0.01, 0.01, true}, "2 %": {0.02, 0.02, true}, "BadNode": {0.02, 0.001, false},
	} {
		t.Run(name, func(t *testing.T) {
			pods := fleet(9, -4000, rate, 0.001)
			one := fixture{scrape: 15, pods: append(pods, steady("canary-1", 0, rate, tc.first))}
			alone, verdict := failure(t, &one, 3600)
			if !verdict.Lone {
				t.Fatalf("after %v s the verdict on one pod is %+v, which a second one could not change", alone, verdict)
			}
			join := alone + starts
			halved := steady("canary-1", 0, rate, tc.first)
			served := halved.served
			halved.served = func(at float64) float64 { return served(min(at, join)) + math.Floor(max(0, at-join)*rate/2) }
			halved.failed = func(at float64) float64 { return math.Floor(halved.served(at) * tc.first) }
			two := fixture{scrape: 15, pods: append(pods, halved, steady("canary-2", join, rate/2, tc.second))}
			both := 0.0
			for e, at := two.evaluator(), join; at < join+1800 && both == 0; at += 15 {
				got, err := e.Evaluate(t.Context(), two.request(at, template(errorRate(""))))
				switch {
				case err != nil:
					t.Fatal(err)
				case got.Value == fail && !got.Lone:
					both = at
				case got.Value != fail && (tc.bad || at == join), got.Value != pass && at > join+1200:
					t.Fatalf("%v s after the second pod came, the verdict is %s: %s", at-join, got.Value, got.Message)
				}
			}
			if (both > 0) != tc.bad {
				t.Errorf("with two pods the failure is found after %v s", both)
			}
			t.Logf("one pod fails after %v s, two after %v s", alone, both)
		})
	}
}

// TestStalled checks that a second pod is requested if the only pod is too bad to pass and too good to fail.
func TestStalled(t *testing.T) {
	for name, tc := range map[string]struct {
		share, at float64
		pods      int
		want      bool
	}{
		"Stalled": {0.02, 900, 1, true}, "TooEarly": {0.02, 200, 1, false}, "Good": {0.01, 900, 1, false}, "TwoPods": {0.02, 900, 2, false},
	} {
		f := fixture{scrape: 15, pods: fleet(2, -4000, 50, 0.01)}
		for i := range tc.pods {
			f.pods = append(f.pods, steady("canary-"+string(rune('1'+i)), 0, 10, 1.1*tc.share))
		}
		got, err := f.evaluator().Evaluate(t.Context(), f.request(tc.at, template(errorRate(""))))
		if err != nil || got.Value == fail || got.Lone != tc.want {
			t.Errorf("%s: got %s %q, single pod %t, error %v", name, got.Value, got.Message, got.Lone, err)
		}
	}
}

// TestSlowOutlierPod checks outlier handling for a slow node that moves 20% of a pod's requests past the median.
func TestSlowOutlierPod(t *testing.T) {
	buckets := func(fast, medium, slow float64) []metrics.Bucket {
		return []metrics.Bucket{{Upper: 0.05, Count: fast}, {Upper: 0.25, Count: medium}, {Upper: 1, Count: slow}}
	}
	usual, slow := buckets(0.5, 0.49, 0.01), buckets(0.3, 0.67, 0.03)
	metric := v1alpha1.Metric{Name: "latency", Type: v1alpha1.MetricLatency, Latency: &v1alpha1.LatencyMetric{Histogram: "request_seconds"}}
	for name, tc := range map[string]struct {
		canary [][]metrics.Bucket
		want   v1alpha1.VerdictValue
	}{
		"Only": {[][]metrics.Bucket{slow}, fail}, "One": {[][]metrics.Bucket{slow, usual}, pass}, "Both": {[][]metrics.Bucket{slow, slow}, fail},
	} {
		f := fixture{scrape: 15, pods: fleet(9, -4000, 30, 0)}
		for i := range f.pods {
			f.pods[i].times = usual
		}
		for i, times := range tc.canary {
			p := steady("canary-"+string(rune('1'+i)), 0, 30, 0)
			p.times = times
			f.pods = append(f.pods, p)
		}
		got, err := f.evaluator().Evaluate(t.Context(), f.request(900, template(metric)))
		if err != nil || got.Value != tc.want || got.Lone != (name == "Only") {
			t.Errorf("%s: got %s %q, single pod %t, error %v", name, got.Value, got.Message, got.Lone, err)
		}
	}
}

// TestOnlyPodBreaks checks that no second pod is needed if the only pod starts failing 20% of its
// requests after a healthy hour.
func TestOnlyPodBreaks(t *testing.T) {
	late := steady("canary-1", 0, 20, 0.001)
	late.failed = func(at float64) float64 { return math.Floor(late.served(at)*0.001 + 0.2*20*max(0, at-3600)) }
	f := fixture{scrape: 15, pods: append(fleet(9, -4000, 20, 0.001), late)}
	if at, verdict := failure(t, &f, 4200, 3600); at == 0 || verdict.Lone {
		t.Errorf("after %v s the verdict is %s, and a second pod is needed: %t", at, verdict.Value, verdict.Lone)
	}
}

// failure evaluates every 15 seconds and returns the time of the first failure, or 0. from overrides the
// start time.
func failure(t *testing.T, f *fixture, until float64, from ...float64) (float64, metrics.Verdict) {
	t.Helper()
	e := f.evaluator()
	for at := append(from, 60)[0]; at <= until; at += 15 {
		got, err := e.Evaluate(t.Context(), f.request(at, template(errorRate(""))))
		if err != nil {
			t.Fatal(err)
		}
		if got.Value == fail {
			return at, got
		}
	}
	return 0, metrics.Verdict{}
}
