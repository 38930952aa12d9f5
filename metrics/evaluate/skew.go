package evaluate

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/metrics/internal/shortfall"
	"github.com/weir-dev/weir/metrics/internal/skew"
	"github.com/weir-dev/weir/metrics/judge"
	"github.com/weir-dev/weir/metrics/tally"
)

const (
	// skewWait is how long refusals fail no canary while version skew is possible. They are few then.
	skewWait = 5 * time.Minute
	// faultWait is how long it stays open whether a canary is at fault that also has errors, or serves nothing.
	faultWait = 2 * time.Minute
	// From evenRatio times the stable version's requests on, version skew does not single out the canary.
	evenRatio = 0.6
	// evenRefusals is the share of requests that the stable version must refuse then.
	evenRefusals = 0.1
)

// checkSkew finds that the versions refuse requests for each other's files. That is no fault of either.
func checkSkew(e *evaluation) (finding, error) {
	canary, stable, ok, err := e.versions()
	if !ok || !e.canShowSkew(canary) {
		return finding{}, err
	}
	a, ok := e.countAnswers(canary, stable)
	if !ok || e.mayFailByErrors(a) {
		return finding{}, nil
	}
	if isSkewed, err := e.isSkewed(a, canary, stable); err != nil {
		return finding{}, err
	} else if isSkewed {
		t, err := e.skewTest(a)
		return e.foundSkew(t, ""), err
	}
	s, err := e.compareSlices()
	if s == nil {
		return finding{}, err
	}
	if i := slices.IndexFunc(s.found, func(f sliceFinding) bool { return f.state == sliceSkewed }); i >= 0 {
		return e.foundSkew(s.skewTest(s.found[i].key, s.found[i].seen), s.found[i].name()), nil
	}
	return finding{}, nil
}

// foundSkew returns the finding for all requests, or for those of a slice.
func (e *evaluation) foundSkew(t skew.Test, slice string) finding {
	id, isAccepted := e.identify(v1alpha1.FindingVersionSkew, "")
	if isAccepted {
		return finding{}
	}
	o := outcome{identities: []v1alpha1.Finding{id}, figures: sides{canary: t.Canary, stable: t.Stable}.shares(" refused")}
	o.figures.slice = slice
	o.message = fmt.Sprintf("stable has refused %s of %s since the split (%s of %s before), and the canary %s",
		percent(skew.Share(t.Stable)), cmp.Or(slice, "its requests"), count(t.Before().Bad), count(t.Before().Total), percent(skew.Share(t.Canary)))
	return finding{skewed, o}
}

// canShowSkew reports whether both versions serve in this step, and the canary may have answered "404 Not Found". Pods
// that keep their names are left out, because only a rollback takes their traffic away.
func (e *evaluation) canShowSkew(canary tally.Counted) bool {
	r := &e.request
	a := e.answersSince(canary, r.Start)
	return !r.StepStart.IsZero() && !r.IsAlone() && !r.IsRolling() && !r.KeepsNames() && a.Refused > a.Denied
}

func (e *evaluation) answersSince(version tally.Counted, since time.Time) tally.Answers {
	return version.Answers(since.Sub(e.request.Start), e.request.Now.Sub(e.request.Start)+judge.WindowStep)
}

// servesPages reports whether the canary may have named its files to its share of the users. With version skew, a
// version serves at least the files of its own pages that reach it, so its weight applies twice.
func (a answerCounts) servesPages() bool {
	const margin = 10
	users := a.withoutProbes()
	return users.canary.Direct >= max(1, min(1, a.ratio*a.ratio/a.stableScale)*users.stable.Direct/margin)
}

// mayFailByErrors reports whether a young step shows clearly more errors for the canary.
func (e *evaluation) mayFailByErrors(a answerCounts) bool {
	failed := func(n tally.Answers) judge.Counts { return judge.Counts{Bad: n.Failed, Total: n.Served()} }
	return e.request.Now.Sub(e.stepStart()) < faultWait && a.canary.Failed >= judge.MinBad && skew.Share(failed(a.canary)) > 2*upperShare(failed(a.stable))
}

// isSkewed tells version skew from scanners and outages, which raise the stable version's refusals too.
func (e *evaluation) isSkewed(a answerCounts, canary, stable tally.Counted) (bool, error) {
	// In the first scrapes, one version may be far ahead.
	if a.ratio == 0 || !a.canary.IsMostlyNotFound() || !a.servesPages() || a.exposure < 1.5*stable.Interval.Seconds() {
		return false, nil
	}
	// Scanners and outages follow the weight, or the users.
	byWeight := shortfall.Test{Canary: a.canary.Refused, Stable: a.stable.Refused, Ratio: max(a.ratio, a.canary.Served()/max(1, a.stable.Served()))}
	isUneven := byWeight.Evidence(max(2, byWeight.Part())) > likely
	// At an even split, only their beginning sets them apart. An earlier step would have shown version skew.
	isFirst := canary.Users(e.request.Start)-canary.Users(e.stepStart()) < judge.MinTotal
	isEven := isFirst && a.ratio*a.canaryScale/a.stableScale >= evenRatio && skew.Share(refusedOf(a.stable)) >= evenRefusals &&
		e.comparison.limit == "" // Otherwise the past would be an added query.
	if !isUneven && !isEven {
		return false, nil
	}
	t, err := e.skewTest(a)
	if err != nil || t.Result() != skew.Likely {
		return false, err
	}
	if split := e.stepStart().Sub(e.request.Start); t.Predates(refusedOf(canary.Answers(0, split)), refusedOf(stable.Answers(0, split))) {
		return false, nil
	}
	hasBegun := e.beginsWithStep(t, stable, a.since)
	if isEven && hasBegun {
		return e.servesLessThanBefore(t, a)
	}
	// A scanner that visits each pod only adds requests.
	served := shortfall.Test{Canary: a.canary.Served(), Stable: a.stable.Served(), Ratio: a.ratio}
	short := served.Evidence((1 - skew.Share(t.Canary)) / (1 - skew.Share(t.Stable)))
	return isUneven && (hasBegun && short > 0 || short > likely && e.hasLasted(t, stable, a.since)), nil
}

