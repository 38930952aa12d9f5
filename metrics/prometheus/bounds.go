package prometheus

import (
	"math"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"github.com/weir-dev/weir/metrics"
)

// boundsPattern returns a regular expression for the values of le that are in the ranges, or infinite. Clients
// format numbers in many ways, so it also matches all that have an exponent. It returns "" if all are needed.
func boundsPattern(ranges []metrics.BoundRange) string {
	var patterns []string
	for _, r := range ranges {
		switch text := strconv.FormatFloat(r.Min, 'f', -1, 64); {
		case r.Min == r.Max && strings.Contains(text, "."):
			patterns = append(patterns, regexp.QuoteMeta(text)+"0*")
		case r.Min == r.Max:
			patterns = append(patterns, regexp.QuoteMeta(text)+`(\.0*)?`)
		case r.Min > 0 && !math.IsInf(r.Max, 1):
			patterns = append(patterns, rangePatterns(r)...)
		default:
			return ""
		}
	}
	return strings.Join(append(patterns, ".*[eEiI].*"), "|")
}

// rangePatterns returns patterns for the decimal numbers that share their first digit and its place with one in r.
func rangePatterns(r metrics.BoundRange) (patterns []string) {
	low, first := firstDigit(r.Min)
	high, last := firstDigit(r.Max)
	for place := first; place <= last; place, low = place+1, "1" {
		digits := "[" + low + "-9]"
		if place == last {
			digits = "[" + low + "-" + high + "]"
		}
		if place < 0 {
			patterns = append(patterns, `0?\.`+strings.Repeat("0", -place-1)+digits+".*")
		} else {
			patterns = append(patterns, digits+strings.Repeat("[0-9]", place)+`(\..*)?`)
		}
	}
	return patterns
}

// firstDigit returns the first significant digit of a finite, positive number, and its power of ten.
func firstDigit(x float64) (digit string, place int) {
	digits, exponent, _ := strings.Cut(strconv.FormatFloat(x, 'e', -1, 64), "e")
	place, _ = strconv.Atoi(exponent) // FormatFloat wrote it.
	return digits[:1], place
}

// lackingBounds returns the owners of the histograms that have no bound in one of the ranges.
func lackingBounds(list []metrics.Histogram, ranges []metrics.BoundRange) (owners []string) {
	spansRange := func(b metrics.Bucket) bool {
		return slices.ContainsFunc(ranges, func(r metrics.BoundRange) bool { return b.Lower < r.Min && r.Max < b.Upper })
	}
	lacksBound := func(d metrics.Distribution) bool { return slices.ContainsFunc(d.Buckets, spansRange) }
	for _, h := range list {
		if !slices.Contains(owners, h.Owner) && slices.ContainsFunc(h.Samples, lacksBound) {
			owners = append(owners, h.Owner)
		}
	}
	return owners
}
