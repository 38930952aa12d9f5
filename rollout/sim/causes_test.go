package sim

import (
	"time"

	"github.com/weir-dev/weir/apis/v1alpha1"
)

// checkCause checks that what a rollback is recorded for did happen.
func (w *World) checkCause(p *process, old, now *v1alpha1.RolloutStatus) {
	l := &w.ledger
	switch now.Release.Cause {
	case v1alpha1.CauseDeleted:
		if w.rollout.live().DeletionTimestamp == nil {
			w.violate("H15", "rolled back as deleted, which the Rollout is not")
		}
	case v1alpha1.CauseSuperseded, v1alpha1.CauseReverted:
		if stageOf(old) == v1alpha1.StageAdopting && l.vandalised {
			return
		}
		if w.target.live().changes == l.changesAtStart && w.target.live().template == hashNamed(old.Canary.Revision).template {
			w.violate("H15", "rolled back as %s, and the template has not changed", now.Release.Cause)
		}
	case v1alpha1.CauseTargetGone:
		if !l.recreated {
			w.violate("H15", "rolled back as the workload was gone, which it was not")
		}
	case v1alpha1.CauseUserAbort:
		w.checkSaid(v1alpha1.ActionAbort, old)
	case v1alpha1.CauseDeadlineExceeded:
		w.checkDeadline(p, old)
	case v1alpha1.CauseFailed:
		w.checkFailure(p, old)
	}
}

func (w *World) checkSaid(action v1alpha1.ApprovalAction, old *v1alpha1.RolloutStatus) bool {
	for i := range w.ledger.everSaid {
		a := &w.ledger.everSaid[i]
		if a.Action == action && a.Release == old.Release.Number && a.Revision == old.Canary.Revision {
			return true
		}
	}
	if action == v1alpha1.ActionAbort {
		w.violate("H15", "rolled back as aborted, and nobody aborted release %d", old.Release.Number)
	}
	return false
}

// checkDeadline: H16, and H21 of the pods that are missing.
func (w *World) checkDeadline(p *process, old *v1alpha1.RolloutStatus) {
	l := &w.ledger
	length := w.rollout.live().Spec.ProgressDeadline.Or(10 * time.Minute)
	if w.Now.Sub(l.deadlineSet) < length-tolerance-maxAge {
		w.violate("H16", "the deadline of %s fires after %s", length, w.Now.Sub(l.deadlineSet))
	}
	c := p.kept.sets.find(hashNamed(old.Canary.Revision))
	edited := old.Record.StepsGeneration != w.rollout.live().Generation // The step may want none of the pods by now.
	// A canary that was to stand in for stable has more pods than its step needs.
	if c != nil && c.available < c.size && !edited && !l.stripped && w.Now.Sub(c.moved) < length-tolerance-maxAge {
		w.violate("H21", "the deadline of %s fires %s after pods were taken away or came", length, w.Now.Sub(c.moved))
	}
	for _, t := range [...]time.Time{l.resumed, l.scaledUp} {
		if t.After(l.deadlineSet) {
			w.race(RaceUnseen)
		}
	}
}

// checkFailure: something of the canary did fail.
func (w *World) checkFailure(p *process, old *v1alpha1.RolloutStatus) {
	l := &w.ledger
	if l.sawCrash || l.vandalised || w.hasTestFailed(p, old) || w.checkSaid(v1alpha1.ActionReject, old) {
		return
	}
	lost := old.Record.Lowerings >= 2
	if lost && (l.faltered || l.rewrites >= 3) {
		return
	}
	spec := &w.rollout.live().Spec
	if enforced(spec) && w.hasFailed(p, spec.Analysis, old) {
		return
	}
	for i := range spec.Steps {
		if g := spec.Steps[i].Gates; g != nil {
			for j := range g.Approvals {
				if g.Approvals[j].OnTimeout == v1alpha1.HoldActionRollback {
					return
				}
			}
		}
	}
	if lost {
		w.violate("H21", "release %d fails for pods that others took away", old.Release.Number)
		return
	}
	w.violate("H15", "release %d has failed without evidence: %s", old.Release.Number, w.status().Release.Message)
}

// hasFailed says whether an analysis may have ended a release: by what it has shown, or by
// what is to happen when it shows nothing.
func (w *World) hasFailed(p *process, a *v1alpha1.Analysis, old *v1alpha1.RolloutStatus) bool {
	few := false
	for i := range w.ledger.verdicts {
		s := &w.ledger.verdicts[i]
		// Before a release fails for the only pod of the canary, another one has its time.
		alone := s.lone && w.routed() && w.target.at(p.View[kindTarget]).replicas > 1 && stageOf(old) == v1alpha1.StageProgressing && w.Now.Sub(s.at) < 10*time.Minute-tolerance
		if s.release == old.Release.Number && s.overall == v1alpha1.VerdictFail && !alone {
			return true
		}
		few = few || s.few
	}
	return a.OnTimeout == v1alpha1.OnTimeoutRollback || a.OnMissingData == v1alpha1.HoldActionRollback || few && a.OnLowTraffic == v1alpha1.OnTimeoutRollback
}
