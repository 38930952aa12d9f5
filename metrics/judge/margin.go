package judge

import "github.com/weir-dev/weir/apis/v1alpha1"

// Margin is a share of bad events that depends on the stable version's: Relative times
// that share, and Absolute on top.
type Margin struct{ Relative, Absolute float64 }

// Kind of what is counted, since versions differ by their nature in some things more
// than in others.
type Kind int

// The kinds.
const (
	// Errors are bad events among all events.
	Errors Kind = iota
	// Durations are slow events among all events. Versions differ less in them: where all
	// requests take a fifth longer, slow ones become more by about a half.
	Durations
	// Events are counted by the time that pods run.
	Events
	// Levels are values that go up and down.
	Levels
)

// Tolerated is how much worse than the stable version a canary may be where nobody says:
// so many times its share, and a little besides, since of a share of nothing every
// multiple is nothing.
func Tolerated(kind Kind, s v1alpha1.Sensitivity) Margin {
	normal, low, absolute := 1.25, 2.0, 0.0002
	switch kind {
	case Errors:
	case Durations:
		normal, low = 1.05, 1.25
	case Events:
		absolute = 1.0 / 36000 // One event in ten hours of a pod.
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

// Spread by which pods of one version may differ where there are too few to tell.
func Spread(kind Kind) float64 {
	if kind == Durations {
		return 0.17 // Of the slowest requests they have half as many again if they are a tenth slower.
	}
	return 0.3
}

// beyond is the margin, or a wider one if it is not clearly beyond what is tolerated of a
// canary, at the usual share: whoever is tolerated must be able to pass.
func (m Margin) beyond(tolerated Margin, share float64) Margin {
	const further = 1.2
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

// Of a stable version's share is the largest that a canary may have.
func (m Margin) Of(stable float64) float64 { return m.Relative*stable + m.Absolute }

const (
	// budget is the share of all requests that may fail by what a pass has not refuted.
	budget = 0.002
	// fewest is how many may, at least, in the seconds that it takes to find a failure:
	// services with little traffic need not wait for the proof of a difference that nobody
	// would meet.
	fewest   = 10.0
	reaction = 120.0
	// widestMargin and widestRelative are those of a step that leads to very little.
	widestMargin, widestRelative = 0.2, 3
	// PassRelative is how many times as bad as the stable version a canary may be, besides,
	// if the next step gives it all traffic.
	PassRelative = 1.5
)

// Passing is the margin that a pass refutes, for a service with so many requests a second
// (zero when that is not known) whose next step gives the canary a share of them: the
// smaller that is, the less has to be proven. So whatever a bad version does after a step
// has passed, it fails at most 0.2 % of all requests by it, or ten in two minutes, besides
// half as many again as the service fails with the stable version.
func Passing(rate, next float64) Margin {
	allowed := budget
	if rate > 0 {
		allowed = max(allowed, fewest/(rate*reaction))
	}
	return Margin{Relative: min(widestRelative, 1+(PassRelative-1)/next), Absolute: min(widestMargin, allowed/next)}
}
