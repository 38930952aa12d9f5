package split

import (
	"slices"

	"github.com/weir-dev/weir/apis/v1alpha1"
)

const (
	// maxWeight is Gateway API's largest weight. Other APIs allow more, but Weir never scales beyond it.
	maxWeight = 1_000_000
	// minShare is the smallest share that every backend must support, in parts per 10,000. It requires a
	// scaled weight of at least minParts.
	minShare = int32(10)
	minParts = int64(1000)
	// full is 100% in parts per 10,000.
	full = int64(v1alpha1.FullWeight)
)

// factors are the multipliers for a rule's weights. They are round, so that users see 95/5 rather than 19/1.
var factors = [...]int64{1, 100, 1000, 10000}

// limit returns the largest factor that keeps every weight within maxWeight. It is at least 1, so larger
// weights of the user's stay unchanged.
func limit(weights []int64) int64 {
	return max(1, maxWeight/max(1, slices.Max(weights)))
}

// factor returns the first multiplier at which share (in parts per 10,000) of each weight in split is a
// whole number. If none is within the limit, it returns the limit, and the parts are rounded.
//
// The split policy computes the same in CEL; conformance compares the two.
func factor(weights, split []int64, share int64) int64 {
	most := limit(weights)
	for _, f := range factors {
		if f <= most && exact(split, f, share) {
			return f
		}
	}
	return most
}

// factorUpTo is like factor, but brings the sum of the weights close to total. It rounds the largest multiplier
// down to a multiple of each of the factors, and returns the first exact one, or else the largest.
func factorUpTo(total int64, weights, split []int64, share int64) int64 {
	most := max(1, total/max(1, sum(weights)))
	for _, f := range factors {
		if f <= most && exact(split, most/f*f, share) {
			return most / f * f
		}
	}
	return most
}

func sum(weights []int64) (total int64) {
	for _, w := range weights {
		total += w
	}
	return total
}

// exact reports whether factor splits every weight without rounding.
func exact(split []int64, factor, share int64) bool {
	return !slices.ContainsFunc(split, func(w int64) bool { return w*factor*share%full != 0 })
}

// part returns the canary's part of total at share, rounded to the nearest integer. Ties favor stable.
func part(total, share int64) int64 {
	return (total*share + full/2 - 1) / full
}

// shareOf is the inverse of part. It returns hint, the requested share, if that yields canary, because a small
// total cannot distinguish neighboring shares. Otherwise it rounds up, so that exposure is never underreported.
func shareOf(canary, total int64, hint int32) int32 {
	if canary <= 0 || total <= 0 {
		return 0
	}
	if hint >= 0 && part(total, int64(hint)) == canary {
		return hint
	}
	return int32((canary*full + total - 1) / total)
}

// unscale infers the user's weights if they were not recorded. It returns the smallest weights that
// scale to totals at share, or else totals, which have the same ratio.
func unscale(totals []int64, split []bool, share int64) []int64 {
	for _, f := range slices.Backward(factors[:]) {
		weights, ok := divide(totals, f)
		if ok && factor(weights, pick(weights, split), share) == f {
			return weights
		}
	}
	return totals
}

// divide returns the totals divided by f, and whether all are divisible.
func divide(totals []int64, f int64) ([]int64, bool) {
	out := make([]int64, len(totals))
	for i, t := range totals {
		if t%f != 0 {
			return nil, false
		}
		out[i] = t / f
	}
	return out, true
}

// pick returns the weights whose flag is set.
func pick(weights []int64, flags []bool) []int64 {
	var out []int64
	for i, w := range weights {
		if flags[i] {
			out = append(out, w)
		}
	}
	return out
}
