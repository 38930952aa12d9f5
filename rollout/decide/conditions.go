package decide

import (
	"cmp"
	"fmt"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/rollout/gate"
	"github.com/weir-dev/weir/rollout/internal/conditions"
	"github.com/weir-dev/weir/rollout/words"
)

// maxCondition is how long the message of a condition may be: that of the release, with what
// to do about it.
const maxCondition = maxMessage + 1024

// readyWhen returns the setting of the Rollout, or else that of the controller.
func (d *decider) readyWhen() v1alpha1.ReadyWhen {
	return cmp.Or(d.in.Rollout.Spec.ReadyWhen, d.in.DefaultReadyWhen)
}

// conditions returns the conditions that every Rollout has.
func (d *decider) conditions() []metav1.Condition {
	s := d.assess()
	s.Message = words.Clip(s.Message, maxCondition)
	return s.List(d.readyWhen())
}

// assess derives the state from the stage and the wait. It is NotReady if somebody has to act.
func (d *decider) assess() conditions.State {
	switch {
	case len(d.in.Problems) > 0 && d.stage != v1alpha1.StageRollingBack:
		return d.assessProblem()
	case d.stage == v1alpha1.StageAborted:
		return d.assessAborted()
	case d.stage == v1alpha1.StageIdle:
		return d.assessIdle()
	}
	s := conditions.State{Reason: d.state(), Message: d.releaseText() + d.queuedNote() + d.routeNote() + d.heldNote()}
	s.NotReady = s.Reason == v1alpha1.ReasonServiceDown || d.waiting.Reason == WaitStable || d.waiting.Reason == WaitRejected ||
		d.stage == v1alpha1.StageRollingBack && d.waiting.Reason == WaitWrite
	// Only a rollback continues in spite of a problem.
	if d.in.Target.Label == v1alpha1.RolloutOff {
		s.ReleasedReason = v1alpha1.ReasonNotManaged
	} else if p := d.routeProblem(); p != nil {
		s.ReleasedReason = p.Reason
	}
	return s
}

// assessAborted derives the state after a rollback. It is not Stalled: that would fail the apply
// that brings the fix, before Weir has seen the fix.
func (d *decider) assessAborted() conditions.State {
	s := conditions.State{NotReady: true, Reason: v1alpha1.ReasonRolledBack, Message: d.rolledBackText() + d.keptText()}
	// The stage lasts a moment longer than the failed template. The next one has not failed.
	if t := &d.in.Target; t.UID == "" || t.Revision == d.st.Release.FailedRevision {
		s.Progress = conditions.Failed
	}
	switch {
	case d.isDownAfterRollback():
		s.Reason = v1alpha1.ReasonServiceDown
	case d.st.Release.Recheck.Outage != "":
		s.NotReady, s.Reason = false, v1alpha1.ReasonHeld
	}
	return s
}

// assessIdle derives the state between releases.
func (d *decider) assessIdle() conditions.State {
	s := conditions.State{Reason: v1alpha1.ReasonReleasing, Message: "Waiting for " + d.waiting.Message}
	switch d.waiting.Reason {
	case WaitNothing:
		s.NotReady = d.st.Stable.FailedBefore
		// Stable is said only at rest: whoever waits for it may then rely on the hold, and finds
		// nothing of the last release left.
		switch t := &d.in.Target; {
		case !d.isLabelled():
			s.Message = "The workload is being labelled, so that its new templates are held"
		case t.Hold == v1alpha1.HoldPaused && !d.held:
			s.Message = "The workload is being paused, so that its new templates are held"
		case d.st.Stable.FailedBefore:
			s.Progress, s.Reason, s.Message = conditions.Failed, v1alpha1.ReasonKnownBad, d.knownBadText()
		default:
			s.Progress, s.Reason, s.Message = conditions.Current, v1alpha1.ReasonStable, "Revision "+d.st.Stable.Revision+" is stable"+d.keptText()
		}
	case WaitHoldBypassed:
		s.Message = "The hold was bypassed: the workload is rolling out its template without Weir"
	case WaitPaused:
		s.Reason, s.Message = v1alpha1.ReasonPaused, "A new template waits for "+d.waiting.Message
	case WaitWrite:
		s.Reason, s.Message = v1alpha1.ReasonHeld, s.Message+d.heldNote()
	case WaitFirst:
	default:
		if d.st.Release.Cause != "" && d.in.Target.Revision == d.st.Stable.Revision {
			s.Reason = v1alpha1.ReasonRollingBack
		}
	}
	return s
}

