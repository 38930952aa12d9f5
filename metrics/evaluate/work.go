package evaluate

import (
	"github.com/weir-dev/weir/apis/evidence"
	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/metrics/tally"
)

// routed tells whether a route gives the canary a share of the requests. Where none does, the
// pods share the work by themselves: consumers of a queue, or what lasting connections reach.
func (l *look) routed() bool { return l.request.Weight > 0 || len(l.request.CanaryServices) > 0 }

// unlessIdle is the outcome with the canary's part of the work, unless it has had none while most
// stable pods had. That proves nothing, and nobody knows when it gets some.
func (l *look) unlessIdle(m measure, o outcome, canary, stable tally.Counted) outcome {
	all, chosen := l.party(m, tally.Stable), l.party(m, tally.Stable).Some(stablePods)
	_, events := canary.Of(0).Since(l.begin())
	_, others := stable.Of(0).Since(l.begin())
	others *= float64(len(all.Names)) / float64(len(chosen.Names))
	work := evidence.Work{Canary: events, Total: events + others}
	if events == 0 && !l.young() && o.step != v1alpha1.VerdictPass && l.mostWork(len(chosen.Names), stable) {
		idle := l.inconclusive(ReasonNoWork, "the canary has counted nothing in this step, while most stable pods have: check for more consumers than partitions, long-lived connections, or a renamed metric")
		idle.newest, idle.canary, idle.stable, idle.next = o.newest, o.canary, o.stable, o.next
		o = idle
	}
	if !l.request.StepStart.IsZero() {
		o.work = work
	}
	return o
}

// mostWork tells whether at least half of the stable pods that are there have had work in this
// step. One alone of several is a leader, beside which the others are idle as the canary is.
func (l *look) mostWork(pods int, stable tally.Counted) bool {
	busy := 0
	for _, since := range stable.Busy {
		if since.After(l.begin()) {
			busy++
		}
	}
	pods -= stable.Gone
	return 2*busy >= pods && (busy > 1 || busy == pods)
}
