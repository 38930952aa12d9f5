package evaluate

import (
	"math"
	"time"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/metrics"
	"github.com/weir-dev/weir/metrics/judge"
	"github.com/weir-dev/weir/metrics/tally"
)

// found puts into words what an inquiry has found.
func (l *look) found(c comparison, i inquiry, canary, stable tally.Counted) (outcome, error) {
	worst := i.Worst()
	c.tolerated = i.baseline.Margin(worst)
	if bad, total := canary.Of(worst).Since(l.request.Start); bad > total && !c.PerTime {
		return outcome{}, contradiction(bad, total)
	}
	warm, control := i.Seen()
	seen, step := sides{canary: warm[worst], stable: control[worst]}, sidesOf(canary, stable, worst, l.request.StepStart)
	o := outcome{step: i.Verdict(), newest: canary.Newest, next: l.request.Now.Add(pace(canary.Interval))}
	if i.isAlone(len(i.all) - 1) {
		seen.stable, seen.isPast = i.Before(worst), true
		step.stable, step.isPast = seen.stable, true
	}
	decline := i.Decline()
	if decline != nil {
		o.excess, o.mayBeChance = decline.Excess(), !decline.IsProven
	}
	switch fatal := i.FatalDecline(); {
	case fatal != nil:
		seen = sides{canary: fatal.Canary, stable: fatal.Before, isPast: true}
		o.reason, o.message = ReasonWorseThanBefore, c.declineText(fatal)
	case o.step == v1alpha1.VerdictFail:
		o.excess = 0 // It has failed beside the stable version.
		seen = sidesOf(canary, stable, worst, l.request.Start)
		o.reason = ReasonWorseThanStable
		o.message = c.worseText(worst, seen, l.leastTimes(c, i, worst), canary.Culprits[worst])
	case decline != nil:
		seen = sides{canary: decline.Canary, stable: decline.Before, isPast: true}
		o.reason, o.message = ReasonNotProven, c.declineText(decline)
	case i.Burst() > 0:
		o.excess, o.mayBeChance = i.Burst(), true
		o.reason, o.message = ReasonNotProven, "a pod has "+percent(i.Burst())+" bad just now, which may be a burst as stable pods have them"
	case o.step == v1alpha1.VerdictPass:
		o.reason, o.message = ReasonMetricsPassed, c.seenText(worst, seen)
	case o.step == v1alpha1.VerdictInconclusive:
		seen = step
		o.reason, o.message = l.tooFew(c, step.canary, o.newest)
	case i.lacksPast && (!l.young() || c.Kind().IsSevere(step.canary, l.alpha)):
		seen, o.step, o.reason = step, v1alpha1.VerdictInconclusive, ReasonNoControl
		o.message = "the stable version has no past to compare with, because it had too few events"
		if c.Kind().IsSevere(step.canary, l.alpha) { // The service may always do so badly, but a person has to say that.
			o.excess, o.mayBeChance = step.canary.Bad/step.canary.Total, true
			o.message = c.sideText(step.canary, " bad") + ", and " + o.message
		}
	case step.stable.Total == 0 && !l.young():
		o.step, o.reason = v1alpha1.VerdictInconclusive, ReasonNoControl
		o.message = "the stable version has counted nothing in this step, so there is nothing to compare with"
	default:
		o.reason, o.message = ReasonNotProven, c.seenText(worst, seen)+c.unsureText(seen, i.Suspected())
	}
	if o.step != v1alpha1.VerdictFail {
		o.message += lonersText(pick(i.each.Names, i.Loners())) + burstsText(i.InBursts())
	}
	o.lone = i.IsLone() || l.request.Now.Sub(l.begin()) >= judge.StallTime && i.IsStalled()
	o.passAt, o.soonest = l.outlook(i, step)
	o.value, o.canary, o.stable = o.step, c.fraction(seen.canary), c.fraction(seen.stable)
	if seen.isPast {
		o.stable += before
	}
	if seen.canary.Total > 0 {
		o.message += c.nameless(canary, stable)
	}
	return o, nil
}

