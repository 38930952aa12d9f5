package decide

import (
	"cmp"
	"slices"

	"github.com/weir-dev/weir/apis/v1alpha1"
)

func (rs replacingSets) promote() {
	if rs.isRolling() {
		rs.roll()
	} else {
		rs.replicaSets.promote()
	}
}

// roll runs the Promoting stage as the workload's rolling update, and then enters Adopting.
func (rs replacingSets) roll() {
	rs.ensureFinalizer()
	rs.endFallback()
	if rs.ensureSuspended() || !rs.ensurePaused() || !rs.ensureTrafficFollowsPods() || !rs.ensureFirstPods() {
		return
	}
	t, c := &rs.in.Target, rs.canary
	if r := &rs.st.Record; !r.RollingUpdate || r.Lowered {
		st := rs.edit()
		st.Record.RollingUpdate, st.Record.Lowered, st.Record.Asleep = true, false, false
	}
	if rs.removeOldCanaries() || rs.removeDuplicates() {
		rs.await(WaitRemoval, "the removal of leftover ReplicaSets")
		return
	}
	const why = "the workload's rolling update replaces the other pods"
	rs.await(WaitHandOver, "the Deployment controller to begin its rolling update")
	switch n := t.Replicas; {
	case c == nil:
		rs.createEmpty(why)
	case t.Paused && !rs.observed:
		rs.await(WaitWorkload, awaitsObservation)
	case t.Paused:
		rs.do(Effect{Kind: EffectBeginUpdate, Revision: c.Hash, Raise: true, Why: why})
	case t.ActsPaused && !c.Attached:
		rs.wake(rs.in.Now.Add(resumeInterval))
	case !c.Attached || c.Size == 0:
		// With only stable active, an outdated desired-replicas annotation can stall the update for good.
		rs.attach(min(max(c.Size, 1), n), why)
	case rs.available < n:
		rs.awaitPods()
	case rs.active > 0 || !rs.observed:
		rs.await(WaitWorkload, "the workload to scale the older pods down")
	default:
		rs.enterAtFullWeight(v1alpha1.StageAdopting)
	}
}

// ensureFirstPods gives the load balancer some pods of the new version before the rolling update, which may
// replace all others within the propagation delay. It reports whether the update may begin.
func (rs replacingSets) ensureFirstPods() bool {
	c := rs.canary.orEmpty()
	// The record precedes the update, and room or stable pods may have appeared since.
	hasBegun := rs.st.Record.RollingUpdate && c.Attached
	switch {
	case rs.delay == 0, hasBegun, rs.stableAvailable == 0:
		return true
	case c.Size == 0 && !c.Attached: // A revert or a promote command has skipped the steps.
		if !rs.removeDuplicates() && rs.ensureFenced() {
			rs.replicaSets.size(sizeFor(lastBeforeUpdate, rs.in.Target.Replicas, true), "the load balancer needs time for the first pods")
		}
		return rs.awaitPods()
	case c.Available == 0 && c.Size > 0 && (!c.LacksRoom || rs.inPlace && c.Attached):
		return rs.awaitPods()
	default:
		return rs.ensure(goal{followed: rs.withBackends(selectedCanaryPods)})
	}
}

// endFallback forgets the fallback, because all pods serve from now on. The canary of an earlier release
// stays until other pods can do its work.
func (rs replacingSets) endFallback() {
	needed := rs.fallback() == fallbackEarlier && rs.fallbackGroup() != nil && rs.stableAvailable == 0 && rs.available < half(rs.in.Target.Replicas)
	if !needed && (rs.st.Record.StandIn != "" || rs.st.Release.StableDownSince != nil) {
		st := rs.edit()
		st.Record.StandIn, st.Release.StableDownSince = "", nil
	}
}

// ensureSuspended stops the rolling update while it has to wait, and reports whether it has to.
func (rs replacingSets) ensureSuspended() bool {
	switch {
	case rs.isPaused():
		rs.awaitAs(cmp.Or(rs.suspension(), rs.pauseWait))
	case rs.in.Target.Replicas == 0:
		rs.await(WaitScaledToZero, rs.scaleUpText())
	case rs.freeze() != nil:
		rs.awaitUnfrozen()
	default:
		return false
	}
	if !rs.mayBelongToOther() {
		rs.pause("the rolling update has to wait")
		rs.holdAtZero()
		if rs.hasReplacedPods() || rs.stableAvailable == 0 {
			rs.ensure(goal{services: rs.widestPins(), why: whyWidened})
		} else {
			rs.ensurePinned()
		}
	}
	rs.stopDeadline()
	return true
}

// ensureTrafficFollowsPods lets the user's Services select both versions and then restores the routes.
// It reports whether the data plane has followed.
func (rs replacingSets) ensureTrafficFollowsPods() bool {
	g := goal{services: append(rs.ownServices(), rs.widestPins()...), awaitsEndpoints: true, routes: routesRestored, why: whyWidened}
	g.wait = Waiting{Reason: WaitPin, Message: "the Services to select both versions"}
	isReached, r := rs.ensure(g), &rs.st.Record
	isRestored := isReached || rs.waitsFor(WaitExposure) && !rs.in.Route.isSplit()
	if !isRestored || r.RollingUpdate || r.TermSeq <= r.ReleaseSeq {
		return isReached
	}
	wait := Waiting{Reason: WaitExposure, Message: awaitsRouteAsItWas}
	return rs.ensure(goal{routeToken: r.TermSeq, wait: wait, why: "an older process may be about to split the routes"}) && isReached
}

const whyWidened = "neither version has all pods"

// widestPins returns the selectors with which each of the user's Services selects as many pods as it can. An
// incompatible Service gets the revision with the most available pods.
func (rs replacingSets) widestPins() (list []selector) {
	for _, b := range rs.userServices {
		want := both
		switch {
		case !b.Exists:
			rs.prefersLive = true // The caches miss a Service that was recreated.
			continue
		case b.Apart || b.MissesCanary:
			want = rs.largestFor(b)
		case !rs.pinsAll && b.Revision == "":
			continue
		case rs.stage == v1alpha1.StageRollingBack && b.Revision == rs.st.Stable.Revision && rs.stableAvailable > 0:
			want = b.Revision // A rollback gives the canary no new callers.
		}
		if want != "" && !b.Mixed {
			list = append(list, selector{service: b, revision: want, isStale: b.Outdated})
		}
	}
	return list
}

// largestFor returns the revision with the most available pods, or "" if none has any. The version that is
// growing wins a tie. In a rollback, a Service that has left the canary returns to it only as a last resort.
func (rs replacingSets) largestFor(b *Backend) string {
	best := &podGroup{}
	for _, g := range rs.groups {
		if g != rs.canary && g.Available > best.Available && (g.ByWorkload || g.Hash == rs.st.Record.StandIn) {
			best = g
		}
	}
	wins := rs.available > 0 && rs.available >= best.Available
	if rs.stage == v1alpha1.StageRollingBack {
		wins = rs.available > best.Available && (b.Revision == rs.canary.Hash || best.Available == 0)
	}
	if wins {
		return rs.canary.Hash
	}
	return best.Hash
}

// isOnlyBackend reports whether a user's Service selects only the canary, or still has only its endpoints.
func (rs replacingSets) isOnlyBackend() bool {
	canary := rs.st.Canary.Revision
	return slices.ContainsFunc(rs.userServices, func(b *Backend) bool { return b.Revision == canary || b.Seen == canary })
}
