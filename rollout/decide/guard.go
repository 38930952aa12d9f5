package decide

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/rollout/gate"
	"github.com/weir-dev/weir/rollout/words"
)

const (
	// maxExposureLosses is how many losses of exposure fail a release.
	maxExposureLosses = 3
	// deadlineGrace is how late a missed deadline still counts. Any later, the controller was not watching.
	deadlineGrace = 30 * time.Second
)

// guard decreases exposure or rolls back if needed. It runs before the stages and never waits.
func (d *decider) guard() {
	switch {
	case d.stage == v1alpha1.StageAdopting && (d.handedOver || d.isCanaryGoneWithWorkload()):
		return // The workload owns the pods, so it is too late for a rollback.
	case d.stage == v1alpha1.StageRollingBack:
		if d.deleting && d.st.Release.Cause != v1alpha1.CauseDeleted {
			d.edit().Release.Cause = v1alpha1.CauseDeleted
		}
		return
	}
	harm := d.findHarm() // A pod failure restarts the step, which outdates its verdict.
	d.countFailures()
	if end := d.ending(); end.cause != "" {
		// The caches may not show the handover yet.
		if mustConfirm := end.live || d.stage == v1alpha1.StageAdopting && d.rolls; !mustConfirm || d.ensureLive() {
			d.rollBack(end)
		}
		return
	}
	if d.stage == v1alpha1.StageAdopting {
		if d.st.Release.Reversible {
			d.guardPromotion()
		}
		return
	}
	if d.verdict != nil && d.verdict.Lone {
		d.askSecondPod()
	}
	if d.isLate() && !d.overdue() {
		d.extendDeadline()
	}
	if !d.acceptHarm() {
		d.recordHarm(harm)
	}
	d.followSamples()
	d.followServices()
	if d.decrease(); len(d.effects) == 0 { // A decrease may have interrupted the step.
		d.rollBackAtTimeout()
	}
}

// isCanaryGoneWithWorkload reports whether the workload was created again after it may have adopted the canary.
func (o *observation) isCanaryGoneWithWorkload() bool {
	uid := o.in.Target.UID
	return o.in.Fresh && o.canary == nil && !o.st.Release.Reversible && uid != "" && uid != o.st.Workload.UID
}

// guardPromotion reacts to lost pods and Services while a promotion waits for a load balancer.
func (d *decider) guardPromotion() {
	if d.hasLostCanaryPods() && d.isOwnLoss() {
		d.edit().Record.Lowerings++ // Each loss restarts the wait.
	}
	isBroken := d.in.Route.exposes() && d.lacksCanaryService()
	if isBroken && (d.in.Fresh || d.awaitLiveRead()) {
		// A load balancer may refuse routes that name a missing Service.
		d.ensure(goal{routes: routesClosed, services: d.ownServices(), why: "a Service of the canary is gone"})
	}
}

// extendDeadline moves a deadline that the revision is not to blame for. Pods that are younger than the
// step get only the rest of their own timeout.
func (d *draft) extendDeadline() {
	until := d.deadline
	if c := d.canary; d.in.Fresh && c != nil && d.available < d.desiredSize() {
		if own := micro(c.Stalled.Add(d.timeout)); own.After(d.in.Now) && own.Before(until) {
			until = own
		}
	}
	d.edit().Release.Deadline = until
}

// ending is why a release has to be rolled back.
type ending struct {
	cause   v1alpha1.Cause
	message string
	// live is true if live reads must confirm the cause.
	live bool
	// command is the Approval that asked for it, if one did.
	command v1alpha1.CommandStatus
	// recheck is the test of the stable revision that follows the rollback, if any.
	recheck v1alpha1.RecheckStatus
}

