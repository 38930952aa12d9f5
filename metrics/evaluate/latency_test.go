package evaluate

import (
	"context"
	"fmt"
	"math"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/metrics"
)

// Latency distributions. slow has twice as many requests above 250ms as fast.
var (
	fast = []metrics.Bucket{{Upper: 0.1, Count: 0.6}, {Upper: 0.25, Count: 0.3}, {Upper: 0.5, Count: 0.07}, {Upper: 1, Count: 0.02}, {Upper: 2.5, Count: 0.01}}
	slow = []metrics.Bucket{{Upper: 0.1, Count: 0.5}, {Upper: 0.25, Count: 0.3}, {Upper: 0.5, Count: 0.16}, {Upper: 1, Count: 0.03}, {Upper: 2.5, Count: 0.01}}
	// crawling has six times as many requests above 250ms as fast.
	crawling = []metrics.Bucket{{Upper: 0.1, Count: 0.1}, {Upper: 0.25, Count: 0.3}, {Upper: 0.5, Count: 0.3}, {Upper: 1, Count: 0.2}, {Upper: 2.5, Count: 0.1}}
)

// slowness returns a Latency metric for the fixture's histograms.
func slowness() v1alpha1.Metric {
	return v1alpha1.Metric{Name: "slowness", Type: v1alpha1.MetricLatency, Latency: &v1alpha1.LatencyMetric{Histogram: "request_seconds"}}
}

// crashes returns a Count metric whose series appears with the first event.
func crashes() v1alpha1.Metric {
	return v1alpha1.Metric{Name: "crashes", Type: v1alpha1.MetricCount, Count: &v1alpha1.CountMetric{Events: `requests_total{code="500"}`}}
}

// timed gives pods a histogram.
func timed(times []metrics.Bucket, pods ...pod) []pod {
	pods = slices.Clone(pods)
	for i := range pods {
		pods[i].times = times
	}
	return pods
}

