package decide

import (
	"fmt"
	"slices"
)

// withdraw returns the canary's places to stable, and reports whether the rollback may continue.
func (rs replacingSets) withdraw() bool {
	const why = "the stable version gets its places back"
	t, c := &rs.in.Target, rs.canary
	if !rs.in.Fresh {
		rs.needLive = !rs.decreased
		return rs.await(WaitLiveRead, "live reads")
	}
	if t.UID != rs.st.Workload.UID || c != nil && !c.ByWeir {
		return true
	}
	pods, before := rs.podsToKeep(), len(rs.effects)
	switch {
	case c == nil:
	case c.Attached && t.isHandingOver() && t.Revision == c.Revision:
		// Stop the update first. While it runs, the counts are outdated and writes of the canary conflict.
	case c.Attached:
		rs.detach(c, pods, why)
	case pods < c.Size:
		rs.replicaSets.size(pods, why)
	}
	if !rs.unmanaged && (t.Vetoed || t.Revision == rs.st.Canary.Revision) {
		rs.pause("a Deployment with the handover lock scales stable up only while it is paused")
	}
	if len(rs.effects) > before {
		return rs.await(WaitRemoval, "the pods of the rolled-back version to terminate")
	}
	if pods == 0 || rs.othersAvailable() == 0 && !rs.unmanaged {
		return true // What is left of the canary becomes the fallback.
	}
	return rs.awaitStablePods()
}

// awaitStablePods lets the rest of the canary serve beside the stable pods that have started. It returns false.
func (rs replacingSets) awaitStablePods() bool {
	if !rs.unmanaged {
		rs.updateFallback()
		if rs.held && IsRolledBack(rs.st, rs.in.Target.Revision) {
			rs.ensureMarked()
		}
	}
	if !rs.unmanaged || rs.isOnlyBackend() {
		rs.ensure(goal{services: rs.widestPins(), why: whyWidened})
	}
	if !rs.ensure(goal{followed: []change{workloadPods}}) {
		return false
	}
	if rs.hasTimeLeft() {
		rs.wake(rs.st.Release.Deadline.Time)
		return rs.await(WaitWorkload, fmt.Sprintf("pods of stable %s to start; until then some pods of %s keep serving", rs.name(rs.st.Stable.Revision), rs.name(rs.st.Canary.Revision)))
	}
	return rs.awaitAs(rs.stableWait(rs.st.Canary.Revision, rs.stableRemedy()+". "+rs.skipStepsText()))
}

// hasTimeLeft reports whether the rollback is younger than the progress deadline.
func (rs replacingSets) hasTimeLeft() bool {
	deadline := rs.st.Release.Deadline
	return deadline != nil && rs.in.Now.Before(deadline.Time)
}

// podsToKeep returns the size of a canary that is being rolled back. A failed version keeps only what
// the service needs for half of its replicas. Any other gives way within maxUnavailable. If stable does
// not start its pods in time, a canary that is no larger goes anyway, so that a fix can be released.
func (rs replacingSets) podsToKeep() int32 {
	t, c := &rs.in.Target, rs.canary
	if c == nil {
		return 0
	}
	least, others := half(t.Replicas), rs.othersAvailable()
	switch {
	case others == 0 && rs.fallback() == fallbackCanary:
		return min(c.Size, rs.room()) // Its pods may return first.
	case others == 0:
	case !rs.hasTimeLeft() && others >= c.Available:
		least = 0
	case rs.hasTimeLeft() && !isFailure(rs.st.Release.Cause):
		least = max(least, t.Replicas-max(t.MaxUnavailable, 1))
	}
	pods := rs.indispensable(c, least)
	if others > 0 && rs.isOnlyBackend() {
		return max(pods, min(c.Available, max(t.Replicas/2, 1)))
	}
	return pods
}

// indispensable returns how many of the canary's pods the service needs to have least available pods.
// Until another pod has shown that it can start, that is all for which there is room.
func (rs replacingSets) indispensable(c *podGroup, least int32) int32 {
	serving := c.Available
	if c.HasSurge { // The additional pod of a restart stays only while c wants the pod that it serves for.
		serving++
	}
	if others := rs.othersInUse(); others > 0 {
		return min(serving, max(least-min(others, rs.sparedByUpdate(c)), 0))
	}
	return min(serving, rs.room())
}

// sparedByUpdate returns how many other pods the rolling update is sure to leave. Until its controller has
// seen the pause, it may remove one for each available pod of the canary.
func (rs replacingSets) sparedByUpdate(c *podGroup) int32 {
	t := &rs.in.Target
	if !t.Vetoed || !t.Paused || rs.observed {
		return t.Replicas
	}
	if !rs.canary.Attached {
		return 0 // The controller may still count pods that the canary has lost since.
	}
	return max(t.Replicas-t.MaxUnavailable-c.Available, 0)
}

// awaitAbandoned lets the canary of a lost Rollout give way like a failed one, for at most the progress
// deadline. It reports whether the service can do without it.
func (rs replacingSets) awaitAbandoned() bool {
	until := rs.roomDeadline()
	serves := rs.inPlace || slices.ContainsFunc(rs.userServices, func(b *Backend) bool { return b.Exists && selectsAll(b.Revision) })
	if rs.st.Release.Number > 0 || !serves || !rs.in.Now.Before(until) {
		return true
	}
	for _, s := range rs.groups {
		pods := min(s.Size, s.Available, half(rs.in.Target.Replicas)-rs.othersAvailable())
		if s.Owner != OwnerWeir || pods <= 0 {
			continue
		}
		if pods < s.Size {
			rs.scale(s, pods, "it belongs to no release")
		}
		rs.wake(until)
		return rs.await(WaitWorkload, "stable pods to start; until then some pods of "+rs.name(s.Hash)+" keep serving")
	}
	return true
}

// room returns the largest size of the canary that lets the workload start a pod.
func (rs replacingSets) room() int32 {
	c, n := rs.canary, rs.in.Target.Replicas
	lacksRoom := func(g *podGroup) bool { return g.ByWorkload && g.Size == n && (g.LacksRoom || g.Refused && n > 1) }
	if slices.ContainsFunc(rs.groups, lacksRoom) && max(c.Size, c.Pods) <= n && rs.awaitScaleDown() {
		return max(n-1, 0)
	}
	return n
}

// awaitScaleDown reports whether the other pods of a step that was scaled to one replica have had their time
// to terminate. That usually makes room for a stable pod, without a gap in the service.
func (rs replacingSets) awaitScaleDown() bool {
	t, s := &rs.in.Target, rs.sole
	if t.Replicas != 1 || s == nil || !rs.isSharingReplicas() {
		return true
	}
	return rs.awaitTime(s.FullSince.Add(t.GracePeriod + shortWait))
}

// othersAvailable returns the workload's available pods, without the canary's.
func (rs replacingSets) othersAvailable() int32 {
	return availableIn(filter(rs.groups, func(g *podGroup) bool { return g.ByWorkload }))
}

// othersInUse is like othersAvailable, but counts only pods that the load balancer has had time to use.
func (rs replacingSets) othersInUse() int32 {
	n := int32(0)
	for _, g := range rs.groups {
		if g.ByWorkload && rs.hasCome(rs.serving().reachedAt(g)) {
			n += rs.inUse(g)
		}
	}
	return n
}

// half returns half of n, rounded up.
func half(n int32) int32 { return n - n/2 }
