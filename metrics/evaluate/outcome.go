package evaluate

import (
	"cmp"
	"math"
	"time"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/metrics"
	"github.com/weir-dev/weir/metrics/judge"
	"github.com/weir-dev/weir/metrics/tally"
)

// comparisonOutcome converts the result of an experiment to an outcome.
func (e *evaluation) comparisonOutcome(c comparison, i experiment, canary, stable tally.Counted) (outcome, error) {
	worst := i.Worst()
	c.configured, c.tolerated = c.tolerated.Relative, i.baseline.Margin(worst)
	if bad, total := canary.Of(worst).Since(e.request.Start); bad > total && !c.PerTime {
		return outcome{}, contradiction(bad, total)
	}
	warm, control := i.Seen()
	seen, step := sides{canary: warm[worst], stable: control[worst]}, sidesOf(canary, stable, worst, e.request.StepStart)
	o := outcome{
		step: i.Verdict(), looksWorse: i.Verdict() != v1alpha1.VerdictPass && i.Suspected(), served: i.served, unfair: i.unfairWindows(),
		newest: canary.Newest, next: e.nextPoll(cmp.Or(canary.Interval, stable.Interval), false),
	}
	seen, step = i.orPast(seen, worst), i.orPast(step, worst)
	decline := i.Decline()
	if decline != nil {
		o.excess, o.mayBeChance = decline.Excess(), !decline.IsProven
	}
	shown, notes := worst, []string(nil)
	switch fatal := i.FatalDecline(); {
	case fatal != nil:
		shown, seen = fatal.Question, sides{canary: fatal.Canary, stable: fatal.Before, isPast: true}
		o.reason, o.message = ReasonWorseThanBefore, c.declineText(fatal)
	case o.step == v1alpha1.VerdictFail:
		o.excess = 0 // The canary failed against a concurrent control, not against history.
		whole := sidesOf(canary, stable, worst, e.request.Start)
		if seen, c.tolerated = i.failedPeriod(worst, whole); seen != whole {
			notes = append(notes, worstPeriodNote)
		}
		notes = append(notes, c.culpritNote(canary, worst))
		o.reason = ReasonWorseThanStable
		o.message = c.worseText(worst, seen, min(seen.ratio(), e.ratioLowerBound(c, i, worst)), canary.Culprits[worst])
	case decline != nil:
		shown, seen = decline.Question, sides{canary: decline.Canary, stable: decline.Before, isPast: true}
		o.reason, o.message = ReasonNotProven, c.declineText(decline)
	case i.Burst() > 0:
		o.excess, o.mayBeChance = i.Burst(), true
		notes = append(notes, "one new pod has "+percent(i.Burst())+" just now")
		o.reason, o.message = ReasonNotProven, "a pod has "+percent(i.Burst())+" bad just now, which may be a burst as stable pods have them"
	case o.step == v1alpha1.VerdictPass:
		notes = o.setPassed(c.seenText(worst, seen), c.ruledOutText(i.RuledOut(worst), seen.stable))
	case i.AwaitsWarmPods():
		seen, o.excess, o.mayBeChance, o.looksWorse = step, step.canary.Bad/step.canary.Total, true, true
		o.reason, o.message = ReasonNotProven, c.sideText(step.canary, " bad")+", which must end when the pods are warm"
	case o.step == v1alpha1.VerdictInconclusive:
		seen = step
		o.reason, o.message = e.tooFew(c, step.canary, canary)
	case i.lacksPast && (!e.isStepNew() || c.Kind().IsSevere(step.canary, e.alpha)):
		seen = step
		o = e.withoutPast(o, c, step.canary)
	case step.stable.Total == 0 && !e.isStepNew():
		o.step, o.reason = v1alpha1.VerdictInconclusive, ReasonNoControl
		o.message = "the stable version has counted nothing in this step, so there is nothing to compare with"
	default:
		o.reason, o.message = ReasonNotProven, c.seenText(worst, seen)+c.unsureText(seen, i.Suspected())
	}
	if o.step != v1alpha1.VerdictFail {
		o.message += i.loadText(c, worst) + outliersText(pick(i.each.Names, i.Outliers())) + burstsText(i.InBursts())
		if len(i.Outliers()) > 0 || i.InBursts() > 0 {
			notes = append(notes, "the verdict leaves out outliers")
		}
	}
	o.needsSecondPod = i.IsSinglePodFailure() || e.request.Now.Sub(e.stepStart()) >= judge.StallTime && i.IsStalled()
	o.passAt, o.soonest = e.estimatePass(i, step, canary, o.looksWorse)
	o.setCounts(c, seen)
	o.value, o.figures = o.step, c.figures(shown, seen).noting(notes...)
	o.figures.canaryP95, o.figures.stableP95 = c.percentiles(func(threshold int) sides {
		return i.orPast(sidesOf(canary, stable, threshold, e.request.StepStart), threshold)
	})
	if seen.canary.Total > 0 {
		o.message += c.noBadSeriesNote(canary, stable)
	}
	return o, nil
}

// orPast returns s with the stable version's past if the canary has all traffic.
func (i *experiment) orPast(s sides, threshold int) sides {
	if i.isAlone(len(i.all) - 1) {
		s.stable, s.isPast = i.Before(threshold), true
	}
	return s
}

// setPassed explains a Pass, and returns the notes for its figures. ruledOut may be empty.
func (o *outcome) setPassed(seen, ruledOut string) (notes []string) {
	if o.reason, o.message = ReasonMetricsPassed, seen; ruledOut != "" {
		o.message += ", which " + ruledOut
	}
	return []string{ruledOut}
}

