package decide

import (
	"slices"

	"github.com/weir-dev/weir/apis/v1alpha1"
)

// replicaSets is the strategy that runs the canary in its own ReplicaSet next to a paused Deployment,
// and promotes it by handing that ReplicaSet over to the Deployment.
type replicaSets struct{ *decider }

func (rs replicaSets) observe() workload {
	t := &rs.in.Target
	w := rs.classifySets()
	w.handedOver = w.bypass != nil || w.canary != nil && (w.canary.ByWorkload || w.canary.Labelled && !w.canary.Attached)
	w.held, w.mayRoll = t.Paused, !t.Paused && !t.Vetoed
	w.needsCleanup = t.Vetoed || slices.ContainsFunc(rs.in.Sets, func(s Set) bool { return s.Owner == OwnerWeir || s.Vetoed })
	if rs.isPausedByOthers() {
		w.pausedByOthers, w.pauseWait = true, rs.resumeWait()
	}
	return w
}

func (rs replicaSets) classifySets() workload {
	revision, adopting := rs.st.Canary.Revision, rs.stage == v1alpha1.StageAdopting
	var canary, bypass, idle *podGroup
	for _, s := range rs.groups {
		switch {
		case revision == "" || s.Revision != revision:
		case s.Hash != revision && s.active():
			bypass = s
		case s.Hash != revision:
			if s.Owner == OwnerTarget && idle == nil {
				idle = s
			}
		case s.Owner == OwnerTarget && s.Size == 0 && !adopting && !s.Attached:
			// This is an old ReplicaSet from an earlier release of the same template.
		default:
			canary = s
		}
	}
	if adopting && canary == nil && bypass == nil {
		// The Deployment rolled out the template by itself and was then scaled to zero.
		bypass = idle
	}
	stable := find(rs.groups, func(s *podGroup) bool { return s.Owner == OwnerTarget && s.Hash == rs.st.Stable.Revision })
	return newWorkload(rs.groups, stable, canary, bypass)
}

func (rs replicaSets) size(pods int32, why string) { rs.scale(rs.canary, pods, why) }

// scale gives one of Weir's ReplicaSets a number of pods and a new token. If c is nil, it creates the canary.
func (rs replicaSets) scale(c *podGroup, pods int32, why string) {
	switch {
	case c == nil:
		rs.do(Effect{Kind: EffectCreateCanary, Revision: rs.st.Canary.Revision, Size: pods, Raise: true, Why: why})
	case c.Size == pods:
		rs.do(Effect{Kind: EffectFenceCanary, Name: c.Name, Revision: c.Hash, Why: why})
	default:
		rs.do(Effect{Kind: EffectScaleCanary, Name: c.Name, Revision: c.Hash, Size: pods, Raise: pods > c.Size, Why: why})
	}
}

// maintain restarts the old pods of stable, and then those of a canary whose release goes on. It evicts a ready pod
// only while all others are available, plus a surge pod unless the workload can spare one.
func (rs replicaSets) maintain() {
	if rs.st.Release.RestartAt == nil {
		return
	}
	r, s, at, held := &rs.in.Restart, rs.setToRestart(), rs.st.Release.RestartAt, rs.isRestartHeld()
	deferred := held || rs.st.Record.RestartDeferred
	if !rs.in.Fresh {
		if !deferred || s == nil || s.Available < max(s.Size, 1) {
			rs.prefersLive = true
		}
		return
	}
	if !r.IsCanary {
		rs.trouble = r.SurgeFailure
	}
	if !deferred || !held && r.isPodDown() {
		rs.scheduleRestart(s)
	}
	if !at.Equal(rs.old.Release.RestartAt) || rs.st.Stable.Revision != rs.old.Stable.Revision {
		return // The pods were read for an older status.
	}
	if rs.awaitTime(at.Time) { // A pod that is created before would count as old.
		rs.continueRestart(s, held, deferred)
	}
}

