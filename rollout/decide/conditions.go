package decide

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/rollout/gate"
	"github.com/weir-dev/weir/rollout/internal/conditions"
	"github.com/weir-dev/weir/rollout/words"
)

// readyWhen returns the Rollout's setting, or else the controller's default.
func (in *Input) readyWhen() v1alpha1.ReadyWhen {
	return cmp.Or(in.Rollout.Spec.ReadyWhen, in.DefaultReadyWhen)
}

// conditions returns the conditions that every Rollout has.
func (d *description) conditions(r *report) []metav1.Condition {
	r.Message = words.Clip(r.Message, maxCondition)
	list := r.List(d.in.readyWhen())
	if ready := &list[0]; d.health.isDown && ready.Status == metav1.ConditionTrue {
		ready.Status = d.readyInOutage()
	}
	return list
}

// assess derives the state from the stage, the wait and the pods.
func (d *description) assess() report {
	r := d.assessStage()
	d.describeConfig(&r)
	if d.health.isDown {
		d.describeOutage(&r)
	}
	return r
}

// assessStage derives the state from the stage and the wait. The state is NotReady if a user must act.
func (d *description) assessStage() report {
	switch {
	case d.isInherited:
		return d.assessInherited()
	case d.readError != "" && d.waiting.Reason != WaitWrite:
		return d.assessUnread()
	case slices.ContainsFunc(d.in.Problems, isKnownProblem) && d.stage != v1alpha1.StageRollingBack:
		return d.assessProblem()
	case d.next.Revision != "" && d.waiting.Reason != WaitWrite:
		return d.assessNext()
	case d.stage == v1alpha1.StageAborted:
		return d.assessAborted()
	case d.stage == v1alpha1.StageIdle:
		return d.assessIdle()
	}
	s := d.describeRelease()
	if s.Reason = d.state(); s.Reason == v1alpha1.ReasonServiceDown && !d.health.isDown {
		s.lead("No stable pod is available")
	}
	s.NotReady = s.Reason == v1alpha1.ReasonServiceDown || d.waitsFor(WaitStable, WaitRejected) ||
		d.stage == v1alpha1.StageRollingBack && d.waiting.Reason == WaitWrite
	// Only a rollback continues in spite of a problem.
	if d.in.Target.Label == v1alpha1.RolloutOff {
		s.ReleasedReason = v1alpha1.ReasonNotManaged
	} else if p := d.routeProblem(); p != nil {
		s.ReleasedReason = p.Reason
	}
	return s
}

// assessInherited repeats the recorded state.
func (d *description) assessInherited() report {
	ready, w := conditionOf(d.old, v1alpha1.ConditionReady), &d.old.Wait
	s := report{State: recordedFailure(d.old), summary: w.Summary, details: []string{w.Detail}, remedy: w.Remedy}
	s.Reason, s.Message = ready.Reason, ready.Message
	return s
}

// recordedFailure returns a state in which Ready and Released are false if they are in st.
func recordedFailure(st *v1alpha1.RolloutStatus) (s conditions.State) {
	s.NotReady = conditionOf(st, v1alpha1.ConditionReady).Status == metav1.ConditionFalse
	if conditionOf(st, v1alpha1.ConditionReleased).Status == metav1.ConditionFalse {
		s.Progress = conditions.Failed
	}
	return s
}

// assessAborted derives the state after a rollback. Stalled would fail the apply that brings the fix.
func (d *description) assessAborted() report {
	s := d.describeRollback()
	s.note(d.keptText())
	if s.NotReady, s.Reason = true, v1alpha1.ReasonRolledBack; d.waitState() == v1alpha1.ReasonHeld && d.waiting.Reason != WaitProblem {
		s.Reason = v1alpha1.ReasonHeld
		s.offer("Waiting for " + d.waitText())
		d.describeWait(&s)
		d.describeFault(&s)
	}
	// The stage briefly outlasts the failed template, and the next template has not failed.
	if t := &d.in.Target; t.UID == "" || t.Revision == d.st.Release.FailedRevision {
		s.Progress = conditions.Failed
	}
	if d.keepsServing {
		s.Reason = v1alpha1.ReasonHeld
	} else if s.Reason != v1alpha1.ReasonHeld && d.st.Release.Recheck.Outage != "" {
		s.NotReady, s.Reason = false, v1alpha1.ReasonHeld
	}
	return s
}

