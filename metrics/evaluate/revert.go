package evaluate

import (
	"slices"
	"time"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/metrics/internal/skew"
	"github.com/weir-dev/weir/metrics/judge"
	"github.com/weir-dev/weir/metrics/tally"
)

// A revert is a version that has served well before, and its rollback brings back one that a person has rejected. So it
// fails only if it fails more requests than that one did last, and needs no evidence for a pass.

const (
	// maxRevertMargin caps the tolerance of a Ratio, as a share of the requests. minRevertMargin is added to it.
	minRevertMargin, maxRevertMargin = 0.01, 0.1
	// Only scrapes after revertColdTime of a step show that errors last. Those that begin after goodStart requests
	// must also outlast revertBurstTime.
	revertColdTime, revertBurstTime, goodStart = 45 * time.Second, 15 * time.Second, 50
	// coldErrors is the share of their requests that pods may fail for the rest of their warm-up.
	coldErrors = 0.05
	// revertPassTime is the time within which a revert that is clearly bad has failed.
	revertPassTime = 90 * time.Second
)

// judgesRevert reports whether e is about the failed requests of a revert.
func (e *evaluation) judgesRevert() bool {
	return e.request.IsRevert && e.comparison.Kind() == judge.Errors
}

// compareRevert returns the outcome of checkTotal for a revert.
func (e *evaluation) compareRevert(canary tally.Counted) (outcome, error) {
	c, events := e.comparison, canary.Of(0)
	if e.request.IsAlone() {
		events.Windows = windowsAfter(events.Windows, e.stepStart())
	}

	seen := sides{canary: countsSince(events, time.Time{}), isPast: e.request.IsAlone()}
	if seen.canary.Bad > seen.canary.Total {
		return outcome{}, contradiction(seen.canary.Bad, seen.canary.Total)
	}

	o := e.inconclusive(e.explainFewEvents(seen.canary.Bad, seen.canary.Total, canary.Newest))
	// A revert has all traffic at once, so a release does not wait for its first errors to read each scrape soon.
	o.newest, o.next = canary.Newest, e.nextPoll(canary.Interval, !e.request.IsPromoted)
	if seen.canary.Total == 0 { // The last samples from before the release may not have arrived either.
		return o, nil
	}

	var err error
	if seen.stable, err = e.stableLast(); err != nil {
		return outcome{}, err
	}
	if seen.stable.Total == 0 {
		return e.noControl("the version that the revert replaces has counted nothing, so there is nothing to compare with"), nil
	}

	run, err := e.findExcess(events, seen.stable)
	switch {
	case err != nil:
		return outcome{}, err
	case run.counts.Total > 0:
		seen.canary, seen.stable = run.counts, run.stable
		o = e.excessOutcome(o, run, seen)
	case seen.canary.Total >= judge.MinTotal:
		o.value, o.step, o.reason, o.message = v1alpha1.VerdictPass, v1alpha1.VerdictPass, ReasonMetricsPassed, c.seenText(0, seen)
	}

	o.setCounts(c, seen)
	o.figures = c.figures(0, seen)

	return o, nil
}

// excess is a period up to now in which a revert has failed significantly more requests than it may.
type excess struct {
	// counts are the revert's, and stable those that it is compared with.
	counts, stable judge.Counts
	tolerated      float64
	// hasLasted is true if neither cold pods nor a burst explain it.
	hasLasted bool
}

// excessOutcome returns o for a revert with an excess of errors. Until that has lasted or ended, the step goes on.
func (e *evaluation) excessOutcome(o outcome, run excess, seen sides) outcome {
	message := e.comparison.seenText(0, seen) + ". Up to " + percent(run.tolerated) + " is tolerated"

	o = o.undecided(message)
	o.excess = skew.Share(seen.canary) - skew.Share(seen.stable)
	if !run.hasLasted {
		return o
	}

	o.value, o.step, o.reason = v1alpha1.VerdictFail, v1alpha1.VerdictFail, ReasonWorseThanBefore
	if !e.request.IsAlone() { // The stable version would show an outage, so none is left to look for.
		o.reason, o.excess = ReasonWorseThanStable, 0
	}

	return o
}

// revertTolerance returns the share of its requests that a revert may fail, given those of the stable version.
func (e *evaluation) revertTolerance(stable judge.Counts) float64 {
	share := upperShare(stable)
	if stable.Total < judge.MinTotal { // A few successes do not show that most succeed.
		share = max(share, 0.5)
	}

	// Near the top, a wide margin would tolerate that all requests fail.
	margin := min(maxRevertMargin, (1-share)/4)

	return min(e.comparison.tolerated.Of(share), share+margin) + minRevertMargin
}