// assessProblem derives the state if Weir cannot do its work. Stalled is for what
// only another spec of this Rollout can mend: that has a new generation, by which everybody
// sees that the condition is of the old one. What another object is to blame for may be
// mended by the same apply that reads the condition.
func (d *decider) assessProblem() conditions.State {
	first := d.in.Problems[0]
	s := conditions.State{Progress: conditions.Failed, NotReady: true, Reason: first.Reason, Message: words.Clip(first.Message, 1024) + d.heldVersionNote(&first)}
	switch {
	case len(v1alpha1.ValidateSpec(&d.in.Rollout.Spec)) > 0:
		s.Stalled = true
	case first.Reason == v1alpha1.ReasonHeld:
		s.Progress = conditions.InProgress
	case d.in.Target.Label == v1alpha1.RolloutOff:
		// Somebody wants it so, and may be in a hurry to apply a fix.
		s.NotReady, s.ReleasedReason = false, v1alpha1.ReasonNotManaged
	}
	return s
}

// state of a release under way, as people read it.
func (d *decider) state() string {
	switch d.stage {
	case v1alpha1.StageRollingBack:
		if d.waiting.Reason == WaitStable || d.waiting.Reason == WaitWrite {
			return v1alpha1.ReasonHeld
		}
		return v1alpha1.ReasonRollingBack
	case v1alpha1.StageAdopting:
		if d.isHeldByCluster() {
			return v1alpha1.ReasonHeld
		}
		return v1alpha1.ReasonPromoting
	default:
	}
	if d.down && !d.fallback().isActive() && !d.mayStandIn() && !d.awaitsStart() && d.st.Record.DesiredWeight < v1alpha1.FullWeight {
		return v1alpha1.ReasonServiceDown
	}
	if d.isHeldByCluster() {
		return v1alpha1.ReasonHeld
	}
	switch d.waiting.Reason {
	case WaitApproval:
		return v1alpha1.ReasonWaitingForApproval
	case WaitAnalysis, WaitShare, WaitJob:
		return v1alpha1.ReasonWaitingForEvidence
	case WaitMissingData, WaitTimedOut, WaitJobBarred, WaitRejected:
		return v1alpha1.ReasonHeld
	case WaitPaused:
		return v1alpha1.ReasonPaused
	default:
	}
	if d.stage == v1alpha1.StagePromoting {
		return v1alpha1.ReasonPromoting
	}
	return v1alpha1.ReasonReleasing
}

// setConditions writes the conditions.
func (d *decider) setConditions() {
	next := d.conditions()
	if d.st.Release.Watch.StartTime != nil {
		next = append(next, d.degradedCondition())
	}
	conditions.Date(d.old.Conditions, next, d.in.Rollout.Generation, *gate.Second(d.in.Now))
	d.st.Conditions = next
}

// conditionOf is the condition of a type, empty if it is not there.
func conditionOf(status *v1alpha1.RolloutStatus, kind string) metav1.Condition {
	return conditions.Find(status.Conditions, kind)
}

// hasNewConditions reports whether the conditions would say something else.
func (d *decider) hasNewConditions() bool {
	ready, next := conditionOf(d.old, v1alpha1.ConditionReady), d.conditions()
	switch {
	case ready.Reason != next[0].Reason || conditions.HasTransition(d.old.Conditions, next):
		return true
	case d.stage.GoesUp() && len(d.in.Problems) == 0 && d.waiting.Reason != WaitWrite:
		return false // What else the message says changes only with a record.
	case d.st.Release.Watch.StartTime != nil && conditionOf(d.old, v1alpha1.ConditionDegraded).Status != d.degradedCondition().Status:
		return true
	}
	return ready.Message != next[0].Message
}

// hasOutdatedResult reports whether tools that wait for the promotion would still read the result
// of an earlier template. If none is expected to wait, that is worth a write only when it lasts.
func (d *decider) hasOutdatedResult() bool {
	return (d.readyWhen() == v1alpha1.ReadyWhenPromoted || d.isUnanswered) && d.in.Target.Revision != d.st.Stable.Revision &&
		conditions.HasTransition(d.old.Conditions, d.conditions())
}

