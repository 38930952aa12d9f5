package evaluate

import (
	"fmt"

	"github.com/weir-dev/weir/apis/evidence"
	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/metrics/internal/shortfall"
	"github.com/weir-dev/weir/metrics/judge"
	"github.com/weir-dev/weir/metrics/tally"
)

// routed reports whether a route controls the canary's share of the requests. Otherwise the pods divide
// the work themselves, as with queue consumers or long-lived connections.
func (e *evaluation) routed() bool { return e.request.Weight > 0 || len(e.request.CanaryServices) > 0 }

// checkShare finds that the canary counts far less than its share of the work. It also reports the work of both
// versions, which measures the share if nothing else does.
func checkShare(e *evaluation) (finding, error) {
	m := e.comparison.measure
	canary, stable, ok, err := e.versions()
	if !ok || len(stable.Windows) == 0 || m.PerTime {
		return finding{}, err
	}
	if renamed, ok := e.findRename(m, canary, stable); ok {
		return renamed, nil
	}
	total, _ := e.total() // checkTotal reports the error.
	switch hasPassed := total.step == v1alpha1.VerdictPass; {
	case !e.routed():
		return e.unroutedShare(m, canary, stable, hasPassed), nil
	case stable.Drops && canary.Users(e.stepStart()) >= 1: // Counters that drop overstate the events.
		return finding{}, nil
	default:
		f, err := e.routedShare(m, canary, stable)
		f.outcome.work = e.routedWork(m, canary, stable, hasPassed)
		return f, err
	}
}

// unroutedShare finds that the canary was idle while most stable pods were busy.
func (e *evaluation) unroutedShare(m measure, canary, stable tally.Counted, hasPassed bool) (f finding) {
	since, pods := e.stepStart(), len(e.request.Stable(m.Measure).Names)
	_, events := canary.Of(0).Since(since)
	_, others := stable.Of(0).Since(since)
	// Requests that may be probes are no work, unless the stable pods have hardly more.
	isIdle := events == 0 || canary.Users(since) < 1 && 2*events/float64(len(canary.Owners)) < stable.Users(since)/float64(pods)
	if isIdle && !e.isStepNew() && !hasPassed && e.mostPodsBusy(pods, stable) {
		f = foundIdle("the canary has counted nothing in this step, while most stable pods have: check that work reaches it, and that it exports " + m.Total[0].Name())
	}
	if !e.request.StepStart.IsZero() {
		f.outcome.work = evidence.Work{Canary: events, Total: events + e.ofAllStablePods(m, others)}
	}
	return f
}

// routedShare finds that the canary counts far fewer events than its weight implies.
func (e *evaluation) routedShare(m measure, canary, stable tally.Counted) (finding, error) {
	since, weight := e.recentStart(canary, stable), e.request.Weight
	users := canary.Users(since)
	_, counted := canary.Of(0).Since(since)
	// Sessions give an uneven share, and a small weight may get none of a few users.
	if e.request.SessionWeight >= v1alpha1.FullWeight/2 && canary.Users(e.stepStart()) < 1 {
		weight = e.request.SessionWeight
	}
	if !e.splits(weight) {
		return finding{}, nil
	}
	due := e.readPart(m) * e.dueEvents(m, weight, stable.Users(since))
	if due < judge.MinTotal || e.isStepNew() {
		return finding{}, nil
	}

	if users < due/10 && counted < due/2 {
		isCutOff, err := e.mayBeCutOff(m, canary, stable, weight)
		if err != nil {
			return finding{}, err
		}
		if isCutOff {
			return foundIdle(fmt.Sprintf("%s events where its share of the traffic should give %s: check that callers use the route instead of the Service, that they reach the canary, and that it exports %s",
				count(users), count(due), m.Total[0].Name())), nil
		}
	}

	if e.countsOwnRequests(m, stable) && !m.IsHistogram() && counted < fewestOf(due*e.scrapedPart(m, canary, stable, since), maxShortfall) {
		return noticed("Uncounted", fmt.Sprintf("the canary has counted %s requests where its share of the traffic should give %s, which is normal if callers bypass the route",
			count(counted), count(due))), nil
	}
	return finding{}, nil
}

// mayBeCutOff reports whether there is reason to doubt that a canary with a tiny part of its due gets all that the
// route sends it. The tiny part alone is none, because most callers may bypass the route.
func (e *evaluation) mayBeCutOff(m measure, canary, stable tally.Counted, weight int32) (bool, error) {
	// Only a request that it has counted shows that the canary can count any.
	if canary.Users(e.request.Start) < 1 {
		return true, nil
	}
	if canary.Users(e.stepStart()) < 1 && e.request.Now.Sub(e.stepStart()) < evidence.FirstRequestTime {
		return true, nil
	}

	since := e.recentStart(canary, stable)
	_, counted := canary.Of(0).Since(since)
	others := e.ofAllStablePods(m, stable.Users(since))
	work := evidence.Work{Canary: counted, Total: counted + e.readPart(m)*others}
	if canary.Users(since) < 1 { // Probes explain all that it has counted.
		work.Canary = 0
	}
	if work.IsStarved(fractionOf(weight)) {
		return true, nil
	}
	if m.By != nil { // Proxies also count the requests that the pods lose.
		return false, nil
	}

	// Lost requests are missing from the sum of both versions, and those beside the route are not.
	past, err := e.evidence.Past()
	if err != nil {
		return false, err
	}
	_, stableEvents := stable.Of(0).Since(since)
	now := shortfall.Period{Canary: counted / e.readPart(m), Stable: e.ofAllStablePods(m, stableEvents), Exposure: stable.Span(since).Seconds()}
	rate := past.Rate * float64(len(e.request.Past(m.Measure).Names)) / float64(max(1, len(past.Pods)))
	before := shortfall.Period{Stable: rate * baselineTime.Seconds(), Exposure: baselineTime.Seconds()}
	return shortfall.Lost(lostPart, now, before, e.dueEvents(m, weight, stable.Users(since)), shortfall.UnknownDrift) > proven, nil
}

