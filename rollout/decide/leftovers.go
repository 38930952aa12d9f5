package decide

import (
	"slices"
	"time"

	"github.com/weir-dev/weir/apis/v1alpha1"
)

// A restore, or a forced deletion of the Rollout, can leave a canary that belongs to no release. Weir removes it, but
// not while it is the only version that serves.

// awaitTakeover reports whether the routes and Services may leave such a canary.
func (d *decider) awaitTakeover() bool {
	if d.st.Release.Number > 0 || d.stateful {
		return true
	}

	mayStart := d.in.Config.StableTrouble == "" && !d.deleting
	if mayStart && slices.ContainsFunc(d.canaries(), d.bridgesRestore) && !d.awaitTime(d.in.Target.Created.Add(RestoreTime)) {
		d.ensureFinalizer()

		return d.await(WaitFirst, awaitsRestoredPods)
	}

	g := d.onlyRoutedServer()

	switch {
	case g == nil:
		return true
	case d.mayServeAll():
		return d.ensure(d.takenOverGoal(g)) // Then lastServer keeps it, and it is the fallback of the next release.
	case g.Revision != d.in.Target.Revision, d.deleting:
		return true // A push or a deletion would end its share in a release too.
	default:
		// A release would begin by taking the share, and only an approval could give it back.
		d.ensureFinalizer()

		return d.awaitAs(d.stableWait(g.Hash, d.stableRemedy()+", or push a fix, which ends that share"))
	}
}

// takenOverGoal returns the goal that the user's Services reach the pods of g.
func (o *observation) takenOverGoal(g *podGroup) goal {
	missesPods := func(b *Backend) bool { return b.Exists && !b.selects(g.Hash) }

	return goal{
		services: selectEach(o.userServices, missesPods, selector{revision: g.Hash}), awaitsEndpoints: true, followed: []change{userSelectors},
		wait: Waiting{Reason: WaitPin, Message: "the Services to select " + o.name(g.Hash)}, why: "no other version has a pod",
	}
}

// bridgesRestore reports whether a canary has callers that the stable pods, which may be starting, cannot take yet.
func (o *observation) bridgesRestore(g *podGroup) bool {
	if o.in.Route.exposes() && o.isStableTooSmall(g) {
		return true
	}

	if o.stablePods() > 0 {
		return false
	}

	// Its own pods start at the same time, and may be the only ones that can.
	isPinned := slices.ContainsFunc(o.userServices, func(b *Backend) bool { return b.isPinnedTo(g.Hash) })

	return o.in.Route.exposes() && g.serves() || isPinned && g.wantsPods() && !g.isUp()
}

// onlyRoutedServer returns the canary of a former Rollout if the routes lead to its pods, and the workload has none.
func (o *observation) onlyRoutedServer() *podGroup {
	switch {
	case o.st.Release.Number > 0, o.unmanaged, !o.in.Route.exposes():
		return nil
	case o.busiest != nil, o.in.Target.Replicas == 0:
		return nil
	}

	return find(o.canaries(), func(g *podGroup) bool {
		return g.serves() && slices.ContainsFunc(o.canaryServices, func(b *Backend) bool { return b.Exists && b.selects(g.Hash) })
	})
}

// mayServeAll reports whether such a canary has all traffic, or would get it in an outage without an approval.
func (o *observation) mayServeAll() bool {
	if o.in.Route.Weight == v1alpha1.FullWeight {
		return true
	}

	hasApprovals := len(o.plan.approvalsFrom(0)) > 0 || len(o.in.Fleet.Approvals) > 0

	return !hasApprovals && o.in.Rollout.Spec.OnStableDown != v1alpha1.StableDownHold
}

// lastServer returns a canary that serves without a release, and that the workload's pods cannot replace yet, or nil.
func (o *observation) lastServer() *podGroup {
	switch {
	case o.stage.UnderWay(), o.unmanaged, o.st.Record.Unmet, o.in.Target.Replicas == 0:
		return nil
	case o.takesPlaces() && !o.hasMadeRoomInVain():
		return nil
	}

	return find(o.canaries(), func(g *podGroup) bool {
		isSelected := len(o.userServices) == 0 || slices.ContainsFunc(o.userServices, func(b *Backend) bool { return b.selects(g.Hash) })
		isNeeded := g.serves() && o.busiest == nil || o.isStableTooSmall(g) && !o.deleting

		return isSelected && isNeeded
	})
}

// roomDeadline returns until when the canary of a former Rollout only makes room for stable pods. See awaitAbandoned.
func (o *observation) roomDeadline() time.Time {
	return o.in.Rollout.CreationTimestamp.Add(o.timeout)
}

func (o *observation) hasMadeRoomInVain() bool {
	return !o.stateful && o.st.Release.Number == 0 && !o.in.Now.Before(o.roomDeadline())
}

// mayKeepServing reports whether a result of lastServer becomes the fallback of a release that begins.
func (o *observation) mayKeepServing(g *podGroup) bool {
	if g == nil {
		return false
	}
	if !o.shielded && g.Size >= o.in.Target.Replicas {
		return true // It gains neither callers nor pods.
	}
	hasAllRequests := slices.ContainsFunc(o.userServices, func(b *Backend) bool { return b.Revision == g.Hash })
	return hasAllRequests || g != o.canary || o.mayBeFallback()
}
