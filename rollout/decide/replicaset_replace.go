package decide

import (
	"slices"

	"github.com/weir-dev/weir/apis/v1alpha1"
)

// replacingSets is the strategy for capacity.type Replace. A Deployment gives up stable pods only for
// another of its own ReplicaSets, so the canary is attached to it: from the first step without routes,
// and for the promotion with routes. Unlike an adopted canary, an attached one can be detached again.
type replacingSets struct{ replicaSets }

// needsReplacingSets reports whether Replace applies to the next release, or has applied to the last one.
func needsReplacingSets(in *Input) bool {
	return in.Rollout.Spec.CapacityType() == v1alpha1.CapacityReplace || in.Rollout.Status.Record.Capacity == v1alpha1.CapacityReplace ||
		slices.ContainsFunc(in.Sets, isAttached)
}

func isAttached(s Set) bool { return s.Attached }

// observe reports an attached canary as Weir's, because its release can still be rolled back.
func (rs replacingSets) observe() workload {
	t := &rs.in.Target
	reversible := rs.stage.GoesUp() || rs.stage == v1alpha1.StageRollingBack
	optedOut := rs.unmanaged && !t.Paused && t.Revision == rs.st.Canary.Revision
	for i, g := range rs.groups {
		if g.Available = rs.in.Sets[i].Available + g.stableSurge(rs.old); reversible && rs.hasReplacedPods() {
			g.Available = min(g.Available, g.Size) // The others are about to terminate.
		}
		if g.Attached {
			g.ByWeir = g.Hash == rs.st.Canary.Revision && !optedOut && reversible
			g.ByWorkload = !g.ByWeir
		}
	}
	rs.workload = rs.replicaSets.observe() // indispensable reads it.
	w := rs.workload
	w.needsCleanup = w.needsCleanup || slices.ContainsFunc(rs.in.Sets, isAttached)
	if rs.isSharingReplicas() && w.canary != nil {
		w.updated = min(rs.indispensable(w.canary, half(t.Replicas)), max(t.Replicas-1, 1))
	}
	return w
}

func (rs replacingSets) size(pods int32, why string) {
	switch c := rs.canary; {
	case !rs.isSharingReplicas(), c != nil && c.Size == pods, rs.stable == nil && rs.sole == nil && (c == nil || !c.Attached):
		rs.replicaSets.size(pods, why)
	case c == nil:
		rs.createEmpty(why)
	case pods < c.Size:
		rs.resize(pods, why)
	default:
		// Each new pod costs a stable one before it is available.
		if pods = min(pods, c.Available+max(rs.in.Target.MaxUnavailable, 1)); pods > c.Size {
			rs.resize(pods, why)
		}
	}
}

// createEmpty creates the canary without pods. It gets them when it is attached.
func (rs replacingSets) createEmpty(why string) {
	rs.replicaSets.size(0, why)
	rs.wake(rs.in.Now.Add(resumeInterval)) // The caches omit empty ReplicaSets.
}

// resize gives the canary pods of the paused Deployment's replicas, and stable the rest.
//
// The Deployment controller corrects a wrong sum in the larger ReplicaSet, so resize writes the smaller
// one. On a tie, the controller favors the newer. If no write has the right result, resize detaches the
// canary: stable then gets all replicas, and is the larger one when the canary is attached again.
func (rs replacingSets) resize(pods int32, why string) {
	c, s, n := rs.canary, rs.sole, rs.in.Target.Replicas
	grows := pods > c.Size
	switch {
	case !c.Attached && pods < c.Size:
		rs.replicaSets.size(pods, why)
	case c.Attached && pods == 0:
		rs.detach(c, pods, why)
	case !rs.isScaled() || pods >= n:
	case pods < s.Size, grows && pods == s.Size && c.Created.After(s.Created):
		rs.attach(pods, why)
	case grows && pods > s.Size:
		rs.do(Effect{Kind: EffectScaleStable, Name: s.Name, Revision: s.Hash, Size: n - pods, Raise: true, Why: why})
	default:
		rs.detach(c, pods, why)
	}
}

