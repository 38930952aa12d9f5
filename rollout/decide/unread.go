package decide

import (
	"cmp"
	"slices"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/rollout/gate"
	"github.com/weir-dev/weir/rollout/internal/conditions"
	"github.com/weir-dev/weir/rollout/words"
)

// A failed read is a problem: it prevents any increase, but a rollback goes on with what is known. The status
// shows it only if it keeps failing.

// Unread describes the reads that have failed. The input has the cached objects in their place, if there are any.
type Unread struct {
	// Message is the first error, or empty if all reads have succeeded.
	Message string
	// Workload is true if the workload or its revisions are among them. Input.Fresh is then false.
	Workload bool
	// Pods is true if the facts that need pods are missing, such as crashes and the progress of a restart.
	Pods bool
	// HasPodTrouble is true if the watch has seen a canary pod fail or recover, and the pods are unread since.
	HasPodTrouble bool
}

// reasonUnread is the Reason of the problem that stands for a failed read. No status has it.
const reasonUnread = "Unread"

const (
	unreadSummary = "A read keeps failing"
	unreadRemedy  = "If the request is forbidden, give Weir's ServiceAccount the permission. Otherwise fix what the error names"
)

// lastingReadError returns the error of a read that keeps failing, or "".
func lastingReadError(in *Input) string {
	if f := in.Memory.read.afterRead(in); f.isLasting(in.Now) {
		return f.message
	}
	return ""
}

// addReadProblem makes a failed read the first problem, because it may be the cause of the others.
func (d *draft) addReadProblem() {
	if message := d.in.Unread.Message; message != "" {
		d.in.Problems = append([]Problem{{Reason: reasonUnread, Message: message}}, d.in.Problems...)
	}
}

// isKnownProblem reports whether a problem is more than a failed read.
func isKnownProblem(p Problem) bool { return p.Reason != reasonUnread }

// retryWait returns the wait for a read that has only just failed.
func retryWait() Waiting { return Waiting{Reason: WaitNewerRead, Message: "a failed read to succeed"} }

// awaitsRetry reports whether the decision is dropped, because a read has only just failed and nothing is urgent.
func (o *observation) awaitsRetry() bool {
	isUrgent := o.decreased || o.stage == v1alpha1.StageRollingBack || o.old.Release.Stage == v1alpha1.StageRollingBack
	return o.in.Unread.Message != "" && o.readError == "" && !isUrgent
}

// hasUnreadTrouble reports whether a canary that has traffic is in trouble, and Weir cannot find out if it has failed.
func (o *observation) hasUnreadTrouble() bool {
	u := &o.in.Unread
	isInTrouble := o.readError != "" && u.Pods && (u.HasPodTrouble || o.available == 0)
	serves := o.in.Route.exposes() || o.switched && o.in.Fresh && o.st.Release.VerifiedAt != nil
	return isInTrouble && serves && !o.st.Record.Lowered && o.stableAvailable > 0
}

// describeReadError makes a read that keeps failing the headline, and a reason for the state Held.
func describeReadError(r *report, message string) {
	r.Reason = v1alpha1.ReasonHeld
	r.lead(unreadSummary)
	r.add("Weir keeps trying. The error is: " + message)
	r.remedy = ""
	r.advise(unreadRemedy)
}

// assessUnread derives the state while a read keeps failing. A rollback that has ended stays on show.
func (d *description) assessUnread() report {
	var r report
	switch d.stage {
	case v1alpha1.StageIdle:
		r.Message = unreadSummary
	case v1alpha1.StageAborted:
		r = d.assessAborted()
	default:
		r = d.describeStage()
	}
	if describeReadError(&r, d.readError); d.stage != v1alpha1.StageRollingBack {
		keepRefusal(d.in, &r)
	}
	return r
}

// keepRefusal keeps the recorded state of a Rollout that cannot release, until reads succeed or its spec changes.
func keepRefusal(in *Input, r *report) {
	old := &in.Rollout.Status
	ready, released := conditionOf(old, v1alpha1.ConditionReady), conditionOf(old, v1alpha1.ConditionReleased)
	isRollback := slices.Contains([]string{v1alpha1.ReasonRollingBack, v1alpha1.ReasonRolledBack, v1alpha1.ReasonHeld}, ready.Reason)
	if released.Status == metav1.ConditionFalse && !isRollback && old.ObservedGeneration == in.Rollout.Generation {
		s := recordedFailure(old)
		s.Stalled = conditionOf(old, v1alpha1.ConditionStalled).Status == metav1.ConditionTrue
		s.Reason, s.ReleasedReason, s.Message = ready.Reason, released.Reason, r.Message
		r.State = s
	}
}

// decideWithoutWorkload is Decide if the workload cannot be read live. It takes weight from the canary as
// far as the caches allow, and reports the error.
func decideWithoutWorkload(in Input) Decision {
	out := Decision{Waiting: Waiting{Reason: WaitProblem, Message: in.Unread.Message}}
	if in.Target.UID != "" && !isBehindStatus(&in) {
		d := newDecision(in)
		out.Effects = slices.DeleteFunc(d.effects, func(e Effect) bool { return !e.decreases() || !d.takesWeight(&e) })
		if d.decreased {
			out.Status, out.Events = d.st, d.events
		}
		if recorded := cmp.Or(out.Status, d.old); recorded.Release.Stage == v1alpha1.StageRollingBack {
			// Whoever has aborted learns that it worked. A refusal is final, so it waits for live reads.
			out.Answers = slices.DeleteFunc(d.toAnswer.Answers(&recorded.Release), func(a gate.Answer) bool { return !a.Counted })
		}
	}
	message := lastingReadError(&in)
	if message == "" {
		return out
	}
	old := &in.Rollout.Status
	st := *old
	if st.Record.Seq++; out.Status != nil {
		st = *out.Status
	}
	if showReadError(&in, &st, message); out.Status != nil || st.Wait.Detail != old.Wait.Detail || st.ObservedGeneration != old.ObservedGeneration {
		out.Status = &st
	}
	return out
}

// showReadError puts a read that keeps failing into a status. A failure stays on show, but a success does not: a new
// template may have come.
func showReadError(in *Input, st *v1alpha1.RolloutStatus, message string) {
	old := &in.Rollout.Status
	r := report{State: recordedFailure(old)}
	r.Message = unreadSummary
	describeReadError(&r, message)
	keepRefusal(in, &r)
	next := r.List(in.readyWhen())
	next = append(next, filter(old.Conditions, func(c metav1.Condition) bool { return conditions.Find(next, c.Type).Type == "" })...)
	now := gate.Second(in.Now)
	conditions.Date(old.Conditions, next, in.Rollout.Generation, *now)
	st.ObservedGeneration, st.Conditions, st.WaitingFor = in.Rollout.Generation, next, ""
	st.Wait = v1alpha1.WaitStatus{
		Reason: v1alpha1.WaitProblem, Since: now, Summary: r.summary, Detail: words.Clip(sentences(r.details...), maxMessage), Remedy: sentences(r.remedy),
	}
	if old.Wait.Reason == st.Wait.Reason && old.Wait.Since != nil {
		st.Wait.Since = old.Wait.Since
	}
}
