package sim

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/rollout/decide"
	"github.com/weir-dev/weir/rollout/explain"
	"github.com/weir-dev/weir/rollout/internal/simtest/atrest"
)

// Where returns the stage of the release and its reason to wait.
func (env *environment) Where() string {
	return fmt.Sprintf("%s: %s", env.stage(), env.leader.decision.Waiting.Reason)
}

// Breathe runs every actor except users once, in a fixed order. It reports whether any had work to do.
func (env *environment) Breathe() bool {
	moved := env.leader.CatchUp()
	moved = env.leader.Step() || moved
	moved = env.stepCluster() || moved
	moved = env.syncConfigMaps() || moved
	if moved = env.leader.evaluate() || moved; !moved {
		env.checkNothingWithheld()
	}
	return moved
}

// stepCluster runs the Kubernetes controllers and the gateway once. It reports whether any had work to do.
func (env *environment) stepCluster() bool {
	moved := env.pruning
	if env.Apart { // Only in random schedules: transcripts end these faults explicitly.
		env.frozen = false
		moved = env.finishRestore() || moved
		moved = env.finishRenames() || moved
	}
	if env.pruning {
		env.prune()
	}
	env.dc.target, env.dc.sets = env.target.Head(), env.sets.Head()
	if env.dc.pending() {
		before := env.Head(kindSets) + env.Head(kindTarget)
		env.syncDeployment()
		// A rejected create is retried forever, so it does not count as progress.
		moved = before != env.Head(kindSets)+env.Head(kindTarget) || !env.dc.retry
	}
	for i := range env.sets.live().n {
		moved = env.stepPods(i) || moved
	}
	for i := range env.routes.live().n {
		moved = env.stepGateway(i) || moved
	}
	moved = env.syncSlices() || moved
	moved = env.stepJobs() || moved
	return env.collect() || moved
}

// NextTime returns when the next timer fires, or zero if there is none. The poll for a missing workload does not count.
func (env *environment) NextTime() time.Time {
	at := env.leader.WakeAt.Add(-env.leader.Skew)
	if env.leader.WakeAt.IsZero() || !at.After(env.Now) || env.leader.decision.Waiting.Reason == decide.WaitProblem && env.target.live().uid == 0 {
		at = time.Time{}
	}
	if env.onlyPollsQuery() {
		at = time.Time{}
	}
	at = env.skipPolls(at)
	if change := env.nextSightChange(); !change.IsZero() && (at.IsZero() || change.Before(at)) {
		at = change
	}
	st := env.status()
	if env.rollout.live().Spec.Analysis != nil && stageOf(st) == v1alpha1.StageProgressing && st.Release.VerifiedAt != nil {
		evaluate := st.Release.VerifiedAt.Add(21*time.Second - env.leader.Skew)
		if evaluate.After(env.Now) && (at.IsZero() || evaluate.Before(at)) {
			at = evaluate
		}
	}
	return at
}

// CheckRest checks the invariants of the settled state, including L1, L2 and L4.
func (env *environment) CheckRest() {
	if env.target.live().uid == 0 {
		env.checkRestWithoutWorkload()
		return
	}
	if !env.rollout.live().exists {
		env.checkGone()
		return
	}
	pollsSurge := env.config.surge != "" && !env.leader.decision.PollAt.IsZero()
	if (env.cfg.Prunes || pollsSurge) && !env.resettling {
		// ConfigMaps and the additional pod of a restart are not watched, so trigger a reconcile. If a
		// ConfigMap was restored, the release may continue for hours.
		env.resettling = true
		env.leader.WakeLive()
		env.Settle(env)
		env.resettling = false
		return
	}
	writes := env.ledger.writes
	answers := env.ledger.answers
	env.leader.WakeLive()
	for env.leader.Step() {
	}
	if env.ledger.writes != writes {
		env.violate("L1", "a reconcile at rest writes")
		return
	}
	if env.ledger.answers != answers {
		env.violate("L1", "a reconcile at rest answers Approvals")
	}
	env.resting, env.touched = true, true
	env.CheckState()
	env.resting = false
	env.checkScaledToZero()
	env.checkReplaceAtRest()
	env.checkServedAtRest()
	env.checkFailedAtRest()
	env.checkLoadAtRest()
	env.checkHarmAtRest()
	env.checkSightAtRest()
	env.checkMeasuredAtRest()
	env.checkConfig()
	env.checkContent()
	env.checkReason()
	env.checkTold()
	env.checkPolicyAtRest()
	env.checkCommands()
	env.checkRemains()
	env.checkJobs()
	env.checkHealth()
}

