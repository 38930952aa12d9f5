package decide

import (
	"time"

	"github.com/weir-dev/weir/apis/v1alpha1"
)

func (rs replicaSets) promote() {
	if rs.handedOver {
		rs.commit()
		rs.completeHandover()
	} else {
		rs.handOver()
	}
}

// handOver prepares the canary and the traffic, and then has the Deployment adopt the canary.
func (rs replicaSets) handOver() {
	if t := &rs.in.Target; rs.queued() != "" && !t.Paused {
		rs.pause("a new template came during the handover")
		rs.await(WaitHandOver, "the newest template to be held")
		return
	}
	needsStable := rs.available == 0 && rs.in.Target.Replicas > 0 && rs.stableAvailable > 0
	if rs.canary.lacksPods() {
		rs.allowAbort()
	}
	if (needsStable || rs.isCanaryTooSmall()) && !rs.ensure(rs.adoptedGoal()) {
		return // Stable serves until the canary has pods again.
	}
	if len(rs.in.Problems) > 0 {
		rs.await(WaitProblem, rs.in.Problems[0].Message)
		return
	}
	if !rs.ensureFenced() || !rs.ensurePaused() || rs.removeDuplicates() {
		return
	}
	t, c := &rs.in.Target, rs.canary
	n := t.Replicas
	if c.Size < n { // awaitEvenSizes handles a scale-down.
		rs.size(n, "the workload was scaled up")
	}
	if c.Size < n || c.Available < n {
		rs.awaitPods()
		return
	}
	if !rs.ensure(rs.adoptedGoal(rs.withBackends(rs.beforeRemoval(rs.stable)...)...)) {
		return
	}
	if rs.removeOldCanaries() && !rs.await(WaitRemoval, "the pods of an earlier release to terminate") || !rs.awaitEvenSizes() {
		return
	}
	rs.commit()
	rs.await(WaitHandOver, "the Deployment controller to notice the handover")
	switch {
	case rs.queued() != "", t.isHandingOver() && !t.ActsPaused:
		rs.do(Effect{Kind: EffectAdopt, Name: c.Name, Revision: c.Hash, Size: n, Raise: true, Why: "the workload adopts the canary's pods"})
		rs.await(WaitHandOver, awaitsAdoption)
	case !t.isHandingOver():
		rs.do(Effect{Kind: EffectBeginHandOver, Revision: c.Hash, Size: n, Raise: true, Why: "the canary is at full size and available"})
	default:
		rs.wake(rs.in.Now.Add(resumeInterval))
	}
}

const awaitsAdoption = "the workload to adopt the canary's pods"

// resumeInterval is how often to check that the Deployment controller has seen the resume.
const resumeInterval = time.Second

// awaitEvenSizes waits until both ReplicaSets have the Deployment's size and its controller is up to
// date. The controller would spread a pending scale over both, and take pods from the larger one.
func (rs replicaSets) awaitEvenSizes() bool {
	t, c := &rs.in.Target, rs.canary
	n := t.Replicas
	if c.Size > n {
		rs.size(n, "the workload was scaled down")
	}
	if c.Pods > n || c.Size > n {
		return rs.await(WaitHandOver, "the canary to have the size of the workload")
	}
	uneven := rs.sole != nil && rs.sole.Size != n
	if begun := t.isHandingOver(); !begun {
		uneven = uneven || !rs.observed
	} else if uneven {
		// The Deployment controller is stuck: it tries to create a ReplicaSet, which the lock refuses.
		rs.pause("the workload was scaled, and the handover lock may block its controller")
	}
	if !uneven && rs.active <= 1 {
		return true
	}
	return rs.awaitObserved() && rs.await(WaitWorkload, awaitsScaling)
}