// beginsWithStep reports whether the stable version's refusals rose between the last scrapes before the step and
// the first after since.
func (e *evaluation) beginsWithStep(t skew.Test, stable tally.Counted, since time.Time) bool {
	past, _ := e.evidence.Past() // It is part of t.
	step, begin, first := tally.StepFor(stable.Interval), e.stepStart().Sub(e.request.Start), since.Sub(e.request.Start)
	before := stable.Answers(begin-2*step, begin)
	if begin < 2*step {
		before = before.Plus(past.LastAnswers)
	}
	return t.ShowsGain(refusedOf(stable.Answers(first, first+step))) && !t.ShowsGain(refusedOf(before))
}

// hasLasted reports whether the stable version has gained refusals in both halves of the time after since. A flood
// beside a faulty canary comes and goes.
func (e *evaluation) hasLasted(t skew.Test, stable tally.Counted, since time.Time) bool {
	from, half := since.Sub(e.request.Start), e.request.Now.Sub(since)/2
	return t.ShowsGain(refusedOf(stable.Answers(from, from+half))) && t.ShowsGain(refusedOf(stable.Answers(from+half, from+2*half)))
}

// servesLessThanBefore reports whether the refusals have taken the place of requests that were served before the release.
func (e *evaluation) servesLessThanBefore(t skew.Test, a answerCounts) (bool, error) {
	_, rate, err := e.pastRefusals(e.comparison.measure)
	due, served := rate*a.exposure, a.canary.Served()*a.canaryScale+a.stable.Served()*a.stableScale
	refused := t.Gain(t.Canary)*a.canaryScale + t.Gain(t.Stable)*a.stableScale
	return served < min(due-refused/2, fewestOf(due, 0)), err
}

// mayBeSkew reports whether version skew keeps the canary's refusals after since from failing it, and returns a hint
// if it is still possible.
func (e *evaluation) mayBeSkew(canary, stable tally.Counted, since time.Time) (isExcused bool, hint string) {
	if !e.canShowSkew(canary) || !e.answersSince(canary, since).IsMostlyNotFound() {
		return false, ""
	}
	age := e.request.Now.Sub(e.stepStart())
	a, _ := e.countAnswers(canary, stable)
	// checkSkew reports the errors. A failure does not wait for the past if the step alone rules skew out.
	if t, _ := e.skewTest(a); a.canary.Refused > 0 && a.exposure > 0 && t.Result() == skew.RuledOut {
		return false, ""
	}
	if !a.servesPages() {
		return age < faultWait && refusalsOf(canary, e.stepStart()).all.Bad < skew.MinDue, ""
	}
	isSkewed, _ := e.isSkewed(a, canary, stable)
	return isSkewed || age < skewWait, ". If pages name hashed files, use sessionAffinity or blue/green"
}

func (e *evaluation) skewTest(a answerCounts) (skew.Test, error) {
	t := skew.Test{Canary: refusedOf(a.canary), Stable: refusedOf(a.stable), Scale: a.stableScale / a.canaryScale}
	past, err := e.evidence.Past()
	if err == nil {
		t.Past = refusedIn(past.Answers)
	}
	return t, err
}

func (s *sliceComparison) skewTest(key tally.SliceKey, seen sides) skew.Test {
	return skew.Test{Canary: seen.canary, Stable: seen.stable, Scale: s.stableScale, Past: refusedIn(s.past.SliceAnswers(key))}
}

// allowForSkew returns the state of a slice after window k, if version skew may explain its run of refusals. If that is
// only possible, excusedFor is the time from the start of the release to the end of the excuse.
func (s *sliceComparison) allowForSkew(f sliceFinding, run *sliceRun, k int) (state sliceState, excusedFor time.Duration) {
	from, to := time.Duration(s.from+run.first)*s.step, time.Duration(s.from+k+1)*s.step
	if f.threshold != tally.Refused || f.state < sliceProven || s.keepsNames || !s.canary.Slices[f.key].Answers(from, to).IsMostlyNotFound() {
		return f.state, 0
	}
	switch result := s.skewTest(f.key, run.sides).Result(); {
	case result == skew.Likely:
		return sliceSkewed, 0
	case result == skew.Possible && to-from < skewWait:
		return sliceProven, from + skewWait
	}
	return f.state, 0
}

// afterExcuses returns the time from the start of the release until every excused slice has had a further merged window,
// and that is scraped.
func (s *sliceComparison) afterExcuses() (latest time.Duration) {
	for _, f := range s.found {
		if f.excusedFor > 0 {
			latest = max(latest, f.excusedFor+sliceWindow+s.step)
		}
	}
	return latest
}

// refusedOf returns counts in which the refused requests are bad.
func refusedOf(a tally.Answers) judge.Counts {
	return judge.Counts{Bad: a.Refused, Total: a.Served() + a.Refused}
}

func refusedIn(periods []tally.Answers) (counts []judge.Counts) {
	for _, a := range periods {
		counts = append(counts, refusedOf(a))
	}
	return counts
}
