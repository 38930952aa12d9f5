package sim

import (
	"fmt"
	"slices"
	"time"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/rollout/decide"
)

// Where says where the release stands, and what it waits for.
func (w *World) Where() string {
	return fmt.Sprintf("%s: %s", w.stage(), w.leader.decision.Waiting.Reason)
}

// Breathe lets everything act once, in a fixed order. It is false when nothing
// has anything to do.
func (w *World) Breathe() bool {
	moved := w.leader.CatchUp()
	moved = w.leader.Step() || moved
	moved = w.natureMoves() || moved
	return w.leader.look() || moved
}

// natureMoves lets everything but Weir act once.
func (w *World) natureMoves() bool {
	moved := w.pruning
	if w.Apart { // A transcript ends these by itself.
		w.frozen = false
		moved = w.finishRestore() || moved
	}
	if w.pruning {
		w.prune()
	}
	w.dc.target, w.dc.sets = w.target.Head(), w.sets.Head()
	if w.dc.pending() {
		before := w.Head(kindSets) + w.Head(kindTarget)
		w.syncDeployment()
		// A refused create is tried again for ever, which is not a movement.
		moved = before != w.Head(kindSets)+w.Head(kindTarget) || !w.dc.retry
	}
	for i := range w.sets.live().n {
		moved = w.stepPods(i) || moved
	}
	for i := range w.routes.live().n {
		moved = w.stepGateway(i) || moved
	}
	moved = w.syncSlices() || moved
	moved = w.stepJobs() || moved
	return w.collect() || moved
}

// NextTime is when something can happen by time alone; zero when nothing can.
func (w *World) NextTime() time.Time {
	at := w.leader.WakeAt.Add(-w.leader.Skew)
	if w.leader.WakeAt.IsZero() || !at.After(w.Now) {
		at = time.Time{}
	}
	st := w.status()
	if w.rollout.live().Spec.Analysis != nil && stageOf(st) == v1alpha1.StageProgressing && st.Release.VerifiedAt != nil {
		look := st.Release.VerifiedAt.Add(21*time.Second - w.leader.Skew)
		if look.After(w.Now) && (at.IsZero() || look.Before(at)) {
			at = look
		}
	}
	return at
}

// CheckRest checks the end: L1, L2, L4.
func (w *World) CheckRest() {
	if !w.rollout.live().exists {
		w.checkGone()
		return
	}
	if w.cfg.Prunes && !w.lookedAgain {
		// No event tells of ConfigMaps. With one that is there again a release may go on for hours.
		w.lookedAgain = true
		w.leader.WakeLive()
		w.Settle(w)
		w.lookedAgain = false
		return
	}
	writes := w.ledger.writes
	answers := w.ledger.answers
	w.leader.WakeLive()
	for w.leader.Step() {
	}
	if w.ledger.writes != writes {
		w.violate("L1", "a pass at rest writes")
		return
	}
	if w.ledger.answers != answers {
		w.violate("L1", "a pass at rest answers Approvals")
	}
	w.resting, w.touched = true, true
	w.CheckState()
	w.resting = false
	w.checkAsleep()
	w.checkNobodyWaits()
	w.checkConfig()
	w.checkReason()
	w.checkCommands()
	w.checkRemains()
	w.checkJobs()
}