// TestLatency checks the comparison of both versions' histograms.
func TestLatency(t *testing.T) {
	stable, canary := timed(fast, fleet(9, -4000, 10, 0)...), steady("canary-1", 0, 10, 0)
	// Sparse exponential buckets, as in a native histogram.
	var sparse, slower []metrics.Bucket
	for i := range 30 {
		b := metrics.Bucket{Upper: math.Exp2(float64(i-22) / 4), Count: 1.0 / 30}
		sparse = append(sparse, b)
		b.Upper *= 2
		slower = append(slower, b)
	}
	// The same latencies as fast, in buckets that share only one threshold with it.
	otherwise := []metrics.Bucket{{Upper: 0.2, Count: 0.8}, {Upper: 0.4, Count: 0.15}, {Upper: 1, Count: 0.04}, {Upper: 2.5, Count: 0.01}}
	unlike := []metrics.Bucket{{Upper: 0.2, Count: 0.8}, {Upper: 0.4, Count: 0.15}, {Upper: 1.6, Count: 0.045}, {Upper: 5, Count: 0.005}}
	merging := timed(sparse, canary, steady("canary-2", 0, 10, 0))
	merging[0].merged, merging[1].merged = 150, 200
	cases := map[string]struct {
		reason     string
		pods       []pod
		at         float64
		warmUp     time.Duration
		value      v1alpha1.VerdictValue
		wantReason string
		message    string
		canary     string
		stable     string
	}{
		"Good":         {reason: "as fast as the stable version", pods: withPods(stable, timed(fast, canary)...), at: 600, value: pass, wantReason: ReasonMetricsPassed, message: "slowness: 1.0% slower than 1s (60 of 5913), stable 0.99% (525 of 52800)", canary: "60/5913", stable: "525/52800"},
		"Slow":         {reason: "twice as many requests take more than a quarter of a second", pods: withPods(stable, timed(slow, canary)...), at: 300, value: fail, wantReason: ReasonWorseThanStable, message: "slowness: 20% slower than 250ms (583 of 2912), stable 10% (2580 of 25800). That is at least 1."},
		"Faster":       {reason: "a version that is faster", pods: withPods(timed(slow, stable...), timed(fast, canary)...), at: 600, value: pass, wantReason: ReasonMetricsPassed},
		"Native":       {reason: "a native histogram has fine-grained buckets", pods: withPods(timed(sparse, stable...), timed(sparse, canary)...), at: 300, value: pass, wantReason: ReasonMetricsPassed},
		"NativeSlow":   {reason: "all requests take twice as long", pods: withPods(timed(sparse, stable...), timed(slower, canary)...), at: 60, value: fail, wantReason: ReasonWorseThanStable},
		"AllSlow":      {reason: "all canary requests are slower than any earlier request", pods: withPods(stable, timed([]metrics.Bucket{{Upper: 2.5}, {Upper: math.Inf(1), Count: 1}}, canary)...), at: 60, value: fail, wantReason: ReasonWorseThanStable, message: "100% slower than"},
		"AllFast":      {reason: "a stable version whose requests all are in the first bucket", pods: withPods(timed([]metrics.Bucket{{Upper: 0.25, Count: 1}, {Upper: 1}, {Upper: math.Inf(1)}}, stable...), timed(slow, canary)...), at: 300, value: fail, wantReason: ReasonWorseThanStable, message: "slower than 250ms"},
		"NewBuckets":   {reason: "versions with different buckets are compared on their common bounds", pods: withPods(stable, timed(otherwise, canary)...), at: 600, value: pass, wantReason: ReasonMetricsPassed, message: "1.0% slower than 1s "},
		"MixedBuckets": {reason: "common bounds are also used if some stable pods have merged their buckets", pods: withPods(withPods(timed(otherwise, stable[:4]...), stable[4:]...), timed(otherwise, canary)...), at: 600, value: pass, wantReason: ReasonMetricsPassed, message: "1.0% slower than 1s "},
		"NoneInCommon": {reason: "without common bounds, there is no comparison", pods: withPods(stable, timed(unlike, canary)...), at: 300, value: inconclusive, wantReason: ReasonNoControl, message: "slowness: the histograms of the two versions have different buckets, so they cannot be compared"},
		"Merging":      {reason: "a client that merges excess buckets does not make requests look slower", pods: withPods(timed(sparse, stable...), merging...), at: 600, value: pass, wantReason: ReasonMetricsPassed},
		"NewStable":    {reason: "new stable pods provide thresholds in the first minutes of the release", pods: withPods(timed(fast, fleet(9, 5, 10, 0)...), timed(slow, canary)...), at: 300, value: fail, wantReason: ReasonWorseThanStable},
		"NotYet":       {reason: "there are no thresholds until new stable pods have provided them", pods: withPods(timed(fast, fleet(9, 5, 10, 0)...), timed(slow, canary)...), at: 100, value: inconclusive, wantReason: ReasonNotSeenYet, message: "no histogram of the stable version yet"},
		"NewHistogram": {reason: "a histogram that the canary is the first to have", pods: withPods(timed(nil, stable...), timed(slow, canary)...), at: 300, value: noData, wantReason: string(metrics.NoSeries), message: "slowness: only the new version has request_seconds, so there is nothing to compare it with"},
		"GoneFromIt":   {reason: "a histogram that the canary no longer has", pods: withPods(stable, timed(nil, canary)...), at: 300, value: inconclusive, wantReason: ReasonNoWork, message: "exports request_seconds"},
		"None":         {reason: "a histogram that no pod has", pods: withPods(timed(nil, stable...), canary), at: 300, value: noData, wantReason: string(metrics.NoSeries), message: "slowness: the pods are scraped, but have no series request_seconds: is the name right?"},
		"NoStable":     {reason: "nothing to compare with", pods: timed(fast, canary), at: 300, value: inconclusive, wantReason: ReasonNoControl},
		"Cold":         {reason: "a pod is slow at first", pods: withPods(stable, timed(slow, canary)...), at: 100, warmUp: 2 * time.Minute, value: inconclusive, wantReason: ReasonFewRequests, message: "slowness: 962 so far, but a pod's first 2m does not count"},
		"ColdAndSlow":  {reason: "the pod is still slow after its warm-up", pods: withPods(stable, timed(slow, canary)...), at: 300, warmUp: 2 * time.Minute, value: fail, wantReason: ReasonWorseThanStable},
	}
	for name, tc := range cases {
		t.Run(name, func(t *testing.T) {
			f := fixture{scrape: 15, pods: tc.pods}
			r := f.request(tc.at, template(slowness()))
			r.WarmUp = tc.warmUp
			got, err := f.evaluator().Evaluate(t.Context(), r)
			if err != nil {
				t.Fatal(err)
			}
			checkVerdict(t, tc.reason, got, tc.value, tc.wantReason, tc.message)
			checkSeen(t, tc.reason, got, tc.canary, tc.stable)
		})
	}
}