// setToRestart returns the ReplicaSet whose pods the restart has reached, or nil.
func (rs replicaSets) setToRestart() *podGroup {
	switch {
	case !rs.in.Restart.IsCanary:
		return rs.stable
	case rs.stage.GoesUp():
		return rs.canary
	default:
		return nil
	}
}

// mayKeepOldCanary reports whether pods of a canary that a restart has not reached may yet serve: as stable, or
// in another release of their version.
func (rs replicaSets) mayKeepOldCanary() bool {
	switch r := &rs.st.Record; {
	case rs.stage == v1alpha1.StageAdopting:
		return true
	case RestartsCanary(rs.st) && (!RestartsCanary(rs.old) || rs.st.Canary.Revision != rs.old.Canary.Revision):
		return true // The canary's pods have not been read yet.
	case r.RestartDeferred, r.RestartSince != nil, !rs.stage.UnderWay() && !rs.fallback().isActive() && rs.lastServer() == nil:
		return false
	}
	return slices.ContainsFunc(rs.groups, func(g *podGroup) bool {
		return g.ByWeir && g.Size > 0 && (g.Hash != rs.st.Canary.Revision || !rs.stage.GoesUp())
	})
}

// isRestartHeld reports whether a restart must leave all pods alone, because they are not Weir's or are being replaced anyway.
func (rs replicaSets) isRestartHeld() bool {
	isStopped := rs.isPaused() || rs.freeze() != nil || rs.in.Target.Replicas == 0
	isPromoting := rs.stage == v1alpha1.StagePromoting && !isStopped
	return !rs.isManaged() || isPromoting || rs.stage == v1alpha1.StageAdopting
}

// scheduleRestart requests the next reconcile for a restart of s, unless the restart waits for a pod whose start causes an event.
func (rs replicaSets) scheduleRestart(s *podGroup) {
	r, now, at := &rs.in.Restart, rs.in.Now, rs.st.Release.RestartAt.Time
	next := now.Add(min(max(restartInterval, now.Sub(at)/20), problemInterval))
	awaitsSurge := s != nil && r.Surge == s.Hash && r.Pod != "" && !r.SurgeAvailable
	switch {
	case now.Before(at), r.isPodDown():
		rs.wake(next)
	case s.lacksPods(), r.Pod != "" && rs.lacksSpareCapacity(), r.Pod == "" && r.Surge == "" && rs.mayKeepOldCanary():
	case !awaitsSurge && !rs.isSurgeInUse():
		rs.wake(next)
	case rs.pollAt.IsZero() || next.Before(rs.pollAt):
		rs.pollAt = next // The surge pod may never start, or fail.
	}
}

// isSurgeInUse reports whether the additional pod serves for a missing pod of any version.
func (rs replicaSets) isSurgeInUse() bool {
	return slices.ContainsFunc(rs.groups, func(g *podGroup) bool { return g.HasSurge })
}

// lacksSpareCapacity reports whether the canary keeps a restart from evicting a pod: it lacks or takes one of the replicas
// that it shares, or it is being rolled back and would get the pod's requests.
func (rs replicaSets) lacksSpareCapacity() bool {
	if rs.canary == nil {
		return false
	}
	isUnpinned := slices.ContainsFunc(rs.userServices, func(b *Backend) bool { return b.Exists && selectsAll(b.Seen) })
	isBeside := rs.hasReplacedPods() || rs.sharesServices() || isUnpinned
	if rs.stage == v1alpha1.StageRollingBack && rs.available > 0 && isBeside {
		return true
	}
	if slices.ContainsFunc(rs.effects, func(e Effect) bool { return e.Kind == EffectAttachCanary || e.Kind == EffectScaleStable }) {
		return true
	}
	// Stable loses pods only some time after the canary has got their places.
	return rs.hasReplacedPods() && min(rs.stableAvailable, rs.in.Target.Replicas-rs.canary.Size)+rs.available < rs.in.Target.Replicas
}

