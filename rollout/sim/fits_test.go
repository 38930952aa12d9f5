package sim

import (
	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/rollout/decide"
)

// fits checks the preconditions of an effect: those on the workload by what it
// rests on, the others by the live objects.
func (w *World) fits(p *process, e *decide.Effect, on *basis) bool {
	switch e.Kind {
	case decide.EffectAddFinalizer, decide.EffectRemoveFinalizer:
		return w.fitsRollout(e)
	case decide.EffectRevertTemplate:
		return on.target.mark != byUser && w.fitsRollout(e)
	case decide.EffectPause, decide.EffectUnpause, decide.EffectBeginHandOver, decide.EffectEndHandOver:
		return w.fitsTarget(e, on)
	case decide.EffectPin, decide.EffectEnsureBackend, decide.EffectDeleteBackend:
		if w.cfg.Switched {
			return w.fitsSwitch(p, e)
		}
		return w.fitsService(p, e)
	case decide.EffectSetWeight, decide.EffectRestoreRoute:
		return w.fitsRoute(p, e)
	case decide.EffectCreateCanary:
		return on.revision() == e.Revision && w.safe(e)
	case decide.EffectUnlabel:
		t := &on.target
		return on.revision() == e.Revision && (!t.paused || t.mark != byWeir || w.cfg.DeletionPolicy == v1alpha1.DeletionKeepPaused)
	case decide.EffectLabel, decide.EffectWiden:
		return true
	case decide.EffectShowPreview, decide.EffectDeletePreview:
		return w.services.live().preview.stamp <= p.seq
	case decide.EffectStartJob, decide.EffectSuspendJob, decide.EffectDeleteJob:
		return w.fitsJob(p, e)
	default:
		return w.fitsSet(p, e, on)
	}
}

func (w *World) fitsService(p *process, e *decide.Effect) bool {
	all, sv := w.sets.live(), w.services.live()
	switch e.Kind {
	case decide.EffectPin:
		if st := w.status(); st.Record.StandIn == e.Revision {
			return !w.hasPods(hashNamed(st.Stable.Revision)) && w.hasPods(hashNamed(e.Revision))
		} else if stageOf(st) == v1alpha1.StageRollingBack && w.hasPods(hashNamed(e.Revision)) && (e.Revision == st.Stable.Revision || !w.hasPods(hashNamed(st.Stable.Revision))) {
			return true
		} else if stageOf(st) == v1alpha1.StageAdopting {
			c := all.find(hashNamed(e.Revision))
			return c != nil && c.available > 0
		}
		n, only := 0, hash{}
		for i := range all.n {
			if s := &all.list[i]; s.owner == decide.OwnerTarget && s.size > 0 {
				n, only = n+1, s.hash
			}
		}
		return n == 0 || n == 1 && only == hashNamed(e.Revision)
	case decide.EffectEnsureBackend:
		if sv.canary.stamp > p.seq {
			return false
		}
		if sv.canary.exists && sv.canary.pin != hashNamed(e.Revision) && w.anyWeight() {
			return false
		}
		return true
	default:
		return !w.anySplit() && (sv.canary.stamp <= p.seq || w.cfg.Mutant == NoBackendStamp)
	}
}

func (w *World) fitsRoute(p *process, e *decide.Effect) bool {
	r := &w.routes.live().list[p.route]
	if r.stamp > p.seq && w.cfg.Mutant != NoStamp {
		return false
	}
	c := w.sets.live().find(hashNamed(w.status().Canary.Revision))
	switch {
	case e.Kind == decide.EffectRestoreRoute:
		return c == nil || c.available == 0 || w.stage() == v1alpha1.StageAdopting
	case !e.Raise:
		return true
	case r.accepted != r.generation || c == nil || !w.safe(e):
		return false
	}
	p.seenAvailable = c.available
	if w.cfg.Mutant == NoCheckBeforeRaise {
		return true
	}
	return c.available >= e.Size && w.slices.live().canary.count(c.hash) > 0 && w.services.live().canary.exists &&
		(c.stamp >= w.status().Record.TermSeq || w.cfg.Mutant == NoTakeoverStamps)
}

func (w *World) fitsSet(p *process, e *decide.Effect, on *basis) bool {
	t, s := &on.target, on.named(e)
	if s.stamp > p.seq && w.cfg.Mutant != NoStamp && e.Kind != decide.EffectUnveto {
		return false
	}
	ours := s.owner == decide.OwnerWeir && !s.labelled
	switch e.Kind {
	case decide.EffectScaleCanary:
		return ours && (!e.Raise || w.safe(e) && (s.stamp >= on.status.Record.TermSeq || w.cfg.Mutant == NoTakeoverStamps))
	case decide.EffectSealCanary:
		return s.owner == decide.OwnerWeir
	case decide.EffectDeleteCanary:
		return s.owner == decide.OwnerWeir && (w.allProcessed() && !w.anyWeight() || s.hash.String() != on.status.Canary.Revision && w.services.live().canary.pin != s.hash)
	case decide.EffectDeleteTwin:
		return s.owner == decide.OwnerTarget && s.size == 0 && s.pods == 0
	case decide.EffectShrinkSet:
		c := on.sets.find(hashNamed(e.Revision))
		return s.owner == decide.OwnerTarget && t.paused && e.Size < s.size && c != nil && c.owner == decide.OwnerTarget &&
			(!on.awaited() || t.template != s.hash.template && t.template != c.hash.template)
	case decide.EffectExpelSet:
		c := on.sets.find(hashNamed(e.Revision))
		return s.owner == decide.OwnerTarget && t.paused && c != nil && c.owner == decide.OwnerTarget && (c.size > 0 || s.available == 0)
	case decide.EffectAdopt:
		ready := t.vetoed && !t.paused && !t.actsPaused && on.revision() == e.Revision
		if st := &p.rollout.Status; st.Release.QueuedRevision != "" {
			ready = t.paused && t.observed >= t.generation && isQueued(st, on.revision()) && w.isGivenBack(s.hash)
		}
		return ours && ready && s.size == t.replicas && s.available == t.replicas && on.evenSets()
	default: // Unveto
		return !t.vetoed
	}
}
