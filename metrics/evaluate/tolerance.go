package evaluate

import (
	"fmt"
	"time"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/metrics"
	"github.com/weir-dev/weir/metrics/judge"
)

// tolerated returns the metric's tolerance, with defaults for unset fields.
func (e *evaluation) tolerated(kind judge.Kind, given *v1alpha1.Tolerance) (judge.Margin, error) {
	m := judge.Tolerated(kind, e.request.Sensitivity)
	if given == nil {
		return m, nil
	}
	if given.Relative != "" {
		relative, err := parseShare(given.Relative, 10000)
		if err != nil {
			return m, &metrics.Error{Failure: metrics.BadQuery, Message: fmt.Sprintf("tolerance.relative: %v", err)}
		}
		m.Relative = 1 + relative
	}
	if given.Absolute != "" && kind != judge.Durations {
		absolute, err := parsePercent(given.Absolute)
		if err != nil {
			return m, &metrics.Error{Failure: metrics.BadQuery, Message: fmt.Sprintf("tolerance.absolute: %v", err)}
		}
		m.Absolute = absolute
	}
	return m, nil
}

// defaultSlowdown is the default slowdown that is too small to notice, even in very fast calls.
const defaultSlowdown = 10 * time.Microsecond

// toleratedSlowdown returns the slowdown that is tolerated even if it affects every event.
func toleratedSlowdown(given *v1alpha1.Tolerance) (time.Duration, error) {
	if given == nil || given.Absolute == "" {
		return defaultSlowdown, nil
	}
	d, err := time.ParseDuration(given.Absolute)
	if err != nil || d < 0 {
		return 0, &metrics.Error{Failure: metrics.BadQuery, Message: fmt.Sprintf("tolerance.absolute: %q is no time such as \"5ms\"", given.Absolute)}
	}
	return d, nil
}
