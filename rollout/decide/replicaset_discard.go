package decide

import (
	"cmp"
	"slices"
	"strings"

	"github.com/weir-dev/weir/apis/v1alpha1"
)

func (rs *replicaSets) discard(scope discardScope) bool {
	switch scope {
	case discardCanary:
		if c := rs.canarySet; c != nil && c.Owner == OwnerWeir {
			rs.do(Effect{Kind: EffectDeleteCanary, Name: c.Name, Revision: c.Hash, Why: "its release is over"})
			return rs.await(WaitRemoval, "the canary's ReplicaSet to be deleted")
		}
	case discardAllCanaries:
		return rs.clearPods()
	case discardBypass:
		return !rs.expelIntruder()
	case discardInterruptedUpdate:
		rs.shrinkSmallest()
		return false
	case discardHandover:
		return rs.clearHandover()
	}
	return true
}

// clearPods deletes the sets that Weir made.
func (rs *replicaSets) clearPods() bool {
	if slices.ContainsFunc(rs.in.Sets, func(s Set) bool { return s.Owner == OwnerWeir }) && !rs.ensureKeptTwins() {
		return false
	}
	gone := true
	for i := range rs.in.Sets {
		s := &rs.in.Sets[i]
		gone = gone && s.Owner != OwnerWeir
		if s.Owner == OwnerWeir && (!rs.switched || rs.ensureDeselected(rs.group(s))) {
			rs.do(Effect{Kind: EffectDeleteCanary, Name: s.Name, Revision: s.Hash, Why: "its release is over"})
		}
	}
	return gone || rs.await(WaitRemoval, "the canary's ReplicaSet to be deleted")
}

// clearHandover takes the veto off the workload, and then off its sets: its
// controller copies it from the one to the others.
func (rs *replicaSets) clearHandover() bool {
	if t := &rs.in.Target; t.Vetoed {
		if !t.Paused && t.Revision != rs.st.Stable.Revision {
			// Without the veto its controller would roll to the template at once.
			rs.do(Effect{Kind: EffectPause, Revision: t.Revision, Why: "the template was not promoted"})
		}
		rs.do(Effect{Kind: EffectEndHandOver, Why: "no handover is under way"})
		return rs.await(WaitHandOver, "the veto on new ReplicaSets to be lifted")
	}
	rs.unveto()
	return true
}

// unveto takes the annotation off every set of the workload that carries it.
func (rs *replicaSets) unveto() {
	for i := range rs.in.Sets {
		if s := &rs.in.Sets[i]; s.Vetoed {
			rs.do(Effect{Kind: EffectUnveto, Name: s.Name, Revision: s.Hash, Why: "a later undo would bring the veto back"})
		}
	}
}

// expelIntruder ends a roll of the workload's own to the version that is rolled back:
// somebody has resumed the workload for a while. Stable gets the pods, if it has
// some, or if those that it would take the place of are of no use. Else there is
// nothing to go back to.
func (rs *replicaSets) expelIntruder() bool {
	runs := rs.stableSet != nil && rs.stableSet.Size > 0
	intruded := rs.bypassSet != nil || !runs && rs.in.Target.Revision == rs.st.Canary.Revision
	switch {
	case !intruded || rs.takenOut:
		return false // One that has been taken out of Weir's hands is left alone.
	case !rs.in.Fresh:
		rs.needLive = true
		return true
	case rs.stableSet == nil || rs.replacement != nil:
		return false
	}
	if runs && rs.stableAvailable == 0 && rs.bypassSet != nil && rs.bypassSet.Available > 0 {
		return !rs.await(WaitStable, rs.standInText()) // Its pods are all that serves.
	}
	if rs.ensurePaused() {
		if !runs {
			// The workload's controller would prefer these, now or when it is scaled up
			// from zero.
			rs.removeEqualSets()
		}
		if rs.bypassSet != nil {
			rs.do(Effect{Kind: EffectExpelSet, Name: rs.bypassSet.Name, Revision: rs.stableSet.Hash, Why: "its version was rolled back"})
		}
	}
	return len(rs.effects) > 0 && !rs.await(WaitRemoval, "the pods of the rolled-back version to terminate")
}

