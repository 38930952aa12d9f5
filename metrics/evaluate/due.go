package evaluate

import (
	"math"
	"time"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/metrics/tally"
)

// maxShortfall is the part of its share that a gateway may withhold from a canary.
const maxShortfall = 0.1

// fewestOf returns the fewest events that a healthy canary counts if due are expected, and it may lack the
// given part of them.
func fewestOf(due, shortfall float64) float64 { return due*(1-shortfall) - 3*math.Sqrt(due) }

// splits reports whether the step has begun, and gives both versions traffic at a weight.
func (e *evaluation) splits(weight int32) bool {
	return weight > 0 && weight < v1alpha1.FullWeight && !e.request.StepStart.IsZero()
}

// dueEvents returns the canary's events at a weight that splits the traffic, given those that were read of
// the stable version.
func (e *evaluation) dueEvents(m measure, weight int32, stable float64) float64 {
	return e.ofAllStablePods(m, stable) * float64(weight) / float64(v1alpha1.FullWeight-weight)
}

// fractionOf returns a weight as a number from 0 to 1.
func fractionOf(weight int32) float64 { return float64(weight) / float64(v1alpha1.FullWeight) }

// readPart returns the part of the canary's pods that is read.
func (e *evaluation) readPart(m measure) float64 {
	if sel := e.request.Canary(m.Measure); sel.Chosen {
		return min(1, float64(len(sel.Names))/float64(e.canaryReplicas()))
	}
	return 1
}

// ofAllStablePods extrapolates from the events of the stable pods that are read.
func (e *evaluation) ofAllStablePods(m measure, events float64) float64 {
	if m.By != nil {
		return events
	}
	return events * max(1, e.stableReplicas()/float64(max(1, len(e.request.Stable(m.Measure).Names))))
}

// recentStart returns the start of the recent counts of this step. It leaves out the first scrape, which
// includes the previous step.
func (e *evaluation) recentStart(canary, stable tally.Counted) time.Time {
	return tally.Later(e.stepStart().Add(max(canary.Interval, stable.Interval)), e.request.Now.Add(-tally.RefusalTime))
}

// scrapedPart returns how much of the canary's work its counts cover, relative to the stable version's. Unless the
// same proxies count both, either may be a scrape ahead, and new pods may be missing. It is 0 until both have a scrape.
func (e *evaluation) scrapedPart(m measure, canary, stable tally.Counted, since time.Time) float64 {
	switch span := stable.Span(since); {
	case span == 0:
		return 0
	case m.By != nil:
		return 1
	default:
		pods := float64(len(canary.Owners)-canary.Gone) / float64(e.canaryReplicas())
		return min(1, pods) * canary.Span(since).Seconds() / span.Seconds()
	}
}
