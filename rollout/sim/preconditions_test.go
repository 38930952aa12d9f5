package sim

import (
	"cmp"
	"slices"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/rollout/decide"
)

// fits reports whether the preconditions of e hold. It checks the workload against on, and other objects live.
func (env *environment) fits(p *process, e *decide.Effect, on *basis) bool {
	if p.isRenamedSinceRead(e) {
		return false
	}
	switch e.Kind {
	case decide.EffectAddFinalizer, decide.EffectRemoveFinalizer:
		return env.fitsRollout(e)
	case decide.EffectRevertTemplate:
		return on.target.mark != byUser && env.fitsRollout(e)
	case decide.EffectPause, decide.EffectUnpause, decide.EffectBeginHandOver, decide.EffectEndHandOver:
		return env.fitsTarget(e, on)
	case decide.EffectPin, decide.EffectEnsureBackend, decide.EffectDeleteBackend:
		if e.Kind == decide.EffectPin && !env.services.live().user.exists {
			return false
		}
		if e.From != "" && hashNamed(e.From) != cmp.Or(env.services.live().user.pin, both) {
			return false
		}
		if env.cfg.Switched {
			return (!e.TokenOnly || env.services.live().user.pin == hashNamed(e.Revision)) && env.fitsSwitch(p, e)
		}
		return env.fitsService(p, e)
	case decide.EffectSetWeight, decide.EffectRestoreRoute:
		return env.fitsRoute(p, e)
	case decide.EffectCreateCanary:
		return on.revision() == e.Revision && (env.safe(e) || isRolling(on.status))
	case decide.EffectAttachCanary, decide.EffectDetachCanary, decide.EffectKeepCanary, decide.EffectScaleStable, decide.EffectBeginUpdate:
		return env.fitsReplace(p, e, on)
	case decide.EffectUnlabel:
		t := &on.target
		return on.revision() == e.Revision && (!t.paused || t.mark != byWeir || e.KeepsHold)
	case decide.EffectLabel:
		return true
	case decide.EffectUnpin:
		return env.fitsUnpin(on.status)
	case decide.EffectShowPreview, decide.EffectDeletePreview:
		return env.services.live().preview.token <= p.seq
	case decide.EffectStartJob, decide.EffectSuspendJob, decide.EffectDeleteJob:
		return env.fitsJob(p, e)
	default:
		return isRestartEffect(e) || env.fitsSet(p, e, on)
	}
}

func (env *environment) fitsService(p *process, e *decide.Effect) bool {
	all, sv := env.sets.live(), env.services.live()
	switch e.Kind {
	case decide.EffectPin:
		if e.Raise {
			return env.fitsSwitch(p, e)
		}
		if env.followsPods(hashNamed(e.Revision)) || e.Revision == v1alpha1.PinBoth && decide.PropagationDelay(&p.rollout) > 0 {
			return true
		}
		if st := env.status(); st.Record.StandIn == e.Revision {
			return !env.canTakeOver(hashNamed(st.Stable.Revision)) && env.hasPods(hashNamed(e.Revision))
		} else if stageOf(st) == v1alpha1.StageRollingBack && env.hasPods(hashNamed(e.Revision)) && (e.Revision == st.Stable.Revision || !env.hasPods(hashNamed(st.Stable.Revision))) {
			return true
		} else if stageOf(st) == v1alpha1.StageAdopting {
			c := all.find(hashNamed(e.Revision))
			return c != nil && c.available > 0
		} else if st.Release.Number == 0 && env.hasPods(hashNamed(e.Revision)) && !env.hasPods(hashNamed(st.Stable.Revision)) {
			return true
		}
		n, only := 0, hash{}
		for i := range all.n {
			if s := &all.list[i]; s.owner == decide.OwnerTarget && !s.attached && s.size > 0 {
				n, only = n+1, s.hash
			}
		}
		return n == 0 || n == 1 && only == hashNamed(e.Revision)
	case decide.EffectEnsureBackend:
		if sv.canary.token > p.seq {
			return false
		}
		if sv.canary.exists && sv.canary.pin != hashNamed(e.Revision) && env.anyWeight() {
			return false
		}
		return true
	default:
		return !env.anySplit() && (sv.canary.token <= p.seq || env.cfg.Mutant == NoBackendFence)
	}
}

