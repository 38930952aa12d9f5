package sim

import (
	"slices"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/rollout/decide"
	"github.com/weir-dev/weir/rollout/gate"
)

// This file simulates backups and tools that replace objects, and checks H30 and H31.

// restore recreates all objects from a current backup, without their status. The pods have to start
// again. finishRestore creates the Rollout later.
func (env *environment) restore() {
	before, ro := *env.target.live(), env.rollout.live()
	if before.uid == 0 || before.uid+1 >= len(uids) || !ro.exists || ro.DeletionTimestamp != nil || env.replaced(env.status()) {
		return
	}
	t := env.target.next()
	t.uid, t.generation, t.observed, t.created = before.uid+1, 1, 0, env.Now
	all := env.sets.next()
	for i := range all.n {
		if s := &all.list[i]; s.ownerUID == before.uid {
			env.lastID++
			s.id, s.ownerUID, s.available, s.failure, s.crash, s.moved = env.lastID, t.uid, 0, podFailure{}, false, env.Now
		}
	}
	sv := env.services.next()
	sv.canary.ownerUID = t.uid
	sv.user.rv++
	sv.canary.rv++
	rs := env.routes.next()
	for i := range rs.n {
		rs.list[i].rv++
	}
	env.rollout.next().exists = false
	l := &env.ledger
	l.forced, l.restoring, l.restored, l.recreated = true, true, true, l.recreated && !sv.canary.exists
	l.restoredHeld = t.paused && (t.mark == byWeir || t.mark == byRollback) && env.hasRun()
	env.touched = true
	env.log("backup: restores all but the Rollout")
	env.trackExposure()
}

// finishRestore creates the Rollout of a restore. It reports whether there was one to create.
func (env *environment) finishRestore() bool {
	missing := env.ledger.restoring && !env.rollout.live().exists
	if env.ledger.restoring = false; missing {
		env.recreateRollout()
	}
	return missing
}

// isLeftoverConfined reports whether a new Rollout has gates that keep the canary of a former one to its share.
func (env *environment) isLeftoverConfined() bool {
	spec := &env.rollout.live().Spec
	hasApprovals := slices.ContainsFunc(spec.Steps, func(s v1alpha1.Step) bool { return len(approvals(s.Gates)) > 0 })
	hasGates := hasApprovals || len(env.leader.policy.approvals) > 0 || spec.OnStableDown == v1alpha1.StableDownHold

	return hasGates && env.status().Release.Number == 0
}

// isLeftoverGivenUp reports whether a push or a deletion has ended the canary of a former Rollout, which gates keep
// from serving for stable.
func (env *environment) isLeftoverGivenUp(p *process) bool {
	isSuperseded := p.kept.target.template != env.services.live().canary.pin.template
	isDeleted := p.rollout.DeletionTimestamp != nil

	return (isSuperseded || isDeleted) && env.isLeftoverConfined()
}

// wasLeftUnpinned reports whether a former Rollout has left the user's Service open to the canary of the first release.
func (env *environment) wasLeftUnpinned(p *process, first *v1alpha1.RolloutStatus) bool {
	pin := env.services.live().user.pin
	return pin == both || pin.selectsAll() && p.kept.sets.find(hashNamed(first.Canary.Revision)) != nil
}

// replaceTarget replaces the Deployment with its manifest from Git, which drops Weir's changes. On
// clusters without mutating policies, the manifest sets spec.paused.
func (env *environment) replaceTarget(to template) {
	if t := env.target.live(); t.mark == byUser {
		return
	}
	env.userTarget(func(t *target) {
		t.template, t.labelled = to, false
		if env.cfg.Hold == v1alpha1.HoldAdmissionPolicy {
			t.paused = false
		} else {
			t.mark = unmarked
		}
	})
	env.changePort(to)
	env.pushConfig(to)
}

// hasOlderVersion reports whether p saw the workload running an older template that has an available pod
// or was restored while held. H30 then forbids resuming the workload.
func (env *environment) hasOlderVersion(p *process) bool {
	t, all := &p.kept.target, &p.kept.sets
	return slices.ContainsFunc(all.list[:all.n], func(s set) bool {
		return s.owner == decide.OwnerTarget && s.ownerUID == t.uid && s.size > 0 && s.hash.template != t.template && (s.available > 0 || env.ledger.restoredHeld)
	})
}

// noteVerdict remembers which templates have failed and have not been promoted since.
func (env *environment) noteVerdict(old, now *v1alpha1.RolloutStatus) {
	for _, h := range slices.Backward(now.History) { // One update can end a release and refuse the next.
		switch {
		case len(old.History) > 0 && h.Number <= old.History[0].Number:
		case h.Cause == v1alpha1.CauseFailed, h.Cause == v1alpha1.CauseUserAbort, h.Cause == v1alpha1.CauseDeadlineExceeded,
			h.Result == v1alpha1.ResultSuperseded && slices.ContainsFunc(old.Release.Gates, gate.IsHarm) && !slices.ContainsFunc(old.Release.Gates, gate.IsSkew):
			if failed := env.versionOf(h.Revision); !env.cfg.Variants || failed != env.versionOf(old.Stable.Revision) {
				env.ledger.failed[failed] = h.Number
			} else {
				env.ledger.failedVariants[hashNamed(h.Revision).template] = true
			}
		case h.Result == v1alpha1.ResultPromoted:
			env.ledger.failed[env.versionOf(h.Revision)] = 0
			env.ledger.failedVariants[hashNamed(h.Revision).template] = false
		}
	}
}

// hasFailedRelabeling reports whether a template changes the labels of stable, and has failed with any restart mark.
func (env *environment) hasFailedRelabeling(t template) bool {
	for other, hasFailed := range env.ledger.failedVariants {
		if hasFailed && env.core(template(other)) == env.core(t) {
			return env.core(t) != env.coreOf(env.status().Stable.Revision)
		}
	}
	return false
}

// checkNotFailed checks H31 for a release that starts: a version that has failed needs a retry.
func (env *environment) checkNotFailed(p *process, now *v1alpha1.RolloutStatus) {
	if now.Release.Command.Action == v1alpha1.ActionRetry {
		env.ledger.failed[env.versionOf(now.Canary.Revision)] = 0
		return
	}
	if now.Release.Number == 1 && p.kept.target.mark == byRollback {
		env.violate("H31", "a new Rollout releases %s, which is marked as rolled back", now.Canary.Revision)
	}
	const remembered = 10 // the length of status.history
	if in := env.ledger.failed[env.versionOf(now.Canary.Revision)]; in > 0 && now.Release.Number-in <= remembered && !env.isExcused(env.versionOf(now.Canary.Revision)) {
		env.violate("H31", "release %d starts %s, which failed in release %d", now.Release.Number, now.Canary.Revision, in)
	}
}
