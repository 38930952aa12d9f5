// Package format has the numbers and sentences that a verdict shares with the checks before a release.
package format

import (
	"fmt"
	"math"
	"strconv"
	"strings"
	"time"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/metrics"
	"github.com/weir-dev/weir/metrics/exporters"
	"github.com/weir-dev/weir/metrics/promql"
)

// Significant formats a value with the given number of digits, or more to avoid a form such as 1e+03.
func Significant(v float64, digits int) string {
	if v >= math.Pow10(digits-1) && v < 1e6 {
		return strconv.FormatFloat(math.Round(v), 'f', 0, 64)
	}
	return strconv.FormatFloat(v, 'g', digits, 64)
}

// Number formats a value with four significant digits.
func Number(v float64) string { return strconv.FormatFloat(v, 'g', 4, 64) }

// Missing explains why a query has no value.
func Missing(why metrics.Failure) string {
	switch why {
	case metrics.NoSeries:
		return "the query has no value"
	case metrics.SeveralSeries:
		return "the query has several values where one is needed: put an aggregation such as sum() around it"
	case metrics.NotANumber:
		return "the value of the query is not a finite number: does it divide by zero, because the canary gets no requests?"
	case metrics.StaleData:
		return "the newest scrape is too old" + LateAdvice
	default:
		return "the query has no usable value"
	}
}

// Duration formats a bound of the named histogram in a readable unit, such as 250ms instead of 0.25s. It omits the unit if
// the histogram's name has none.
func Duration(histogram string, bound float64) string {
	units := []string{"s", "ms", "µs", "ns"}
	switch exporters.Unit(histogram) {
	case time.Second:
	case time.Millisecond:
		units = units[1:]
	case time.Microsecond:
		units = units[2:]
	case time.Nanosecond:
		units = units[3:]
	default:
		return Significant(bound, 3)
	}
	digits := 3
	for ; bound > 0 && bound < 1 && len(units) > 1; units = units[1:] {
		bound, digits = bound*1000, 2
	}
	return Significant(bound, digits) + units[0]
}

// Excluding formats the matcher that leaves out the values of a label.
func Excluding(label string, values []string) string {
	return strings.Trim(promql.Selector{}.Without(label, values...).AnyName(), "{}")
}

// LateAdvice ends the messages about problems that late samples can cause.
const LateAdvice = ": if samples arrive late, raise spec.prometheus.delay in the MetricSource"

// Drops explains counters that drop without a restart.
const Drops = "the counters drop without a restart, so the counts are wrong: if a pod has several worker processes, turn on the exporter's multiprocess or cluster mode"

// NoLimit explains that the pods lack the limit of a Gauge.
func NoLimit(limit v1alpha1.Selector) string {
	return fmt.Sprintf("limit: the pods have no series %s above zero: check that they have a limit, and that its exporter is scraped", limit)
}

// NoCounters explains that a Counters metric has nothing to compare.
const NoCounters = "the pods export no counter above zero whose name ends in _total or _count: count their work and their errors"