// checkTold checks L6: the stored status is current, and tells a person if the release needs one.
func (env *environment) checkTold() {
	in := env.leader.observe(true)
	env.leader.observeFleet(&in)
	core := func(in decide.Input) decide.Decision { return env.decideWithSlot(&in) }
	if err := cmp.Or(atrest.Check(explain.SubjectOf(in.Rollout), env.Now), atrest.CheckCurrent(in, core)); err != nil {
		env.violate("L6", "%v", err)
	}
}

// checkReason checks L1: at rest, either no release is in progress or Weir's reason to wait is true.
func (env *environment) checkReason() {
	st, t, ro := env.status(), env.target.live(), env.rollout.live()
	reason := env.leader.decision.Waiting.Reason
	ok := false
	switch reason {
	case decide.WaitNothing:
		ok = stageOf(st) == v1alpha1.StageIdle && hashNamed(st.Stable.Revision).template == t.template
	case decide.WaitRevert:
		ok = stageOf(st) == v1alpha1.StageAborted && env.liveRevision() == st.Release.FailedRevision
	case decide.WaitPaused:
		ok = ro.Spec.Paused || t.paused && t.mark == byUser
	case decide.WaitApproval:
		ok = slices.ContainsFunc(approvals(env.gatesOf(st)), func(g v1alpha1.ApprovalGate) bool { return !env.isApproved(&g, st, *env.approvals.live()) })
	case decide.WaitStable:
		// If the stable ReplicaSet was deleted from the history, users have to push another version.
		ok = env.short() || env.sets.live().find(hashNamed(st.Stable.Revision)) == nil
	case decide.WaitTimedOut:
		ok = enforced(&ro.Spec) && (isHeldForHarm(st) || env.analysisTimedOut(env.leader)) || slices.ContainsFunc(approvals(env.gatesOf(st)), func(g v1alpha1.ApprovalGate) bool {
			asked, timed := env.ledger.asked[g.Name]
			return timed && env.Now.Sub(asked) >= g.Timeout.Or(0)-tolerance-maxAge
		})
	case decide.WaitTemplate:
		hasFailed := env.ledger.failed[env.version(t.template)] > 0 || env.ledger.failedVariants[t.template] || env.hasFailedRelabeling(t.template)
		ok = env.cfg.Replace && t.template != hashNamed(st.Canary.Revision).template && (hasFailed || env.leader.policy.full || env.member.MayWait())
		if env.revertsFailure(st) {
			ok = ok || env.version(t.template) == env.versionOf(st.Stable.Revision)
		}
	case decide.WaitPredecessor:
		ok = env.member.MayWait()
	case decide.WaitRejected:
		ok = env.ledger.serviceDeletions >= 3
	case decide.WaitMissingData:
		ok = !env.metricsUp || env.waitsForSource()
	case decide.WaitScaledToZero:
		ok = t.replicas < env.fewestReplicas()
	case decide.WaitFirst:
		ok = st.Stable.Revision == "" && !env.complete()
	case decide.WaitHoldBypassed:
		ok = !t.paused && !env.complete()
	case decide.WaitWorkload:
		// Pods that do not start keep the Deployment's rolling update from finishing.
		ok = (stageOf(st) == v1alpha1.StageIdle || stageOf(st) == v1alpha1.StageAborted) && env.short()
	case decide.WaitObstacle:
		ok = env.cfg.Quota > 0 || env.outage()
	case decide.WaitHandOver, decide.WaitPods:
		// The canary pods failed after the Deployment adopted them, so Weir can only wait.
		ok = stageOf(st) == v1alpha1.StageAdopting && env.short()
	default:
	}
	ok = ok || env.waitsForQuery(reason)
	if !ok && !env.waitsForSight(reason) && !env.waitsForPolicy(reason) && !env.configFault.Explains(reason) {
		env.violate("L1", "rests in %s with reason %q: %s", stageOf(st), reason, env.leader.decision.Waiting.Message)
	}
}

