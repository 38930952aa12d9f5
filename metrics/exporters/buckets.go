package exporters

import (
	"math"
	"strings"
	"time"

	"github.com/prometheus/common/model"

	"github.com/weir-dev/weir/metrics"
)

// Unit returns the unit that a histogram's name indicates, or 0. Envoy's names end in _rq_time.
func Unit(name string) time.Duration {
	switch {
	case strings.HasSuffix(name, "_milliseconds"), strings.HasSuffix(name, "_ms"), strings.HasSuffix(name, "_rq_time"):
		return time.Millisecond
	case strings.HasSuffix(name, "_microseconds"), strings.HasSuffix(name, "_us"):
		return time.Microsecond
	case strings.HasSuffix(name, "_nanoseconds"), strings.HasSuffix(name, "_ns"):
		return time.Nanosecond
	case strings.Contains(name, "_seconds"), underscored(name) == unitlessDuration:
		return time.Second
	}
	return 0
}

// HiddenBelow returns the upper bound of a bucket that has nearly all requests of the named histogram and hides a
// noticeable slowdown: +Inf for the last one, or the bound of a wide first one. It returns 0 if there is none.
func HiddenBelow(name string, counts map[metrics.Bucket]float64) float64 {
	const nearlyAll, noticeable = 0.95, 50 * time.Millisecond
	var all, first, last, bound float64
	for b, n := range counts {
		if all += n; math.IsInf(b.Upper, 1) {
			last += n
		} else if b.Lower <= 0 {
			first, bound = first+n, max(bound, b.Upper)
		}
	}
	switch {
	case last > nearlyAll*all:
		return math.Inf(1)
	case first > nearlyAll*all && bound*float64(Unit(name)) >= float64(noticeable):
		return bound
	}
	return 0
}

// IsCoarse reports whether [HiddenBelow] finds a bucket in the newest samples of a metric.
func IsCoarse(histograms []metrics.Histogram) bool {
	name, counts := "", map[metrics.Bucket]float64{}
	for _, h := range histograms {
		if name = h.Labels[model.MetricNameLabel]; len(h.Samples) > 0 {
			for _, b := range h.Samples[len(h.Samples)-1].Buckets {
				counts[metrics.Bucket{Lower: b.Lower, Upper: b.Upper}] += b.Count
			}
		}
	}
	return HiddenBelow(name, counts) > 0
}
