package evaluate

import (
	"cmp"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/metrics/internal/feed"
	"github.com/weir-dev/weir/metrics/tally"
)

// A check judges one aspect of a Ratio, Latency or Count. It uses only e.evidence, and returns the error of a part
// that it lacks. No check changes the finding of another: see [prevailing].
type check func(e *evaluation) (finding, error)

// checks returns the checks that apply. Of equally severe findings, the first is reported.
func (e *evaluation) checks() []check {
	isErrorsOnly := e.request.Extent == feed.ErrorsOnly // The others need further series, or cannot fail a release.
	switch {
	case e.judgesRevert() && isErrorsOnly:
		return []check{checkTotal, apart(ifServesLess(checkRefusesAll))}
	case e.judgesRevert():
		return []check{
			checkTotal, checkSamples, checkLabels, checkSelectors,
			apart(ifServesLess(checkRefusesAll)), apart(ifServesLess(checkHangs)), apart(ifServesLess(checkUnanswered)),
		}
	case isErrorsOnly:
		return []check{checkTotal, apart(checkRefusals)}
	}
	return []check{
		checkTotal, checkSamples, checkBuckets,
		checkLabels, checkSelectors, checkShare, checkStopped,
		apart(checkRefusals), apart(checkHangs), apart(checkUnanswered), apart(checkSlices), checkFewRequests, apart(checkAnswers), apart(checkSkew),
		checkOutage,
	}
}

// apart marks the findings of a check that judges something other than the total's bad events.
func apart(c check) check {
	return func(e *evaluation) (finding, error) {
		f, err := c(e)
		f.outcome.figures.isApart = true
		return f, err
	}
}

// key identifies a result that is derived from the evidence. The findings have the indexes of their checks.
type key int

const (
	outcomeKey key = -1 - iota
	stablePodsKey
	endpointsKey
	metricKey
	totalKey
	incompleteKey
	slicesKey
	podsKey
	podRequestsKey
	startedKey
	jvmKey
	ownPastKey
	peersKey
	proxiesKey
	servicesKey
	thresholdsKey
	wholeKey
	allPodsKey
	findingsKey
	mixKey
	unfitKey
	unfitPastKey
)

// runChecks returns the outcome of e.comparison.
func (e *evaluation) runChecks() outcome {
	if sel := e.request.Canary(e.comparison.Measure); len(sel.Names) == 0 {
		return e.untilFirstWork(e.inconclusive(ReasonNotSeenYet, "the canary has no "+sel.Kind()+" yet"))
	}
	canary, err := e.evidence.Canary()
	if err != nil {
		return e.errorOutcome(err)
	}
	list := e.checks()
	// The checks run again after each read, and their findings are large.
	findings, _ := feed.Derive(e.evidence, findingsKey, func() ([]finding, error) { return make([]finding, len(list)), nil })
	for i, check := range list {
		findings[i], _ = feed.Derive(e.evidence, key(i), func() (finding, error) {
			f, err := check(e)
			if err != nil {
				f = finding{unreadable, e.errorOutcome(err)}
			} else if e.isExcused(f) {
				f = finding{}
			}
			return f, nil
		})
	}
	o := e.describe(prevailing(findings), canary)
	o.figures.basis = cmp.Or(o.figures.basis, findings[0].outcome.figures.basis, &basis{evaluation: e})
	return o
}

// describe returns the outcome of f with what explains it. That does not change the verdict.
func (e *evaluation) describe(f finding, canary tally.Counted) outcome {
	o := e.nameSlice(f.outcome)
	if o.looksWorse || o.excess > 0 || o.value == v1alpha1.VerdictFail {
		o.next = tally.Earlier(o.next, e.nextPoll(canary.Interval, true))
	}
	if _, stable, ok, _ := e.versions(); ok && f.severity != unseen && f.severity != unreadable {
		o.newest = cmp.Or(o.newest, canary.Newest, stable.Newest) // The status is refreshed only for newer samples.
	}
	o.failing = e.findFailing(f.severity <= blind && !o.isSuspected)
	o.message += e.probesNote(o, canary)
	o.isBrief = o.isBrief || e.isBriefFailure(e.comparison.measure, o, canary)
	o.wait = longerWait(o.wait, e.awaitSuccesses())
	o.wait = longerWait(o.wait, e.awaitReturn(o, canary))
	o.handled = e.handled(canary)
	o.counted = e.countedSoFar()
	return e.untilFirstWork(o)
}

// versions returns the counts of both versions. ok is false if the stable version's are needed, but do not exist.
// checkTotal then explains why, and the checks that compare the versions have nothing to add.
func (e *evaluation) versions() (canary, stable tally.Counted, ok bool, err error) {
	if canary, err = e.evidence.Canary(); err != nil {
		return canary, stable, false, err
	}
	stable, isRunning, err := e.evidence.Stable()
	switch {
	case err != nil:
	case e.comparison.limit != "":
		ok = !isRunning || canary.Totals+stable.Totals > 0
	case e.request.IsReplaced():
		ok = len(e.request.Stable(e.comparison.Measure).Names) > 0
	default:
		ok = len(stable.Owners) > 0
	}
	return canary, stable, ok, err
}