func (d *description) assessIdle() report {
	if d.waiting.Reason == WaitNothing {
		return d.assessStable()
	}
	s := report{State: conditions.State{Reason: d.waitState(), Message: "Waiting for " + d.waiting.Message}}
	switch d.describeWait(&s); d.waiting.Reason {
	case WaitHoldBypassed:
		s.Message = s.summary
	case WaitPaused:
		s.Message = "A new template waits for " + d.waiting.Message
	case WaitStable:
		s.NotReady = true
	case WaitFirst:
	default:
		if s.Reason == v1alpha1.ReasonReleasing && d.st.Release.Cause != "" && d.in.Target.Revision == d.st.Stable.Revision {
			s.Reason = v1alpha1.ReasonRollingBack
		}
	}
	d.describeFault(&s)
	return s
}

// assessStable derives the state of a workload with the stable template. It is Stable only once the hold is
// in place, because clients that wait for it rely on the hold.
func (d *description) assessStable() report {
	s := report{State: conditions.State{Reason: v1alpha1.ReasonReleasing, NotReady: d.st.Stable.FailedBefore}}
	switch t := &d.in.Target; {
	case !d.isLabeled():
		s.summary = "The workload is being labelled, so that its new templates are held"
	case t.Hold == v1alpha1.HoldPaused && !d.held:
		s.summary = "The workload is being paused, so that its new templates are held"
	case isRepairing(d.st):
		s.Reason, s.summary = v1alpha1.ReasonRollingBack, "Weir replaces the pods that may have started with the configuration of the reverted version"
	case d.st.Stable.FailedBefore:
		s = d.describeKnownBad()
		s.NotReady, s.Progress, s.Reason = true, conditions.Failed, v1alpha1.ReasonKnownBad
		return s
	default:
		s.Progress, s.Reason, s.summary = conditions.Current, v1alpha1.ReasonStable, d.title(d.st.Stable.Revision)+" is stable"
	}
	s.Message = s.summary
	if s.note(d.keptText()); d.isStalled() {
		s.Reason = v1alpha1.ReasonHeld
		d.describeFault(&s)
	}
	return s
}

// assessProblem derives the state for a problem. Only an invalid spec is Stalled, because its fix
// changes the generation. If the fix is in another object, clients could not tell that Stalled is stale.
func (d *description) assessProblem() report {
	first := find(d.in.Problems, isKnownProblem)
	s := report{State: conditions.State{Progress: conditions.Failed, NotReady: true, Reason: first.Reason, Message: words.Clip(first.Message, 1024)}}
	s.leadWithCause("Weir cannot release", s.Message)
	d.describeHeldVersion(&s, &first)
	switch {
	case len(v1alpha1.ValidateSpec(&d.in.Rollout.Spec)) > 0:
		s.Stalled = true
	case first.Reason == v1alpha1.ReasonHeld:
		s.Progress = conditions.InProgress
	case d.in.Target.Label == v1alpha1.RolloutOff:
		// The user has opted out, and may be in a hurry to apply a fix.
		s.NotReady, s.ReleasedReason = false, v1alpha1.ReasonNotManaged
	}
	return s
}

// waitState returns the state that the wait and its age lead to.
func (d *description) waitState() string {
	return conditions.StateOf(d.stage, new(d.timedWait()), d.in.Now)
}

// state returns the condition reason of a running release.
func (d *description) state() string {
	switch state := d.waitState(); {
	case d.stage.GoesUp() && d.down && !d.fallback().isActive() && !d.mayBeFallback() && !d.awaitsStart() && !d.health.isStarting() &&
		(d.st.Record.DesiredWeight < v1alpha1.FullWeight || d.isWithheld()):
		return v1alpha1.ReasonServiceDown
	case state != v1alpha1.ReasonRollingBack || !d.keepsServing:
		return state
	case d.st.Release.Cause == v1alpha1.CauseSuperseded:
		return v1alpha1.ReasonReleasing // The next release follows, and no pod is rolled back.
	default:
		return v1alpha1.ReasonHeld
	}
}

// setConditions writes the conditions and status.wait.
func (d display) setConditions() {
	r := d.assess()
	d.st.Wait = d.waitStatus(&r)
	next := d.conditions(&r)
	if degraded := d.degradedCondition(); degraded.Type != "" {
		next = append(next, degraded)
	}
	next = append(next, d.in.Fleet.Conditions...)
	conditions.Date(d.old.Conditions, next, d.in.Rollout.Generation, *gate.Second(d.in.Now))
	d.st.Conditions = next
}