// checkReason: at rest the stage is one of rest, or the reason to wait is true.
func (w *World) checkReason() {
	st, t, ro := w.status(), w.target.live(), w.rollout.live()
	reason := w.leader.decision.Waiting.Reason
	ok := false
	switch reason {
	case decide.WaitNothing:
		ok = stageOf(st) == v1alpha1.StageIdle && hashNamed(st.Stable.Revision).template == t.template
	case decide.WaitRevert:
		ok = stageOf(st) == v1alpha1.StageAborted && w.liveRevision() == st.Release.FailedRevision
	case decide.WaitPaused:
		ok = ro.Spec.Paused || t.paused && t.mark == byUser
	case decide.WaitApproval:
		ok = slices.ContainsFunc(approvals(w.gatesOf(st)), func(g v1alpha1.ApprovalGate) bool { return !w.isApproved(&g, st, *w.approvals.live()) })
	case decide.WaitStable:
		// Of a version that has gone from the history nothing can start any more, and people have to push another.
		ok = w.short() || w.sets.live().find(hashNamed(st.Stable.Revision)) == nil
	case decide.WaitTimedOut:
		ok = enforced(&ro.Spec) && w.analysisTimedOut(w.leader) || slices.ContainsFunc(approvals(w.gatesOf(st)), func(g v1alpha1.ApprovalGate) bool {
			asked, timed := w.ledger.asked[g.Name]
			return timed && w.Now.Sub(asked) >= g.Timeout.Or(0)-tolerance-maxAge
		})
	case decide.WaitMissingData:
		ok = !w.metricsUp
	case decide.WaitScaledToZero:
		ok = t.replicas == 0
	case decide.WaitFirst:
		ok = st.Stable.Revision == "" && !w.complete()
	case decide.WaitHoldBypassed:
		ok = !t.paused && !w.complete()
	case decide.WaitWorkload:
		// Pods that do not come up keep the workload's own roll from its end.
		ok = (stageOf(st) == v1alpha1.StageIdle || stageOf(st) == v1alpha1.StageAborted) && w.short()
	case decide.WaitObstacle:
		ok = w.cfg.Quota > 0 || w.outage()
	case decide.WaitHandOver, decide.WaitPods:
		// Only the workload itself can go on: pods of the canary's template fail
		// after they have become its own.
		ok = stageOf(st) == v1alpha1.StageAdopting && w.short()
	default:
	}
	if !ok {
		w.violate("L1", "rests in %s with reason %q: %s", stageOf(st), reason, w.leader.decision.Waiting.Message)
	}
}

// outage says whether pods of the canary have failed, and most of stable's do not serve.
func (w *World) outage() bool {
	st, all := w.status(), w.sets.live()
	c, stable := all.find(hashNamed(st.Canary.Revision)), all.find(hashNamed(st.Stable.Revision))
	return c != nil && c.faltering && stable != nil && 2*stable.available < stable.size
}

// complete says whether the workload runs its template alone.
func (w *World) complete() bool {
	t, all := w.target.live(), w.sets.live()
	for i := range all.n {
		s := &all.list[i]
		if s.owner == decide.OwnerTarget && s.size > 0 && (s.hash.template != t.template || s.size != t.replicas || s.available != t.replicas) {
			return false
		}
	}
	return t.replicas > 0
}

// short says whether some set lacks pods.
func (w *World) short() bool {
	all := w.sets.live()
	for i := range all.n {
		if s := &all.list[i]; s.available < s.size {
			return true
		}
	}
	return false
}

// checkCommands: L2, no retry is left unheard, and every Approval is answered.
func (w *World) checkCommands() {
	st := w.status()
	blocked := w.rollout.live().Spec.Paused || w.target.live().replicas == 0 || st.Record.StandIn != ""
	for _, a := range *w.approvals.live() {
		if a.Spec.TargetRef.UID != w.rollout.live().UID {
			continue
		}
		if a.Spec.Action == v1alpha1.ActionRetry && w.about(&a, st) && stageOf(st) == v1alpha1.StageAborted && !w.exemptIf(blocked, commandWaits) {
			w.violate("L2", "%s is not followed", a.Name)
		}
		if len(a.Status.Conditions) == 0 && !w.exemptIf(blocked, commandWaits) &&
			!w.exemptIf(stageOf(st) == v1alpha1.StageProgressing || stageOf(st) == v1alpha1.StageRollingBack, answerWaits) {
			w.violate("L2", "%s (%s) has no answer", a.Name, a.Spec.Action)
		}
	}
}

