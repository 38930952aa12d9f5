package exporters

import (
	"math"
	"regexp"

	"github.com/prometheus/common/model"

	"github.com/weir-dev/weir/metrics"
)

// inMilliseconds matches the histograms whose unit is not the second. Envoy's names end in _time.
var inMilliseconds = regexp.MustCompile(`(milliseconds|_ms|^envoy_.*_time)$`)

// IsCoarse reports whether nearly all requests are in a bucket that hides a noticeable slowdown: the
// last one, or a wide first one.
func IsCoarse(histograms []metrics.Histogram) bool {
	const mostHidden, noticeableSeconds = 0.9, 0.05
	var hidden, all float64
	for _, h := range histograms {
		if len(h.Samples) == 0 {
			continue
		}
		noticeable := noticeableSeconds
		if inMilliseconds.MatchString(h.Labels[model.MetricNameLabel]) {
			noticeable *= 1000
		}
		for _, b := range h.Samples[len(h.Samples)-1].Buckets {
			if all += b.Count; b.Lower <= 0 && b.Upper >= noticeable || math.IsInf(b.Upper, 1) {
				hidden += b.Count
			}
		}
	}
	return hidden > mostHidden*all
}