// ending returns the first reason to roll back, or the zero value. In order of precedence: changes to
// the Rollout or workload, an abort or failed gate, a new template, and failures of canary pods.
func (d *draft) ending() ending {
	t, st := &d.in.Target, d.st
	// Revision names also depend on ReplicaSets, so a change within one generation needs live reads.
	known := t.Generation <= st.Workload.ObservedGeneration
	switch refused, superseded := d.refusal(), d.superseded(known); {
	case d.deleting:
		return ending{cause: v1alpha1.CauseDeleted, message: "the Rollout is being deleted", live: d.available == 0}
	case t.UID == "" && d.stateful && len(d.in.Problems) > 0 && d.in.Problems[0].Reason == v1alpha1.ReasonUnsupported:
		return ending{cause: v1alpha1.CauseTargetGone, message: "the pods stay as they are, because " + d.in.Problems[0].Message}
	case t.UID == "":
		return ending{cause: v1alpha1.CauseTargetGone, message: "the workload does not exist any more", live: true}
	case t.UID != st.Workload.UID:
		return ending{cause: v1alpha1.CauseTargetGone, message: "the workload was deleted and created again", live: true}
	case d.unmanaged && d.stateful && refused.cause == "": // The version has not failed, and may now reach all pods.
		return ending{cause: v1alpha1.CauseTargetGone, message: "the pods stay as they are, because " + d.unmanagedText()}
	case d.unmanaged:
		return ending{cause: v1alpha1.CauseUserAbort, message: d.unmanagedText()}
	case refused.cause != "":
		return refused // Checked first, so that a simultaneous revert does not hide the failure.
	case d.templateKind() == versionStable && !d.wouldResumeIncident():
		return ending{cause: v1alpha1.CauseReverted, message: "the template was reverted to the stable version", live: known}
	case t.Revision != st.Canary.Revision && superseded.cause != "":
		return superseded
	case d.stage == v1alpha1.StageAdopting && (!st.Release.Reversible || d.canary == nil):
		return d.endingOfAdoption() // The checks below apply only to steps.
	}
	if failed := d.failedJob(); failed != "" {
		return ending{cause: v1alpha1.CauseFailed, message: failed, live: true} // The workload may be at zero replicas by now.
	}
	if c := d.crash(); c != nil {
		return ending{cause: v1alpha1.CauseFailed, message: c.text(), live: true} // The caches may show the canary of a former Rollout.
	}
	if f := &st.Release.PodFailures; f.Count >= maxFailures {
		return ending{cause: v1alpha1.CauseFailed, message: fmt.Sprintf("canary pods failed %d times, most recently because %s", f.Count, f.Message)}
	}
	if failed := d.lastPodFailure(); failed != "" {
		return ending{cause: v1alpha1.CauseFailed, message: failed, live: true}
	}
	if lost := d.exposureLost(); lost != "" && st.Record.Lowerings >= maxExposureLosses-1 && d.isOwnLoss() {
		return ending{cause: v1alpha1.CauseFailed, live: true,
			message: fmt.Sprintf("the canary %s %d times, most recently because %s", d.byKind("lost its traffic", "stopped serving"), maxExposureLosses, lost)}
	}
	if d.stage.GoesUp() && d.isLate() && d.overdue() {
		return ending{cause: v1alpha1.CauseDeadlineExceeded, live: true, message: d.overdueText()}
	}
	if d.isUnseenTooLong() {
		return ending{cause: v1alpha1.CauseFailed, live: true, message: "the new version had no samples within the timeout of the analysis, and onMissingData is Rollback"}
	}
	return d.endingOfEdit()
}

// endingOfEdit returns why an edit of the Rollout makes the version start over, if it does.
func (d *draft) endingOfEdit() ending {
	switch {
	case d.mustStartOver():
		return ending{cause: v1alpha1.CauseSuperseded, live: true, message: "spec.traffic has changed, so the version starts over"}
	case d.hasNewStepsAfterSkew():
		return ending{cause: v1alpha1.CauseSuperseded, live: true, message: "the steps have changed, so the version starts over"}
	default:
		return ending{}
	}
}

// endingOfAdoption returns why a revision that the workload has not adopted yet must be released again, if it must.
func (o *observation) endingOfAdoption() ending {
	switch {
	case o.canary == nil:
		return ending{cause: v1alpha1.CauseSuperseded, message: "the canary's ReplicaSet was deleted", live: true}
	case o.st.Record.Bypassed && o.in.Target.Replicas > 0: // Weir itself promotes nothing that lacks its steps.
		return ending{cause: v1alpha1.CauseSuperseded, message: "the rolling update that bypassed the hold has stopped", live: true}
	default:
		return ending{}
	}
}

