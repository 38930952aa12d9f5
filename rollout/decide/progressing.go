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

// planProgressing runs the steps, and then brings the canary to full size and full weight.
func (d *decider) planProgressing() {
	if d.handedOver {
		d.followBypass()
		return
	}
	d.recordExpedite(d.approvals.Command(v1alpha1.ActionExpedite))
	if d.isRolling() {
		d.strategy.promote()
		return
	}
	if d.undoRejected(); d.needLive || d.isSharingReplicas() && !d.strategy.hold(holdAtStep) {
		return
	}
	if d.isSuspended() {
		d.awaitResume()
		return
	}
	if d.fallback() != fallbackNone {
		d.updateFallback()
		d.interrupt(d.prohibition()) // The guard has spared a fallback.
	}
	if !d.ensurePrepared() {
		return
	}
	if a := d.approvals.Command(v1alpha1.ActionPromote); a != nil && d.mayPromote() && d.stage == v1alpha1.StageProgressing {
		if d.promotionBlocker() == "" {
			d.startPromotion("promoted by "+a.Spec.Approver.Username, gate.CommandOf(a))
			return
		}
		d.isPromotionDue = !d.needsClassApproval(v1alpha1.FullWeight)
	}
	d.runSteps()
}

// runSteps runs one step after the other, until one has to wait.
func (d *decider) runSteps() {
	for d.stage.GoesUp() && !d.isRolling() {
		switch {
		case d.isWithheld():
			d.awaitWithheld()
			return
		case d.maySkipStep():
			d.advance()
			continue
		case d.isStopped():
			d.awaitStopped()
			return
		case !d.isApplied():
			d.reapply()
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
	if d.awaitGates() && !d.deferred && d.awaitPolicy() {
		if d.isRelocated {
			d.wake(d.in.Now.Add(time.Second))
			return d.await(WaitNewerRead, "the edit of the steps to be recorded")
		}
		return d.awaitVerdictOnPods() && d.ensurePods() && d.ensureFenced()
	}
	if d.stage.GoesUp() { // Otherwise a gate has failed, and the rollback comes first.
		if d.deferred {
			d.awaitSecondPod()
		}
		d.followReplicas()
		d.takeOtherCallers()
		d.startJobs() // Last, because a refused Job ends the reconcile.
	}
	return false
}

// stopDeadline keeps the deadline from running during a wait that the revision is not to blame for.
func (d *draft) stopDeadline() {
	if d.st.Release.Deadline != nil {
		d.edit().Release.Deadline = nil
	}
}

// followBypass enters Adopting because the hold was bypassed, and Weir cannot stop that rollout.
func (d *decider) followBypass() {
	if !d.ensureLive() || !d.strategy.discard(discardRevived) {
		return
	}
	d.edit().Record.Bypassed = d.stage == v1alpha1.StageProgressing || d.freeze() != nil
	d.enterAtFullWeight(v1alpha1.StageAdopting)
	d.event(EventWarning, "HoldBypassed", "Follow",
		"The hold was removed, so the release is over: the workload is rolling out the new template without Weir")
}

// reapply applies an exposure that has changed or was lost. The step's clock runs again afterward.
func (d *decider) reapply() {
	if !d.recordLostExposure() {
		return
	}
	d.ensureDeadline()
	if d.stage.GoesUp() {
		d.expose()
	}
}

// recordLostExposure stops the step's clock. It returns false if it needs live reads.
func (d *decider) recordLostExposure() bool {
	if d.isRewritten() {
		if !d.ensureLive() { // The cached route may predate the increase.
			return false
		}
		d.recordRewrite()
	} else if d.st.Release.VerifiedAt != nil {
		d.resetClock()
		if d.isRejected() {
			d.st.Record.ExposureSeq = d.st.Record.Seq // Keeps isIncreaseRejected from blaming Weir's write.
		}
	}
	return true
}

// resetClock resets the step's clock and gates. It keeps approvals, passed smoke tests and a hold for harm.
func (d *draft) resetClock() {
	st := d.edit()
	st.Release.VerifiedAt, st.Release.ExposedSeconds = nil, 0
	st.Release.Gates = filter(st.Release.Gates, func(g v1alpha1.GateStatus) bool {
		return g.Type == v1alpha1.GateApproval || g.Type == v1alpha1.GateJob && g.State == v1alpha1.GatePassed || gate.WasHarm(g)
	})
}

// exposedSeconds returns the soak time to carry over a scale to zero, so that a workload that runs only
// briefly can still finish a step. A step with an analysis carries nothing over.
func (o *observation) exposedSeconds() int64 {
	r := &o.st.Release
	if r.VerifiedAt == nil {
		return r.ExposedSeconds
	}
	if o.canary == nil || o.terms().Require != "" || !o.isApplied() {
		return 0
	}
	return int64(o.in.Now.Sub(r.VerifiedAt.Time).Seconds())
}

// ensureDeadline runs the deadline only while the release waits for pods or the data plane.
func (d *draft) ensureDeadline() {
	if !d.stage.GoesUp() {
		return
	}

	cannotStart := d.hasTooFewReplicas() || d.obstacle() != "" || d.awaitsStart()
	lacksOnlyRoutes := d.isRejected() && d.available >= d.desiredSize()
	if cannotStart || lacksOnlyRoutes || d.isBanned() {
		d.stopDeadline()
	} else if d.st.Release.Deadline == nil {
		d.edit().Release.Deadline = d.deadline
	}
}

// startClock records that the step's exposure is verified, unless its clock runs already.
func (d *draft) startClock() {
	if d.st.Release.VerifiedAt == nil {
		r := &d.edit().Release
		r.VerifiedAt, r.Deadline = micro(d.in.Now.Add(-time.Duration(r.ExposedSeconds)*time.Second)), nil
		if len(r.Accepted) > 0 && r.ResumedAt == nil {
			r.ResumedAt = r.VerifiedAt
		}
	}
}

// awaitGates evaluates the step's gates, starts its clock if needed, and reports whether all have passed.
func (d *decider) awaitGates() bool {
	terms := d.terms()
	if terms.UsesAnalysis() && d.awaitOutage() {
		terms = terms.WithoutAnalysis()
		if terms.ReliesOnAnalysis {
			terms.Hold, terms.Ungated = gate.ImpliedHold, "the analysis has no stable pod to compare with"
		}
	}
	if d.st.Release.VerifiedAt == nil {
		needsPerson := !d.approvals.HaveAll(terms.Approvals, d.st.Release.Gates) || d.harm() != nil
		if !terms.NeedsClock() && !needsPerson {
			return !d.inPlace || d.awaitExposed() // The next step takes more stable pods.
		}
		if !d.awaitExposed() {
			return false
		}
		d.startClock()
	}
	standing := d.gateStep(terms).Evaluate()
	d.gates = standing.Gates
	d.wake(standing.LookAgain)
	var wait *gate.Gate
	for i := range d.gates {
		switch g := &d.gates[i]; {
		case g.State == v1alpha1.GatePassed:
		case g.State == v1alpha1.GateFailed && (wait == nil || g.Type == v1alpha1.GateJob):
			if !d.in.Fresh {
				return d.awaitLiveRead() // The caches may lack an Approval, or an interruption of the step.
			}
			d.rollBack(ending{cause: v1alpha1.CauseFailed, message: g.Message})
			return false
		case wait == nil || g.Wait.Reason == gate.WaitJobBarred: // A barred Job needs a user's attention.
			wait = g
		}
	}
	if wait == nil {
		return true
	}
	if wait.Wait.Reason == gate.WaitShare && d.in.Measured.Failed {
		wait.Wait.Reason = gate.WaitMissingData
	}
	return d.awaitGate(wait)
}

// gateStep returns the input for the gates of the current step.
func (o *observation) gateStep(terms gate.Terms) *gate.Step {
	step := &gate.Step{
		Terms: terms, Now: o.in.Now, Recorded: o.st.Release.Gates, Verdict: o.stepVerdict(),
		Rollout: o.reference(), Namespace: o.in.Rollout.Namespace, Approvals: o.approvals, Jobs: o.jobsOf(terms.Jobs),
	}
	since := o.st.Release.VerifiedAt
	if since == nil {
		return step
	}
	step.Since = since.Time
	if m := o.in.Measured; m != nil {
		step.ShareOff = o.shareOff(m)
		step.Unmet = step.ShareOff != "" && m.Canary == 0 && !m.Failed
	}
	return step
}

// followReplicas scales the canary with the workload while the step waits for a gate, so that canary pods are
// not overloaded. No deadline runs, because the exposure is already verified.
func (d *decider) followReplicas() {
	switch c, size := d.canary, d.desiredSize(); {
	case c == nil:
	case c.Size < size && c.Stamp >= d.st.Record.TermSeq:
		d.strategy.size(size, "the step needs more pods")
	case c.Size < size:
		d.ensure(goal{canaryToken: d.st.Record.TermSeq, wait: d.waiting}) // The gate stays on show.
	case c.Size > size && !d.keepsUnmeasuredPods():
		d.ensureSize(routesKept)
	}
}

// nextStep returns the step and the weight that follow the current gates. After the last step, the index is
// out of range.
func (o *observation) nextStep() (index, weight int32) {
	now, n, allowed := o.step(), o.in.Target.Replicas, &o.st.Record
	index, weight = o.st.Release.StepIndex, now.exposure(n, o.sharing)
	if weight > allowed.DesiredWeight && o.grows(now, weight) || now.rules.ID() != "" && now.rules.ID() != allowed.DesiredExtras {
		return index, weight // An edited step is repeated with its new exposure.
	}

	index = o.nextStop(index + 1)

	return index, max(o.plan.at(index).exposure(n, o.sharing), allowed.DesiredWeight)
}

// advance leaves the step, whose gates have passed.
func (d *decider) advance() {
	if g := gate.Analysis(d.gates); g.IsUnproven() {
		d.edit().Release.UnprovenSteps++
		d.event(EventNormal, "Unproven", "RaiseExposure", fmt.Sprintf("Release %d: %s %s", d.st.Release.Number, d.stepText(), g.Message))
	}
	d.gates = nil
	d.passApprovals()
	// Drop a pending scale-down, because the next step relies on the current pods.
	d.effects = slices.DeleteFunc(d.effects, func(e Effect) bool { return e.shrinksCanary() })
	index, weight := d.nextStep()
	if index >= d.plan.count() {
		d.finishSteps()
		return
	}
	if index == d.st.Release.StepIndex {
		d.recordPassed(d.asPassedAtWeight(d.step()))
	} else {
		d.recordPassed(d.asPassed(d.step()))
	}
	now := d.plan.at(index)
	st, rules := d.edit(), now.rules.ID()
	if d.grows(now, weight) || rules != st.Record.DesiredExtras {
		st.Record.ExposureSeq, st.Record.DesiredExtras = st.Record.Seq, rules
	}
	st.Record.DesiredWeight = weight
	st.Record.Rewrites = v1alpha1.Rewrites{}
	d.recordSteps()
	st.Release.StepIndex, st.Release.StepName = index, now.name
	st.Release.VerifiedAt, st.Release.ExposedSeconds, st.Release.Gates, st.Release.Deadline = nil, 0, d.recordedClassGates(), d.deadline
	d.recordGeneration()
	note := fmt.Sprintf("Release %d advances to %s with %s", d.st.Release.Number, d.stepText(), d.exposureText())
	if s := d.shortcut(); s != shortcutNone {
		note += ", because " + s.String()
	}
	d.event(EventNormal, "StepStarted", "RaiseExposure", note)
}

// grows reports whether a step changes the exposure. Without spec.traffic, only the pod count matters.
func (o *observation) grows(s step, weight int32) bool {
	if o.shielded {
		return weight != o.st.Record.DesiredWeight
	}
	n := o.in.Target.Replicas
	return s.size(weight, n, o.sharing) != o.step().size(o.st.Record.DesiredWeight, n, o.sharing)
}

// finishSteps enters Promoting, or Adopting if the canary already has full size and weight.
func (d *draft) finishSteps() {
	full := d.canary != nil && d.canary.Size == d.in.Target.Replicas && !d.isSharingReplicas()
	hasAllTraffic := !d.shielded || d.st.Record.DesiredWeight == v1alpha1.FullWeight
	isInUse := d.beforeAdoption() == nil || d.hasCome(d.allPodsAt(d.st.Canary.Revision))
	isSettled := d.observed && d.unfinished == "" && isInUse
	if full && hasAllTraffic && isSettled && !d.wouldResumeIncident() {
		d.event(EventNormal, "Promoting", "HandOver", d.releaseTitle()+" has passed its last step")
		d.enterAtFullWeight(v1alpha1.StageAdopting)
		return
	}

	why := "its last step has passed"
	if s := d.shortcut(); s != shortcutNone {
		why = s.String()
	}
	d.startPromotion(why, v1alpha1.CommandStatus{})
}

func (d *draft) startPromotion(why string, command v1alpha1.CommandStatus) {
	d.enterAtFullWeight(v1alpha1.StagePromoting)
	d.st.Release.Command = cmp.Or(command, d.st.Release.Command)
	d.event(EventNormal, "Promoting", "RaiseExposure", d.releaseTitle()+" is being promoted: "+why)
}

// enterAtFullWeight enters a stage in which the canary may have all traffic.
func (d *draft) enterAtFullWeight(stage v1alpha1.Stage) {
	d.passClassGates(v1alpha1.FullWeight)
	d.skipApprovals()
	st := d.enter(stage)
	st.Release.Cause, st.Release.Message = "", ""
	st.Exposure.RejectedGeneration = 0 // A promotion writes different rules, so try again.
	if d.rolls {
		st.Exposure.Rejection = "" // The promotion restores the routes.
	}
	if stage == v1alpha1.StageAdopting {
		st.Record.StandIn, st.Release.StableDownSince = "", nil // The canary serves all traffic from now on.
		st.Release.Reversible = d.delay > 0 && !d.takesPlaces() && !d.handedOver
	}
	st.Release.VerifiedAt, st.Release.DrainUntil, st.Release.PassedSteps = nil, nil, nil
	st.Release.Gates = gate.OverruledHarm(st.Release.Gates) // The analysis still reads the time of the hold.
	st.Release.Deadline = d.deadline
	if st.Record.DesiredWeight != v1alpha1.FullWeight || st.Record.DesiredExtras != "" {
		st.Record.DesiredWeight, st.Record.DesiredExtras = v1alpha1.FullWeight, ""
		st.Record.ExposureSeq = st.Record.Seq
	}
	d.recordGeneration()
}

// adoptWhenFull enters Adopting once the canary is at full size and the workload's generation is observed.
func (d *decider) adoptWhenFull() {
	if !d.ensurePods() {
		return
	}

	switch {
	case d.wouldResumeIncident():
		d.awaitOwnTemplate()
	case !d.observed, d.unfinished != "":
		d.await(WaitWorkload, cmp.Or(d.unfinished, awaitsObservation))
	default:
		if d.ensureFenced() && d.ensure(goal{followed: d.beforeAdoption()}) {
			d.enterAtFullWeight(v1alpha1.StageAdopting)
		}
	}
}

func (d *decider) awaitObserved() bool { return d.observed || d.await(WaitWorkload, awaitsObservation) }

const awaitsObservation = "the workload's controller to see its newest generation"

// reportFailure records, once per release, that an analysis in Report mode has failed.
func (d *draft) reportFailure() {
	v := d.verdict
	if !isFail(v) || !d.st.Release.IsAbortable() || d.st.Release.ReportedFailure != "" {
		return
	}
	st := d.edit()
	st.Release.ReportedFailure = words.Clip(cmp.Or(v.Message, v.Reason, string(v.Value)), 1024)
	d.event(EventWarning, "WouldRollBack", "Report", fmt.Sprintf("The analysis would have rolled back release %d of %s, but is in Report mode%s",
		st.Release.Number, d.name(st.Canary.Revision), withComparison(d.comparison(), st.Release.ReportedFailure)))
}
