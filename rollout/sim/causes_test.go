package sim

import (
	"slices"
	"time"

	"github.com/weir-dev/weir/apis/v1alpha1"
)

// checkCause checks H15: the recorded cause of a rollback really occurred.
func (env *environment) checkCause(p *process, old, now *v1alpha1.RolloutStatus) {
	l := &env.ledger
	switch now.Release.Cause {
	case v1alpha1.CauseDeleted:
		if env.rollout.live().DeletionTimestamp == nil {
			env.violate("H15", "rolled back as deleted, which the Rollout is not")
		}
	case v1alpha1.CauseSuperseded, v1alpha1.CauseReverted:
		if now.Release.Cause == v1alpha1.CauseSuperseded && (p.hasEditedTraffic() || p.hasEditsAfterSkew(old)) {
			return
		}
		if stageOf(old) == v1alpha1.StageAdopting && (l.setDeleted || old.Record.Bypassed && !follows(&p.kept.sets, old)) {
			return
		}
		if now.Release.Cause == v1alpha1.CauseSuperseded {
			env.checkSuperseded(p, old)
		}
		if env.target.live().changes == l.changesAtStart && env.target.live().template == hashNamed(old.Canary.Revision).template {
			env.violate("H15", "rolled back as %s, and the template has not changed", now.Release.Cause)
		}
	case v1alpha1.CauseTargetGone:
		if !env.replaced(old) {
			env.violate("H15", "rolled back as the workload was gone, which it was not")
		}
	case v1alpha1.CauseUserAbort:
		if !env.wasRequested(v1alpha1.ActionAbort, old) {
			env.violate("H15", "rolled back as aborted, and nobody aborted release %d", old.Release.Number)
		}
	case v1alpha1.CauseDeadlineExceeded:
		env.checkDeadline(p, old)
	case v1alpha1.CauseFailed:
		env.checkFailure(p, old, now)
	}
}

// wasRequested reports whether a user has ever requested action for the release in old.
func (env *environment) wasRequested(action v1alpha1.ApprovalAction, old *v1alpha1.RolloutStatus) bool {
	for i := range env.ledger.allApprovals {
		a := &env.ledger.allApprovals[i]
		if a.Action == action && a.Release == old.Release.Number && a.Revision == old.Canary.Revision {
			return true
		}
	}
	return false
}

// checkDeadline checks H16 and H21 for a release that missed its progress deadline.
func (env *environment) checkDeadline(p *process, old *v1alpha1.RolloutStatus) {
	l := &env.ledger
	length := env.rollout.live().Spec.ProgressDeadline.Or(10 * time.Minute)
	if env.Now.Sub(l.deadlineSet) < length-tolerance-maxAge {
		env.violate("H16", "the deadline of %s fires after %s", length, env.Now.Sub(l.deadlineSet))
	}
	c := p.kept.sets.find(hashNamed(old.Canary.Revision))
	switch {
	case c == nil || c.available >= c.size:
		env.violate("H21", "the deadline fires although the canary has all the pods that it was asked for")
	case env.Now.Sub(c.moved) < length-tolerance-maxAge:
		env.violate("H21", "the deadline of %s fires %s after pods were taken away or came", length, env.Now.Sub(c.moved))
	}
	if p.rollout.Spec.Paused || p.kept.target.replicas == 0 {
		env.violate("H16", "the deadline fires while the release is paused or scaled to zero")
	}
}

// checkFailure checks H15 and H21: only a canary fault, a user's decision or a timeout fails a release.
func (env *environment) checkFailure(p *process, old, now *v1alpha1.RolloutStatus) {
	l := &env.ledger
	lost := old.Record.Lowerings >= 2
	switch {
	case l.sawCrash, l.ownFailures[hashNamed(old.Canary.Revision).template] >= 3, env.hasTestFailed(p, old), env.wasRequested(v1alpha1.ActionReject, old):
	case lost && l.faltered:
	case enforced(&env.rollout.live().Spec) && (env.verdictFailed(p, old) || env.verdictMissed(p, old) || env.scrapesMissed(p, old)):
	case env.approvalMissed(p, old, now), env.classApprovalMissed(p, old):
	case lost:
		env.violate("H21", "release %d fails for pods that others took away", old.Release.Number)
	default:
		env.violate("H15", "release %d has failed without evidence: %s", old.Release.Number, now.Release.Message)
	}
}

