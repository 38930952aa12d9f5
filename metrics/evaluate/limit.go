package evaluate

import (
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/weir-dev/weir/apis/evidence"
	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/metrics"
	"github.com/weir-dev/weir/metrics/internal/feed"
	"github.com/weir-dev/weir/metrics/judge"
	"github.com/weir-dev/weir/metrics/tally"
)

// limit compares the canary's bad events with the fixed limit of a Ratio.
func (e *evaluation) limit(canary tally.Counted) (outcome, error) {
	o, found := e.judgeLimit(canary, canary.Of(0))
	switch found.Verdict {
	case v1alpha1.VerdictFail:
		return e.overLimit(o, canary, found)
	case v1alpha1.VerdictNoData:
		return outcome{}, contradiction(found.Bad, found.Total)
	default:
	}
	// Check the stable version's counters before reporting a pass or too little traffic.
	_, stable, ok, err := e.versions()
	switch {
	case err != nil:
		return outcome{}, err
	case !ok:
		return e.missingCounters(canary)
	}
	return e.withinLimit(o, canary, stable, func(events judge.Windows) judge.Windows { return events }), nil
}

// withinLimit completes o for a canary that does not exceed its limit in the windows that keep returns.
func (e *evaluation) withinLimit(o outcome, canary, stable tally.Counted, keep func(judge.Windows) judge.Windows) outcome {
	if mayPassByProbes(o, canary) {
		users, _ := e.judgeLimit(canary, keep(canary.WithoutProbes(judge.Errors).Of(0)))
		o = ofUsers(o, users)
	}
	if canary.HasProbes() {
		stable = stable.WithoutProbes(judge.Errors)
	}
	bad, total := keep(stable.Of(0)).Since(e.request.StepStart)
	o.figures = e.withStable(o.figures, bad, total)
	return o
}

// judgeLimit tests the given canary events against the fixed limit.
func (e *evaluation) judgeLimit(canary tally.Counted, events judge.Windows) (outcome, judge.Finding) {
	c, limit := e.comparison, e.fixedLimit()
	whole, step := limit.Find(events, e.request.Start), limit.Find(events, e.request.StepStart)
	o := outcome{
		value: whole.Verdict, step: step.Verdict, canary: fraction(step.Bad, step.Total), figures: c.limitFigures(step, events),
		newest: canary.Newest, next: e.nextPoll(canary.Interval, step.Bad > c.maxRatio*step.Total),
	}
	o.figures.basis = &basis{evaluation: e, events: events}
	if e.isGuardrail && step.Bad > c.maxRatio*step.Total {
		o.wait = evidence.Wait{Until: e.stepStart().Add(maxSuspicion), For: "more requests, because " + e.name + " is above its limit"}
	}
	switch step.Verdict {
	case v1alpha1.VerdictFail:
		o.reason, o.message = ReasonLimitExceeded, failedText(c.limit, c.maxRatio, step, e.alpha/float64(len(events.Windows))) // The fault may have begun in any window.
		o.figures = o.figures.noting(c.culpritNote(canary, 0))
		recent := e.request.Now.Add(-judge.Recovery)
		switch bad, total := events.Since(recent); {
		case !e.request.IsAlone():
		case step.End.After(recent), total == 0: // Without events, there is no sign of recovery.
			o.excess = step.Bad/step.Total - c.maxRatio
		case judge.LowerBound(bad, total, e.alpha) > c.maxRatio: // The ratio has dropped, but is still above the limit.
			o.excess = bad/total - c.maxRatio
		}
		return o, step
	case v1alpha1.VerdictPass:
		o.reason, o.message = ReasonMetricsPassed, seenText(c.limit, step)
	case v1alpha1.VerdictInconclusive:
		o.reason, o.message = e.explainFewEvents(step.Bad, step.Total, o.newest)
		o.passAt = e.minTotalTime(step.Total)
	default:
		o.reason, o.message = ReasonNotProven, unprovenText(c.limit, c.maxRatio, step)
	}
	if o.looksWorse = step.Bad > c.maxRatio*step.Total && isSeldom(step.Bad, step.Total-step.Bad, c.maxRatio, seldom); o.looksWorse {
		o.passAt = time.Time{} // More requests alone would not make it pass.
	} else if step.Verdict != v1alpha1.VerdictPass {
		o.soonest = e.atStepAgeTimes(limit.CleanAfter() / step.Total)
		if step.Needed > 0 {
			o.passAt = e.atStepAgeTimes(step.Needed / step.Total)
		}
	}
	if step.Total > 0 {
		o.message += c.noBadSeriesNote(canary)
	}
	return o, step
}

