package evaluate

import (
	"cmp"
	"fmt"
	"maps"
	"math"
	"slices"
	"strings"
	"time"

	"github.com/prometheus/common/model"

	"github.com/weir-dev/weir/apis/evidence"
	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/metrics/internal/shortfall"
	"github.com/weir-dev/weir/metrics/judge"
	"github.com/weir-dev/weir/metrics/promql"
	"github.com/weir-dev/weir/metrics/tally"
)

const (
	// A canary that counts only faultyPart of its share must be found. lostPart stands for one that counts next to nothing.
	faultyPart, lostPart = 0.7, 0.05
	// Requests have all but vanished if the canary counts less than this part.
	vanished = 0.3
	// exactPart is the part of its share that a route surely gives the canary.
	exactPart = 0.97
	// The evidence that proves a shortfall or a loss, that rules one out, and that is worth waiting for more.
	proven, disproven, suspicious = 6, -5, 1
	// likely is the evidence for a shortfall that is enough once a step cannot wait for more.
	likely = 4.6
	// probable is the evidence for a loss that is enough then, and for a canary that has counted nothing for silentTime.
	probable, silentTime = 2, 2 * time.Minute
	// decisionTime is the age at which the last step that splits the traffic decides with what it has. It leaves time for
	// an evaluation before maxSuspicion.
	decisionTime = 8 * time.Minute
	// At least minShift of the requests must get another class of status. If they are no longer redirected, which is
	// more often on purpose, it is minRedirectsEnded.
	minShift, minRedirectsEnded = 0.05, 0.2
)

// checkAnswers finds that the canary does not answer its share of some requests as the stable version does: it does
// not count them, or they get another class of status. That may be on purpose, so a person decides.
func checkAnswers(e *evaluation) (finding, error) {
	r := &e.request
	canary, stable, ok, err := e.versions()
	if !ok || e.comparison.Kind() != judge.Errors || !e.countsOwnRequests(e.comparison.measure, stable) || !countsAnswers(stable) || r.IsReplaced() || r.IsRolling() {
		return finding{}, err
	}
	if incomplete, err := e.incomplete(); incomplete != nil || err != nil || stable.Drops {
		return finding{}, err
	}
	all, ok := e.countAnswers(canary, stable)
	total, err := e.judgeAllAnswers(all, ok, stable)
	if !ok {
		return total, err
	}
	findings := []finding{total}
	for _, a := range e.countEndpoints(all, canary, stable) {
		f, endpointErr := e.judgeAnswers(a)
		findings, err = append(findings, f), cmp.Or(err, endpointErr)
	}
	if f := mostSevere(findings); f.severity == doubtful {
		return f, nil
	}
	return prevailing(findings), err
}

const awaitsShare = "enough requests to show that the canary counts its share"

// judgeAllAnswers judges the canary's share of all requests. Only some stable pods are read as a rule, and autoscaling
// distorts their extrapolated counts. So those only show when to read all. a and ok are the results of countAnswers.
func (e *evaluation) judgeAllAnswers(a answerCounts, ok bool, stable tally.Counted) (finding, error) {
	mustShow := e.isLastSplit() && e.splits(e.request.Weight) && !e.isShortfallAccepted()
	if e.request.Stable(e.comparison.Measure).Chosen && !e.request.IsAlone() {
		isShort := func(class answerClass) bool { return e.testOf(a, class).Evidence(faultyPart) > suspicious }
		if e.request.NeedsAllPods || !mustShow && !slices.ContainsFunc(answerClasses(), isShort) {
			return finding{}, nil
		}
		request, c := e.request, e.comparison
		request.NeedsAllPods, c.Slicing = true, tally.Slicing{}
		all := e.variant(allPodsKey, request, c)
		canary, stable, _, err := all.versions()
		switch {
		case tally.TooLarge(err):
			return finding{}, nil
		case err != nil:
			return finding{}, err
		}
		a, ok = all.countAnswers(canary, stable)
		return all.judgeAllAnswers(a, ok, stable)
	}
	var f finding
	var err error
	if ok {
		f, err = e.judgeAnswers(a)
	}
	if mustShow && stable.Users(e.request.Start) >= 1 && !e.rulesOutLoss(a) {
		f.outcome.wait = longerWait(f.outcome.wait, evidence.Wait{Until: e.stepStart().Add(sliceWait), For: awaitsShare})
	}
	return f, err
}

