package decide

import (
	"slices"
	"time"

	"github.com/weir-dev/weir/apis/v1alpha1"
)

func (rs *replicaSets) promote() {
	if rs.handedOver {
		rs.completeHandover()
	} else {
		rs.handOver()
	}
}

// handOver brings the canary and the traffic to where the workload can adopt,
// and hands over.
func (rs *replicaSets) handOver() {
	if t := &rs.in.Target; rs.queued() != "" && !t.Paused {
		rs.do(Effect{Kind: EffectPause, Revision: t.Revision, Why: "a new template came during the handover"})
		rs.await(WaitHandOver, "the newest template to be held")
		return
	}
	if c := rs.canarySet; c != nil && c.Available == 0 && rs.in.Target.Replicas > 0 && rs.stableAvailable > 0 && !rs.giveBackTraffic() {
		return // Until its pods are back, those of stable serve.
	}
	if len(rs.in.Problems) > 0 {
		rs.await(WaitProblem, rs.in.Problems[0].Message)
		return
	}
	if !rs.ensureSealed() || !rs.ensurePaused() || rs.removeEqualSets() {
		return
	}
	t, c := &rs.in.Target, rs.canarySet
	n := t.Replicas
	if c.Size < n { // It may have been scaled since. More pods than that are taken away later.
		rs.do(Effect{Kind: EffectScaleCanary, Name: c.Name, Revision: c.Hash, Size: n, Raise: true, Why: "the workload was scaled up"})
	}
	if c.Size < n || c.Available < n {
		rs.awaitPods()
		return
	}
	if !rs.giveBackTraffic() || rs.removeStrays() && !rs.await(WaitRemoval, "the pods of an earlier release to terminate") || !rs.awaitEvenSizes() {
		return
	}
	switch {
	case rs.queued() != "":
		rs.do(Effect{Kind: EffectAdopt, Name: c.Name, Revision: c.Hash, Size: n, Raise: true, Why: "the paused workload adopts the canary's pods"})
		rs.await(WaitHandOver, awaitsAdoption)
	case !t.Vetoed || t.Paused:
		rs.do(Effect{Kind: EffectBeginHandOver, Revision: c.Hash, Size: n, Raise: true, Why: "the canary is at full size and available"})
		rs.await(WaitHandOver, "the Deployment controller to notice the handover")
	case t.ActsPaused:
		rs.wake(rs.in.Now.Add(resumeInterval))
		rs.await(WaitHandOver, "the Deployment controller to notice the handover")
	default:
		rs.do(Effect{Kind: EffectAdopt, Name: c.Name, Revision: c.Hash, Size: n, Raise: true, Why: "the workload adopts the canary's pods"})
		rs.await(WaitHandOver, awaitsAdoption)
	}
}

// awaitsAdoption is the wait for the workload's controller to take the canary's set.
const awaitsAdoption = "the workload to adopt the canary's pods"

// resumeInterval is how often it is looked whether the workload's controller has
// seen that it may adopt. In most clusters its word comes first.
const resumeInterval = time.Second

// awaitEvenSizes waits until both versions have exactly the size of the workload, and
// its controller knows. A scaling that it has not acted on would be spread over
// both sets, and take the pods of the larger one.
func (rs *replicaSets) awaitEvenSizes() bool {
	t, c := &rs.in.Target, rs.canarySet
	n := t.Replicas
	if c.Size > n {
		rs.do(Effect{Kind: EffectScaleCanary, Name: c.Name, Revision: c.Hash, Size: n, Why: "the workload was scaled down"})
	}
	if c.Pods > n || c.Size > n {
		return rs.await(WaitHandOver, "the canary to have the size of the workload")
	}
	uneven := rs.lone != nil && rs.lone.Size != n
	if begun := t.Vetoed && !t.Paused; !begun {
		uneven = uneven || !rs.observed
	} else if uneven {
		// The workload's controller does not get on with a generation before it has
		// adopted: it wants to make a set, which the veto refuses.
		rs.do(Effect{Kind: EffectPause, Revision: t.Revision, Why: "the workload was scaled, and the veto may block its controller"})
	}
	switch {
	case !uneven && rs.active <= 1:
		return true
	case !rs.observed:
		return rs.await(WaitWorkload, awaitsObservation)
	default:
		return rs.await(WaitWorkload, "the Deployment controller to scale its ReplicaSets")
	}
}

