package sim

import (
	"slices"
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
		if stageOf(old) == v1alpha1.StageAdopting && l.setDeleted {
			return
		}
		if w.target.live().changes == l.changesAtStart && w.target.live().template == hashNamed(old.Canary.Revision).template {
			w.violate("H15", "rolled back as %s, and the template has not changed", now.Release.Cause)
		}
	case v1alpha1.CauseTargetGone:
		if !w.replaced(old) {
			w.violate("H15", "rolled back as the workload was gone, which it was not")
		}
	case v1alpha1.CauseUserAbort:
		if !w.wasSaid(v1alpha1.ActionAbort, old) {
			w.violate("H15", "rolled back as aborted, and nobody aborted release %d", old.Release.Number)
		}
	case v1alpha1.CauseDeadlineExceeded:
		w.checkDeadline(p, old)
	case v1alpha1.CauseFailed:
		w.checkFailure(p, old, now)
	}
}

// wasSaid reports whether somebody has ever asked for an action on a release.
func (w *World) wasSaid(action v1alpha1.ApprovalAction, old *v1alpha1.RolloutStatus) bool {
	for i := range w.ledger.everSaid {
		a := &w.ledger.everSaid[i]
		if a.Action == action && a.Release == old.Release.Number && a.Revision == old.Canary.Revision {
			return true
		}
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
	edited := w.stepsEdited(old) // The step may want none of the pods by now.
	switch {
	case c == nil || c.available >= c.size:
		w.violate("H21", "the deadline fires although the canary has all the pods that it was asked for")
	case w.Now.Sub(c.moved) >= length-tolerance-maxAge:
	case edited && w.exempt(deadlineAfterEdit):
	case l.leaked && w.exempt(deadlineWithSparePods): // A canary that was to serve for stable has more pods than its step needs.
	default:
		w.violate("H21", "the deadline of %s fires %s after pods were taken away or came", length, w.Now.Sub(c.moved))
	}
	if l.resumed.After(l.deadlineSet) || l.scaledUp.After(l.deadlineSet) {
		w.exempt(pauseUnseen)
	}
}

// checkFailure checks H15 and H21: a release fails only for something that the canary did, that people
// decided, or that did not happen in time.
func (w *World) checkFailure(p *process, old, now *v1alpha1.RolloutStatus) {
	l := &w.ledger
	lost := old.Record.Lowerings >= 2
	switch {
	case l.sawCrash, l.ownFailures[hashNamed(old.Canary.Revision).template] >= 3, w.hasTestFailed(p, old), w.wasSaid(v1alpha1.ActionReject, old):
	case lost && (l.faltered || l.rewrites >= 3):
	case lost && l.serviceDeleted && w.exempt(failedForDeletedService):
	case enforced(&w.rollout.live().Spec) && (w.verdictFailed(p, old) || w.verdictMissed(p, old)):
	case w.approvalMissed(p, old, now):
	case w.sawFormerCrash(p, old) && w.exempt(crashOfFormerRollout):
	case lost:
		w.violate("H21", "release %d fails for pods that others took away", old.Release.Number)
	default:
		w.violate("H15", "release %d has failed without evidence: %s", old.Release.Number, now.Release.Message)
	}
}

// sawFormerCrash reports whether the process has read a crashing set of the canary's revision that is gone.
// Its stamp tells that apart within the life of a Rollout, but not after one was deleted by force.
func (w *World) sawFormerCrash(p *process, old *v1alpha1.RolloutStatus) bool {
	c := p.kept.sets.find(hashNamed(old.Canary.Revision))
	return c != nil && c.crash && c.stamp >= old.Record.ReleaseSeq && w.sets.live().byID(c.id) == nil
}

// verdictFailed reports whether the analysis has shown a failure that may end the release.
func (w *World) verdictFailed(p *process, old *v1alpha1.RolloutStatus) bool {
	return slices.ContainsFunc(w.ledger.verdicts, func(s shown) bool {
		// Before a release fails for the only pod of the canary, another one has its time.
		alone := s.lone && w.routed() && w.target.at(p.View[kindTarget]).replicas > 1 && stageOf(old) == v1alpha1.StageProgressing && w.Now.Sub(s.at) < 10*time.Minute-tolerance
		return s.release == old.Release.Number && s.overall == v1alpha1.VerdictFail && !alone
	})
}

// verdictMissed reports whether the step has had no Pass for the whole timeout of the analysis, and the
// spec asks for a rollback in that case.
func (w *World) verdictMissed(p *process, old *v1alpha1.RolloutStatus) bool {
	a, v := w.rollout.live().Spec.Analysis, &p.decidedBy
	if !p.hasVerdict(old) || v.Step == v1alpha1.VerdictPass || !w.analysisTimedOut(p) {
		return false
	}
	if !p.hasData(old) {
		return a.OnMissingData == v1alpha1.HoldActionRollback
	}
	few := slices.ContainsFunc(w.ledger.verdicts, func(s shown) bool { return s.few && s.release == v.Release && s.start.Equal(v.StepStart) })
	return a.OnTimeout == v1alpha1.OnTimeoutRollback || few && a.OnLowTraffic == v1alpha1.OnTimeoutRollback
}

// analysisTimedOut reports whether the step has been exposed for the timeout of the analysis.
func (w *World) analysisTimedOut(p *process) bool {
	l, timeout := &w.ledger, w.rollout.live().Spec.Analysis.Timeout.Or(30*time.Minute)-tolerance
	return w.exposed(p) >= timeout || w.changedSince(p) && l.lostAt.Sub(l.lastSince) >= timeout && w.exempt(timeoutBeforeLoss)
}

// hasVerdict reports whether the process decided with a verdict on the step of a record.
func (p *process) hasVerdict(st *v1alpha1.RolloutStatus) bool {
	v, since := &p.decidedBy, st.Release.VerifiedAt
	return since != nil && v.Release == st.Release.Number && v.StepStart.Equal(since.Time)
}

// hasData reports whether that verdict was based on data.
func (p *process) hasData(st *v1alpha1.RolloutStatus) bool {
	return p.hasVerdict(st) && p.decidedBy.Step != v1alpha1.VerdictNoData
}

// approvalMissed reports whether a gate of the current step asks for a rollback after its timeout, and
// has had no approval for that long.
func (w *World) approvalMissed(p *process, old, now *v1alpha1.RolloutStatus) bool {
	return slices.ContainsFunc(approvals(w.gatesOf(now)), func(g v1alpha1.ApprovalGate) bool {
		asked, ok := w.ledger.asked[g.Name]
		return ok && g.OnTimeout == v1alpha1.HoldActionRollback && w.Now.Sub(asked) >= g.Timeout.Or(0)-tolerance-maxAge &&
			!w.isApproved(&g, old, *w.approvals.at(p.View[kindApprovals]))
	})
}

// isApproved reports whether enough different people have approved a gate by the given Approvals.
func (w *World) isApproved(g *v1alpha1.ApprovalGate, st *v1alpha1.RolloutStatus, all []v1alpha1.Approval) bool {
	var said []v1alpha1.ApprovalSpec
	for i := range all {
		if w.about(&all[i], st) {
			said = append(said, all[i].Spec)
		}
	}
	return approvers(g, st, said) >= int(g.MinApprovals)
}