// checkRemains: L4, at rest nothing of Weir's is left, and nothing is missing.
func (w *World) checkRemains() {
	st, t, all := w.status(), w.target.live(), w.sets.live()
	idle := stageOf(st) == v1alpha1.StageIdle && w.leader.decision.Waiting.Reason == decide.WaitNothing
	if idle || w.leader.decision.Waiting.Reason == decide.WaitRevert {
		w.checkPreview(st)
	}
	aborted := stageOf(st) == v1alpha1.StageAborted && w.cfg.OnFailure != v1alpha1.FailureHold
	if !idle && !aborted {
		return
	}
	for i := range all.n {
		s := &all.list[i]
		if s.owner != decide.OwnerTarget {
			w.violate("L4", "set %s is left", s.hash)
		}
		if s.vetoed {
			w.violate("L4", "set %s still carries the veto", s.hash)
		}
	}
	w.checkTraffic()
	if idle {
		if t.paused != (w.cfg.Hold == v1alpha1.HoldPaused) && t.mark != byUser {
			w.violate("L4", "the workload is paused: %t", t.paused)
		}
		if !t.labelled {
			w.violate("L4", "the workload has lost its label")
		}
		if len(w.rollout.live().Finalizers) > 0 && w.cfg.Hold != v1alpha1.HoldPaused {
			w.violate("L4", "the finalizer is left")
		}
	}
	if s := all.find(hashNamed(st.Stable.Revision)); (s == nil || s.size != t.replicas) && !w.exemptIf(w.cfg.Quota > 0 && w.short(), stableWithoutRoom) &&
		!w.exemptIf(s == nil && w.ledger.cleaned == hashNamed(st.Stable.Revision), stableCleaned) {
		w.violate("L4", "stable %s is not at the size of the workload", st.Stable.Revision)
	}
}

// checkTraffic: routes and Services are the user's again.
func (w *World) checkTraffic() {
	rs, sv := w.routes.live(), w.services.live()
	for i := range rs.n {
		late := (w.ledger.stampedLate || w.ledger.forced) && !w.rollout.live().exists
		if rs.list[i].split || rs.list[i].stamp != 0 && !w.exemptIf(late, stampLeft) {
			w.violate("L4", "route %d is not the user's", i)
		}
	}
	if w.shielded() && (sv.canary.exists || sv.user.pin != hash{} && !w.isHeldBack(w.status())) {
		w.violate("L4", "Services of the release are left")
	}
	if w.target.live().vetoed && !w.exemptIf(w.isLost(), vetoLeft) {
		w.violate("L4", "the workload still carries the veto")
	}
}

// isLost says whether somebody has taken the label off the workload and deleted the Rollout by force:
// then nothing leads from one to the other any more.
func (w *World) isLost() bool {
	return w.ledger.takenOut && w.ledger.forced && !w.rollout.live().exists
}

// checkGone checks what a deleted Rollout leaves behind. One that was deleted by
// force may leave a split, and all that belongs to it.
func (w *World) checkGone() {
	t, all := w.target.live(), w.sets.live()
	if t.labelled {
		w.violate("L4", "the label outlives the Rollout")
	}
	if t.vetoed && !w.exemptIf(w.isLost(), vetoLeft) {
		w.violate("L4", "the veto outlives the Rollout")
	}
	switch l := &w.ledger; {
	case !t.paused || t.mark != byWeir || w.cfg.DeletionPolicy == v1alpha1.DeletionKeepPaused || w.isPausedByUser(t):
	case l.forced && w.exempt(pausedAfterForce):
	case l.takenOut && w.exempt(pausedWithoutLabel):
	case l.keptPaused && w.exempt(pausedByLateWrite): // A canary looks like a release under way, whose template is not let go.
	default:
		w.violate("L5", "nobody releases the workload any more, and it stays paused at template %s", t.template)
	}
	if w.ledger.forced && w.anySplit() && w.exempt(splitAfterForce) {
		return
	}
	for i := range all.n {
		if s := &all.list[i]; s.owner != decide.OwnerTarget && s.ownerUID == t.uid {
			w.violate("L4", "set %s outlives the Rollout", s.hash)
		}
	}
	w.checkTraffic()
	// What is still on its way is the workload's own roll. A Service that was left for stable is
	// its users' to apply again, when they resume the workload.
	if u := &w.services.live().user; w.complete() && !t.paused && u.lead == u.asked {
		w.resting = true
		w.checkReached()
		w.resting = false
	}
}
