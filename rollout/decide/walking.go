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

// planWalking walks the steps, and then brings the canary to all pods and all of the traffic.
func (d *decider) planWalking() {
	if d.handedOver {
		d.followBypass()
		return
	}
	if d.undoRejected(); d.needLive {
		return
	}
	if d.in.Rollout.Spec.Paused || len(d.in.Problems) > 0 {
		d.awaitResume()
		return
	}
	if d.fallback() != fallbackNone {
		d.watchStable()
	}
	if !d.ensurePrepared() {
		return
	}
	if a := d.approvals.Command(v1alpha1.ActionPromote); a != nil && d.mayPromote() && d.stage == v1alpha1.StageProgressing {
		d.startPromotion("promoted by "+a.Spec.Approver.Username, gate.CommandOf(a))
		return
	}
	for d.stage.GoesUp() {
		switch {
		case !d.isInForce():
			d.regain()
			return
		case d.stage == v1alpha1.StagePromoting:
			d.adoptWhenFull()
			return
		}
		if !d.runStep() {
			return
		}
		d.advance()
	}
}

// runStep runs a step whose exposure is applied, and reports whether the step is complete.
func (d *decider) runStep() bool {
	if d.switched && !d.ensureSwitched() {
		return false
	}
	if d.routed && d.in.Route.Loose {
		d.restoreSessions()
		return false
	}
	// The step's clock starts only with all pods. Later, missing pods only keep the step from ending.
	if d.st.Release.VerifiedAt == nil && (!d.ensurePods() || !d.awaitPreview() || !d.awaitQuiet()) {
		return false
	}
	if passed := d.passesForOutage() || d.awaitGates(); passed && !d.deferred {
		return d.awaitVerdictOnPods() && d.ensurePods() && d.ensureSealed()
	}
	if d.stage.GoesUp() { // Otherwise a gate has failed, and the rollback comes first.
		if d.deferred {
			d.awaitSecondPod()
		}
		d.keepUp()
		d.startJobs() // Last, because a refused Job ends the reconcile.
	}
	return false
}

// awaitResume keeps a release where it is while it is paused or has a problem.
func (d *decider) awaitResume() {
	// Somebody may turn a Service or make it anew, whatever the release waits for, and stable
	// may have its pods again.
	if d.fallback().isActive() {
		d.watchStable()
	}
	if d.ensurePinned() && d.switched && d.awaitSeen() && d.canary != nil && AllowedWeight(d.st) > 0 && d.canary.Size > d.desiredSize() {
		d.shrink(d.desiredSize()) // The step was edited to a lower weight, which the pods carry.
	}
	if !d.isAnothers() {
		d.strategy.hold(holdWhileWaiting)
	}
	d.await(WaitPaused, "spec.paused to be false")
	if len(d.in.Problems) > 0 {
		d.await(WaitProblem, d.in.Problems[0].Message)
	}
	if d.st.Release.Deadline != nil {
		d.edit().Release.Deadline = nil // It does not run meanwhile.
	}
}

// followBypass sees that the workload rolls to the canary's template by itself:
// somebody has got round the hold. There is nothing to stop it with, so it is
// followed to its end.
func (d *decider) followBypass() {
	if !d.in.Fresh {
		d.needLive = true
		return
	}
	d.edit().Record.Bypassed = d.stage == v1alpha1.StageProgressing
	d.goToAll(v1alpha1.StageAdopting)
	d.event(EventWarning, "HoldBypassed", "Follow",
		"The hold was removed, so the release is over: the workload is rolling out the new template without Weir")
}

// regain brings the exposure into force, after it was changed or lost. The clock of the step
// stops until it is.
func (d *decider) regain() {
	rewritten := d.isRewritten()
	if rewritten && !d.in.Fresh {
		d.needLive = true // The cache may have the route from before the raise.
		return
	}
	if d.st.Release.VerifiedAt != nil {
		d.forgetClock()
		if d.isRejected() {
			d.st.Record.ExposureSeq = d.st.Record.Seq // So that the rejection is not taken for one of a raise.
		}
	}
	if rewritten {
		d.countRewrite()
	}
	d.ensureDeadline()
	if d.stage.GoesUp() {
		d.expose()
	}
}

// forgetClock forgets the clock of the step and what has passed by it. What people
// have approved stays approved, and a smoke test that has passed need not run again.
func (d *decider) forgetClock() {
	st := d.edit()
	st.Release.VerifiedAt, st.Release.ExposedSeconds = nil, 0
	var kept []v1alpha1.GateStatus
	for _, g := range st.Release.Gates {
		if g.Type == v1alpha1.GateApproval || g.Type == v1alpha1.GateJob && g.State == v1alpha1.GatePassed {
			kept = append(kept, g)
		}
	}
	st.Release.Gates = kept
}