// setWithoutPast makes o the outcome of a canary that has all traffic and nothing to be compared with.
func (o *outcome) setWithoutPast(c comparison, canary judge.Counts, alpha float64) {
	o.step, o.reason = v1alpha1.VerdictInconclusive, ReasonNoControl
	o.message = "the stable version has no past to compare with, because it had too few events"
	if c.Kind().IsSevere(canary, alpha) { // This may be normal for the service, but a user has to confirm it.
		o.excess, o.mayBeChance = canary.Bad/canary.Total, true
		o.message = c.sideText(canary, " bad") + ", and " + o.message
	}
}

// withoutPast returns the outcome of a canary that has all traffic and nothing to be compared with.
func (e *evaluation) withoutPast(o outcome, c comparison, canary judge.Counts) outcome {
	o.setWithoutPast(c, canary, e.alpha)
	if e.failsMostRequests(c, canary) {
		o.step, o.reason, o.mayBeChance = v1alpha1.VerdictFail, ReasonWorseThanBefore, false
	}

	return o
}

// failsMostRequests reports whether a canary has failed over half of its requests for a while. That is no service's
// normal state, so it needs no past. A blue/green release that has waited for the morning has none.
func (e *evaluation) failsMostRequests(c comparison, canary judge.Counts) bool {
	const most = 0.5

	return c.Kind() == judge.Errors && !e.isStepNew() && e.exceeds(canary, most)
}

// setCounts sets the counts that o shows for both versions.
func (o *outcome) setCounts(c comparison, seen sides) {
	o.canary, o.stable = c.fraction(seen.canary), c.fraction(seen.stable)
	if seen.isPast {
		o.stable += before
	}
}

// sides holds the event counts of both versions.
type sides struct {
	canary, stable judge.Counts
	// isPast is true if the stable counts are from before the canary had all traffic.
	isPast bool
}

// sidesOf returns both versions' counts at a threshold since the given time.
func sidesOf(canary, stable tally.Counted, threshold int, since time.Time) sides {
	return sides{canary: countsSince(canary.Of(threshold), since), stable: countsSince(stable.Of(threshold), since)}
}

// countsSince sums the windows that end after since.
func countsSince(w judge.Windows, since time.Time) judge.Counts {
	bad, total := w.Since(since)
	return judge.Counts{Bad: bad, Total: total}
}

// estimatePass returns the expected and the earliest time of a pass. Both are zero after a Pass or Fail, and
// if the canary looks worse, because more requests alone would not make it pass.
func (e *evaluation) estimatePass(i experiment, step sides, canary tally.Counted, looksWorse bool) (passAt, soonest time.Time) {
	if v := i.Verdict(); v == v1alpha1.VerdictFail || v == v1alpha1.VerdictPass || looksWorse {
		return time.Time{}, time.Time{}
	}
	const quietTime = 5 * time.Minute
	if quiet := e.request.Now.Add(-quietTime); quiet.After(e.stepStart()) && canary.Users(quiet) < 1 {
		step = sides{} // The users have left, so the rest of the step has no requests.
	}
	passAt = e.passAt(i, i.PassAfter(), step)
	return passAt, tally.Earlier(passAt, e.passAt(i, i.AlikeAfter(), step))
}

// passAt returns the expected time of a pass that needs the given number of windows.
func (e *evaluation) passAt(i experiment, windows float64, step sides) time.Time {
	isNew := (i.Counted()-1)*float64(i.baseline.step) < float64(minStepAge)
	switch {
	case step.stable.Total == 0 || step.canary.Total == 0 && !isNew:
		return e.atStepAgeTimes(math.Inf(1))
	case isNew:
		return time.Time{}
	case math.IsInf(windows, 1) && step.canary.Total < judge.MinTotal:
		return e.minTotalTime(step.canary.Total)
	case math.IsInf(windows, 1):
		return time.Time{}
	}
	return e.request.Start.Add(time.Duration((float64(i.first) + windows) * float64(i.baseline.step)))
}

// minTotalTime estimates when a step with total events so far will have judge.MinTotal events. Before then, a
// few bad events do not rule out a pass.
func (e *evaluation) minTotalTime(total float64) time.Time {
	return e.atStepAgeTimes(judge.MinTotal / total)
}

// isStepNew reports whether the step is too new to estimate its traffic.
func (e *evaluation) isStepNew() bool { return e.request.Now.Sub(e.stepStart()) < minStepAge }

// atStepAgeTimes returns when the step will reach the given multiple of its current age, or zero if it is too new.
func (e *evaluation) atStepAgeTimes(times float64) time.Time {
	if e.isStepNew() {
		return time.Time{}
	}
	begin := e.stepStart()
	if far := float64(e.request.Now.Sub(begin)) * times; far < float64(metrics.Never(begin).Sub(begin)) {
		return begin.Add(time.Duration(far))
	}
	return metrics.Never(e.request.Now)
}

// minStepAge is how long a step must run before its traffic can be estimated.
const minStepAge = time.Minute

// passMargin returns the non-inferiority margin for this step. A lower next weight gives a wider margin.
func (e *evaluation) passMargin(b baseline) judge.Margin {
	next := float64(cmp.Or(e.request.NextWeight, v1alpha1.FullWeight)) / float64(v1alpha1.FullWeight)
	margin := judge.Passing(b.rate, next)
	// A narrower margin would cost a quiet service minutes, and stop hardly more slow versions.
	const quietRate, quietRelative = 4, 2
	if e.comparison.Kind() == judge.Durations && b.rate > 0 && b.rate < quietRate {
		margin.Relative = max(margin.Relative, quietRelative)
	}
	return margin
}
