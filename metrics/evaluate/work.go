package evaluate

import (
	"time"

	"github.com/weir-dev/weir/apis/evidence"
	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/metrics/tally"
)

// routed reports whether a route controls the canary's share of the requests. Otherwise the pods divide
// the work themselves, as with queue consumers or long-lived connections.
func (e *evaluation) routed() bool { return e.request.Weight > 0 || len(e.request.CanaryServices) > 0 }

// unlessIdle adds the canary's share of the work to o. If the canary was idle while most stable pods
// were busy, the outcome becomes inconclusive, with no estimate for a pass.
func (e *evaluation) unlessIdle(m measure, o outcome, canary, stable tally.Counted) outcome {
	since, pods := e.stepStart(), len(e.versionSelector(m, tally.Stable).Some(stablePods).Names)
	_, events := canary.Of(0).Since(since)
	_, others := stable.Of(0).Since(since)
	// Requests that may be probes are no work, unless the stable pods have hardly more.
	isIdle := events == 0 || canary.Users(since) < 1 && 2*events/float64(len(canary.Owners)) < stable.Users(since)/float64(pods)
	if isIdle && !e.isStepNew() && o.step != v1alpha1.VerdictPass && e.mostPodsBusy(pods, stable) {
		o = o.idle("the canary has counted nothing in this step, while most stable pods have: check for more consumers than partitions, long-lived connections, or a renamed metric")
	}
	if !e.request.StepStart.IsZero() {
		o.work = evidence.Work{Canary: events, Total: events + e.ofAllStablePods(m, others)}
	}
	return o
}

// routedWork returns the requests that the pods have counted since a time, including refused ones. Until all pods
// have been scraped since then, it covers the whole step.
func (e *evaluation) routedWork(m measure, canary, stable tally.Counted, since time.Time) evidence.Work {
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
// only NoFailure would otherwise end before unlessIdle applies.
func (e *evaluation) untilFirstWork(m measure, o outcome) outcome {
	tooNew := o.reason == ReasonNoRequests && e.isStepNew() || o.reason == ReasonNotSeenYet && e.inGracePeriod(e.stepStart())
	if tooNew && !e.routed() && !m.PerTime && m.By == nil && len(e.request.StablePods) > 0 && !e.request.StepStart.IsZero() {
		o.reason = ReasonNoWork
	}
	return o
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

// noteHandled records the work of an unrouted canary in all steps, including its warm-up. Metrics may count
// the same events, so only the first one with any events is used.
func (e *evaluation) noteHandled(m measure, canary tally.Counted) {
	if e.routed() || m.PerTime || len(m.Total) == 0 || e.handled.Events > 0 {
		return
	}
	if _, events := canary.Of(0).Since(e.request.Start); events >= 1 {
		e.handled = evidence.Handled{Events: int64(events), Series: m.Total[0].Name(), Start: e.request.Start, End: canary.Newest}
	}
}