// TestLeastDifference checks that an unnoticeable slowdown passes and a noticeable slowdown fails, even
// for calls that take microseconds.
func TestLeastDifference(t *testing.T) {
	// taking returns exponential buckets for a median latency of 60µs plus more seconds.
	taking := func(factor, more float64) (times []metrics.Bucket) {
		before := 0.0
		for upper := 1e-6; upper < 10; upper *= factor {
			within := 0.5 * math.Erfc(-math.Log(max(upper-more, 1e-12)/60e-6)/0.5/math.Sqrt2)
			times = append(times, metrics.Bucket{Upper: upper, Count: within - before})
			before = within
		}
		return times
	}
	for name, tc := range map[string]struct {
		reason       string
		factor, more float64
		tolerance    *v1alpha1.Tolerance
		want         v1alpha1.VerdictValue
	}{
		"Microseconds": {reason: "the canary is 8 µs slower", factor: math.Exp2(1.0 / 8), more: 8e-6, want: pass},
		"Coarse":       {reason: "the canary is microseconds slower, in coarse buckets", factor: 2.5, more: 8e-6, want: pass},
		"Millisecond":  {reason: "the canary is over a millisecond slower", factor: math.Exp2(1.0 / 8), more: 1.2e-3, want: fail},
		"CoarseToo":    {reason: "the canary is two milliseconds slower, in coarse buckets", factor: 2.5, more: 2e-3, want: fail},
		"Allowed":      {reason: "a difference within the tolerance is allowed", factor: math.Exp2(1.0 / 8), more: 1.5e-3, tolerance: &v1alpha1.Tolerance{Absolute: "2ms"}, want: pass},
		"Strict":       {reason: "with a tolerance of zero, even microseconds count", factor: math.Exp2(1.0 / 8), more: 20e-6, tolerance: &v1alpha1.Tolerance{Absolute: "0us"}, want: fail},
	} {
		t.Run(name, func(t *testing.T) {
			f := fixture{scrape: 15, pods: withPods(timed(taking(tc.factor, 0), fleet(9, -4000, 10, 0)...), timed(taking(tc.factor, tc.more), steady("canary-1", 0, 10, 0))...)}
			metric := slowness()
			metric.Latency.Tolerance = tc.tolerance
			got, err := f.evaluator().Evaluate(t.Context(), f.request(1800, template(metric)))
			if err != nil || got.Value != tc.want {
				t.Errorf("%s: got %s %q, %v, want %s", tc.reason, got.Value, got.Message, err, tc.want)
			}
		})
	}
}

// TestLatencyAfterGap checks that thresholds are chosen from later samples if there are none around the start.
func TestLatencyAfterGap(t *testing.T) {
	for canary, want := range map[string]v1alpha1.VerdictValue{"fast": pass, "slow": fail} {
		times := map[string][]metrics.Bucket{"fast": fast, "slow": slow}[canary]
		f := fixture{scrape: 15, outages: [][2]float64{{-1000, 300}}, pods: withPods(timed(fast, fleet(9, -4000, 10, 0)...), timed(times, steady("canary-1", 0, 10, 0))...)}
		got, err := f.evaluator().Evaluate(t.Context(), f.request(1500, template(slowness())))
		if err != nil || got.Value != want {
			t.Errorf("a %s canary: got %s %q, %v, want %s", canary, got.Value, got.Message, err, want)
		}
	}
}

// TestReplacedStablePods checks that the baseline survives the replacement of the stable pods.
func TestReplacedStablePods(t *testing.T) {
	successors := fleet(12, 1190, 10, 0)
	for i := range successors {
		successors[i].name = fmt.Sprintf("new-%02d", i)
	}
	f := fixture{scrape: 15, pods: timed(fast, withPods(fleet(12, -4000, 10, 0), withPods(successors, steady("canary-1", 0, 10, 0))...)...)}
	e := f.evaluator()
	for _, at := range []float64{700, 1290} {
		r := f.request(at, template(slowness()))
		if at > 1190 {
			r.StablePods = slices.DeleteFunc(r.StablePods, func(name string) bool { return !strings.HasPrefix(name, "new") })
		}
		if got, err := e.Evaluate(t.Context(), r); err != nil || got.Value != pass {
			t.Errorf("at %v s: got %s %q, %v, want Pass", at, got.Value, got.Message, err)
		}
	}
}