// sides are the events of both versions.
type sides struct {
	canary, stable judge.Counts
	// isPast says that those of the stable version are from before the canary had all traffic.
	isPast bool
}

// sidesOf a question since a time.
func sidesOf(canary, stable tally.Counted, question int, since time.Time) sides {
	of := func(version tally.Counted) judge.Counts {
		bad, total := version.Of(question).Since(since)
		return judge.Counts{Bad: bad, Total: total}
	}
	return sides{canary: of(canary), stable: of(stable)}
}

// outlook is when a pass can be expected, and when it could be at the soonest. Both are zero
// after a verdict, and of a canary that looks worse: it does not lack requests alone.
func (l *look) outlook(i inquiry, step sides) (passAt, soonest time.Time) {
	if v := i.Verdict(); v == v1alpha1.VerdictFail || v == v1alpha1.VerdictPass || i.Suspected() {
		return time.Time{}, time.Time{}
	}
	passAt = l.passAt(i, i.PassAfter(), step)
	return passAt, tally.Earlier(passAt, l.passAt(i, i.AlikeAfter(), step))
}

// passAt is when a pass can be expected that takes so many windows.
func (l *look) passAt(i inquiry, windows float64, step sides) time.Time {
	young := (i.Counted()-1)*float64(i.baseline.step) < float64(soundStep)
	switch {
	case step.stable.Total == 0 || step.canary.Total == 0 && !young:
		return l.after(math.Inf(1))
	case young:
		return time.Time{}
	case math.IsInf(windows, 1) && step.canary.Total < judge.MinTotal:
		return l.enough(step.canary.Total)
	case math.IsInf(windows, 1):
		return time.Time{}
	}
	return l.request.Start.Add(time.Duration((float64(i.first) + windows) * float64(i.baseline.step)))
}

// enough is when so many events have become enough for any verdict. Until then a few bad
// ones do not say that there will be no pass.
func (l *look) enough(total float64) time.Time { return l.after(judge.MinTotal / total) }

// young tells whether a step has not lasted long enough for its traffic to say something.
func (l *look) young() bool { return l.request.Now.Sub(l.begin()) < soundStep }

// after is when the step has lasted so many times as long as it has.
func (l *look) after(times float64) time.Time {
	if l.young() {
		return time.Time{}
	}
	begin := l.begin()
	if far := float64(l.request.Now.Sub(begin)) * times; far < float64(metrics.Never(begin).Sub(begin)) {
		return begin.Add(time.Duration(far))
	}
	return metrics.Never(l.request.Now)
}

// soundStep is how long a step has to last before its traffic says something.
const soundStep = time.Minute

// passing is the margin that a pass refutes: the less traffic the next step gives the
// canary, the wider.
func (l *look) passing(b baseline) judge.Margin {
	next := 1.0
	if l.request.NextWeight > 0 {
		next = float64(l.request.NextWeight) / float64(v1alpha1.FullWeight)
	}
	return judge.Passing(b.rate, next)
}

// leastTimes is how many times as bad the canary is at least in a question, by the same
// evidence.
func (l *look) leastTimes(c comparison, i inquiry, question int) float64 {
	c.Bounds = nil
	only := func(rows [][]judge.Counts) (one [][]judge.Counts) {
		for _, row := range rows {
			one = append(one, row[question:question+1])
		}
		return one
	}
	control := i.baseline.Control
	control.Usual = pick(control.Usual, []int{question})
	again := inquiry{all: only(i.all), warm: only(i.warm), stable: only(i.stable), pods: i.pods}
	low, high := math.Log(control.Margin(0).Relative), math.Log(mostTimes)
	for range 10 {
		middle := (low + high) / 2
		control.Tolerated.Relative = math.Exp(middle)
		again.Inquiry = l.judgement(c, control).Begin()
		again.walk(control.Tolerated)
		if again.Verdict() == v1alpha1.VerdictFail {
			low = middle
		} else {
			high = middle
		}
	}
	return math.Exp(low)
}
