package evaluate

import (
	"slices"
	"time"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/metrics/internal/skew"
	"github.com/weir-dev/weir/metrics/judge"
	"github.com/weir-dev/weir/metrics/tally"
)

// briefTime is the longest time from the first to the last scrape of a brief failure.
const briefTime = 50 * time.Second

// isBriefFailure reports whether o is a failure by bad events that have only just begun, after the canary did well with
// all traffic. Many errors cannot wait for proof that they last, so a short outage looks the same.
func (e *evaluation) isBriefFailure(m measure, o outcome, canary tally.Counted) bool {
	if o.value != v1alpha1.VerdictFail || o.excess == 0 || !e.request.IsAlone() || m.PerTime {
		return false
	}
	high := o.excess / 3
	return e.isRareAndNew(o.excess) || slices.ContainsFunc(canary.Windows, func(events judge.Windows) bool {
		onset := onsetOf(events, high)
		bad, total := events.Until(onset.Add(-judge.WindowStep)).Since(e.stepStart())
		didWell := total >= judge.MinTotal && upperShare(judge.Counts{Bad: bad, Total: total}) < high
		// The first scrape of a step includes the previous one.
		return didWell && onset.Sub(e.stepStart()) > canary.Interval+judge.WindowStep && canary.Newest.Sub(onset) <= max(briefTime, 2*canary.Interval)
	})
}

// isRareAndNew reports whether a failure rests on few bad events, of which the canary had no excess beside the stable
// version. An outage then often ends before the stable version has had the requests to show it.
func (e *evaluation) isRareAndNew(excess float64) bool {
	const minDue = 6
	canary, stable, _, _ := e.versions() // The failure needed them.
	for threshold := range min(len(canary.Warm), len(stable.Warm)) {
		split := func(version tally.Counted) judge.Counts {
			return countsSince(version.Warm[threshold].Until(e.stepStart()), e.request.Start)
		}
		alone, own := countsSince(canary.Of(threshold), e.stepStart()), split(canary)
		isRare := alone.Bad < judge.MinTotal && skew.Share(alone) > excess/4
		if isRare && excess*own.Total >= minDue && skew.Share(own)-skew.Share(split(stable)) < excess/4 {
			return true
		}
	}
	return false
}

// onsetOf returns the end of the window from which on the most bad events exceed a share, or zero if none do.
func onsetOf(events judge.Windows, share float64) (onset time.Time) {
	excess, most := 0.0, 0.0
	for _, w := range slices.Backward(events.Windows) {
		if excess += w.Bad - share*w.Total; excess > most {
			onset, most = w.End, excess
		}
	}
	return onset
}
