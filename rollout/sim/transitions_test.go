package sim

import (
	"cmp"
	"time"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/rollout/decide"
)

// This file checks the status updates that start a release, or change its stage or step.

// started checks the start of a release.
func (env *environment) started(p *process, old, now *v1alpha1.RolloutStatus) {
	l := &env.ledger
	if now.Release.Number != old.Release.Number+1 {
		env.violate("H8", "release %d follows release %d", now.Release.Number, old.Release.Number)
	}
	if !stageOf(now).UnderWay() {
		// Either the version runs without a release, which H14 and I14 check, or it is held because it
		// failed before.
		return
	}
	if now.Release.Revert {
		env.checkRevert(now)
	}
	env.checkNotFailed(p, now)
	fallback := hashNamed(cmp.Or(now.Record.StandIn, old.Record.StandIn)).template // The fallback keeps its pods, and so its failures.
	kept := l.ownFailures[fallback]
	clear(l.ownFailures[:])
	l.ownFailures[fallback], l.shownFailures, l.lastFailure = kept, 0, time.Time{}
	if now.Release.Command.Action == v1alpha1.ActionPromote {
		env.violate("H11", "release %d begins as promoted, by %s", now.Release.Number, now.Release.Command.Approval)
	}
	if stageOf(now) != v1alpha1.StageAdopting || !env.rollsByItself(p, now) {
		env.checkSkipped(now, now, 0)
	}
	l.releases++
	if stageOf(old) == v1alpha1.StageIdle && env.target.live().generation == p.kept.target.generation {
		l.bypassed = false // A release begins only when the workload has come to rest.
	}
	l.startedOnLostRoutes = env.hasLostRoutes()
	l.forced = false // Leftovers are cleaned up before a release starts.
	rs := env.routes.live()
	for i := range rs.n {
		if r := &rs.list[i]; (r.served > 0 || r.weight > 0 || r.rules != "" || r.servedRules != "") && !env.exemptIf(l.startedOnLostRoutes, routesOfLostRelease) {
			env.violate("H8", "release %d starts while route %d sends %s to a canary", now.Release.Number, i, percent(rs.list[i].served))
		}
	}
	l.changesAtStart = env.target.at(p.View[kindTarget]).changes
	l.verdicts = l.verdicts[:0]
	env.sight.served = 0
	l.served, l.firstWrite, l.inFlight, l.sawCrash, l.faltered, l.hadTwoPods = false, false, false, false, false, false
	l.stripped = l.stripped || old.Release.Number == 0 && env.wasLeftUnpinned(p, now)
	l.setDeleted, l.serviceDeletions, l.backendDeleted, l.leaked, l.rejected = false, 0, false, l.stripped || old.Record.StandIn != "", 0
	l.rewrites, l.routesRenamed = 0, false
	l.opened, l.podsUp, l.rollbackStarted, l.testFailed = false, false, false, false
	l.exposedSince = time.Time{}
}