// outage reports whether canary pods have failed while most stable pods are unavailable.
func (env *environment) outage() bool {
	st, all := env.status(), env.sets.live()
	c, stable := all.find(hashNamed(st.Canary.Revision)), all.find(hashNamed(st.Stable.Revision))
	return c != nil && c.faltering && stable != nil && 2*stable.available < stable.size
}

// complete reports whether the Deployment has fully rolled out its template.
func (env *environment) complete() bool {
	t, all := env.target.live(), env.sets.live()
	for i := range all.n {
		s := &all.list[i]
		if s.owner == decide.OwnerTarget && s.size > 0 && (s.hash.template != t.template || s.size != t.replicas || s.available != t.replicas) {
			return false
		}
	}
	return t.replicas > 0
}

// short reports whether any ReplicaSet has fewer available pods than it wants.
func (env *environment) short() bool {
	all := env.sets.live()
	for i := range all.n {
		if s := &all.list[i]; s.available < s.size {
			return true
		}
	}
	return false
}

// checkCommands checks L2: every retry is executed, and every Approval is answered.
func (env *environment) checkCommands() {
	st := env.status()
	blocked := env.rollout.live().Spec.Paused || env.target.live().replicas == 0 || st.Record.StandIn != "" || env.waitsForPolicy(decide.WaitQueued)
	blocked = blocked || env.leader.decision.NeedsConfig || env.waitsForSource() && st.Next.Revision != ""
	isStopped := env.leader.decision.Waiting.Reason == decide.WaitPredecessor || isProgressing(st) && env.member.MayStop()
	for _, a := range *env.approvals.live() {
		if a.Spec.TargetRef.UID != env.rollout.live().UID {
			continue
		}
		blocked := blocked || isStopped && (a.Spec.Action == v1alpha1.ActionRetry || a.Spec.Action == v1alpha1.ActionPromote)
		if a.Spec.Action == v1alpha1.ActionRetry && env.about(&a, st) && stageOf(st) == v1alpha1.StageAborted && !env.exemptIf(blocked, commandWaits) {
			env.violate("L2", "%s is not followed", a.Name)
		}
		if len(a.Status.Conditions) == 0 && !env.exemptIf(blocked, commandWaits) &&
			!env.exemptIf(a.Spec.Action == v1alpha1.ActionPromote && stageOf(st) == v1alpha1.StageProgressing && env.lacksClassApproval(env.leader, st), unapprovedPromotion) &&
			!env.exemptIf(stageOf(st) == v1alpha1.StageProgressing || stageOf(st) == v1alpha1.StageRollingBack, answerWaits) {
			env.violate("L2", "%s (%s) has no answer", a.Name, a.Spec.Action)
		}
	}
}