// exposedSeconds is for how long the step has been exposed when the workload is scaled to
// zero. A workload that is awake for less than a hold at a time would else never get a new
// version. An analysis has to see its whole step in one piece.
func (d *decider) exposedSeconds() int64 {
	r := &d.st.Release
	if r.VerifiedAt == nil {
		return r.ExposedSeconds
	}
	if d.canary == nil || d.plan.terms(d.st, d.in.Rollout.Spec.Analysis, d.in.Target.Replicas).Require != "" || !d.isInForce() {
		return 0
	}
	return int64(d.in.Now.Sub(r.VerifiedAt.Time).Seconds())
}

// ensureDeadline sees that the deadline runs while the release waits for pods or
// for the data plane, and only then.
func (d *decider) ensureDeadline() {
	if !d.stage.GoesUp() {
		return
	}
	idle := d.in.Target.Replicas == 0 || d.obstacle() != "" || d.awaitsStart() || d.isRejected() && d.available >= d.desiredSize()
	switch {
	case idle && d.st.Release.Deadline != nil:
		d.edit().Release.Deadline = nil
	case !idle && d.st.Release.Deadline == nil:
		d.edit().Release.Deadline = d.deadline
	}
}

// awaitGates looks at the gates of the step, and starts its clock if there is anything to
// wait for. It is true when every gate has passed.
func (d *decider) awaitGates() bool {
	terms, since := d.plan.terms(d.st, d.in.Rollout.Spec.Analysis, d.in.Target.Replicas), d.st.Release.VerifiedAt
	if since == nil {
		if terms.Hold == 0 && terms.Require == "" && len(terms.Jobs) == 0 && d.approvals.HaveAll(terms.Approvals, d.st.Release.Gates) {
			return true
		}
		since = micro(d.in.Now.Add(-time.Duration(d.st.Release.ExposedSeconds) * time.Second))
		st := d.edit()
		st.Release.VerifiedAt, st.Release.Deadline = since, nil
	}
	step := gate.Step{
		Terms: terms, Now: d.in.Now, Since: since.Time, Recorded: d.st.Release.Gates, Verdict: d.stepVerdict(),
		Rollout: d.reference(), Namespace: d.in.Rollout.Namespace,
		Jobs: d.jobsOf(terms.Jobs), Approvals: d.approvals,
	}
	if m := d.in.Measured; m != nil {
		step.ShareOff = d.shareOff(m)
		step.Unmet = step.ShareOff != "" && m.Canary == 0
	}
	standing := step.Weigh()
	d.gates = standing.Gates
	d.wake(standing.LookAgain)
	var wait *gate.Wait
	for i := range d.gates {
		switch g := &d.gates[i]; {
		case g.State == v1alpha1.GatePassed:
		case g.State == v1alpha1.GateFailed && (wait == nil || g.Type == v1alpha1.GateJob):
			d.rollBack(ending{cause: v1alpha1.CauseFailed, message: g.Message})
			return false
		case wait == nil || g.Wait.Reason == gate.WaitJobBarred: // That one somebody has to mend.
			wait = &g.Wait
		}
	}
	if wait == nil {
		return true
	}
	return d.await(WaitReason(wait.Reason), wait.Message)
}

// keepUp sizes the canary while its step waits for a gate. The workload may be
// scaled meanwhile, and a canary that is left behind gets more of the traffic on
// each of its pods than stable does. No deadline runs for it: the exposure was
// verified, and what the step waits for is the gate.
func (d *decider) keepUp() {
	c := d.canary
	if c == nil || d.stage != v1alpha1.StageProgressing {
		return
	}
	switch size := d.desiredSize(); {
	case c.Size < size && c.Stamp >= d.st.Record.TermSeq:
		d.strategy.size(size, "the step needs more pods")
	case c.Size > size:
		d.shrink(size)
	}
}

// advance leaves the step, whose gates have passed.
func (d *decider) advance() {
	now, n, allowed := d.step(), d.in.Target.Replicas, d.st.Record
	if g := gate.Analysis(d.gates); g.IsUnproven() {
		d.edit().Release.UnprovenSteps++
		d.event(EventNormal, "Unproven", "RaiseExposure", fmt.Sprintf("Release %d: %s %s", d.st.Release.Number, d.stepText(), g.Message))
	}
	d.gates = nil
	d.passApprovals()
	// The next step sizes the canary anew, and counts on the pods that it has now.
	d.effects = slices.DeleteFunc(d.effects, func(e Effect) bool { return e.shrinksCanary() })
	index, weight := d.st.Release.StepIndex, now.exposure(n, d.shielded)
	edited := weight > allowed.DesiredWeight && d.grows(now, weight) || now.extras.ID() != "" && now.extras.ID() != allowed.DesiredExtras
	if !edited { // Else it is the same step that goes on, at what it says by now.
		if index++; index >= d.plan.count() {
			d.finishSteps()
			return
		}
		now = d.plan.at(index)
		weight = max(now.exposure(n, d.shielded), allowed.DesiredWeight)
	}
	st, extras := d.edit(), now.extras.ID()
	if d.grows(now, weight) || extras != allowed.DesiredExtras {
		st.Record.ExposureSeq, st.Record.DesiredExtras = st.Record.Seq, extras
	}
	st.Record.DesiredWeight, st.Record.StepsGeneration = weight, d.in.Rollout.Generation
	st.Release.StepIndex, st.Release.StepName = index, now.name
	st.Release.VerifiedAt, st.Release.ExposedSeconds, st.Release.Gates, st.Release.Deadline = nil, 0, nil, d.deadline
	d.sawTarget()
	d.event(EventNormal, "StepStarted", "RaiseExposure",
		fmt.Sprintf("Release %d advances to %s with %s", d.st.Release.Number, d.stepText(), d.exposureText()))
}

