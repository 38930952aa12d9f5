package judge

import "github.com/weir-dev/weir/apis/v1alpha1"

// Margin is a limit on the share of bad events: Relative times the stable version's share, plus Absolute.
type Margin struct{ Relative, Absolute float64 }

// Kind is a kind of metric. Kinds have different tolerances, because some naturally vary more than others.
type Kind int

// Kinds of metrics.
const (
	// Errors is the ratio of bad events to all events.
	Errors Kind = iota
	// Durations is the ratio of slow events to all events. It differs less between versions: if all
	// requests take 20% longer, the number of slow requests grows by about half.
	Durations
	// Events is the rate of events per second of pod run time.
	Events
	// Levels is the value of a gauge.
	Levels
)

// Tolerated returns the default tolerance. It includes a small absolute term, because a purely relative
// tolerance would allow nothing if the stable share is zero.
func Tolerated(kind Kind, s v1alpha1.Sensitivity) Margin {
	normal, low, absolute := 1.25, 2.0, 0.0002
	switch kind {
	case Errors:
	case Durations:
		normal, low = 1.05, 1.25
	case Events:
		absolute = 1.0 / 36000 // One event per ten pod-hours.
	case Levels:
		normal, low, absolute = 1.2, 1.5, 0
	}
	switch s {
	case v1alpha1.SensitivityHigh:
		return Margin{Relative: 1, Absolute: absolute}
	case v1alpha1.SensitivityLow:
		return Margin{Relative: low, Absolute: absolute}
	case v1alpha1.SensitivityNormal:
	}
	return Margin{Relative: normal, Absolute: absolute}
}

// Spread returns the default for Calibration.Spread.
func Spread(kind Kind) float64 {
	if kind == Durations {
		return 0.17 // A pod that is 10% slower has 50% more requests in the tail.
	}
	return 0.3
}

// further is the factor by which the margin of a pass must exceed the tolerance.
const further = 1.2

// beyond returns m, increased if necessary to be clearly above the tolerance at the given share. This
// ensures that any tolerated canary can pass.
func (m Margin) beyond(tolerated Margin, share float64) Margin {
	missing := further*tolerated.Of(share) - m.Of(share)
	switch {
	case missing <= 0:
	case share > 0:
		m.Relative += missing / share
	default:
		m.Absolute += missing
	}
	return m
}

// Of returns the highest share that the canary may have, given the stable version's share.
func (m Margin) Of(stable float64) float64 { return m.Relative*stable + m.Absolute }

const (
	// budget is the share of all requests that a fault may fail without being ruled out by a pass.
	budget = 0.002
	// minAllowedFailures is the number of failed requests that is always acceptable within the time to
	// detect a fault. It keeps low-traffic services from waiting to rule out a difference that few users
	// would see.
	minAllowedFailures = 10.0
	detectionSeconds   = 120.0
	// widestMargin and widestRelative cap the margin if the next weight is very low.
	widestMargin, widestRelative = 0.2, 3
	// PassRelative is the relative part of the margin if the next step gives the canary all traffic.
	PassRelative = 1.5
)

// Passing returns the non-inferiority margin for a step. rate is the service's requests per second, or
// zero if unknown. next is the canary's traffic share in the next step; a smaller share gives a wider
// margin. A version within the margin adds at most 50% to the service's failures, plus the larger of
// 0.2% of all requests and ten requests in two minutes.
func Passing(rate, next float64) Margin {
	allowed := budget
	if rate > 0 {
		allowed = max(allowed, minAllowedFailures/(rate*detectionSeconds))
	}
	return Margin{Relative: min(widestRelative, 1+(PassRelative-1)/next), Absolute: min(widestMargin, allowed/next)}
}