// isShortfallAccepted reports whether a person has accepted that the canary does not count its share in this metric.
// No wait could then show that it does.
func (e *evaluation) isShortfallAccepted() bool {
	return slices.ContainsFunc(e.request.Accepted, func(f v1alpha1.Finding) bool {
		return f.Type == v1alpha1.FindingUncounted && f.Metric == e.name
	})
}

// rulesOutLoss reports whether the canary has shown that it counts its share, or that stable gets the rest.
func (e *evaluation) rulesOutLoss(a answerCounts) bool {
	t := e.testOf(a, anyAnswer)
	if short := t.Evidence(faultyPart); short <= proven {
		return short < disproven
	}
	lost, _ := e.lossOf(a, anyAnswer, t) // judgeClass reports the error.
	return lost.isDismissed()
}

// judgeAnswers judges each class of the counts.
func (e *evaluation) judgeAnswers(a answerCounts) (finding, error) {
	findings := []finding{{}}
	for _, class := range answerClasses() {
		f, err := e.judgeClass(a, class)
		if err != nil || f.severity == doubtful {
			return f, err
		}
		findings = append(findings, f)
	}
	return prevailing(findings), nil
}

// countsAnswers reports whether the events are those of HTTP or RPC. A version may change how many others it has.
func countsAnswers(version tally.Counted) bool {
	for name := range version.Metric[model.MetricNameLabel] {
		if strings.Contains(name, "http") || strings.Contains(name, "rpc") {
			return true
		}
	}
	return slices.ContainsFunc(slices.Collect(maps.Values(version.Metric)), promql.HasHTTPStatus)
}

// isLastSplit reports whether the next step gives the canary all traffic.
func (e *evaluation) isLastSplit() bool {
	return !e.request.IsAlone() && (e.request.NextWeight == 0 || e.request.NextWeight == v1alpha1.FullWeight)
}

// testOf returns the test of a class with or without probes, whichever is milder.
func (e *evaluation) testOf(a answerCounts, class answerClass) shortfall.Test {
	hasRefused := len(e.comparison.Refused) > 0
	all, users := a.test(class, hasRefused), a.withoutProbes().test(class, hasRefused)
	if users.Part() > all.Part() {
		return users
	}
	return all
}

// judgeClass judges the canary's share of one class of answers.
func (e *evaluation) judgeClass(a answerCounts, class answerClass) (finding, error) {
	if e.request.IsAlone() {
		if class != directAnswer || a.canary.Redirected < judge.MinTotal {
			return finding{}, nil
		}
		past, err := e.evidence.Past()
		if err != nil {
			return finding{}, err
		}
		before := judge.Sum(past.Answers) // The past takes the place of the stable version.
		a.stable, a.stableProbes, a.stableScale, a.ratio = before, 0, 0, a.canary.Served()/max(1, before.Served())
	}
	t := e.testOf(a, class)
	short := max(t.Evidence(faultyPart), t.Evidence(lostPart)) - math.Log(2*float64(max(1, len(a.endpoints))))
	isSlight := a.isRouted && a.isTotal() && t.IsBelow(exactPart)
	if short < suspicious && !isSlight {
		return finding{}, nil
	}
	o, ok := e.describeShortfall(a, class, t)
	least := 1 - t.Part() - 3*math.Sqrt((1+t.Canary)*(1+t.Ratio))/t.Due() // Chance may explain the rest.
	switch isAccepted := ok && e.request.Accepted.Covers(o.identities[0], 100*least, 100*a.largerShortfalls(class)); {
	case isAccepted && o.identities[0].Type == v1alpha1.FindingRedirected: // The redirects must not hide refusals.
		added := a.canary.Redirected - t.Ratio*a.stable.Redirected
		a.canary.Direct, a.canary.Redirected = a.canary.Direct+added, a.canary.Redirected-added
		return e.judgeClass(a, class)
	case isAccepted, !ok:
		return finding{}, nil
	}
	return e.judgeLoss(a, class, t, o, short, isSlight)
}