func conditionOf(status *v1alpha1.RolloutStatus, kind string) metav1.Condition {
	return conditions.Find(status.Conditions, kind)
}

// stateOf returns the recorded state.
func stateOf(status *v1alpha1.RolloutStatus) string {
	return conditionOf(status, v1alpha1.ConditionReady).Reason
}

// hasNewConditions reports whether the conditions differ from the recorded ones.
func (d *description) hasNewConditions() bool {
	ready, next := conditionOf(d.old, v1alpha1.ConditionReady), d.conditions(new(d.assess()))
	switch {
	case ready.Reason != next[0].Reason || conditions.HasTransition(d.old.Conditions, next):
		return true
	case d.stableFailure() != "" && conditionOf(d.old, v1alpha1.ConditionDegraded).Status != d.degradedCondition().Status:
		return true
	case d.stage.GoesUp() && len(d.in.Problems) == 0 && d.waiting.Reason != WaitWrite:
		return false // A new message alone does not justify a status update.
	case d.st.Release.Watch.StartTime != nil && conditionOf(d.old, v1alpha1.ConditionDegraded).Status != d.degradedCondition().Status:
		return true
	}
	return ready.Message != next[0].Message
}

// hasOutdatedResult reports whether the conditions still show the result of an earlier template. Unless
// readyWhen is Promoted, that justifies a status update only after a long wait.
func (d *description) hasOutdatedResult() bool {
	return d.in.readyWhen() == v1alpha1.ReadyWhenPromoted && d.in.Target.Revision != d.st.Stable.Revision &&
		conditions.HasTransition(d.old.Conditions, d.conditions(new(d.assess())))
}

// waitingFor returns status.waitingFor. To save status updates, it omits numbers that keep changing, and
// shows the many short waits of a handover as one.
func (d *description) waitingFor() string {
	switch r := d.waiting.Reason; {
	case d.stage == v1alpha1.StageAdopting && (r == WaitHandOver || r == WaitWorkload):
		return "the workload to take over the canary's pods"
	case r == WaitPods && d.waiting.Cause == "":
		return "canary pods to be available"
	case r == WaitShare:
		return "the measured share of traffic to match the weight"
	case r == WaitNothing, r == WaitRevert, r == WaitDeletion, r == WaitProblem, r == WaitHoldBypassed, r == WaitLiveRead, r == WaitNewerRead:
		return ""
	default:
		return words.Clip(d.waiting.Message, 128)
	}
}

// waitText is like waitingFor, but has room for causes and commands.
func (d *description) waitText() string {
	if text := d.waitingFor(); text != "" && text != words.Clip(d.waiting.Message, 128) {
		return text
	}
	return words.Clip(d.waiting.Message, words.MaxNote)
}

// isWaitShown reports whether the message of a release names its wait. That of a rollback omits short ones.
func (d *description) isWaitShown() bool {
	return d.waitingFor() != "" &&
		(d.stage != v1alpha1.StageRollingBack || d.waiting.Reason == WaitPropagation || d.waitState() == v1alpha1.ReasonHeld || d.waiting.Reason == WaitWorkload && d.hasReplacedPods())
}

// describeRelease describes a release that is under way.
func (d *description) describeRelease() report {
	r := d.describeStage()
	if d.isWaitShown() {
		r.Message += "; waiting for " + d.waitText()
	}
	if d.stage == v1alpha1.StageRollingBack {
		if d.waitState() == v1alpha1.ReasonHeld {
			d.describeWait(&r)
		} else if d.isWaitShown() {
			r.explain("Waiting for " + d.waitText())
		}
		if p := d.routeProblem(); p != nil {
			r.note(words.Clip(p.Message, words.MaxNote/2))
		}
	} else {
		if at := d.st.Analysis.EstimatedTime; at != nil && d.waiting.Reason == WaitAnalysis {
			r.Message += " until about " + words.Clock(at.Round(time.Minute))
		}
		d.describeWait(&r)
		if d.stage.GoesUp() && d.lastPodCause(&d.health.last) != "" && !d.canary.Stalled.IsZero() {
			r.explain("Unless a pod starts, Weir rolls the release back by itself within about a minute")
		}
		if r.note(d.troubleText()); d.down {
			text, advice := d.outageText()
			r.note(text)
			r.Message += advice
		}
		if failed := d.st.Release.ReportedFailure; failed != "" {
			r.note("the analysis would have rolled it back, but is in Report mode: " + failed)
		}
	}
	r.Message += d.queuedNote()
	d.describeHarm(&r)
	d.describeRoutes(&r)
	d.describeUnconfirmedRollback(&r)
	d.describeFault(&r)
	d.describePolicy(&r)
	d.describeStableFailure(&r)
	return r
}