// isScaled reports whether the Deployment is paused, and its controller has given all replicas to
// the sole ReplicaSet and an attached canary.
func (rs replacingSets) isScaled() bool {
	t, s := &rs.in.Target, rs.sole
	if !t.Paused || !rs.observed || s == nil {
		return false
	}
	if c := rs.canary; c.Attached {
		return s.Size+c.Size == t.Replicas
	}
	return s.Size == t.Replicas
}

// detach takes a canary from the Deployment, whose controller then gives all replicas to stable.
func (rs replacingSets) detach(c *podGroup, pods int32, why string) {
	if rs.in.Target.Revision == c.Revision {
		rs.pause("the workload would create the ReplicaSet again")
	}
	if rs.active == 0 && rs.stable != nil {
		rs.removeDuplicates() // The Deployment would scale these up instead of stable.
	}
	rs.do(Effect{Kind: EffectDetachCanary, Name: c.Name, Revision: c.Hash, Size: pods, Raise: pods > c.Size, Why: why})
}

func (rs replacingSets) hold(purpose holdPurpose) bool {
	if purpose == holdAtStep {
		return rs.rebalance()
	}
	return rs.replicaSets.hold(purpose)
}

// rebalance undoes what scaling has given the canary beyond its step, and reports whether the stage may continue.
func (rs replacingSets) rebalance() bool {
	const why = "the canary must not have more of the replicas than its step allows"
	c, before := rs.canary, len(rs.effects)
	if c == nil {
		return rs.in.Fresh || !rs.hasTooFewReplicas() || rs.awaitLiveRead() // The caches omit empty ReplicaSets.
	}
	switch pods := min(c.Size, rs.desiredSize()); {
	case c.Attached && (pods == 0 || rs.hasTooFewReplicas() || rs.active == 0):
		// Every scale-up would go to the canary alone.
		rs.detach(c, pods, why)
	case c.Attached && !rs.held:
		rs.pause("a release is under way")
	case pods < c.Size:
		rs.resize(pods, why)
	case !c.Attached && pods > 0 && len(rs.in.Problems) == 0 && rs.finalizer:
		rs.resize(pods, "its pods take the places of stable ones")
	}
	return len(rs.effects) == before || rs.await(WaitWorkload, awaitsScaling)
}

const awaitsScaling = "the Deployment controller to scale its ReplicaSets"

// discard also resolves a canary that is still attached, because it was promoted or its Rollout was lost.
func (rs replacingSets) discard(scope discardScope) bool {
	if scope == discardPlaces {
		return rs.withdraw()
	}
	s := find(rs.groups, func(g *podGroup) bool { return g.Attached })
	if scope != discardAllCanaries || s == nil {
		return (scope != discardAllCanaries || rs.awaitAbandoned()) && rs.replicaSets.discard(scope)
	}
	if !rs.isAbandoned(s) {
		rs.do(Effect{Kind: EffectKeepCanary, Name: s.Name, Revision: s.Hash, Why: "the workload keeps its pods"})
		return rs.await(WaitHandOver, awaitsAdoption)
	}
	rs.detach(s, s.Size, "it belongs to no release")
	return rs.await(WaitRemoval, "the canary's ReplicaSet to be deleted")
}

// isAbandoned reports whether a lost Rollout has left s attached during its steps. If the Deployment is not
// held, a user may have resumed it since. A copy of the lock shows that the steps had passed.
func (rs replicaSets) isAbandoned(s *podGroup) bool {
	promoted := rs.stage == v1alpha1.StageAdopting || s.Vetoed || s.Hash == rs.st.Stable.Revision

	switch {
	case !s.Attached, promoted:
		return false
	case rs.sole == s: // Scaling can leave it alone too, and the workload is then still held.
		return rs.in.Target.isHeld() && len(rs.groups) > 1
	default:
		return !rs.mayRoll || s.Revision != rs.in.Target.Revision
	}
}

func (rs replacingSets) attach(pods int32, why string) {
	rs.do(Effect{Kind: EffectAttachCanary, Name: rs.canary.Name, Revision: rs.canary.Hash, Size: pods, Raise: pods >= rs.canary.Size, Why: why})
}