// findExcess returns the revert's current excess of errors over last, or the zero value.
func (e *evaluation) findExcess(events judge.Windows, last judge.Counts) (excess, error) {
	canary, stable, _, _ := e.versions() // The caller has them.

	onset := onsetOf(events, e.revertTolerance(last))
	if onset.IsZero() {
		return excess{}, nil
	}
	since := onset.Add(-judge.WindowStep)
	run := excess{counts: countsSince(events, since), stable: last}

	// An outage that has hit both versions may have ended.
	meanwhile := countsSince(usersOf(stable).Windows, since)
	if !e.request.IsAlone() && meanwhile.Total >= judge.MinTotal && lowerShare(meanwhile) > lowerShare(last) {
		run.stable = meanwhile
	}

	run.tolerated = e.revertTolerance(run.stable)
	hasEnded := skew.Share(timeline{events, tally.StepFor(canary.Interval)}.lastMinute()) <= run.tolerated
	if hasEnded || !e.exceeds(run.counts, run.tolerated) {
		return excess{}, nil
	}
	if isBetter, err := e.servesFarMore(); isBetter || err != nil {
		return excess{}, err
	}

	lasting := e.lastingErrors(events, onset, canary.Interval)
	run.hasLasted = lasting.Bad >= judge.MinBad && lowerShare(lasting) > run.tolerated

	return run, nil
}

// lastingErrors returns the counts since onset, less what a burst or cold pods may have failed.
func (e *evaluation) lastingErrors(events judge.Windows, onset time.Time, interval time.Duration) judge.Counts {
	from := onset.Add(-judge.WindowStep)
	if _, earlier := events.Until(from).Since(e.stepStart()); earlier >= goodStart {
		from = onset.Add(revertBurstTime + interval) // A pod reports the end of a burst up to a scrape later.
	}
	from = tally.Later(from, e.stepStart().Add(revertColdTime))

	warmAt := e.stepStart().Add(min(e.request.WarmUp, tally.LongestWarmUp) + interval)
	_, cold := events.Until(warmAt).Since(from)

	lasting := countsSince(events, from)
	lasting.Bad = max(0, lasting.Bad-coldErrors*cold)

	return lasting
}

// windowsAfter returns the windows that end after a time.
func windowsAfter(windows []judge.Window, since time.Time) []judge.Window {
	first := slices.IndexFunc(windows, func(w judge.Window) bool { return w.End.After(since) })
	if first < 0 {
		return nil
	}

	return windows[first:]
}

// servedBeside holds the revert's recent successes, and those that the stable version would have had in its place.
type servedBeside struct {
	own, due float64
	// usual is like due for the whole past, instead of its end. It is zero while the stable version has traffic.
	usual float64
}

// countServed compares the numbers of successes. Those show the requests that fail without an error.
func (e *evaluation) countServed() (servedBeside, error) {
	m := e.comparison.measure
	canary, stable, _, _ := e.versions() // The caller has them.
	if !e.request.IsAlone() {
		own, due, _ := e.dueSuccesses(m, canary, stable)
		return servedBeside{own: own, due: due}, nil
	}

	past, err := e.pastIfAny()
	if err != nil {
		return servedBeside{}, err
	}

	since := e.recentStart(canary, stable)
	span := canary.Span(since)
	if len(canary.Owners) == 0 { // A counter has no series before its first event.
		span = max(0, e.request.Now.Sub(since))
	}
	seconds := span.Seconds() * e.readPart(m) * float64(len(e.request.Past(m.Measure).Names)) / float64(max(1, len(past.Pods)))
	lastRate := past.LastAnswers.Succeeded() / (2 * tally.StepFor(past.Interval)).Seconds()

	return servedBeside{own: e.answersSince(canary, since).Succeeded(), due: lastRate * seconds, usual: past.Rate * seconds}, nil
}

// servesFarMore reports whether the stable version had stopped serving many requests that the revert serves again. Its
// errors do not show those that it refused or never answered.
func (e *evaluation) servesFarMore() (bool, error) {
	const times = 1.5

	served, err := e.countServed()

	return min(served.own, served.usual) > times*served.due+judge.MinTotal, err
}

// ifServesLess keeps only the failures of a check, and only if the revert serves fewer requests than the stable version
// would. Beside a version that fails at once, a healthy one has many requests open, and refuses more.
func ifServesLess(c check) check {
	return func(e *evaluation) (finding, error) {
		f, err := c(e)
		if err != nil || f.outcome.value != v1alpha1.VerdictFail {
			return finding{}, err
		}

		served, err := e.countServed()
		if err != nil || served.own >= fewestOf(served.due, maxShortfall) {
			return finding{}, err
		}

		return f, nil
	}
}

// checkRefusesAll is like checkRefusals, but finds only a version that serves next to nothing. Clients may still call
// the endpoints that only the newer version had.
func checkRefusesAll(e *evaluation) (finding, error) {
	canary, stable, _, err := e.versions()
	since := e.recentStart(canary, stable)
	if err != nil || e.comparison.successes(canary, since) > lostPart*refusalsOf(canary, since).all.Bad {
		return finding{}, err
	}

	return checkRefusals(e)
}

// passByTime returns o such that the step of a revert passes when a clear failure would have shown, however few requests
// it has. Only missing data and an excess of errors delay that.
func (e *evaluation) passByTime(o outcome) outcome {
	if o.blocks() {
		return o
	}

	at := e.stepStart().Add(revertPassTime)
	if !e.request.Now.Before(at) {
		o.needsNoPass = true
		return o
	}

	if o.step == v1alpha1.VerdictPass {
		o = o.undecided(o.message)
	}
	o.passAt, o.soonest, o.next = at, at, tally.Earlier(o.next, at)

	return o
}