// verdictFailed reports whether the analysis has shown a failure that may end the release.
func (env *environment) verdictFailed(p *process, old *v1alpha1.RolloutStatus) bool {
	return slices.ContainsFunc(env.ledger.verdicts, func(s shown) bool {
		// If the verdict blames the only canary pod, a second pod gets ten minutes to clear the version.
		alone := s.onlyPod && env.routed() && env.target.at(p.View[kindTarget]).replicas > 1 && stageOf(old) == v1alpha1.StageProgressing && env.Now.Sub(s.at) < 10*time.Minute-tolerance
		return s.release == old.Release.Number && s.overall == v1alpha1.VerdictFail && !alone
	})
}

// verdictMissed reports whether the step has had no Pass for the whole timeout of the analysis, and the
// spec asks for a rollback in that case.
func (env *environment) verdictMissed(p *process, old *v1alpha1.RolloutStatus) bool {
	a, v := env.rollout.live().Spec.Analysis, &p.decidedBy
	if !p.hasVerdict(old) || v.Step == v1alpha1.VerdictPass || !env.analysisTimedOut(p) {
		return false
	}
	if !p.hasData(old) {
		return a.OnMissingData == v1alpha1.HoldActionRollback
	}
	few := slices.ContainsFunc(env.ledger.verdicts, func(s shown) bool { return s.few && s.release == v.Release && s.start.Equal(v.StepStart) })
	return a.OnTimeout == v1alpha1.OnTimeoutRollback || few && a.OnLowTraffic == v1alpha1.OnTimeoutRollback
}

// analysisTimedOut reports whether the step has been exposed for the timeout of the analysis.
func (env *environment) analysisTimedOut(p *process) bool {
	return env.exposed(p) >= env.rollout.live().Spec.Analysis.Timeout.Or(30*time.Minute)-tolerance
}

// hasVerdict reports whether the decision used a verdict on the current step of st.
func (p *process) hasVerdict(st *v1alpha1.RolloutStatus) bool {
	v, since := &p.decidedBy, st.Release.VerifiedAt
	return since != nil && v.Release == st.Release.Number && v.StepStart.Equal(since.Time)
}

// hasData is like hasVerdict, but returns false for a NoData verdict.
func (p *process) hasData(st *v1alpha1.RolloutStatus) bool {
	return p.hasVerdict(st) && p.decidedBy.Step != v1alpha1.VerdictNoData
}

// approvalMissed reports whether a gate of the current step asks for a rollback after its timeout, and
// has had no approval for that long.
func (env *environment) approvalMissed(p *process, old, now *v1alpha1.RolloutStatus) bool {
	return slices.ContainsFunc(approvals(env.gatesOf(now)), func(g v1alpha1.ApprovalGate) bool {
		asked, ok := env.ledger.asked[g.Name]
		return ok && g.OnTimeout == v1alpha1.HoldActionRollback && env.Now.Sub(asked) >= g.Timeout.Or(0)-tolerance-maxAge &&
			!env.isApprovedInTime(p, &g, old)
	})
}

// isApprovedInTime reports whether p has read enough approvals of g that were given before its timeout.
func (env *environment) isApprovedInTime(p *process, g *v1alpha1.ApprovalGate, st *v1alpha1.RolloutStatus) bool {
	i := slices.IndexFunc(st.Release.Gates, func(s v1alpha1.GateStatus) bool { return s.Name == g.Name && s.Deadline != nil })
	return env.isApproved(g, st, slices.DeleteFunc(slices.Clone(*env.approvals.at(p.View[kindApprovals])), func(a v1alpha1.Approval) bool {
		return i >= 0 && a.CreationTimestamp.After(st.Release.Gates[i].Deadline.Time)
	}))
}

// isApproved reports whether all contains approvals of g from enough distinct users.
func (env *environment) isApproved(g *v1alpha1.ApprovalGate, st *v1alpha1.RolloutStatus, all []v1alpha1.Approval) bool {
	var specs []v1alpha1.ApprovalSpec
	for i := range all {
		if env.about(&all[i], st) {
			specs = append(specs, all[i].Spec)
		}
	}
	return approvers(g, st, specs) >= int(g.MinApprovals)
}