// transition checks a change of stage.
func (env *environment) transition(p *process, old, now *v1alpha1.RolloutStatus, from, to v1alpha1.Stage) {
	l := &env.ledger
	progressing := from == v1alpha1.StageProgressing || from == v1alpha1.StagePromoting
	if to != v1alpha1.StageAdopting && to != v1alpha1.StagePromoting && (progressing || to == v1alpha1.StageRollingBack) {
		env.checkCause(p, old, now)
	}
	switch to {
	case v1alpha1.StageRollingBack:
		l.rollbackStarted, l.unapproved = true, p.policy.missing || env.lacksClassApproval(p, old)
		isUnexposed := stageOf(old) == v1alpha1.StageProgressing && old.Record.DesiredWeight == 0 && old.Record.DesiredExtras == ""
		l.unexposed = isUnexposed && old.Record.StandIn != old.Canary.Revision
		isUnread := p.policy.missing && env.stepsEdited(old) // The steps are those of a class that Weir has not seen.
		l.confined = env.isConfined(p, old) && old.Record.StandIn != old.Canary.Revision && !isUnread
		stable := p.kept.sets.find(hashNamed(old.Stable.Revision))
		l.hadStablePods = stable != nil && 2*stable.available >= p.kept.target.replicas || env.canTakeOver(hashNamed(old.Stable.Revision))
		l.firstWrite = env.routed() && env.routes.live().isNamedBy(decide.WithReleaseTraffic(&p.rollout)) && (env.anySplit() || env.canaryOfWeir() != nil && !now.Record.RollingUpdate)
		env.noteRejection(old, now)
	case v1alpha1.StageAdopting:
		l.scaledInRoll, l.changedInRoll = false, false
		l.mayRun[hashNamed(now.Canary.Revision).template] = true
		for _, a := range *env.approvals.at(p.View[kindApprovals]) {
			if a.Spec.Action == v1alpha1.ActionAbort && from != v1alpha1.StageRollingBack && env.about(&a, old) && !env.rollsByItself(p, old) {
				env.violate("L2", "release %d is adopted in spite of %s", old.Release.Number, a.Name)
			}
		}
	case v1alpha1.StageIdle:
		if from == v1alpha1.StageAdopting && now.Stable.Revision == old.Canary.Revision {
			l.promoted++
		}
		if progressing && now.Release.Cause == "" && !env.rollsByItself(p, old) {
			env.violate("H8", "%s goes to Idle without a rollback", from)
		}
	case v1alpha1.StageProgressing, v1alpha1.StagePromoting:
		if isRolling(now) {
			l.scaledInRoll, l.changedInRoll = env.isBeingScaled(), false
		}
		if from == v1alpha1.StageRollingBack || from == v1alpha1.StageAdopting {
			env.violate("H8", "%s is left to %s", from, to)
		}
	default:
	}
}

func (env *environment) about(a *v1alpha1.Approval, st *v1alpha1.RolloutStatus) bool {
	return a.Spec.TargetRef.UID == env.rollout.live().UID && a.Spec.Release == st.Release.Number && a.Spec.Revision == st.Canary.Revision
}

// moved checks a status update that may change the step or the weight.
func (env *environment) moved(p *process, old, now *v1alpha1.RolloutStatus, from, to v1alpha1.Stage) {
	edited := env.stepsEdited(old)
	if from == v1alpha1.StageProgressing && to == from {
		if now.Release.StepIndex < old.Release.StepIndex && !edited {
			env.violate("H8", "step %d follows step %d", now.Release.StepIndex, old.Release.StepIndex)
		}
		if now.Record.DesiredWeight < old.Record.DesiredWeight && !edited {
			env.violate("L3", "weight %s follows %s", percent(now.Record.DesiredWeight), percent(old.Record.DesiredWeight))
		}
	}
	if now.Release.UnprovenSteps != old.Release.UnprovenSteps {
		env.checkUnproven(p, old, now)
	}
	if now.Record.Lowerings > 3 {
		env.violate("L3", "%d weight decreases in one release", now.Record.Lowerings)
	}
	if from != v1alpha1.StageProgressing || now.Release.Cause != "" {
		return
	}
	if now.Release.Command != old.Release.Command && now.Release.Command.Action == v1alpha1.ActionPromote {
		if !env.wasRequested(v1alpha1.ActionPromote, old) {
			env.violate("H11", "release %d skips its steps, and nobody promoted it", old.Release.Number)
		}
		return
	}
	more := now.Record.DesiredWeight > old.Record.DesiredWeight || now.Record.DesiredExtras != "" && now.Record.DesiredExtras != old.Record.DesiredExtras
	switch {
	case to == from && !more && now.Release.StepIndex <= old.Release.StepIndex, env.rollsByItself(p, old):
	case to == from && !more && edited && !p.startsStep(): // The edit has renumbered the step. U1 checks the steps before it.
	default:
		env.checkGates(p, old, now)
		env.checkSkipped(old, now, old.Release.StepIndex+1)
	}
}