// checkRemains checks L4: at rest, Weir has cleaned up and the workload is intact.
func (env *environment) checkRemains() {
	st, t, all := env.status(), env.target.live(), env.sets.live()
	idle := stageOf(st) == v1alpha1.StageIdle && env.leader.decision.Waiting.Reason == decide.WaitNothing
	if idle || env.leader.decision.Waiting.Reason == decide.WaitRevert {
		env.checkPreview(st)
	}
	aborted := stageOf(st) == v1alpha1.StageAborted && env.cfg.OnFailure != v1alpha1.FailureHold
	if !idle && !aborted {
		return
	}
	isNeeded := func(s set) bool {
		return s.owner == decide.OwnerWeir && s.available > 0 && !env.canTakeOver(hashNamed(st.Stable.Revision))
	}
	if aborted && slices.ContainsFunc(all.list[:all.n], isNeeded) && env.exempt(podsMissingAtRest) {
		return
	}
	for i := range all.n {
		s := &all.list[i]
		if s.owner != decide.OwnerTarget || s.attached {
			env.violate("L4", "set %s is left", s.hash)
		}
		if s.locked {
			env.violate("L4", "set %s still carries the handover lock", s.hash)
		}
	}
	env.checkTraffic()
	if idle {
		if t.paused != (env.cfg.Hold == v1alpha1.HoldPaused) && t.mark != byUser {
			env.violate("L4", "the workload is paused: %t", t.paused)
		}
		if !t.labelled {
			env.violate("L4", "the workload has lost its label")
		}
		if len(env.rollout.live().Finalizers) > 0 && env.cfg.Hold != v1alpha1.HoldPaused {
			env.violate("L4", "the finalizer is left")
		}
	}
	s := all.find(hashNamed(st.Stable.Revision))
	isInterrupted := aborted && env.leader.decision.Waiting.Reason == decide.WaitWorkload && s != nil && s.size > 0
	othersServe := isInterrupted && s.available == 0 && slices.ContainsFunc(all.list[:all.n], func(other set) bool { return other.available > 0 })
	if (s == nil || s.size != t.replicas) && !env.exemptIf(othersServe, updateInterrupted) &&
		!env.exemptIf(s == nil && env.ledger.cleaned == hashNamed(st.Stable.Revision), stableCleaned) {
		env.violate("L4", "stable %s is not at the size of the workload", st.Stable.Revision)
	}
}

// checkTraffic checks that Weir has restored the user's routes and Services.
func (env *environment) checkTraffic() {
	ro, rs, sv := env.rollout.live(), env.routes.live(), env.services.live()
	for i := range rs.n {
		late := (env.ledger.fencedLate || env.ledger.forced) && !ro.exists
		isUnknown := !ro.exists && ro.Status.Release.Number == 0 && !rs.isNamedBy(&ro.Rollout)
		if (rs.list[i].split || rs.list[i].token != 0 && !env.exemptIf(late, tokenLeft)) && !env.exemptIf(isUnknown, routesNotNamed) {
			env.violate("L4", "route %d is not the user's", i)
		}
	}
	if env.pinsService() && (sv.canary.exists && !env.keepsCanaryService() || sv.user.pin != hash{} && !env.isHeldBack(env.status())) {
		env.violate("L4", "Services of the release are left")
	}
	if env.target.live().locked {
		env.violate("L4", "the workload still carries the handover lock")
	}
}

// checkGone checks the cleanup after a Rollout is deleted. A forced deletion may leave a split route and
// its backends.
func (env *environment) checkGone() {
	t, all := env.target.live(), env.sets.live()
	if t.labelled {
		env.violate("L4", "the label outlives the Rollout")
	}
	if t.locked {
		env.violate("L4", "the handover lock outlives the Rollout")
	}
	switch l := &env.ledger; {
	case !t.paused || t.mark != byWeir || env.cfg.DeletionPolicy == v1alpha1.DeletionKeepPaused || env.isPausedByUser(t):
	case env.removal.isLeftWaiting: // It waits for the next Rollout.
	case l.forced && env.exempt(pausedAfterForce):
	case l.keptPaused && env.exempt(pausedByLateWrite): // A leftover canary looks like a release in progress.
	default:
		env.violate("L5", "nobody releases the workload any more, and it stays paused at template %s", t.template)
	}
	if env.ledger.forced && env.anySplit() && env.exempt(splitAfterForce) {
		return
	}
	for i := range all.n {
		if s := &all.list[i]; (s.owner != decide.OwnerTarget || s.attached && !t.locked && (s.locked || !t.paused)) && s.ownerUID == t.uid {
			env.violate("L4", "set %s outlives the Rollout", s.hash)
		}
	}
	env.checkTraffic()
	// Skip the check during a rolling update. Also skip it if the Service was left at the stable
	// version's port: users have to reapply it when they resume the workload.
	if u := &env.services.live().user; env.complete() && !t.paused && u.targetPort == u.asked {
		env.resting = true
		env.checkReached()
		env.resting = false
	}
}