// waitingFor is the wait as it is recorded: without numbers that change by
// themselves, since it is written once. So is a handover on its ordinary way,
// whose waits follow each other within seconds: it is one wait, and not a write
// for each of them where the workload's controller has much to do.
func (d *decider) waitingFor() string {
	switch r := d.waiting.Reason; {
	case d.stage == v1alpha1.StageAdopting && (r == WaitHandOver || r == WaitWorkload):
		return "the workload to take over the canary's pods"
	case r == WaitPods:
		return "canary pods to be available"
	case r == WaitShare:
		return "the measured share of traffic to match the weight"
	case r == WaitNothing, r == WaitRevert, r == WaitDeletion, r == WaitProblem, r == WaitHoldBypassed, r == WaitLiveRead, r == WaitNewerRead:
		return ""
	default:
		return words.Clip(d.waiting.Message, 128)
	}
}

// releaseText is the message of the Ready condition while a release is under way.
func (d *decider) releaseText() string {
	number, canary, waiting := d.st.Release.Number, d.st.Canary.Revision, d.waitingFor()
	if r := d.waiting.Reason; r == WaitObstacle || r == WaitStuck || r == WaitJobBarred {
		waiting = words.Clip(d.waiting.Message, maxFailure)
	}
	if waiting != "" {
		waiting = "; waiting for " + waiting
	}
	text := ""
	switch d.stage {
	case v1alpha1.StageProgressing:
		where := "is at"
		if d.isHeldByCluster() && d.st.Release.VerifiedAt == nil {
			where = "has not reached"
		}
		text = fmt.Sprintf("Release %d of revision %s %s %s with %s", number, canary, where, d.stepText(), d.exposureText())
		if len(d.gates) > 0 && d.gates[0].Type == v1alpha1.GateHold && d.gates[0].State != v1alpha1.GatePassed {
			if why := d.plan.terms(d.st, d.in.Rollout.Spec.Analysis, d.in.Target.Replicas).Ungated; why != "" {
				text += "; " + why + ", so it is held for " + words.Span(gate.ImpliedHold)
			}
		}
		text += waiting
		if at := d.st.Analysis.EstimatedTime; at != nil && d.waiting.Reason == WaitAnalysis {
			text += " until about " + words.Clock(at.Round(time.Minute))
		}
	case v1alpha1.StagePromoting:
		text = fmt.Sprintf("Release %d of revision %s is being promoted%s", number, canary, waiting)
	case v1alpha1.StageAdopting:
		text = fmt.Sprintf("The workload is adopting the pods of revision %s%s", canary, waiting)
	default:
		text = fmt.Sprintf("Release %d of revision %s is rolled back: %s", number, canary, d.st.Release.Message)
		if d.waiting.Reason == WaitStable || d.waiting.Reason == WaitWrite {
			text += "; waiting for " + d.waiting.Message
		}
		if p := d.routeProblem(); p != nil {
			text += "; " + words.Clip(p.Message, words.MaxNote/2)
		}
		return text
	}
	if trouble := d.st.Stable.Trouble; trouble != "" {
		text += cannotStart + trouble
	}
	if d.down {
		text += "; " + d.outageText()
	}
	if failed := d.st.Release.ReportedFailure; failed != "" {
		text += "; the analysis would have rolled it back, but is in Report mode: " + failed
	}
	return text
}

// reference is the Rollout as commands take it.
func (d *decider) reference() string {
	return words.Reference(d.in.Rollout.Namespace, d.in.Rollout.Name)
}

// promoteText says what a promotion does.
func (d *decider) promoteText() string {
	return words.Command("promote", d.reference()) + " skips the remaining steps"
}

// stepText names the current step.
func (d *decider) stepText() string {
	switch d.stage {
	case v1alpha1.StagePromoting:
		return "the promotion"
	case v1alpha1.StageAdopting:
		return "the handover"
	default:
	}
	text := "step " + d.plan.position(d.st.Release.StepIndex)
	if name := d.st.Release.StepName; name != "" {
		text += " (" + name + ")"
	}
	return text
}

// exposureText says what the current step exposes.
func (d *decider) exposureText() string {
	if d.switched {
		return d.switchedText()
	}
	if !d.routed {
		return fmt.Sprintf("%s beside %d", words.Count(d.desiredSize(), "pod"), d.in.Target.Replicas)
	}
	weight := AllowedWeight(d.st)
	share := d.effectiveWeight(weight, d.desiredSize())
	text := v1alpha1.FormatWeight(share) + " of the traffic"
	if share != weight {
		text += " (a weight of " + v1alpha1.FormatWeight(weight) + " plus its share of the pods, because otherCallers is Shared)"
	}
	if r := &d.st.Record; r.Lowered || r.DesiredExtras == "" || r.DesiredExtras != d.step().extras.ID() {
		return text
	}
	e := d.step().extras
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

// cannotStart introduces the trouble of the stable version in a message.
const cannotStart = "; stable cannot start pods: "
