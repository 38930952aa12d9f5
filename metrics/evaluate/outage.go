package evaluate

import (
	"iter"
	"maps"
	"slices"
	"time"

	"github.com/weir-dev/weir/apis/evidence"
	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/metrics/internal/skew"
	"github.com/weir-dev/weir/metrics/judge"
	"github.com/weir-dev/weir/metrics/tally"
)

const (
	// outageEvents is how many of its latest events show whether a slice has an outage.
	outageEvents = 40
	// outageContrast is how many times more than the others a slice must worsen to have an outage of its own.
	outageContrast = 5
	// outageWait is the age up to which a step waits for the end of such an outage.
	outageWait = 30 * time.Minute
	// briefSliceTime takes the place of briefTime for a single slice, which the totals are slow to show.
	briefSliceTime = 5 * time.Minute
)

// precedesAllTraffic reports whether this step is the last that can tell an outage from a fault of the canary.
func (e *evaluation) precedesAllTraffic() bool {
	r := &e.request
	return !r.IsAlone() && !r.IsRolling() && !r.StepStart.IsZero() && r.NextWeight == v1alpha1.FullWeight
}

// checkOutage keeps an outage from being blamed on a canary that has all traffic: the step before waits for its end.
func checkOutage(e *evaluation) (finding, error) {
	// The latest requests of each version count, as far as they are recent.
	const requests, recent = 75, 3 * time.Minute
	canary, stable, ok, err := e.versions()
	if !ok || !e.precedesAllTraffic() || e.comparison.Kind() != judge.Errors || e.comparison.limit != "" {
		return finding{}, err
	}
	var seen sides
	for span := min(recent, 2*canary.Interval); span <= recent && min(seen.canary.Total, seen.stable.Total) < requests; span += judge.WindowStep {
		seen = sidesOf(canary, stable, 0, canary.Newest.Add(-span))
	}
	both, least := seen.canary.Plus(seen.stable), min(skew.Share(seen.canary), skew.Share(seen.stable))
	if both.Bad < judge.MinBad || outageContrast*least < skew.Share(both) {
		return finding{}, nil
	}
	past, err := e.evidence.Past()
	if err != nil {
		return finding{}, err
	}
	if usual := upperShare(past.Counts(0)); usual == 0 || least <= 2*usual || skew.Share(both) <= 3*usual+0.01 {
		return finding{}, nil
	}
	return finding{outcome: outcome{wait: evidence.Wait{Until: e.stepStart().Add(outageWait), For: "the end of an outage in both versions"}}}, nil
}

// awaitSliceOutage is like checkOutage for a slice.
func (e *evaluation) awaitSliceOutage(s *sliceComparison) evidence.Wait {
	if !e.precedesAllTraffic() {
		return evidence.Wait{}
	}
	now := s.windowAt(e.request.Now.Sub(e.request.Start))
	for _, f := range s.outages(now) {
		if s.isDown(f, lastEvents(s.recent(s.stable, f, now))) {
			return evidence.Wait{Until: e.stepStart().Add(outageWait), For: "the end of an outage of " + f.name() + " in both versions"}
		}
	}
	return evidence.Wait{}
}

// nameSliceOutage names the slice whose outage explains the decline of a canary that has all traffic, if there is one.
func (e *evaluation) nameSliceOutage(s *sliceComparison, o outcome) outcome {
	now := s.windowAt(e.request.Now.Sub(e.request.Start))
	if down := s.outages(now); o.excess > 0 && len(down) == 1 && s.sparesMost(down[0], now) {
		o.decliningSlice = down[0].name()
		o.message += ". " + s.sliceText(down[0])
		// The first scrape of a step includes the previous one.
		from := max(s.to+1, now-s.windowAt(briefSliceTime))
		o.isBrief = o.value == v1alpha1.VerdictFail && s.didWell(down[0], from, now)
	}
	return o
}

// windowAt returns the number of windows that begin within d.
func (s *sliceComparison) windowAt(d time.Duration) int {
	return int((max(0, d) + s.step - 1) / s.step)
}

// outages returns the slices in which the canary is far worse, just before window to, than stable was before the release.
func (s *sliceComparison) outages(to int) (down []sliceFinding) {
	for _, key := range slices.Sorted(maps.Keys(s.canary.Slices)) {
		for _, threshold := range s.thresholds(key) {
			f := sliceFinding{key: key, threshold: threshold, seen: sides{stable: s.past.SliceSum(key, threshold), isPast: true}}
			if threshold == tally.Refused || f.seen.stable.Total < judge.MinTotal {
				continue
			}
			if f.seen.canary = lastEvents(s.recent(s.canary, f, to)); s.isDown(f, f.seen.canary) {
				down = append(down, f)
			}
		}
	}
	return down
}

// outageShare returns the share of bad events above which the slice of f has an outage.
func (s *sliceComparison) outageShare(f sliceFinding) float64 {
	return sliceErrors*s.usualShare(f.key, f.threshold) + sliceMargin
}

func (s *sliceComparison) isDown(f sliceFinding, n judge.Counts) bool {
	return n.Bad >= judge.MinBad && lowerShare(n) > s.outageShare(f)
}

// didWell reports whether the canary had no outage in the first events of a slice from window from on.
func (s *sliceComparison) didWell(f sliceFinding, from, to int) bool {
	n := firstEvents(slices.All(s.canary.Slices[f.key].Summed(f.threshold, s.step, min(from, to), to)), sliceEvents)
	return n.Total >= sliceEvents && n.Bad <= s.outageShare(f)*n.Total
}

// sparesMost reports whether most events are outside the slice of f, and have worsened far less before window to.
func (s *sliceComparison) sparesMost(f sliceFinding, to int) bool {
	var events, extra float64
	for _, key := range slices.Sorted(maps.Keys(s.canary.Slices)) {
		windows := s.recent(s.canary, sliceFinding{key: key, threshold: f.threshold}, to)
		if n := lastEvents(windows); key != f.key && n.Total > 0 {
			own := judge.Sum(windows).Total
			events, extra = events+own, extra+own*(n.Bad/n.Total-s.usualShare(key, f.threshold))
		}
	}
	return events > judge.Sum(s.recent(s.canary, f, to)).Total && outageContrast*extra/events < f.excess()
}

// recent returns a version's windows of a slice in about two minutes before window to.
func (s *sliceComparison) recent(version tally.Counted, f sliceFinding, to int) []judge.Counts {
	return version.Slices[f.key].Summed(f.threshold, s.step, max(0, to-s.windowAt(judge.Recovery)-1), to)
}

// lastEvents sums the newest windows until they have outageEvents.
func lastEvents(windows []judge.Counts) judge.Counts {
	return firstEvents(slices.Backward(windows), outageEvents)
}

// firstEvents sums windows until they have the given number of events.
func firstEvents(windows iter.Seq2[int, judge.Counts], events float64) (sum judge.Counts) {
	for _, n := range windows {
		if sum = sum.Plus(n); sum.Total >= events {
			break
		}
	}
	return sum
}

// lowerShare is the counterpart of upperShare.
func lowerShare(n judge.Counts) float64 {
	return 1 - upperShare(judge.Counts{Bad: n.Total - n.Bad, Total: n.Total})
}