func (e *evaluation) fixedLimit() judge.Limit {
	return judge.Limit{Max: e.comparison.maxRatio, Alpha: e.alpha, Beta: beta}
}

// contradiction returns the error for a bad count that exceeds the total.
func contradiction(bad, total float64) error {
	return &metrics.Error{
		Failure: metrics.BadQuery,
		Message: fmt.Sprintf("%s bad events of %s: total must select the bad events too", count(bad), count(total)),
	}
}

// noBadSeriesNote returns a note if no series of bad events exists: either nothing failed, or the name is wrong.
func (m measure) noBadSeriesNote(versions ...tally.Counted) string {
	if !m.Separate() || slices.ContainsFunc(versions, func(c tally.Counted) bool { return c.AnyBad }) {
		return ""
	}
	return "; no series matches " + m.badField()
}

// overLimit returns the outcome for a canary that exceeds its limit. If the stable version also
// exceeds it, the cause is external. The canary then fails only if it is worse, or if it exceeds the
// limit while the stable version does not.
func (e *evaluation) overLimit(o outcome, canary tally.Counted, found judge.Finding) (outcome, error) {
	c := e.comparison
	stable, ok, err := e.evidence.Stable()
	// With mixed series, those of the canary may all be from another cluster.
	if errors.Is(err, feed.ErrUnread) || metrics.MixedSeries.Describes(err) {
		return outcome{}, err
	}
	if err != nil || !ok {
		return o, nil //nolint:nilerr // A failure stands even if the stable counts are missing.
	}
	limit, events, others := e.fixedLimit(), canary.Of(0), stable.Of(0)
	broken := func(w judge.Windows) bool { return limit.Find(w, e.request.Start).Verdict == v1alpha1.VerdictFail }
	bad, all := others.Until(found.End.Add(stable.Interval)).Since(found.Begin) // Stable pods may be scraped slightly later.
	o.stable, o.figures = fraction(bad, all), e.withStable(o.figures, bad, all)
	both := broken(others)
	if both {
		events, others = limit.Besides(events, others, stable.Interval)
		_, total := events.Since(e.request.Start)
		both = total < judge.MinTotal || broken(others) // The outage is not over.
	}
	if !both && broken(events.Until(e.completeUntil(c.measure, stable))) {
		return o, nil
	}
	compared, err := e.compareCounts(canary, stable)
	switch {
	case errors.Is(err, feed.ErrUnread):
		return outcome{}, err
	case err != nil || compared.value == v1alpha1.VerdictFail:
		return o, nil //nolint:nilerr // As above.
	case both:
		o.value, o.step, o.reason = v1alpha1.VerdictInconclusive, v1alpha1.VerdictInconclusive, ReasonStableFailsToo
		o.message = fmt.Sprintf("%s, and the stable version breaks the limit, too (%s): the canary is not known to be worse", seenText(c.limit, found), o.stable)
	case broken(events):
		o = o.undecided(seenText(c.limit, found) + ": the next scrape shows whether the stable version breaks the limit, too")
	default:
		o, _ = e.judgeLimit(canary, events)
		o = e.withinLimit(o, canary, stable, func(events judge.Windows) judge.Windows {
			events, _ = limit.Besides(events, stable.Of(0), stable.Interval)
			return events
		})
		o.figures = o.figures.noting("apart from an outage of both versions")
		o.message += ", not counting the time when the stable version also broke it"
	}
	return o, nil
}

// completeUntil returns the time up to which the stable version's counts are complete. That is now if the
// version is idle in this step or its samples have stopped.
func (e *evaluation) completeUntil(m measure, stable tally.Counted) time.Time {
	_, total := stable.Of(0).Since(e.stepStart())
	idle := total == 0 && e.request.Now.Sub(e.stepStart()) > 2*stable.Interval
	switch {
	case idle || e.request.Now.Sub(stable.Newest) > tally.MaxAge(stable.Interval):
		return e.request.Now
	case m.By != nil:
		return stable.Newest
	}
	return stable.Newest.Add(-stable.Interval) // Pods are scraped at different offsets.
}

// explainFewEvents explains why there are too few events for a verdict.
func (e *evaluation) explainFewEvents(bad, total float64, newest time.Time) (reason, message string) {
	switch {
	case total > 0:
		return ReasonFewRequests, fmt.Sprintf("%s bad of %s, too few for a verdict: %d or more are needed",
			count(bad), count(total), judge.MinTotal)
	case !newest.IsZero() && !newest.After(e.request.StepStart):
		return ReasonNotSeenYet, "no scrape in this step yet"
	default:
		return ReasonNoRequests, "no request yet"
	}
}