// grows reports whether a step at a weight changes what is exposed: without routes
// steps may come to the same number of pods.
func (d *decider) grows(s step, weight int32) bool {
	if d.shielded {
		return weight != d.st.Record.DesiredWeight
	}
	n := d.in.Target.Replicas
	return s.size(weight, n, d.sharing) != d.step().size(d.st.Record.DesiredWeight, n, d.sharing)
}

// finishSteps promotes after the last step; at once to the adoption when
// nothing is left to raise.
func (d *decider) finishSteps() {
	full := d.canary != nil && d.canary.Size == d.in.Target.Replicas
	if full && (!d.shielded || d.st.Record.DesiredWeight == v1alpha1.FullWeight) && d.observed {
		d.event(EventNormal, "Promoting", "HandOver", fmt.Sprintf("Release %d of revision %s has passed its last step", d.st.Release.Number, d.st.Canary.Revision))
		d.goToAll(v1alpha1.StageAdopting)
		return
	}
	d.startPromotion("its last step has passed", v1alpha1.CommandStatus{})
}

// promote leaves the steps behind.
func (d *decider) startPromotion(why string, command v1alpha1.CommandStatus) {
	d.goToAll(v1alpha1.StagePromoting)
	d.st.Release.Command = cmp.Or(command, d.st.Release.Command)
	d.event(EventNormal, "Promoting", "RaiseExposure",
		fmt.Sprintf("Release %d of revision %s is being promoted: %s", d.st.Release.Number, d.st.Canary.Revision, why))
}

// goToAll records a stage in which the canary may have all of the traffic.
func (d *decider) goToAll(stage v1alpha1.Stage) {
	d.skipApprovals()
	st := d.enter(stage)
	st.Release.Cause, st.Release.Message = "", ""
	st.Exposure.RejectedGeneration = 0 // A promotion writes other routes than the step did.
	if stage == v1alpha1.StageAdopting {
		st.Record.StandIn, st.Release.StableDownSince = "", nil // The canary serves everybody from here on.
	}
	st.Release.VerifiedAt, st.Release.DrainUntil, st.Release.Gates = nil, nil, nil
	st.Release.Deadline = d.deadline
	if st.Record.DesiredWeight != v1alpha1.FullWeight || st.Record.DesiredExtras != "" {
		st.Record.DesiredWeight, st.Record.DesiredExtras = v1alpha1.FullWeight, ""
		st.Record.ExposureSeq = st.Record.Seq
	}
	d.sawTarget()
}

// adoptWhenFull goes on to the adoption once all of the canary's pods are there
// and the workload's controller has seen its newest generation.
func (d *decider) adoptWhenFull() {
	if !d.ensurePods() {
		return
	}
	if !d.observed {
		d.await(WaitWorkload, awaitsObservation)
	} else if d.ensureSealed() {
		d.goToAll(v1alpha1.StageAdopting)
	}
}

// awaitsObservation is the wait for the Deployment controller.
const awaitsObservation = "the workload's controller to see its newest generation"

// stepVerdict is the verdict on the current step, nil while there is none.
func (d *decider) stepVerdict() *gate.Verdict {
	v, since := d.verdict, d.st.Release.VerifiedAt
	if v == nil || since == nil || !v.StepStart.Equal(since.Time) {
		return nil
	}
	return v
}

// reportFailure records that an analysis which only reports would have rolled the release
// back. That is said once a release, however often the verdict changes.
func (d *decider) reportFailure() {
	v := d.verdict
	if v == nil || v.Value != v1alpha1.VerdictFail || !d.stage.GoesUp() || d.st.Release.ReportedFailure != "" {
		return
	}
	st := d.edit()
	st.Release.ReportedFailure = words.Clip(cmp.Or(v.Message, v.Reason, string(v.Value)), 1024)
	d.event(EventWarning, "WouldRollBack", "Report", fmt.Sprintf("The analysis would have rolled back release %d of revision %s, but is in Report mode: %s",
		st.Release.Number, st.Canary.Revision, st.Release.ReportedFailure))
}