// shrinkSmallest finishes a handover or a roll that a third template has paused
// midway, with two versions running. It takes pods of the smallest set, as many as the
// workload's own strategy would; the controller of a paused workload gives them
// to the largest.
func (rs *replicaSets) shrinkSmallest() {
	var smallest, largest *Set // The oldest and the newest among equals.
	available := int32(0)
	for i := range rs.in.Sets {
		s := &rs.in.Sets[i]
		if !s.active() {
			continue
		}
		available += s.Available
		if smallest == nil || rs.compare(s, smallest) < 0 {
			smallest = s
		}
		if largest == nil || rs.compare(s, largest) > 0 {
			largest = s
		}
	}
	spare := max(0, available-(rs.in.Target.Replicas-rs.in.Target.MaxUnavailable))
	// Pods that are not available cost nothing.
	take := min(smallest.Size, spare+smallest.Size-min(smallest.Available, smallest.Size))
	if take > 0 {
		rs.do(Effect{Kind: EffectShrinkSet, Name: smallest.Name, Revision: largest.Hash, Size: smallest.Size - take,
			Why: "an interrupted rolling update must finish first"})
	}
}

// compare orders sets by size, then by which one is to stay: stable after a rollback, else the newest.
func (rs *replicaSets) compare(s, other *Set) int {
	stays := 0
	if rs.stage != v1alpha1.StageAdopting && s != other {
		switch rs.stableSet {
		case s:
			stays = 1
		case other:
			stays = -1
		}
	}
	return cmp.Or(cmp.Compare(s.Size, other.Size), stays, s.Created.Compare(other.Created), strings.Compare(s.Name, other.Name))
}

// removeOthers takes away whatever is neither the stable version nor the canary. It is true
// when there was something.
func (rs *replicaSets) removeOthers() bool {
	// A create of an older process may land late, and nothing can fence it.
	found := rs.removeStrays()
	if found || rs.removeEqualSets() {
		return true
	}
	if rs.stableSet == nil || rs.stableSet.Size == 0 {
		return false
	}
	if rs.stableSet.Available == 0 && rs.available == 0 && rs.busiest != nil {
		return false // Another one is all that serves.
	}
	for i := range rs.in.Sets {
		// The workload's controller may have scaled up a set of its history by an old view, and a
		// paused one then spreads its pods over both.
		if s := &rs.in.Sets[i]; s.active() && s != rs.stableSet && s != rs.canarySet && s != rs.bypassSet {
			rs.do(Effect{Kind: EffectExpelSet, Name: s.Name, Revision: rs.stableSet.Hash, Why: "only stable runs beside a canary"})
			found = true
		}
	}
	return found
}

// removeStrays deletes the sets that Weir made for other releases: one of them may have stood in
// for stable. It is true when there was one.
func (rs *replicaSets) removeStrays() bool {
	found := false
	for i := range rs.in.Sets {
		if s := &rs.in.Sets[i]; s.Owner == OwnerWeir && !s.Labelled && s != rs.canarySet && !rs.isServing(s) {
			rs.do(Effect{Kind: EffectDeleteCanary, Name: s.Name, Revision: s.Hash, Why: "it belongs to no release"})
			found = true
		}
	}
	return found
}

// isServing reports whether a version of an earlier release still serves: it stands in for stable,
// or may soon, as it is the only one with pods; or a Service of the user's has yet to turn from it.
func (rs *replicaSets) isServing(s *Set) bool {
	return s.Hash == rs.st.Record.StandIn || s.Available > 0 && rs.available == 0 && rs.isStableDown() ||
		slices.ContainsFunc(rs.users, func(b Backend) bool { return b.Revision == s.Hash || b.Seen == s.Hash })
}

// removeEqualSets deletes empty sets of the workload's history that its controller
// would prefer to the canary (an older one with an equal template) or to the
// stable set (the newest one, when a paused workload is scaled up from zero).
func (rs *replicaSets) removeEqualSets() bool {
	found := false
	for i := range rs.in.Sets {
		s := &rs.in.Sets[i]
		if s.Owner != OwnerTarget || s.Size > 0 || s.Pods > 0 || s == rs.stableSet || s == rs.canarySet {
			continue
		}
		if s.Revision == rs.in.Target.Revision || rs.stableSet != nil && !s.Created.Before(rs.stableSet.Created) {
			rs.do(Effect{Kind: EffectDeleteTwin, Name: s.Name, Revision: s.Hash, Why: "the workload's controller would prefer it"})
			found = true
		}
	}
	return found
}
