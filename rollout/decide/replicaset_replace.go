package decide

import (
	"slices"

	"github.com/weir-dev/weir/apis/v1alpha1"
)

// replacingSets is the strategy for capacity.type Replace. A Deployment gives up stable pods only for
// another of its own ReplicaSets, so the canary is attached to it: from the first step without routes,
// and for the promotion with routes. Unlike an adopted canary, an attached one can be detached again.
type replacingSets struct{ *replicaSets }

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
	for i := range rs.in.Sets {
		s, g := &rs.in.Sets[i], &rs.groups[i]
		if g.Available = s.Available; reversible && rs.hasReplacedPods() {
			g.Available = min(s.Available, s.Size) // The others are about to terminate.
		}
		if s.Attached {
			g.ByWeir = s.Hash == rs.st.Canary.Revision && !optedOut && reversible
			g.ByWorkload = !g.ByWeir
		}
	}
	w := rs.replicaSets.observe()
	w.needsCleanup = w.needsCleanup || slices.ContainsFunc(rs.in.Sets, isAttached)
	if rs.isSharingReplicas() && w.canary != nil {
		w.updated = min(rs.indispensable(w.canary, half(t.Replicas)), max(t.Replicas-1, 1))
	}
	return w
}

func (rs replacingSets) size(pods int32, why string) {
	switch c := rs.canarySet; {
	case !rs.isSharingReplicas(), c != nil && c.Size == pods, rs.stableSet == nil && rs.sole == nil && (c == nil || !c.Attached):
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
	c, s, n := rs.canarySet, rs.soleSet(), rs.in.Target.Replicas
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

// soleSet returns the only active ReplicaSet beside the canary, or nil. That is stable, unless a scale-up
// from zero has started another one.
func (rs replacingSets) soleSet() *Set {
	for i := range rs.groups {
		if &rs.groups[i] == rs.sole {
			return &rs.in.Sets[i]
		}
	}
	return nil
}

// isScaled reports whether the Deployment is paused, and its controller has given all replicas to
// soleSet and an attached canary.
func (rs replacingSets) isScaled() bool {
	t, s := &rs.in.Target, rs.sole
	if !t.Paused || !rs.observed || s == nil {
		return false
	}
	if c := rs.canarySet; c.Attached {
		return s.Size+c.Size == t.Replicas
	}
	return s.Size == t.Replicas
}

func (rs replacingSets) attach(pods int32, why string) {
	c := rs.canarySet
	rs.do(Effect{Kind: EffectAttachCanary, Name: c.Name, Revision: c.Hash, Size: pods, Raise: pods >= c.Size, Why: why})
}

// detach takes a canary from the Deployment, whose controller then gives all replicas to stable.
func (rs replacingSets) detach(c *Set, pods int32, why string) {
	if rs.in.Target.Revision == c.Revision {
		rs.pause("the workload would create the ReplicaSet again")
	}
	if rs.active == 0 && rs.stableSet != nil {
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
	c, before := rs.canarySet, len(rs.effects)
	if c == nil {
		return rs.in.Fresh || !rs.hasTooFewReplicas() || rs.awaitLiveRead() // The caches omit empty ReplicaSets.
	}
	rs.awaitKnownTime(rs.serving().othersAt()) // The canary may have to give way then.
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

// pause pauses the Deployment even if it has the handover lock, which does not stop a rolling update.
func (rs replacingSets) pause(why string) {
	if t := &rs.in.Target; !t.Paused {
		rs.do(Effect{Kind: EffectPause, Revision: t.Revision, Why: why})
	}
}

// discard also resolves a canary that is still attached, because it was promoted or its Rollout was lost.
func (rs replacingSets) discard(scope discardScope) bool {
	if scope == discardPlaces {
		return rs.withdraw()
	}
	i := slices.IndexFunc(rs.in.Sets, isAttached)
	if scope != discardAllCanaries || i < 0 {
		return (scope != discardAllCanaries || rs.awaitAbandoned()) && rs.replicaSets.discard(scope)
	}
	s := &rs.in.Sets[i]
	if !rs.isAbandoned(s) {
		rs.do(Effect{Kind: EffectKeepCanary, Name: s.Name, Revision: s.Hash, Why: "the workload keeps its pods"})
		return rs.await(WaitHandOver, awaitsAdoption)
	}
	rs.detach(s, s.Size, "it belongs to no release")
	return rs.await(WaitRemoval, "the canary's ReplicaSet to be deleted")
}

// isAbandoned reports whether a lost Rollout has left s attached during its steps. If s runs alone or may
// roll out, a user may have resumed the Deployment since. A copy of the lock shows that the steps had passed.
func (rs *replicaSets) isAbandoned(s *Set) bool {
	promoted := rs.stage == v1alpha1.StageAdopting || s.Vetoed || s.Hash == rs.st.Stable.Revision
	return s.Attached && !promoted && rs.sole != rs.group(s) && (!rs.mayRoll || s.Revision != rs.in.Target.Revision)
}