// judgeLoss decides what the shortfall that o describes means for the release. short is the evidence for it, and
// isSlight is true if it is small but certain.
func (e *evaluation) judgeLoss(a answerCounts, class answerClass, t shortfall.Test, o outcome, short float64, isSlight bool) (finding, error) {
	lost, err := e.lossOf(a, class, t)
	if err != nil {
		return finding{}, err
	}
	age := e.request.Now.Sub(e.stepStart())
	isProven := (short > proven || isSlight) && e.request.Now.Sub(a.since) >= minStepAge
	if class == anyAnswer && lost.evidence > probable {
		o.message += ", and both versions together count fewer than before"
	} else if class == anyAnswer && a.isRouted {
		o.message += ": it loses them, or callers bypass the route and should use it"
	}

	mayHold := a.mayHold(class, t, lost)
	needed := a.neededEvidence(class, t, lost)
	switch {
	case !mayHold && isProven && (lost.evidence > proven || lost.isUnprovable && lost.evidence >= 0):
		return noticed("Uncounted", o.message), nil
	case !mayHold, lost.isDismissed():
	case isProven && lost.evidence > proven,
		isProven && e.isEvident(a, class, t, lost),
		short > likely && lost.evidence > needed && e.isLastSplit() && age >= decisionTime:
		return finding{doubtful, o}, nil
	case short > suspicious && e.isLastSplit():
		wait := evidence.Wait{Until: e.stepStart().Add(maxSuspicion), For: awaitsShare}
		// In the first scrapes of a step, a good canary can fall short too.
		isSuspected := !e.isStepNew() && wait.Until.After(e.request.Now)
		if isSuspected {
			wait.For = "more requests, since the canary seems not to answer its share"
		}
		return finding{outcome: outcome{wait: wait, isSuspected: isSuspected}}, nil
	}
	return finding{}, nil
}

// isEvident reports whether a proven shortfall holds the release without proof of a loss.
func (e *evaluation) isEvident(a answerCounts, class answerClass, t shortfall.Test, lost loss) bool {
	switch {
	case class != anyAnswer:
		return a.isStatusEvident(t, lost)
	case !e.isSilent(a, t):
		return false // Later steps can settle the question.
	case a.isRouted:
		return e.rulesOutBypass(a, t, lost)
	default:
		return lost.evidence > probable // Behind a Service, clients may stay on old connections.
	}
}

// isStatusEvident implements isEvident for requests that get another class of status.
func (a answerCounts) isStatusEvident(t shortfall.Test, lost loss) bool {
	if a.isRouted {
		return true // Only the version can give the requests that a route sends it another status.
	}

	return a.isTotal() && hasVanished(t) && !lost.hasBaseline
}

// isSilent reports whether the canary has counted next to nothing for so long that its step cannot pass.
func (e *evaluation) isSilent(a answerCounts, t shortfall.Test) bool {
	countsNothing := t.Part() < 2*lostPart && t.Due() >= judge.MinTotal
	hasHadTime := e.request.Now.Sub(e.stepStart()) >= silentTime

	return a.isTotal() && countsNothing && hasHadTime
}

// rulesOutBypass reports whether callers that bypass the route fail to explain a silent canary. They explain neither
// a falling sum, nor that it gets no requests at all.
func (e *evaluation) rulesOutBypass(a answerCounts, t shortfall.Test, lost loss) bool {
	work := evidence.Work{Canary: t.Canary, Total: t.Canary + a.stableScale*t.Stable}
	leastDue := work.LeastDue(fractionOf(e.request.Weight)) / a.canaryScale
	againstBypass := lost.evidence + t.Below(leastDue)

	if t.Canary < 1 {
		return againstBypass > probable // It may be failing every request, and nothing else would show that.
	}

	return againstBypass > likely
}