// TestCount checks the comparison of event rates, with counters that appear with their first event.
func TestCount(t *testing.T) {
	stable := fleet(9, -4000, 0.1, 0.01) // One event every 1000 seconds.
	unseen := steady("canary-1", 0, 0.1, 1)
	unseen.unscraped = true
	down := steady("canary-2", 0, 0.1, 1)
	down.down = true
	cases := map[string]struct {
		reason     string
		pods       []pod
		events     v1alpha1.Selector
		at         float64
		value      v1alpha1.VerdictValue
		wantReason string
		message    string
	}{
		"None":     {reason: "no event in either version for a while", pods: withPods(fleet(9, -4000, 0.1, 0), steady("canary-1", 0, 0.1, 0)), at: 610, value: pass, wantReason: ReasonMetricsPassed, message: "crashes: 0 in 10m of pods, stable 0 in 90m of pods; no series matches events"},
		"Few":      {reason: "as many as the stable version", pods: withPods(stable, steady("canary-1", 0, 0.1, 0.01)), at: 3600, value: pass, wantReason: ReasonMetricsPassed, message: "crashes: 3 in 60m of pods, stable 27 in 9h of pods"},
		"Many":     {reason: "an event each ten seconds", pods: withPods(stable, steady("canary-1", 0, 0.1, 1)), at: 120, value: fail, wantReason: ReasonWorseThanStable, message: "crashes: 11 in 2m of pods, stable 0 in 16m of pods. That is too many to be chance"},
		"TooEarly": {reason: "measuring run time takes two scrapes", pods: withPods(stable, steady("canary-1", 0, 0.1, 0)), at: 10, value: inconclusive, wantReason: ReasonNotSeenYet, message: "the pods have not been seen for long enough in this step"},
		"NotYet":   {reason: "a while without any event may be chance", pods: withPods(stable, steady("canary-1", 0, 0.1, 0)), at: 120, value: noFailure, wantReason: ReasonNotProven, message: "no sign of a fault, but a pass needs more data"},
		"Unseen":   {reason: "an unscraped pod has no run time", pods: withPods(stable, unseen), at: 610, value: noData, wantReason: string(metrics.NoSeries)},
		"Down":     {reason: "a pod whose scrapes fail has no run time", pods: withPods(stable, down), at: 610, value: noData, wantReason: string(metrics.NoSeries)},
		"NoStable": {reason: "nothing to compare with", pods: []pod{steady("canary-1", 0, 0.1, 1)}, at: 610, value: inconclusive, wantReason: ReasonNoControl},
		"Selector": {reason: "events that cannot be read", events: "rate(x[1m])", pods: withPods(stable, steady("canary-1", 0, 0.1, 1)), at: 610, value: noData, wantReason: string(metrics.BadQuery), message: "events: "},
	}
	for name, tc := range cases {
		t.Run(name, func(t *testing.T) {
			f, m := fixture{scrape: 15, pods: tc.pods}, crashes()
			if tc.events != "" {
				m.Count.Events = tc.events
			}
			got, err := f.evaluator().Evaluate(t.Context(), f.request(tc.at, template(m)))
			if err != nil {
				t.Fatal(err)
			}
			checkVerdict(t, tc.reason, got, tc.value, tc.wantReason, tc.message)
		})
	}
}

// TestEventsOfExporter checks that data is missing if a separate exporter is down, but not if it merely
// has no series for a pod.
func TestEventsOfExporter(t *testing.T) {
	r := &recorded{}
	for _, name := range []string{"stable-1", "canary-1", "canary-2"} {
		r.record(name, -4000, 0, nil, nil)
	}
	restarts := func(pod string, until float64) metrics.Series {
		s := metrics.Series{Owner: pod, Labels: map[string]string{"__name__": "restarts_total", "pod": pod, "instance": "exporter"}}
		for t := -3990.0; t < until; t += 15 {
			s.Samples = append(s.Samples, metrics.Sample{Time: after(t), Value: 3})
		}
		return s
	}
	m := crashes()
	m.Count.Events = "restarts_total"
	request := (&fixture{}).request(1100, template(m))
	request.StablePods, request.CanaryPods = []string{"stable-1"}, []string{"canary-1", "canary-2"}
	cases := map[string]struct {
		reason string
		until  map[string]float64
		value  v1alpha1.VerdictValue
	}{
		"There":  {reason: "the exporter is up", until: map[string]float64{"stable-1": 1200, "canary-1": 1200, "canary-2": 1200}, value: pass},
		"Away":   {reason: "the exporter has been down for ten minutes", until: map[string]float64{"stable-1": 500, "canary-1": 500, "canary-2": 500}, value: noData},
		"OneOf":  {reason: "the exporter has series only for pods with events", until: map[string]float64{"canary-1": 1200}, value: pass},
		"NoneOf": {reason: "there was no event", value: pass},
	}
	for name, tc := range cases {
		t.Run(name, func(t *testing.T) {
			all := &recorded{series: slices.Clone(r.series)}
			for pod, until := range tc.until {
				all.series = append(all.series, restarts(pod, until))
			}
			got, err := New(func(context.Context, string) (metrics.Source, error) { return all, nil }).Evaluate(t.Context(), request)
			if err != nil || got.Value != tc.value {
				t.Errorf("%s: got %s %q, %v, want %s", tc.reason, got.Value, got.Message, err, tc.value)
			}
		})
	}
}