// continueRestart takes the next step toward replacing the old pods of s, which may be nil. If deferred is true, pods that
// serve stay. If held is true, all do.
func (rs replicaSets) continueRestart(s *podGroup, held, deferred bool) {
	r := &rs.in.Restart
	full := s != nil && !s.HasSurge && min(s.Available, r.Ready) >= s.Size
	hasSurge := r.SurgeAvailable && r.Surge == s.orEmpty().Hash
	isDue := !deferred && !rs.lacksSpareCapacity()
	mayEvict := full && isDue && (hasSurge || rs.canSparePod(s))
	isSurgeIdle := r.Surge != "" && !rs.isSurgeInUse()
	switch {
	case isSurgeIdle && (deferred || r.Surge != s.orEmpty().Hash || r.Pod == "" && full), rs.isSurgeInTheWay(s):
		rs.do(Effect{Kind: EffectDeleteSurge, Why: "the restart needs no additional pod"})
		rs.wake(rs.in.Now.Add(restartInterval))
	case s == nil || r.Pod == "":
		isLeftToPromotion := held && rs.stage == v1alpha1.StagePromoting
		if r.Surge == "" && !rs.mayKeepOldCanary() && !isLeftToPromotion {
			rs.endRestart()
		}
	case held:
	case s == rs.stable && rs.mayRecreateStable():
		rs.do(Effect{Kind: EffectRestart, Name: s.Name, Revision: s.Hash, Why: "no stable pod serves"})
	case !r.PodReady || mayEvict:
		rs.do(Effect{Kind: EffectEvict, Name: r.Pod, Revision: s.Hash, Why: "it is older than the restart"})
	case isDue && !rs.canSparePod(s) && r.Surge == "":
		rs.do(Effect{Kind: EffectCreateSurge, Name: s.Name, Revision: s.Hash, Why: "the restart must not take capacity away"})
	}
}

// isSurgeInTheWay reports whether the additional pod has the room in a quota that a missing pod of s needs, and can be spared.
func (rs replicaSets) isSurgeInTheWay(s *podGroup) bool {
	return s != nil && s.HasSurge && s.Refused && s.Available >= s.Size && rs.canSparePod(s)
}

// mayRecreateStable reports whether all stable pods may go at once. A canary that shares the replicas would get theirs.
func (rs replicaSets) mayRecreateStable() bool {
	isShared := rs.canary != nil && rs.hasReplacedPods()
	return !isShared && !rs.stable.isUp() && rs.stable.Restarted.Before(rs.st.Release.RestartAt.Time)
}

// canSparePod reports whether s may lack a pod for a moment, so that a restart needs no surge pod.
func (rs replicaSets) canSparePod(s *podGroup) bool {
	spare := rs.in.Target.MaxUnavailable > 0
	isTogether := !slices.ContainsFunc(rs.userServices, func(b *Backend) bool { return b.Revision == s.Hash }) // No Service selects only s.
	switch {
	case rs.shielded && rs.stage.GoesUp(): // No other pod gets its share of the requests.
		return spare && s.Size > 1
	case s != rs.stable: // A surge pod would increase the canary's share.
		return isTogether && rs.stableAvailable > 0 && (spare || !rs.hasReplacedPods())
	case s.Size > 1:
		return spare
	case rs.shielded && rs.canary.serves(): // A canary that has ended would become the fallback.
		return false
	default: // With Replace, there may be no room for a second pod.
		return spare && rs.in.Target.Replicas == 1 && rs.in.Rollout.Spec.CapacityType() == v1alpha1.CapacityReplace
	}
}

// RestartsCanary reports whether the restart in a status also replaces the older pods of the canary.
func RestartsCanary(status *v1alpha1.RolloutStatus) bool {
	return status.Release.Stage.GoesUp() && !status.Record.RestartDeferred && status.Record.RestartSince == nil
}

func (rs replicaSets) isThird(s *podGroup) bool { return s != rs.stable && s != rs.canary }

// mayNeedSurge reports whether the additional pod of a restart may be serving for a missing one.
func mayNeedSurge(in *Input) bool {
	st := &in.Rollout.Status
	return st.Release.RestartAt != nil && !st.Record.RestartDeferred && slices.ContainsFunc(podGroups(in), (*podGroup).lacksPods)
}
