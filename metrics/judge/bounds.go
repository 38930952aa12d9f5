package judge

import (
	"maps"
	"math"
	"slices"

	"gonum.org/v1/gonum/stat/distuv"
)

// Later returns the share of events that would cross bound if every duration increased by longer. It
// assumes a log-uniform distribution within each bucket.
func Later(buckets map[float64]float64, bound, longer float64) float64 {
	all, moved, lower := 0.0, 0.0, 0.0
	for _, upper := range slices.Sorted(maps.Keys(buckets)) {
		all += buckets[upper]
		switch from, to := max(lower, bound-longer), min(upper, bound); {
		case from >= to:
		case lower <= 0:
			moved += buckets[upper] * (to - from) / upper
		default:
			moved += buckets[upper] * math.Log(to/from) / math.Log(upper/lower)
		}
		lower = upper
	}
	return Counts{Bad: moved, Total: all}.share()
}

// LaterByTail is like Later, but infers the share just below bound from the share above it. If hardly any event is
// above, few are close, however full the bucket is. It assumes a lognormal distribution that fits into that bucket.
func LaterByTail(buckets map[float64]float64, bound, longer float64) float64 {
	const (
		// A bucket spans this many standard deviations, and its bounds differ by at most widestBucket times.
		deviations, widestBucket = 4, 2.5
		// leastTail stands for a share that is too small to have been seen.
		leastTail = 0.0002
	)
	above, lower := Counts{}, bound/widestBucket
	for _, upper := range slices.Sorted(maps.Keys(buckets)) {
		above.Total += buckets[upper]
		if upper > bound {
			above.Bad += buckets[upper]
		} else if upper < bound {
			lower = max(lower, upper)
		}
	}
	if longer >= bound || bound <= 0 {
		return 1
	}

	tail := max(leastTail, above.share())
	shift := deviations * math.Log(bound/(bound-longer)) / math.Log(bound/lower)
	return distuv.UnitNormal.CDF(distuv.UnitNormal.Quantile(tail)+shift) - tail
}

// Bounds chooses latency thresholds from a histogram, given as counts by upper bound. It picks the
// bucket bounds near the 50th, 80th, 95th, 99th and 99.8th percentiles. A few thresholds suffice,
// because a slowdown shows at several of them, and each additional threshold costs statistical power. If
// all events are in one bucket, its upper bound is the only threshold.
func Bounds(buckets map[float64]float64) []float64 {
	all := 0.0
	for _, count := range buckets {
		all += count
	}
	shares := []float64{0.5, 0.2, 0.05, 0.01, 0.002}
	var bounds []float64
	slower := all
	uppers := slices.Sorted(maps.Keys(buckets))
	for i, upper := range uppers {
		slower -= buckets[upper]
		if slower <= 0 || i == len(uppers)-1 {
			if all > 0 && len(bounds) == 0 && !math.IsInf(upper, 1) {
				bounds = append(bounds, upper)
			}
			break
		}
		if rest := slices.DeleteFunc(shares, func(share float64) bool { return slower <= share*all*1.05 }); len(rest) < len(shares) {
			shares, bounds = rest, append(bounds, upper)
		}
	}
	return bounds
}
