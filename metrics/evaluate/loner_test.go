package evaluate

import (
	"math"
	"strings"
	"testing"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/metrics"
)

// TestLoner: a pod of several that alone is a little worse may be on a bad node. The version is
// judged by the others.
func TestLoner(t *testing.T) {
	for name, tc := range map[string]struct {
		reason string
		shares []float64
		metric v1alpha1.Metric
		want   v1alpha1.VerdictValue
	}{
		"One":       {reason: "one of three has ten times the errors", shares: []float64{0.001, 0.02, 0.001}, metric: errorRate(""), want: pass},
		"Two":       {reason: "two of three are the version's", shares: []float64{0.02, 0.02, 0.001}, metric: errorRate(""), want: fail},
		"All":       {reason: "so are all", shares: []float64{0.02, 0.02, 0.02}, metric: errorRate(""), want: fail},
		"Only":      {reason: "of one pod nobody can tell", shares: []float64{0.02}, metric: errorRate(""), want: fail},
		"Grossly":   {reason: "a pod that fails a tenth may be a fault that shows in some pods", shares: []float64{0.001, 0.1, 0.001}, metric: errorRate(""), want: fail},
		"OfCrashes": {reason: "so is one that has failures by time", shares: []float64{0.001, 0.05, 0.001}, metric: crashes(), want: fail},
	} {
		t.Run(name, func(t *testing.T) {
			pods := fleet(9, -4000, 30, 0.001)
			for i, share := range tc.shares {
				pods = append(pods, steady("canary-"+string(rune('1'+i)), 0, 30, share))
			}
			w := world{scrape: 15, pods: pods}
			e := w.evaluator()
			var got metrics.Verdict
			for at := 60.0; at <= 1500 && got.Value != fail; at += 60 {
				var err error
				if got, err = e.Evaluate(t.Context(), w.request(at, template(tc.metric))); err != nil {
					t.Fatal(err)
				}
			}
			if lone := name == "Only"; got.Lone != lone {
				t.Errorf("%s: a second pod would tell: %t, want %t", tc.reason, got.Lone, lone)
			}
			if got.Value != tc.want || tc.want == pass && !strings.Contains(got.Message+got.Metrics[0].Message, "Pod canary-2 is worse than the others and is left out") {
				t.Errorf("%s: got %s %q, want %s", tc.reason, got.Value, got.Metrics[0].Message, tc.want)
			}
		})
	}
}

// TestSecondPod measures what it costs a bad version that a second pod is asked for before the
// first is believed: the time until that one confirms it. A good version whose first pod is on a
// bad node is not condemned.
func TestSecondPod(t *testing.T) {
	const starts, rate = 30.0, 20.0 // Seconds until the second pod serves, and requests a second of both.
	for name, tc := range map[string]struct {
		first, second float64
		bad           bool
	}{
		"0.5 %": {0.005, 0.005, true}, "1 %": {0.01, 0.01, true}, "2 %": {0.02, 0.02, true}, "BadNode": {0.02, 0.001, false},
	} {
		t.Run(name, func(t *testing.T) {
			pods := fleet(9, -4000, rate, 0.001)
			one := world{scrape: 15, pods: append(pods, steady("canary-1", 0, rate, tc.first))}
			alone, verdict := failure(t, &one, 3600)
			if !verdict.Lone {
				t.Fatalf("after %v s the verdict on one pod is %+v, which a second one could not change", alone, verdict)
			}
			join := alone + starts
			halved := steady("canary-1", 0, rate, tc.first)
			served := halved.served
			halved.served = func(at float64) float64 { return served(min(at, join)) + math.Floor(max(0, at-join)*rate/2) }
			halved.failed = func(at float64) float64 { return math.Floor(halved.served(at) * tc.first) }
			two := world{scrape: 15, pods: append(pods, halved, steady("canary-2", join, rate/2, tc.second))}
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

// TestStalled: a second pod is wanted when the only one is too bad to pass and too good to fail.
func TestStalled(t *testing.T) {
	for name, tc := range map[string]struct {
		share, at float64
		pods      int
		want      bool
	}{
		"Stalled": {0.02, 900, 1, true}, "Young": {0.02, 200, 1, false}, "Good": {0.01, 900, 1, false}, "TwoPods": {0.02, 900, 2, false},
	} {
		w := world{scrape: 15, pods: fleet(2, -4000, 50, 0.01)}
		for i := range tc.pods {
			w.pods = append(w.pods, steady("canary-"+string(rune('1'+i)), 0, 10, 1.1*tc.share))
		}
		got, err := w.evaluator().Evaluate(t.Context(), w.request(tc.at, template(errorRate(""))))
		if err != nil || got.Value == fail || got.Lone != tc.want {
			t.Errorf("%s: got %s %q, lone %t, error %v", name, got.Value, got.Message, got.Lone, err)
		}
	}
}

// TestSlowLoner: a slow node moves a fifth of a pod's requests past the median.
func TestSlowLoner(t *testing.T) {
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
		w := world{scrape: 15, pods: fleet(9, -4000, 30, 0)}
		for i := range w.pods {
			w.pods[i].times = usual
		}
		for i, times := range tc.canary {
			p := steady("canary-"+string(rune('1'+i)), 0, 30, 0)
			p.times = times
			w.pods = append(w.pods, p)
		}
		got, err := w.evaluator().Evaluate(t.Context(), w.request(900, template(metric)))
		if err != nil || got.Value != tc.want || got.Lone != (name == "Only") {
			t.Errorf("%s: got %s %q, lone %t, error %v", name, got.Value, got.Message, got.Lone, err)
		}
	}
}

// TestLonePodBreaks: a pod that has been fine for an hour, and then fails a fifth of its requests, is
// no case for a second one.
func TestLonePodBreaks(t *testing.T) {
	late := steady("canary-1", 0, 20, 0.001)
	late.failed = func(at float64) float64 { return math.Floor(late.served(at)*0.001 + 0.2*20*max(0, at-3600)) }
	w := world{scrape: 15, pods: append(fleet(9, -4000, 20, 0.001), late)}
	if at, verdict := failure(t, &w, 4200, 3600); at == 0 || verdict.Lone {
		t.Errorf("after %v s the verdict is %s, and a second pod would tell: %t", at, verdict.Value, verdict.Lone)
	}
}

// failure is when a world's canary fails for the first time, looked at each 15 seconds; 0 if it
// does not. It begins at a time.
func failure(t *testing.T, w *world, until float64, from ...float64) (float64, metrics.Verdict) {
	t.Helper()
	e := w.evaluator()
	for at := append(from, 60)[0]; at <= until; at += 15 {
		got, err := e.Evaluate(t.Context(), w.request(at, template(errorRate(""))))
		if err != nil {
			t.Fatal(err)
		}
		if got.Value == fail {
			return at, got
		}
	}
	return 0, metrics.Verdict{}
}
