package evaluate

import (
	"math"
	"slices"
	"time"

	"github.com/weir-dev/weir/metrics/internal/skew"
	"github.com/weir-dev/weir/metrics/judge"
	"github.com/weir-dev/weir/metrics/tally"
)

const (
	// failingShare is the share of bad events from which a version counts as failing.
	failingShare = 0.05
	// failingFactor is how many times the canary's share that must be, if only the stable version is to fail.
	failingFactor = 4
)

// failing says which versions fail many requests in a Ratio.
type failing struct {
	// canary and stable are about the latest requests of each version, however the other does.
	canary, stable bool
	// onlyStable is true if this step proves that the canary serves the users whom the stable version fails.
	onlyStable bool
}

// findFailing returns which versions fail. isHarmless is true if no check has found anything against the canary.
func (e *evaluation) findFailing(isHarmless bool) failing {
	canary, stable, _, err := e.versions()
	if err != nil || e.comparison.Kind() != judge.Errors {
		return failing{}
	}

	failsNow := func(version tally.Counted) bool {
		requests := usersOf(version)
		return e.request.Now.Sub(requests.end()) <= tally.LatestTime+version.Interval && requests.endsFailing(e.alpha)
	}

	return failing{
		canary:     failsNow(canary),
		stable:     !e.request.IsAlone() && failsNow(stable),
		onlyStable: isHarmless && e.onlyStableFails(canary, stable),
	}
}

// onlyStableFails reports whether this step proves that the stable pods fail, and that the canary does better.
func (e *evaluation) onlyStableFails(canary, stable tally.Counted) bool {
	if len(stable.Windows) == 0 || e.request.IsAlone() || e.request.IsRolling() {
		return false
	}

	// A pod that gets only probes shows no failure.
	bad, total := usersOf(canary).Since(e.stepStart())
	stableBad, stableTotal := usersOf(stable).Since(e.stepStart())
	if total < judge.MinTotal || stableBad <= failingShare*stableTotal || failingFactor*bad*stableTotal > stableBad*total {
		return false
	}

	least := judge.LowerBound(min(stableBad, stableTotal), stableTotal, e.alpha)
	most := 1 - judge.LowerBound(total-bad, total, e.alpha)
	if least < failingShare || most >= least {
		return false
	}

	// A version also avoids errors if it refuses requests, redirects them, or never answers.
	return e.succeedsMoreOften(canary, stable) && e.answersItsShare(canary, stable)
}

// succeedsMoreOften reports whether most of the canary's answers in this step are successes, and clearly more than of
// the stable version's. Redirects count as far as the stable version has them too.
func (e *evaluation) succeedsMoreOften(canary, stable tally.Counted) bool {
	const most = 0.5

	users := func(version tally.Counted) tally.Answers {
		a := e.answersSince(version, e.stepStart())
		a.Direct = max(0, a.Direct-probesSince(version, e.stepStart()))
		return a
	}
	own, others := users(canary), users(stable)

	usualRedirects := others.Redirected / max(1, others.All()-others.Failed) * own.All()
	unusualRedirects := max(0, own.Redirected-usualRedirects)

	unserved := judge.Counts{Bad: own.All() - own.Succeeded() + unusualRedirects, Total: own.All()}
	stableUnserved := judge.Counts{Bad: others.All() - others.Succeeded(), Total: others.All()}

	return skew.Share(unserved) < most && upperShare(unserved) < lowerShare(stableUnserved)
}

// answersItsShare reports whether the canary answers about as many requests as a route sends it, and serves more of
// them than the stable version would. Without a route, its share is unknown.
func (e *evaluation) answersItsShare(canary, stable tally.Counted) bool {
	if !e.splits(e.request.Weight) {
		return true
	}

	a, ok := e.countAnswers(canary, stable)
	if !ok {
		return false
	}

	a = a.withoutProbes()
	ratio := a.ratio * e.readPart(e.comparison.measure)
	due := ratio * a.stable.All()

	return a.canary.All() >= (1-maxShortfall)*due-2*math.Sqrt(due) && a.canary.Succeeded() > ratio*a.stable.Succeeded()
}

// timeline holds the requests of a version's users, of which the failed ones are bad.
type timeline struct {
	judge.Windows
	// step is the time in which each pod is scraped once.
	step time.Duration
}

// usersOf returns the timeline of a version since the release began.
func usersOf(version tally.Counted) timeline {
	return timeline{version.WithoutProbes(judge.Errors).Of(0), tally.StepFor(version.Interval)}
}

// stableTimeline returns the stable version's timeline for as long as it had traffic. It begins with past.
func (e *evaluation) stableTimeline(stable tally.Counted, past *tally.Past) timeline {
	t := usersOf(stable)
	if e.request.IsAlone() {
		t.Windows = t.Until(e.stepStart())
	}

	t.Windows.Windows = slices.Concat(past.Latest, t.Windows.Windows)
	t.step = max(t.step, tally.StepFor(past.Interval))

	return t
}

// end returns the time of the last request, or zero.
func (t timeline) end() time.Time {
	for _, w := range slices.Backward(t.Windows.Windows) {
		if w.Total >= 1 {
			return w.End
		}
	}

	return time.Time{}
}

// tails returns the counts of ever longer periods up to the last request. The longest has at least the given time and
// number of requests, or all there are.
func (t timeline) tails(least time.Duration, requests float64) []judge.Counts {
	end := t.end()
	if end.IsZero() {
		return []judge.Counts{{}}
	}

	var tails []judge.Counts
	for span := t.step; ; span *= 2 {
		n := countsSince(t.Windows, end.Add(-span))
		n.Bad = min(n.Bad, n.Total)
		tails = append(tails, n)

		hasAll := end.Add(-span).Before(t.Windows.Windows[0].End)
		if hasAll || span >= least && n.Total >= requests {
			return tails
		}
	}
}

// last returns how the version did last. A failure may have begun moments ago, so this is the period that shows one
// most surely.
func (t timeline) last() (last judge.Counts) {
	for _, n := range t.tails(tally.LatestTime, tally.LatestEvents) {
		if last.Total < judge.MinTotal || lowerShare(n) >= lowerShare(last) {
			last = n
		}
	}

	return last
}

// lastMinute returns the counts of the last minute, or of more if that has too few requests.
func (t timeline) lastMinute() judge.Counts {
	tails := t.tails(time.Minute, judge.MinTotal)

	return tails[len(tails)-1]
}

// endsFailing reports whether the version is proven to have failed last, and has not recovered.
func (t timeline) endsFailing(alpha float64) bool {
	return skew.Share(t.lastMinute()) >= failingShare && isProvenAbove(t.last(), failingShare, alpha)
}

// isProvenAbove reports whether the share of bad events is significantly above a share.
func isProvenAbove(n judge.Counts, share, alpha float64) bool {
	return n.Bad >= judge.MinBad && n.Bad > share*n.Total && judge.LowerBound(min(n.Bad, n.Total), n.Total, alpha) >= share
}
