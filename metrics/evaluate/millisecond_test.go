package evaluate

import (
	"fmt"
	"math"
	"testing"
	"time"

	"github.com/weir-dev/weir/apis/evidence"
	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/metrics"
)

// classicBounds are the defaults of the Prometheus clients in seconds, with lower ones from 25µs.
var classicBounds = []float64{25e-6, 50e-6, 100e-6, 250e-6, 500e-6, 0.001, 0.0025, 0.005, 0.01, 0.025, 0.05, 0.1, 0.25, 0.5, 1}

// nativeBounds returns the bounds of a native histogram with schema 3.
func nativeBounds() (bounds []float64) {
	for i := -16 * 8; i <= 0; i++ {
		bounds = append(bounds, math.Exp2(float64(i)/8))
	}
	return bounds
}

// timing describes lognormal durations in seconds, to each of which more is added.
type timing struct{ median, deviation, more float64 }

// buckets returns the shares of the buckets that are not empty.
func (d timing) buckets(bounds []float64) (times []metrics.Bucket) {
	before := 0.0
	for _, upper := range bounds {
		within := 0.5 * math.Erfc(-math.Log(max(upper-d.more, 1e-12)/d.median)/d.deviation/math.Sqrt2)
		if within > 1e-7 && before < 1-1e-7 {
			times = append(times, metrics.Bucket{Upper: upper, Count: within - before})
		}
		before = within
	}
	return times
}

// timedPair returns a histogram for each version, with one slice.
func timedPair(name string, rate float64, stable, canary []metrics.Bucket) []exported {
	labels := name + `{handler="/items"}`
	series := []exported{counter(stablePair, labels, rate), counter(canaryPair, labels, rate)}
	series[0].buckets, series[1].buckets = stable, canary
	return series
}

func TestLessThanAMillisecond(t *testing.T) {
	layouts := map[string][]float64{"Classic": classicBounds, "Default": classicBounds[7:], "Native": nativeBounds()}
	for _, tc := range []struct {
		layout string
		timing
	}{
		{"Classic", timing{56e-6, 0.3, 54e-6}},
		{"Classic", timing{56e-6, 0.3, 0.9e-3}},
		{"Classic", timing{2e-3, 0.1, 0.9e-3}},
		{"Default", timing{2e-3, 0.3, 0.9e-3}},
		{"Default", timing{3e-3, 0.3, 0.9e-3}},
		{"Native", timing{56e-6, 0.3, 54e-6}},
		{"Native", timing{5e-3, 0.05, 0.9e-3}},
		{"Native", timing{15e-3, 0.02, 0.9e-3}},
	} {
		for name, situation := range map[string]struct {
			rate   float64
			change func(*metrics.Request)
		}{
			"Split":       {20, func(*metrics.Request) {}},
			"FewRequests": {0.1, func(*metrics.Request) {}},
			"AllTraffic":  {20, withAllTraffic},
		} {
			t.Run(fmt.Sprint(tc, name), func(t *testing.T) {
				bounds, metric := layouts[tc.layout], httpLatency()
				metric.Latency.By = &v1alpha1.LabelNames{"handler"}
				series := timedPair("http_seconds", situation.rate, timing{tc.median, tc.deviation, 0}.buckets(bounds), tc.buckets(bounds))
				eachVerdict(t, series, metric, situation.change, func(age time.Duration, v metrics.Verdict) {
					isSuspected := v.Value == fail || v.LooksWorse || v.Reason == evidence.ReasonLooksWorse
					if isLate := situation.rate > 1 && age >= 4*time.Minute && v.Step != pass; isSuspected || isLate {
						t.Fatalf("after %s: got %s, %s %q, and a wait for %q", age, v.Step, v.Reason, v.Message, v.Wait.For)
					}
				})
			})
		}
	}
}

// TestSlowFewOfAFastService checks that the default tolerance hides nothing if all usual requests are in the first bucket.
func TestSlowFewOfAFastService(t *testing.T) {
	series := timedPair("http_seconds", 10, []metrics.Bucket{{Upper: 0.005, Count: 1}}, []metrics.Bucket{{Upper: 0.005, Count: 0.95}, {Upper: 0.25}, {Upper: 0.5, Count: 0.05}})
	if v := untilStopped(t, series, httpLatency(), func(*metrics.Request) {}); v.Value != fail {
		t.Errorf("got %s %q, want Fail", v.Value, v.Message)
	}
}

func TestMillisecondInOtherUnits(t *testing.T) {
	for name, perMillisecond := range map[string]float64{"http_milliseconds": 1, "http_microseconds": 1e3, "http_nanoseconds": 1e6} {
		upTo := func(lower, upper float64) []metrics.Bucket {
			return []metrics.Bucket{{Upper: lower * perMillisecond}, {Upper: upper * perMillisecond, Count: 1}}
		}
		metric := httpLatency()
		metric.Latency.Histogram = v1alpha1.Selector(name)
		for want, canary := range map[v1alpha1.VerdictValue][]metrics.Bucket{pass: upTo(0.1, 0.25), fail: upTo(2.5, 5)} {
			if v := untilStopped(t, timedPair(name, 10, upTo(0.05, 0.1), canary), metric, func(*metrics.Request) {}); v.Value != want {
				t.Errorf("%s: got %s %q, want %s", name, v.Value, v.Message, want)
			}
		}
	}
}