// refusal returns the ending for an abort, a failed analysis or a rejected gate, if there is one.
func (o *observation) refusal() ending {
	if o.stage == v1alpha1.StageAdopting && !o.st.Release.Reversible {
		return ending{}
	}
	if a := o.approvals.Command(v1alpha1.ActionAbort); a != nil {
		return ending{cause: v1alpha1.CauseUserAbort, command: gate.CommandOf(a),
			message: "aborted by " + a.Spec.Approver.Username + words.Because(words.Plain(a.Spec.Reason))}
	}
	if v := o.verdict; isFail(v) && !o.in.Rollout.Spec.Analysis.Reports() && !o.mayBeOutlier() {
		// With a route, a scale-up from zero that the caches lack would allow a second pod.
		live := v.Lone && o.routed && o.in.Target.Replicas == 0
		return ending{cause: v1alpha1.CauseFailed, message: analysisFailed + v.Message, live: live, recheck: o.recheckOf(v)}
	}
	if a := o.approvals.Rejection(o.st.Release.StepIndex); a != nil && o.stage != v1alpha1.StageAdopting {
		return ending{cause: v1alpha1.CauseFailed, command: gate.CommandOf(a),
			message: fmt.Sprintf("gate %s was rejected by %s%s", a.Spec.Gate, a.Spec.Approver.Username, words.Because(words.Plain(a.Spec.Reason)))}
	}
	if failed := o.failedClassGate(); failed != "" {
		return ending{cause: v1alpha1.CauseFailed, message: failed, live: true}
	}
	return ending{}
}

// isLate reports whether the deadline has passed while the step still lacks pods or exposure.
func (o *observation) isLate() bool {
	deadline := o.st.Release.Deadline
	if deadline == nil || o.in.Now.Before(deadline.Time) || o.hasTooFewReplicas() || o.isBlocked() {
		return false
	}
	return !o.in.Fresh || !o.isApplied() || o.available < o.requiredSize()
}

// overdue reports whether the new revision caused the missed deadline: its requested pods are not
// available. It is false after deadlineGrace, and for pods that a drain or scale-up created recently.
func (o *observation) overdue() bool {
	c := o.canary
	switch {
	case o.in.Now.Sub(o.st.Release.Deadline.Time) > deadlineGrace, !o.finalizer:
		return false
	case !o.in.Fresh:
		return true
	case c == nil || c.Available >= min(c.Size, o.desiredSize()):
		return false
	default:
		return c.Stalled.IsZero() || !o.in.Now.Before(c.Stalled.Add(o.timeout))
	}
}

func (o *observation) overdueText() string {
	text := fmt.Sprintf("%s was not ready within progressDeadline %s, with %d of %s available", o.stepText(), o.timeout, o.available, words.Count(o.desiredSize(), "pod"))
	return text + words.Because(o.canary.orEmpty().Stuck) + "; set spec.progressDeadline if it needs longer"
}

// exposureLost returns why an exposed canary cannot serve (too few pods or no Service), or "".
func (o *observation) exposureLost() string {
	if o.st.Record.Lowered {
		return ""
	}
	serves := o.in.Route.exposes()
	if !o.routed {
		serves = o.st.Release.VerifiedAt != nil && o.st.Record.DesiredWeight > 0 && (!o.stateful || o.desiredSize() > 0)
	}
	if o.switched && o.st.Record.DesiredWeight > 0 {
		serves = serves || slices.ContainsFunc(o.userServices, func(b *Backend) bool { return b.isPinnedTo(o.st.Canary.Revision) })
	}
	// Pods that never stay up for the propagation delay would keep the step waiting forever.
	serves = serves || o.hasLostCanaryPods() && o.isOwnLoss()
	if serves && o.available == 0 && !o.hasTooFewReplicas() && !o.canary.orEmpty().HasSurge {
		return "it has no available pod"
	}
	if serves && o.isCanaryTooSmall() && !o.isCanaryGrowing() {
		return fmt.Sprintf("only %d of its %d pods are available", o.available, o.desiredSize())
	}
	if b := find(o.canaryServices, (*Backend).isMissing); b != nil && o.in.Route.exposes() {
		return "its Service " + b.Name + " is gone"
	}
	return ""
}

// isOwnLoss reports whether a loss of exposure counts against the revision. Drains, preemption, scaling,
// shared outages and deleted Services do not.
func (o *observation) isOwnLoss() bool {
	lacksPods := o.available == 0 || o.isCanaryTooSmall()
	return lacksPods && o.canary.orEmpty().Faltering && !o.isStableWorse()
}

