// Package parse converts the fields of an analysis template to values.
package parse

import (
	"cmp"
	"fmt"
	"strconv"
	"strings"
	"time"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/metrics"
	"github.com/weir-dev/weir/metrics/exporters"
	"github.com/weir-dev/weir/metrics/judge"
)

// Percent parses a percentage such as "0.5%" and returns it as a fraction.
func Percent(text string) (float64, error) { return share(text, 100) }

// share is like Percent, but accepts percentages up to most.
func share(text string, most float64) (float64, error) {
	digits, ok := strings.CutSuffix(text, "%")
	value, err := strconv.ParseFloat(digits, 64)
	if !ok || err != nil || !(value >= 0 && value <= most) {
		return 0, fmt.Errorf("%q is not a percentage from 0%% to %v%%, such as \"0.5%%\"", text, most)
	}
	return value / 100, nil
}

// Tolerance returns the metric's tolerance, with defaults for unset fields.
func Tolerance(kind judge.Kind, sensitivity v1alpha1.Sensitivity, given *v1alpha1.Tolerance) (judge.Margin, error) {
	m := judge.Tolerated(kind, sensitivity)
	if given == nil {
		return m, nil
	}
	if given.Relative != "" {
		relative, err := share(given.Relative, 10000)
		if err != nil {
			return m, &metrics.Error{Failure: metrics.BadQuery, Message: fmt.Sprintf("tolerance.relative: %v", err)}
		}
		m.Relative = 1 + relative
	}
	if given.Absolute != "" && kind != judge.Durations {
		absolute, err := Percent(given.Absolute)
		if err != nil {
			return m, &metrics.Error{Failure: metrics.BadQuery, Message: fmt.Sprintf("tolerance.absolute: %v", err)}
		}
		m.Absolute = absolute
	}
	return m, nil
}

// defaultSlowdown is too small for users to notice. Fast pods of one version differ that much between nodes.
const defaultSlowdown = time.Millisecond

// HasSlowdown reports whether a tolerance replaces the default of [Slowdown]. given may be nil.
func HasSlowdown(given *v1alpha1.Tolerance) bool { return given != nil && given.Absolute != "" }

// Slowdown returns the slowdown that is tolerated even if it affects every event.
func Slowdown(given *v1alpha1.Tolerance) (time.Duration, error) {
	if !HasSlowdown(given) {
		return defaultSlowdown, nil
	}
	d, err := time.ParseDuration(given.Absolute)
	if err != nil || d < 0 {
		return 0, &metrics.Error{Failure: metrics.BadQuery, Message: fmt.Sprintf("tolerance.absolute: %q is no time such as \"5ms\"", given.Absolute)}
	}
	return d, nil
}

// InUnitOf converts d to the unit of the named histogram, which is seconds unless the name indicates another.
func InUnitOf(histogram string, d time.Duration) float64 {
	return float64(d) / float64(cmp.Or(exporters.Unit(histogram), time.Second))
}