// isTotal reports whether the counts are those of all endpoints.
func (a answerCounts) isTotal() bool { return a.endpoint == "" }

// hasVanished reports whether the canary counts only a small part of its share.
func hasVanished(t shortfall.Test) bool { return t.Part() < vanished }

// mayHold reports whether a shortfall may hold the release. Without a route, each pod has other clients, so only what
// is lost or has all but vanished counts.
func (a answerCounts) mayHold(class answerClass, t shortfall.Test, lost loss) bool {
	switch {
	case a.isRouted:
		return true
	case class == redirect && t.Part() >= lostPart:
		return false // A few clients may get most redirects.
	case hasVanished(t):
		return true
	case a.isTotal():
		return class != anyAnswer || lost.evidence > probable
	default:
		return false
	}
}

// neededEvidence returns the evidence of a loss that a shortfall needs when the step cannot wait for more.
func (a answerCounts) neededEvidence(class answerClass, t shortfall.Test, lost loss) float64 {
	switch {
	case hasVanished(t) && a.needsNoLoss(class, lost):
		return disproven
	case a.isRouted && a.wouldShowLoss(t, lost):
		return probable // Most callers may bypass the route.
	case a.isRouted:
		return -0.2 // Without evidence either way, a person decides.
	case a.isTotal():
		return probable
	default:
		return 1
	}
}

// needsNoLoss reports whether it is enough that requests have vanished: they are a whole class of status, or those of
// an endpoint that has no past to show a loss.
func (a answerCounts) needsNoLoss(class answerClass, lost loss) bool {
	if a.isTotal() {
		return class != anyAnswer
	}

	return !lost.hasBaseline
}

// wouldShowLoss reports whether the canary lacks so much that a loss would show in the sum of both versions.
func (a answerCounts) wouldShowLoss(t shortfall.Test, lost loss) bool {
	return a.isTotal() && hasVanished(t) && lost.hasBaseline
}

// describeShortfall says what the canary does with the requests that it lacks. ok is false if that is no difference of
// this class.
func (e *evaluation) describeShortfall(a answerCounts, class answerClass, t shortfall.Test) (o outcome, ok bool) {
	missing, slice := t.Due()-t.Canary, sliceFinding{key: a.endpoint}
	subject := "the canary"
	if a.endpoint != "" {
		subject = slice.name()
	}
	id := v1alpha1.Finding{Type: v1alpha1.FindingUncounted, Metric: e.name, Percent: int32(math.Ceil(100 * (1 - t.Part())))}
	if class == anyAnswer {
		o.message = fmt.Sprintf("%s has counted %s requests where its share should give %s", subject, count(t.Canary), count(t.Due()))
		o.figures = figures{canary: percent(1-t.Part()) + " not counted"}
		ok = a.mayHaveMoved < missing/2
	} else {
		id.Type = a.gained(class, t.Ratio)
		seen := sides{canary: withStatus(id.Type, a.canary), stable: withStatus(id.Type, a.stable), isPast: e.request.IsAlone()}
		verb, excess := statusVerbs[id.Type], seen.canary.Bad-t.Ratio*seen.stable.Bad
		least := minShift
		if class == redirect {
			least = minRedirectsEnded
		}
		o.message = fmt.Sprintf("%s has %s, stable %s", subject, e.comparison.sideText(seen.canary, " "+verb), e.comparison.sideText(seen.stable, ""))
		o.figures = seen.shares(" " + verb)
		o.figures.answers = id.Type
		ok = excess >= missing/2 && min(excess, missing) >= least*seen.canary.Total
	}
	if a.endpoint != "" {
		o.figures.slice, id.Subject = subject, subject
		id.Percent = int32(math.Ceil(float64(id.Percent) * class.of(a.stable) / max(1, class.of(a.allStable))))
	}
	o.identities = []v1alpha1.Finding{id}
	return o, ok
}