// isStableWorse reports whether most stable pods are unavailable.
func (o *observation) isStableWorse() bool {
	return o.stable != nil && 2*o.stable.Available < o.stable.Size
}

// rollBack enters the RollingBack stage. The steps cannot be resumed afterward.
func (d *decider) rollBack(e ending) {
	// tried is true if a step was ever applied, and met if the status allowed traffic to the canary. An
	// interrupted step has no VerifiedAt, but shows in the routes or in ExposureSeq.
	pastSteps, was := d.stage != v1alpha1.StageProgressing, &d.st.Release
	interrupted := d.st.Record.ExposureSeq > d.st.Record.ReleaseSeq || d.in.Route.exposes()
	tried := pastSteps || was.VerifiedAt != nil || was.StepIndex > 0 || interrupted || was.PodFailures.LastTime != nil || d.stateful && d.updated > 0 ||
		d.available > 0 || d.canary != nil && (d.canary.Faltering || d.canary.Crash != nil)
	met := pastSteps || d.st.Record.DesiredWeight > 0 || d.st.Record.DesiredExtras != ""
	unapproved, fallback := d.isUnapprovedFallback(), d.fallbackAfterEnd(e.cause)
	d.edit().Release.PendingApprovals = gate.AddNames(was.PendingApprovals, d.missingClassApprovals(v1alpha1.FullWeight)...)
	st := d.enter(v1alpha1.StageRollingBack)
	st.Record.Unmet = !met || unapproved
	st.Record.StandIn = fallback
	r := &st.Release
	r.Cause, r.Message, r.Command = e.cause, words.Clip(d.withHandled(e.message), maxMessage), cmp.Or(e.command, r.Command)
	r.VerifiedAt, r.DrainUntil, r.Deadline, r.Recheck = nil, nil, d.deadline, e.recheck
	// An untried revision is rolled out when its Rollout is deleted; see applyDeletionPolicy.
	if isFailure(e.cause) || e.cause == v1alpha1.CauseDeleted && tried {
		r.FailedRevision = st.Canary.Revision
	}
	st.Record.DesiredWeight, st.Record.DesiredExtras = 0, ""
	st.Record.ExposureSeq = st.Record.Seq
	d.recordGeneration()
	d.forgetWeights()
	d.decreased = true
	d.refresh()
	kind, reason := EventWarning, "RollingBack"
	if e.cause == v1alpha1.CauseSuperseded || e.cause == v1alpha1.CauseReverted || e.cause == v1alpha1.CauseDeleted {
		kind = EventNormal
	}
	if d.keepsServing {
		reason = "Stopped"
	}
	d.event(kind, reason, "LowerExposure", d.describeEnd(d.releaseTitle(), d.endedText()).Message)
}

// decrease reduces exposure without ending the release.
func (d *decider) decrease() {
	if !d.interrupt(d.interruption()) {
		return
	}
	d.followEdits()
	d.interrupt(d.prohibition())
	if was := d.st.Record.Propagation; !d.ensureCapped() && was != nil && was.Weights.Value == "" {
		d.forgetWeights() // A former leader has made the first increase.
	}
}

// ensureCapped reports whether the routes are within the limits.
func (d *decider) ensureCapped() bool {
	return d.ensure(goal{routes: routesCapped, why: "the route carries more than is allowed"})
}

// routeProblem returns a problem that keeps Weir from checking the routes, or nil.
func (o *observation) routeProblem() *Problem {
	isOfRoutes := func(p Problem) bool { return p.Reason == v1alpha1.ReasonUnsupported && p.Field == routesField }
	if i := slices.IndexFunc(o.in.Problems, isOfRoutes); i >= 0 {
		return &o.in.Problems[i]
	}
	return nil
}

// stopClock resets the step's clock and fences older writes, because the allowed exposure decreases.
func (d *draft) stopClock() {
	d.resetClock()
	d.st.Record.ExposureSeq = d.st.Record.Seq
	d.st.Release.Deadline = nil
	if !d.hasTooFewReplicas() {
		d.st.Release.Deadline = d.deadline
	}
	d.forgetWeights()
	d.decreased = true
}