// describeStage says how far a release has come.
func (d *description) describeStage() (r report) {
	switch d.stage {
	case v1alpha1.StageProgressing:
		where := "is at"
		if d.st.Release.VerifiedAt == nil && d.isBlockedByCluster() {
			where = "has not reached"
		}
		r.Message = fmt.Sprintf("%s %s %s with %s", d.releaseTitle(), where, d.stepText(), d.exposureText())
		if d.switched || d.sharedCallers || d.st.Record.DesiredExtras != "" || d.stateful && d.updated > d.askedSize() { // The weight does not say it all.
			r.explain("The step runs with " + d.exposureText())
		}
		if len(d.gates) > 0 && d.gates[0].Type == v1alpha1.GateHold && d.gates[0].State != v1alpha1.GatePassed {
			if why := d.terms().Ungated; why != "" {
				r.note(why + ", so it soaks for " + words.Span(gate.ImpliedHold))
			}
		}
	case v1alpha1.StagePromoting:
		if r.Message = d.releaseTitle() + " is being promoted"; d.rolls {
			r.Message += " by the workload's rolling update"
		}
	case v1alpha1.StageAdopting:
		if r.Message = "The workload is adopting the pods of " + d.name(d.st.Canary.Revision); d.st.Release.Reversible {
			r.Message = d.releaseTitle() + " is being promoted"
		}
	default:
		return d.describeEnd(d.releaseTitle(), d.endedText())
	}
	return r
}

// reference returns the Rollout as a command-line argument.
func (o *observation) reference() string {
	return words.Reference(o.in.Rollout.Namespace, o.in.Rollout.Name)
}

func (d *description) promoteText() string {
	text := words.Command("promote", d.reference()) + " skips the remaining steps and their approvals"
	if d.waitsFor(WaitFrozen, WaitPredecessor) {
		return text + ", but not this wait"
	}
	if blocker := d.promotionBlocker(); blocker != "" {
		text += ", but waits for " + blocker
	}
	return text
}

func (o *observation) stepText() string {
	switch o.stage {
	case v1alpha1.StagePromoting:
		return "the promotion"
	case v1alpha1.StageAdopting:
		return "the handover"
	default:
	}
	text := "step " + o.plan.position(o.st.Release.StepIndex)
	if name := o.st.Release.StepName; name != "" {
		text += " (" + name + ")"
	}
	return text
}

func (o *observation) exposureText() string {
	if o.switched {
		return o.switchedText()
	}
	if o.inPlace {
		text := fmt.Sprintf("%d of %s", o.desiredSize(), words.Count(o.in.Target.Replicas, "pod"))
		if asked := o.askedSize(); o.updated > asked && !o.rolls {
			text += fmt.Sprintf(", although the step asks for %d", asked)
		}
		return text
	}
	if !o.routed {
		return fmt.Sprintf("%s beside %d", words.Count(o.desiredSize(), "pod"), o.in.Target.Replicas)
	}
	weight := AllowedWeight(o.st)
	share := o.effectiveWeight(weight, o.desiredSize())
	text := v1alpha1.FormatWeight(share) + " of the traffic"
	if share != weight {
		text += " (a weight of " + v1alpha1.FormatWeight(weight) + " plus its share of the pods, because otherCallers is Shared)"
	}
	if r := &o.st.Record; r.Lowered || r.DesiredExtras == "" || r.DesiredExtras != o.step().rules.ID() {
		return text
	}
	e := o.step().rules
	if e.Mirror != nil {
		text += fmt.Sprintf(" and copies of %d%% of the requests", e.Mirror.Weight)
	}
	if len(e.Matches) > 0 {
		text += " and all requests that match"
	}
	if e.Fault != nil {
		text += fmt.Sprintf(", %d%% of them with a fault", e.Fault.Weight)
	}
	return text
}

// troubleText says why stable cannot start pods, or is empty.
func (o *observation) troubleText() string {
	if o.st.Stable.Trouble == "" {
		return ""
	}
	return "stable cannot start pods: " + o.st.Stable.Trouble
}
