package decide

import (
	"cmp"
	"slices"
	"strings"

	"github.com/weir-dev/weir/apis/v1alpha1"
)

func (rs replicaSets) discard(scope discardScope) bool {
	switch scope {
	case discardBypass:
		return !rs.undoBypass()
	case discardRevived:
		return rs.unmanaged || !rs.removeRevived() || rs.await(WaitRemoval, "the workload to run its stable version")
	case discardInterruptedUpdate:
		rs.shrinkSmallest()
		return false
	case discardHandover:
		return rs.clearHandover()
	case discardPlaces, discardAllCanaries: // Only with Replace does the workload have any.
	}
	return true
}

// clearHandover unlocks the Deployment first, because its controller copies the lock to the ReplicaSets.
func (rs replicaSets) clearHandover() bool {
	if t := &rs.in.Target; t.Vetoed {
		if t.Revision != rs.st.Stable.Revision {
			rs.pause("without the lock, it would roll out a template that was not promoted")
		}
		rs.do(Effect{Kind: EffectEndHandOver, Why: "no handover is under way"})
		return rs.await(WaitHandOver, "the handover lock to be removed")
	}
	rs.unlockSets()
	return true
}

func (rs replicaSets) unlockSets() {
	for _, s := range rs.groups {
		if s.Vetoed {
			rs.do(Effect{Kind: EffectUnlock, Name: s.Name, Revision: s.Hash, Why: "a later undo would bring the handover lock back"})
		}
	}
}

// undoBypass undoes the Deployment's own update to a rolled-back revision after a user resumed it,
// unless those pods are the only available ones. It reports whether the caller must wait.
func (rs replicaSets) undoBypass() bool {
	runs := rs.stable.wantsPods()
	bypassed := rs.bypass != nil || !runs && rs.in.Target.Revision == rs.st.Canary.Revision
	switch {
	case !bypassed || rs.unmanaged:
		return false
	case !rs.in.Fresh:
		rs.needLive = true
		return true
	case rs.stable == nil || rs.replacement != nil:
		return false
	}
	if runs && rs.stableAvailable == 0 && rs.bypass.isUp() {
		return !rs.awaitAs(rs.fallbackWait()) // No other pods are available.
	}
	if rs.ensurePaused() {
		if !runs {
			// The Deployment controller would scale these up instead of stable.
			rs.removeDuplicates()
		}
		if rs.bypass != nil {
			rs.ensure(goal{unused: []*podGroup{rs.bypass}, why: "its version was rolled back"})
		}
	}
	return rs.isPropagating || len(rs.effects) > 0 && !rs.await(WaitRemoval, "the pods of the rolled-back version to terminate")
}

// shrinkSmallest advances a rolling update or handover that a newer template paused midway. It shrinks
// the smallest ReplicaSet within maxUnavailable, and the Deployment controller grows the largest. The caller
// sets the wait first, because a largest one without available pods goes once that wait has stalled.
func (rs replicaSets) shrinkSmallest() {
	active := filter(rs.groups, (*podGroup).active)
	smallest, largest := slices.MinFunc(active, rs.compare), slices.MaxFunc(active, rs.compare)
	if c := rs.canary; rs.queued() != "" && rs.successor() != "" && largest.Size > c.Size {
		rs.do(Effect{Kind: EffectExpelSet, Name: largest.Name, Revision: c.Hash, Why: "the Services select only the canary"})
		return
	}
	spare := max(0, availableIn(active)-(rs.in.Target.Replicas-rs.in.Target.MaxUnavailable))
	// Removing unavailable pods costs no capacity.
	take := min(smallest.Size, spare+smallest.Size-min(smallest.Available, smallest.Size))
	if rs.queued() != "" && take < smallest.Size && smallest.Size >= rs.in.Target.Replicas && smallest.Size == largest.Size {
		return // The controller has yet to remove the surplus, and would take it from the larger ReplicaSet.
	}
	if take > 0 {
		rs.do(Effect{Kind: EffectShrinkSet, Name: smallest.Name, Revision: largest.Hash, Size: smallest.Size - take,
			Why: "an interrupted rolling update must finish first"})
	} else if smallest == rs.stable && largest.Available == 0 && !rs.stage.UnderWay() && largest.Revision != rs.in.Target.Revision && rs.describe().isStalled() {
		rs.do(Effect{Kind: EffectExpelSet, Name: largest.Name, Revision: smallest.Hash, Why: "its pods do not start, and the template has moved on"})
	}
}

