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

// maxCondition is the maximum length of a condition's message: the release message plus advice.
const maxCondition = maxMessage + 1024

// readyWhen returns the Rollout's setting, or else the controller's default.
func (d *decider) readyWhen() v1alpha1.ReadyWhen {
	return cmp.Or(d.in.Rollout.Spec.ReadyWhen, d.in.DefaultReadyWhen)
}

// conditions returns the conditions that every Rollout has.
func (d *decider) conditions() []metav1.Condition {
	s := d.assess()
	s.Message = words.Clip(s.Message, maxCondition)
	return s.List(d.readyWhen())
}

// assess derives the state from the stage and the wait. The state is NotReady if a user must act.
func (d *decider) assess() conditions.State {
	switch {
	case len(d.in.Problems) > 0 && d.stage != v1alpha1.StageRollingBack:
		return d.assessProblem()
	case d.next.Revision != "" && d.waiting.Reason != WaitWrite:
		return d.assessNext()
	case d.stage == v1alpha1.StageAborted:
		return d.assessAborted()
	case d.stage == v1alpha1.StageIdle:
		return d.assessIdle()
	}
	s := conditions.State{Reason: d.state(), Message: d.releaseText() + d.queuedNote() + d.routeNote() + d.blockedNote() + d.policyNote()}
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

// assessAborted derives the state after a rollback. Stalled would fail the apply that brings the fix.
func (d *decider) assessAborted() conditions.State {
	s := conditions.State{NotReady: true, Reason: v1alpha1.ReasonRolledBack, Message: d.rolledBackText() + d.keptText()}
	// The stage briefly outlasts the failed template, and the next template has not failed.
	if t := &d.in.Target; t.UID == "" || t.Revision == d.st.Release.FailedRevision {
		s.Progress = conditions.Failed
	}
	switch {
	case d.isDownAfterRollback():
		s.Reason = v1alpha1.ReasonServiceDown
	case d.keepsServing:
		s.Reason = v1alpha1.ReasonHeld
	case d.stateful && d.waiting.Reason == WaitStable:
		s.Reason, s.Message = v1alpha1.ReasonHeld, s.Message+". Waiting for "+d.waiting.Message
	case d.st.Release.Recheck.Outage != "":
		s.NotReady, s.Reason = false, v1alpha1.ReasonHeld
	}
	return s
}

func (d *decider) assessIdle() conditions.State {
	s := conditions.State{Reason: v1alpha1.ReasonReleasing, Message: "Waiting for " + d.waiting.Message}
	switch d.waiting.Reason {
	case WaitNothing:
		s.NotReady = d.st.Stable.FailedBefore
		// Report Stable only once the hold is in place, because clients that wait for it rely on the hold.
		switch t := &d.in.Target; {
		case !d.isLabeled():
			s.Message = "The workload is being labelled, so that its new templates are held"
		case t.Hold == v1alpha1.HoldPaused && !d.held:
			s.Message = "The workload is being paused, so that its new templates are held"
		case d.st.Record.RestartSince != nil && d.st.Release.RestartAt != nil:
			s.Reason, s.Message = v1alpha1.ReasonRollingBack, "Weir replaces the pods that may have started with the configuration of the reverted version"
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
		s.Reason, s.Message = v1alpha1.ReasonHeld, s.Message+d.blockedNote()
	case WaitStable:
		s.Reason, s.NotReady = v1alpha1.ReasonHeld, true
	case WaitFirst:
	default:
		if d.st.Release.Cause != "" && d.in.Target.Revision == d.st.Stable.Revision {
			s.Reason = v1alpha1.ReasonRollingBack
		}
	}
	return s
}

// assessProblem derives the state for a problem. Only an invalid spec is Stalled, because its fix
// changes the generation. If the fix is in another object, clients could not tell that Stalled is stale.
func (d *decider) assessProblem() conditions.State {
	first := d.in.Problems[0]
	s := conditions.State{Progress: conditions.Failed, NotReady: true, Reason: first.Reason, Message: words.Clip(first.Message, 1024) + d.heldVersionNote(&first)}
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

// state returns the condition reason of a running release.
func (d *decider) state() string {
	switch d.stage {
	case v1alpha1.StageRollingBack:
		blocked := d.waiting.Reason == WaitStable || d.waiting.Reason == WaitWrite
		if !blocked && d.keepsServing && d.st.Release.Cause == v1alpha1.CauseSuperseded {
			return v1alpha1.ReasonReleasing // The next release follows, and no pod is rolled back.
		}
		if blocked || d.keepsServing {
			return v1alpha1.ReasonHeld
		}
		return v1alpha1.ReasonRollingBack
	case v1alpha1.StageAdopting:
		if d.isBlockedByCluster() {
			return v1alpha1.ReasonHeld
		}
		return v1alpha1.ReasonPromoting
	default:
	}
	if d.down && !d.fallback().isActive() && !d.mayBeFallback() && !d.awaitsStart() && (d.st.Record.DesiredWeight < v1alpha1.FullWeight || d.isWithheld()) {
		return v1alpha1.ReasonServiceDown
	}
	if d.isBlockedByCluster() {
		return v1alpha1.ReasonHeld
	}
	switch d.waiting.Reason {
	case WaitApproval:
		return v1alpha1.ReasonWaitingForApproval
	case WaitAnalysis, WaitShare, WaitJob:
		return v1alpha1.ReasonWaitingForEvidence
	case WaitMissingData, WaitTimedOut, WaitJobBarred, WaitRejected, WaitTemplate:
		return v1alpha1.ReasonHeld
	case WaitPaused:
		return v1alpha1.ReasonPaused
	case WaitFrozen:
		return v1alpha1.ReasonFrozen
	case WaitQueued:
		return v1alpha1.ReasonQueued
	default:
	}
	if d.stage == v1alpha1.StagePromoting {
		return v1alpha1.ReasonPromoting
	}
	return v1alpha1.ReasonReleasing
}

func (d *decider) setConditions() {
	next := d.conditions()
	if d.st.Release.Watch.StartTime != nil {
		next = append(next, d.degradedCondition())
	}
	next = append(next, d.in.Fleet.Conditions...)
	conditions.Date(d.old.Conditions, next, d.in.Rollout.Generation, *gate.Second(d.in.Now))
	d.st.Conditions = next
}

func conditionOf(status *v1alpha1.RolloutStatus, kind string) metav1.Condition {
	return conditions.Find(status.Conditions, kind)
}

// hasNewConditions reports whether the conditions differ from the recorded ones.
func (d *decider) hasNewConditions() bool {
	ready, next := conditionOf(d.old, v1alpha1.ConditionReady), d.conditions()
	switch {
	case ready.Reason != next[0].Reason || conditions.HasTransition(d.old.Conditions, next):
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
func (d *decider) hasOutdatedResult() bool {
	return (d.readyWhen() == v1alpha1.ReadyWhenPromoted || d.isUnanswered) && d.in.Target.Revision != d.st.Stable.Revision &&
		conditions.HasTransition(d.old.Conditions, d.conditions())
}

// waitingFor returns status.waitingFor. To save status updates, it omits numbers that keep changing, and
// shows the many short waits of a handover as one.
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

// releaseText returns the message of the Ready condition during a release.
func (d *decider) releaseText() string {
	number, canary, waiting := d.st.Release.Number, d.st.Canary.Revision, d.waitingFor()
	if r := d.waiting.Reason; r == WaitObstacle || r == WaitStuck || r == WaitJobBarred || r == WaitTimedOut || r == WaitTemplate {
		waiting = words.Clip(d.waiting.Message, maxFailure)
	}
	if waiting != "" {
		waiting = "; waiting for " + waiting
	}
	text := ""
	switch d.stage {
	case v1alpha1.StageProgressing:
		where := "is at"
		if d.isBlockedByCluster() && d.st.Release.VerifiedAt == nil {
			where = "has not reached"
		}
		text = fmt.Sprintf("Release %d of revision %s %s %s with %s", number, canary, where, d.stepText(), d.exposureText())
		if len(d.gates) > 0 && d.gates[0].Type == v1alpha1.GateHold && d.gates[0].State != v1alpha1.GatePassed {
			if why := d.plan.terms(d.st, d.in.Rollout.Spec.Analysis, d.in.Target.Replicas).Ungated; why != "" {
				text += "; " + why + ", so it soaks for " + words.Span(gate.ImpliedHold)
			}
		}
		text += waiting
		if at := d.st.Analysis.EstimatedTime; at != nil && d.waiting.Reason == WaitAnalysis {
			text += " until about " + words.Clock(at.Round(time.Minute))
		}
	case v1alpha1.StagePromoting:
		if d.rolls {
			waiting = " by the workload's rolling update" + waiting
		}
		text = fmt.Sprintf("Release %d of revision %s is being promoted%s", number, canary, waiting)
	case v1alpha1.StageAdopting:
		text = fmt.Sprintf("The workload is adopting the pods of revision %s%s", canary, waiting)
	default:
		text = fmt.Sprintf("Release %d of revision %s %s: %s", number, canary, d.endedText(), d.st.Release.Message)
		if d.waiting.Reason == WaitStable || d.waiting.Reason == WaitWrite || d.waiting.Reason == WaitWorkload && d.hasReplacedPods() {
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

// reference returns the Rollout as a command-line argument.
func (d *decider) reference() string {
	return words.Reference(d.in.Rollout.Namespace, d.in.Rollout.Name)
}

func (d *decider) promoteText() string {
	text := words.Command("promote", d.reference()) + " skips the remaining steps"
	if d.waiting.Reason == WaitFrozen {
		return text + ", but not this wait"
	}
	if blocker := d.promotionBlocker(); blocker != "" {
		text += ", but waits for " + blocker
	}
	return text
}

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

func (d *decider) exposureText() string {
	if d.switched {
		return d.switchedText()
	}
	if d.inPlace {
		text := fmt.Sprintf("%d of %s", d.desiredSize(), words.Count(d.in.Target.Replicas, "pod"))
		if asked := d.askedSize(); d.updated > asked && !d.rolls {
			text += fmt.Sprintf(", although the step asks for %d", asked)
		}
		return text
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
	if r := &d.st.Record; r.Lowered || r.DesiredExtras == "" || r.DesiredExtras != d.step().rules.ID() {
		return text
	}
	e := d.step().rules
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

const cannotStart = "; stable cannot start pods: "
