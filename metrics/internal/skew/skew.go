// Package skew tells version skew from a canary that refuses requests by its own fault.
//
// With version skew, a page from one version names files that the other lacks. If the canary has the share w of the
// traffic, each version then refuses w(1-w) of all requests for those files. So the stable version gains about as many
// refusals as the canary, at any weight. A faulty canary gives it none.
package skew

import (
	"math"

	"github.com/weir-dev/weir/metrics/internal/numeric"
	"github.com/weir-dev/weir/metrics/judge"
)

const (
	// The stable version gains between fewest and most times as many refusals as the canary. It tends to gain more,
	// because browsers have cached its files. Without a past, the limit is mostWithoutPast.
	fewest, most, mostWithoutPast = 0.4, 10, 2
	// minRefusals is how many it must gain.
	minRefusals = 6
	// MinDue is how many the canary must gain before their absence counts. One page may name many files, so the stable
	// version gets its refusals in bursts.
	MinDue = 50
	// deviations is the number of standard errors that chance does not explain.
	deviations = 3
	// recentPeriods is how many periods of the past show the usual share.
	recentPeriods = 2
)

// A Result is how well version skew explains the canary's refusals.
type Result int

// Values of Result.
const (
	RuledOut Result = iota
	// Possible means that chance or the stable version's ordinary refusals may hide its gain.
	Possible
	Likely
)

// Test holds counts of requests, of which the refused ones are bad.
type Test struct {
	// Canary and Stable cover the same time. Scale extrapolates Stable to all stable pods.
	Canary, Stable judge.Counts
	Scale          float64
	// Past holds the stable version's periods before the release, oldest first.
	Past []judge.Counts
}

// Before returns the stable version's counts just before the release.
func (t Test) Before() judge.Counts { return judge.Sum(t.Past[max(0, len(t.Past)-recentPeriods):]) }

// Gain returns the refusals in n beyond the usual share.
func (t Test) Gain(n judge.Counts) float64 { return n.Bad - n.Total*Share(t.Before()) }

// ShowsGain reports whether the stable version's counts of another period have a third of its gain, for their size.
func (t Test) ShowsGain(n judge.Counts) bool {
	return t.Gain(n) > n.Total*t.Gain(t.Stable)/t.Stable.Total/3
}

// Predates reports whether the counts of earlier steps show a gain that the canary had too few requests to cause.
func (t Test) Predates(canary, stable judge.Counts) bool {
	return t.ShowsGain(stable) && t.Gain(stable) > MinDue+3*t.Gain(t.Stable)*canary.Total/t.Canary.Total
}

// Result compares the refusals that the versions have gained.
func (t Test) Result() Result {
	before, gain, due := t.Before(), t.Gain(t.Stable), t.Gain(t.Canary)/t.Scale
	variance := t.variance()
	isYoung := before.Total*Share(t.Stable) < 2*deviations*deviations && Share(before) < Share(t.Stable)/3
	hasRisen := gain > deviations*math.Sqrt(variance) || isYoung && gain <= mostWithoutPast*due
	switch {
	case due <= 0, hasRisen && gain > most*due:
		return RuledOut
	case hasRisen && gain >= max(minRefusals, fewest*due):
		return Likely
	case max(0, min(t.Stable.Bad, gain+deviations*math.Sqrt(variance))) < due-math.Sqrt(MinDue*due):
		return RuledOut
	}
	return Possible
}

// variance returns that of the stable version's gain, if nothing has changed.
func (t Test) variance() float64 {
	before, n := t.Before(), t.Stable.Total
	chance := Share(before.Plus(t.Stable)) * n * (1 + n/max(1, before.Total))
	var changes []float64
	for i := 1; i < len(t.Past); i++ {
		if t.Past[i-1].Total >= judge.MinTotal {
			changes = append(changes, math.Abs(Share(t.Past[i])-Share(t.Past[i-1])))
		}
	}
	if len(changes) <= 2*recentPeriods { // An earlier release with skew would set the median.
		return chance
	}
	const medianToDeviation = 1.5
	drift := medianToDeviation * numeric.Median(changes) * n
	return max(chance, drift*drift)
}

// Share returns the share of bad events, or zero without events.
func Share(n judge.Counts) float64 { return n.Bad / max(1, n.Total) }
