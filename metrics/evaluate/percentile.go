package evaluate

import (
	"time"

	"github.com/weir-dev/weir/metrics/exporters"
	"github.com/weir-dev/weir/metrics/internal/format"
	"github.com/weir-dev/weir/metrics/judge"
)

// percentiles estimates both versions' 95th percentiles from their counts at each threshold. The results are empty
// if either has too few events, or the histogram has no known unit.
func (c comparison) percentiles(at func(threshold int) sides) (canary, stable string) {
	var bounds, own, others []float64
	for i, bound := range c.Bounds {
		unit, s := exporters.Unit(c.Total[0].Name()), at(i)
		// The counts at a moved threshold belong to an unknown bound.
		if unit > 0 && c.CanaryThreshold(bound) == bound && min(s.canary.Total, s.stable.Total) >= judge.MinTotal {
			bounds = append(bounds, bound*float64(unit)/float64(time.Millisecond))
			own, others = append(own, s.canary.Bad/s.canary.Total), append(others, s.stable.Bad/s.stable.Total)
		}
	}
	return p95(bounds, own), p95(bounds, others)
}

// p95 interpolates between the bounds, in milliseconds, at which the share of slower events falls below 5%.
func p95(bounds, slower []float64) (text string) {
	const share = 0.05
	for i, bound := range bounds {
		switch {
		case slower[i] > share:
			text = ">" + format.Significant(bound, 3) + "ms"
		case i == 0:
			return "<" + format.Significant(bound, 3) + "ms"
		default:
			return format.Significant(bound-(bound-bounds[i-1])*(share-slower[i])/(slower[i-1]-slower[i]), 2) + "ms"
		}
	}
	return text
}