// countsOwnRequests reports whether the step has begun, and all canary pods count the requests that they serve.
func (e *evaluation) countsOwnRequests(m measure, stable tally.Counted) bool {
	return m.By == nil && stable.CountsRequests && !e.request.Canary(m.Measure).Chosen && !e.request.StepStart.IsZero()
}

// routedWork returns the requests that the pods have counted recently, including refused ones. Until all pods
// have been scraped since then, it covers the whole step.
func (e *evaluation) routedWork(m measure, canary, stable tally.Counted, hasPassed bool) evidence.Work {
	since := e.recentStart(canary, stable)
	_, counted := canary.Of(0).Since(since)
	// Probes distort the share, but no step may pass without one.
	if !e.countsOwnRequests(m, stable) || canary.Totals == 0 || 3*canary.Users(since) < 2*counted && !hasPassed {
		return evidence.Work{}
	}
	if canary.Span(since) < canary.Interval || stable.Span(since) < stable.Interval {
		since = e.stepStart()
	}
	requests := func(version tally.Counted) float64 {
		_, events := version.Of(0).Since(since)
		if m.OmitsRefused {
			events += refusalsOf(version, since).all.Bad
		}
		return events
	}
	own := requests(canary)
	return evidence.Work{Canary: own, Total: own + e.ofAllStablePods(m, requests(stable))}
}

// untilFirstWork reports an unrouted canary as idle while the step is too new to tell. A step that requires
// only NoFailure would otherwise end before checkShare applies.
func (e *evaluation) untilFirstWork(o outcome) outcome {
	hasNoRequestYet := o.reason == ReasonNoRequests && e.isStepNew()
	hasNoSampleYet := o.reason == ReasonNotSeenYet && e.inGracePeriod(e.stepStart())
	isTooNew := hasNoRequestYet || hasNoSampleYet

	if isTooNew && e.needsWork() {
		o.reason = ReasonNoWork
	}

	return o
}

// needsWork reports whether the step must show that the canary takes work from the stable pods.
func (e *evaluation) needsWork() bool {
	switch m := e.comparison; {
	case e.request.IsRevert, e.routed():
		return false
	case m.PerTime, m.By != nil: // Such a metric does not count the work of a version.
		return false
	default:
		return len(e.request.StablePods) > 0 && !e.request.StepStart.IsZero()
	}
}

// mostPodsBusy reports whether at least half of the running stable pods had work in this step. A single busy
// pod among several does not count, because it is probably an elected leader.
func (e *evaluation) mostPodsBusy(pods int, stable tally.Counted) bool {
	busy := 0
	for _, since := range stable.Busy {
		if since.After(e.stepStart()) {
			busy++
		}
	}
	pods -= stable.Gone
	return 2*busy >= pods && (busy > 1 || busy == pods)
}

// handled returns the work of an unrouted canary in all steps, including its warm-up.
func (e *evaluation) handled(canary tally.Counted) evidence.Handled {
	m := e.comparison
	_, events := canary.Of(0).Since(e.request.Start)
	if e.routed() || m.PerTime || len(m.Total) == 0 || events < 1 {
		return evidence.Handled{}
	}
	return evidence.Handled{Events: int64(events), Series: m.Total[0].Name(), Start: e.request.Start, End: canary.Newest}
}

// checkStopped finds that the canary has all traffic and counts nothing, although there was work before.
// Callers may have paused, so new pods need only have the series, unless probes explain it.
func checkStopped(e *evaluation) (finding, error) {
	m, r := e.comparison, &e.request
	canary, err := e.evidence.Canary()
	_, events := canary.Of(0).Since(r.Start)
	isOnlyProbed := (canary.HasProbes() || len(canary.ProbePaths) > 0) && canary.Users(r.Start) < 1
	isStopped := events == 0 && r.KeepsNames() && r.IsReplaced() || (canary.Totals == 0 || isOnlyProbed) && m.By == nil && r.IsAlone() && !r.IsReplaced()
	if err != nil || !isStopped || m.PerTime || e.isStepNew() {
		return finding{}, err
	}
	past, err := e.evidence.Past()
	// The canary's events are probes, which the past includes too.
	if err != nil || past.Rate*r.Now.Sub(r.Start).Seconds() < judge.MinTotal+3*events {
		return finding{}, err
	}
	return foundIdle("the pods have counted nothing since their update, but had work before the release: check that callers reach them, and that they export " + m.Total[0].Name()), nil
}