// compare orders ReplicaSets by size. On a tie, stable is greater (except in Adopting), then the newer.
func (rs replicaSets) compare(s, other *podGroup) int {
	stays := 0
	if rs.stage != v1alpha1.StageAdopting && s != other {
		switch rs.stable {
		case s:
			stays = 1
		case other:
			stays = -1
		}
	}
	return cmp.Or(cmp.Compare(s.Size, other.Size), stays, s.Created.Compare(other.Created), strings.Compare(s.Name, other.Name))
}

// removeOthers removes ReplicaSets other than stable and the canary, and reports whether it found any.
func (rs replicaSets) removeOthers() bool {
	// A create by an older process cannot be fenced and may land late.
	if rs.removeOldCanaries() || rs.removeRevived() || rs.removeDuplicates() {
		return true
	}
	if !rs.stable.wantsPods() || rs.stable.Available == 0 && rs.available == 0 && rs.busiest != nil {
		return false // Another ReplicaSet has stable's place, or the only available pods.
	}
	// The Deployment controller may have scaled up an old ReplicaSet based on a stale cache.
	others := filter(rs.groups, func(s *podGroup) bool { return s.active() && rs.isThird(s) && s != rs.bypass })
	return !rs.ensure(goal{unused: others, why: "only stable runs beside a canary"})
}

// removeRevived deletes an older ReplicaSet that a held Deployment has scaled up from zero instead of stable,
// and reports whether there is one. If it has an available pod it stays, because nothing else serves.
func (rs replicaSets) removeRevived() bool {
	stable, s := rs.stable, rs.sole
	if !rs.in.Target.isHeld() || stable == nil || stable.Size > 0 || s == nil || rs.busiest != nil {
		return false
	}
	// Behind a failed template, no release will replace a newer one either.
	isStranded := rs.stage == v1alpha1.StageAborted && s.Revision != rs.in.Target.Revision && IsRolledBack(rs.st, rs.in.Target.Revision)
	if s.Attached || !s.Created.Before(stable.Created) && !isStranded {
		return false
	}
	rs.removeDuplicates()
	rs.ensure(goal{unused: []*podGroup{s}, why: "the workload has started it without a release"})
	return true
}

// removeOldCanaries deletes unused canaries of earlier releases, and reports whether it found any.
func (rs replicaSets) removeOldCanaries() bool {
	isOld := func(s *podGroup) bool {
		return s.Owner == OwnerWeir && !s.Labelled && s != rs.canary && !rs.isServing(s)
	}
	return !rs.ensure(goal{leftovers: filter(rs.groups, isOld), why: "it belongs to no release"})
}

// isServing reports whether an earlier canary is the fallback, may become it, or is behind a Service.
func (rs replicaSets) isServing(s *podGroup) bool {
	// Stable may be scaled to zero, by a rolling update or because a scale-up has yet to reach it.
	down := rs.isStableDown() || rs.busiest == nil && (rs.in.Target.Replicas > 0 || rs.isRolling())
	return s.Hash == rs.st.Record.StandIn || s.Available > 0 && rs.available == 0 && down ||
		slices.ContainsFunc(rs.userServices, func(b *Backend) bool {
			return b.Revision == s.Hash || b.Seen == s.Hash || rs.delay > 0 && b.Revision == both && rs.routed && !rs.isRolling()
		})
}

// removeDuplicates deletes empty ReplicaSets that the Deployment controller would prefer to the canary
// (same template) or, on a scale-up from zero, to stable (newer). It reports whether it found any.
func (rs replicaSets) removeDuplicates() bool {
	duplicates := filter(rs.groups, func(s *podGroup) bool {
		isIdle := s.Owner == OwnerTarget && !s.hasPods() && !s.Attached
		isPreferred := s.Revision == rs.in.Target.Revision || rs.stable != nil && !s.Created.Before(rs.stable.Created)
		return isIdle && isPreferred && rs.isThird(s)
	})
	for _, s := range duplicates {
		rs.do(Effect{Kind: EffectDeleteDuplicate, Name: s.Name, Revision: s.Hash, Why: "the workload's controller would prefer it"})
	}
	return len(duplicates) > 0
}

func (rs replicaSets) replaceBrokenPod() {
	rs.do(Effect{Kind: EffectEvict, Name: rs.canary.Injected.Pod, Revision: rs.st.Canary.Revision, Why: rs.canary.Injected.whyReplaced()})
}