// completeHandover follows the workload until it runs one version alone.
func (rs *replicaSets) completeHandover() {
	astray := rs.bypassSet != nil || rs.in.Target.Revision != rs.st.Canary.Revision
	if astray && !rs.in.Fresh && slices.ContainsFunc(rs.users, func(b Backend) bool { return !b.Exists }) {
		// What was pushed since may have turned a Service, and the caches have only those that are marked.
		rs.awaitLiveRead()
		return
	}
	if !rs.giveBackTraffic() || !rs.awaitAdoption() || !rs.ensureTemplate() {
		return
	}
	if rs.takesRoom() && !rs.clearPods() {
		return
	}
	switch t := &rs.in.Target; {
	case !rs.observed:
		rs.await(WaitWorkload, awaitsObservation)
	case rs.active > 1 && t.Paused:
		rs.shrinkSmallest()
		rs.await(WaitHandOver, "the older pods to terminate before the newest template is released")
	case rs.active != 1 && (rs.active != 0 || t.Replicas > 0):
		rs.await(WaitHandOver, "the workload to scale the older pods down")
	case rs.narrows && rs.successor() != "":
		rs.removeStrays() // The workload may have gone on without a handover.
		rs.await(WaitHandOver, "the older pods to terminate")
	case t.Vetoed:
		if t.Hold == v1alpha1.HoldPaused && !t.Paused {
			// Where only the pause holds templates it comes before the end of the veto, so that
			// there is no moment without a hold.
			rs.do(Effect{Kind: EffectPause, Revision: t.Revision, Why: withoutPolicies})
		}
		rs.do(Effect{Kind: EffectEndHandOver, Why: "the workload has adopted the canary's pods"})
		rs.unveto()
		rs.await(WaitHandOver, "the veto on new ReplicaSets to be lifted")
	case rs.lone != nil && rs.lone.Available == 0 && (rs.available > 0 || rs.serving() != nil) && t.Replicas > 0:
		rs.await(WaitHandOver, "the workload's own pods to be ready; an earlier version serves until then")
	default:
		if rs.ensureClear() { // The revision becomes stable only after the cleanup.
			rs.finishAdopting(rs.survivor())
		}
	}
}

// takesRoom reports whether the canary is to go before the workload has finished a rolling update of
// its own. Under a quota or on full nodes, the canary would take the room that this update frees.
func (rs *replicaSets) takesRoom() bool {
	c := rs.canarySet
	return c != nil && rs.bypassSet != nil && rs.busiest != nil && (rs.takenOut || c.Refused || c.LacksRoom || rs.bypassSet.Refused)
}

// awaitAdoption waits until the workload has adopted the canary, now that its
// labels ask for it.
func (rs *replicaSets) awaitAdoption() bool {
	t, c := &rs.in.Target, rs.canarySet
	if c == nil || !c.Labelled || c.Owner == OwnerTarget {
		return true
	}
	if t.Revision == c.Hash && t.Paused {
		rs.do(Effect{Kind: EffectBeginHandOver, Revision: c.Hash, Size: t.Replicas, Raise: true, Why: "the handover goes on"})
	}
	return rs.await(WaitHandOver, awaitsAdoption)
}

// ensureTemplate lets the workload run the canary's template, or stable's again
// if that is what people want now. A third one waits, held.
func (rs *replicaSets) ensureTemplate() bool {
	t := &rs.in.Target
	stable := t.Revision == rs.st.Stable.Revision
	third := !stable && t.Revision != rs.st.Canary.Revision
	switch {
	case third && !t.Paused && t.Vetoed:
		// Nothing else has held this template, and the veto keeps it only so long.
		rs.do(Effect{Kind: EffectPause, Revision: t.Revision, Why: "a new template came during the handover"})
		return rs.await(WaitHandOver, "the newest template to be held")
	case !t.Paused || third || !stable && rs.active <= 1:
		return true
	case rs.pausedByOthers:
		return rs.await(WaitPaused, rs.resumeHint)
	default:
		rs.do(Effect{Kind: EffectUnpause, Revision: t.Revision, Size: -1, Why: "the handover is to be completed"})
		return rs.await(WaitHandOver, "the workload to continue the handover")
	}
}