func (env *environment) fitsRoute(p *process, e *decide.Effect) bool {
	r := &env.routes.live().list[p.route]
	if r.token > p.seq && env.cfg.Mutant != NoToken {
		return false
	}
	c := env.sets.live().find(hashNamed(env.status().Canary.Revision))
	switch {
	case e.Kind == decide.EffectRestoreRoute:
		return c == nil || c.available == 0 || isCanaryShared(env.status()) || env.status().Record.StandIn != "" && p.hasEditedTraffic()
	case !e.Raise:
		return true
	case e.AddsBackends():
		return r.accepted == r.generation && env.services.live().canary.exists
	case r.accepted != r.generation || c == nil || !env.safe(e):
		return false
	}
	p.seenAvailable = c.available
	if env.cfg.Mutant == NoCheckBeforeIncrease {
		return true
	}
	return c.available >= e.Size && env.slices.live().canary.count(c.hash) > 0 && env.services.live().canary.exists &&
		(c.token >= env.status().Record.TermSeq || env.cfg.Mutant == NoTakeoverFence)
}

func (env *environment) fitsSet(p *process, e *decide.Effect, on *basis) bool {
	t, s := &on.target, on.named(e)
	if s.token > p.seq && env.cfg.Mutant != NoToken && e.Kind != decide.EffectUnlock {
		return false
	}
	ours := s.owner == decide.OwnerWeir && !s.labelled
	switch e.Kind {
	case decide.EffectScaleCanary:
		return ours && (!e.Raise || env.safe(e) && (s.token >= on.status.Record.TermSeq || env.cfg.Mutant == NoTakeoverFence))
	case decide.EffectFenceCanary:
		return s.owner == decide.OwnerWeir || s.attached
	case decide.EffectDeleteCanary:
		return s.owner == decide.OwnerWeir && (env.allProcessed() && !env.anyWeight() || s.hash.String() != on.status.Canary.Revision && env.services.live().canary.pin != s.hash)
	case decide.EffectDeleteDuplicate:
		return s.owner == decide.OwnerTarget && s.size == 0 && s.pods == 0
	case decide.EffectShrinkSet:
		c := on.sets.find(hashNamed(e.Revision))
		return s.owner == decide.OwnerTarget && t.paused && e.Size < s.size && c != nil && c.owner == decide.OwnerTarget &&
			(!on.awaited() || t.template != s.hash.template && t.template != c.hash.template)
	case decide.EffectExpelSet:
		c := on.sets.find(hashNamed(e.Revision))
		return s.owner == decide.OwnerTarget && t.paused && c != nil && c.owner == decide.OwnerTarget && (c.size > 0 || s.available == 0)
	case decide.EffectAdopt:
		ready := t.locked && !t.paused && !t.actsPaused && on.revision() == e.Revision
		if st := &p.rollout.Status; st.Release.QueuedRevision != "" {
			ready = t.paused && t.observed >= t.generation && isQueued(st, on.revision()) && env.isTrafficRestored(s.hash)
		}
		return ours && ready && s.size == t.replicas && s.available == t.replicas && on.evenSets()
	default: // the effect that removes the handover lock
		return !t.locked
	}
}

// fitsUnpin reports whether no canary has pods, or the user's Service leads to one already.
func (env *environment) fitsUnpin(st *v1alpha1.RolloutStatus) bool {
	all := env.sets.live()
	pinned := all.find(env.services.live().user.pin)
	if stageOf(st) == v1alpha1.StageAdopting || pinned != nil && pinned.owner == decide.OwnerWeir {
		return true
	}

	return !slices.ContainsFunc(all.list[:all.n], func(s set) bool { return s.owner == decide.OwnerWeir && s.size > 0 })
}
