// Package numeric has the numerical methods that several checks use.
package numeric

import "slices"

// Median sorts list and returns its upper median, or zero if it is empty.
func Median[T float64 | ~int64](list []T) T {
	if len(list) == 0 {
		return 0
	}
	slices.Sort(list)
	return list[len(list)/2]
}

// Bisect repeatedly halves the interval in which isHigh becomes true.
func Bisect(low, high float64, times int, isHigh func(float64) bool) (float64, float64) {
	for range times {
		if middle := (low + high) / 2; isHigh(middle) {
			high = middle
		} else {
			low = middle
		}
	}
	return low, high
}