// completeHandover waits until the Deployment runs a single revision, and then ends the release.
func (rs replicaSets) completeHandover() {
	diverged := rs.bypass != nil || rs.in.Target.Revision != rs.st.Canary.Revision
	needsPin := rs.pinsAll && rs.successor() != ""
	if (diverged || needsPin) && !rs.in.Fresh && rs.lacksUserService() {
		// A later push or the loss of all pods may have unpinned a Service, and the caches have only Services that Weir marked.
		rs.awaitLiveRead()
		return
	}
	if !rs.ensure(rs.adoptedGoal()) || !rs.awaitAdoption() || !rs.ensureTemplate() {
		return
	}
	if rs.takesRoom() && !rs.ensure(goal{diverted: rs.keptServices(), unused: rs.canaries(), why: "the workload needs its room"}) {
		return
	}
	switch t := &rs.in.Target; {
	case !rs.observed:
		rs.await(WaitWorkload, awaitsObservation)
	case rs.active > 1 && t.Paused:
		rs.shrinkSmallest()
		rs.await(WaitHandOver, "the older pods to terminate before the newest template is released")
	case rs.active != 1 && !rs.isAtZero():
		rs.await(WaitHandOver, "the workload to scale the older pods down")
	case needsPin:
		rs.removeOldCanaries() // The Deployment may have moved on without a handover.
		rs.await(WaitHandOver, "the older pods to terminate")
	case t.Vetoed:
		rs.endHandover()
	case rs.sole != nil && rs.sole.Available == 0 && (rs.available > 0 || rs.fallbackCandidate() != nil) && t.Replicas > 0:
		rs.await(WaitHandOver, "the workload's own pods to be ready; an earlier version serves until then")
	default:
		if rs.ensureClear() { // The revision becomes stable only after the cleanup.
			rs.finishAdopting(rs.survivor())
		}
	}
}

// endHandover removes the handover lock. Without admission policies it pauses first, so that new templates
// are held at all times.
func (rs replicaSets) endHandover() {
	if t := &rs.in.Target; t.Hold == v1alpha1.HoldPaused && !t.Paused {
		if t.Pods > t.Replicas {
			// The controller's cache still shows older pods. Once paused, it would take the excess from the new ones.
			rs.wake(rs.in.Now.Add(resumeInterval))
			rs.await(WaitHandOver, "the workload to scale the older pods down")
			return
		}
		rs.pause(withoutPolicies)
	}
	rs.do(Effect{Kind: EffectEndHandOver, Why: "the workload has adopted the canary's pods"})
	rs.unlockSets()
	rs.await(WaitHandOver, "the handover lock to be removed")
}

// takesRoom reports whether the canary must go before the Deployment finishes its own rolling update.
// Under a quota or on full nodes, the canary would take the room that the update frees.
func (rs replicaSets) takesRoom() bool {
	c := rs.canary
	return c != nil && rs.bypass != nil && rs.busiest != nil && (rs.unmanaged || c.Refused || c.LacksRoom || rs.bypass.Refused)
}

// awaitAdoption waits until the Deployment has adopted a canary that matches its selector.
func (rs replicaSets) awaitAdoption() bool {
	t, c := &rs.in.Target, rs.canary
	if c == nil || !c.Labelled || c.Owner == OwnerTarget {
		return true
	}
	if t.Revision == c.Hash && t.Paused {
		rs.do(Effect{Kind: EffectBeginHandOver, Revision: c.Hash, Size: t.Replicas, Raise: true, Why: "the handover goes on"})
	}
	return rs.await(WaitHandOver, awaitsAdoption)
}

// ensureTemplate lets the Deployment run the canary's or the stable template, and holds any other.
func (rs replicaSets) ensureTemplate() bool {
	t := &rs.in.Target
	stable := t.Revision == rs.st.Stable.Revision
	if stable && rs.stable == nil {
		if !rs.in.Fresh {
			return rs.awaitLiveRead() // The caches omit empty ReplicaSets.
		}
		stable = false // Its ReplicaSet was pruned, and the handover lock would refuse a new one.
	}
	third := !stable && t.Revision != rs.st.Canary.Revision
	switch {
	case third && t.isHandingOver():
		// Only the handover lock holds this template, and the lock is temporary.
		rs.pause("a new template came during the handover")
		return rs.await(WaitHandOver, "the newest template to be held")
	case !t.Paused || third || !stable && rs.active <= 1:
		return true
	case rs.pausedByOthers:
		return stable && rs.sole == rs.stable || rs.awaitAs(rs.pauseWait) // A revert may be complete already.
	default:
		rs.resume(t.Revision, anyReplicas, "the handover is to be completed")
		return rs.await(WaitHandOver, "the workload to continue the handover")
	}
}

// isHandingOver reports whether the Deployment is resumed under the handover lock.
func (t *Target) isHandingOver() bool { return t.Vetoed && !t.Paused }

// allowAbort records that a promotion which has to wait can still be aborted, unless the handover has begun.
func (rs replicaSets) allowAbort() {
	hasBegun := rs.in.Target.Vetoed || rs.hasReplacedPods() || rs.st.Record.Bypassed
	if !hasBegun && !rs.st.Release.Reversible {
		rs.edit().Release.Reversible = true
	}
}
