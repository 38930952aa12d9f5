package gate

import (
	"fmt"
	"slices"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/rollout/words"
)

// Step is the input for evaluating the gates of a step whose exposure is applied.
type Step struct {
	Terms Terms
	// Now is the current time, and Since is when the exposure was verified.
	Now, Since time.Time
	// Recorded are the gates from the last status update.
	Recorded []v1alpha1.GateStatus
	// Verdict is the analysis result for this step, or nil before the first evaluation.
	Verdict *Verdict
	// ShareOff is a message if the canary's measured share is wrong. Unmet is true if that share is zero.
	ShareOff string
	Unmet    bool
	// Rollout and Namespace are arguments for the commands that messages suggest.
	Rollout, Namespace string
	// Jobs has one entry for each of Terms.Jobs, in the same order.
	Jobs      []Job
	Approvals Approvals
}

// Reason identifies what a gate waits for.
type Reason string

// Reasons for a gate to wait.
const (
	WaitHold        Reason = "Hold"
	WaitAnalysis    Reason = "Analysis"
	WaitMissingData Reason = "MissingData"
	WaitShare       Reason = "MeasuredShare"
	WaitJob         Reason = "Job"
	WaitJobBarred   Reason = "JobBarred"
	WaitApproval    Reason = "Approval"
	WaitTimedOut    Reason = "TimedOut"
)

// Wait is why a gate has not passed.
type Wait struct {
	Reason Reason
	// Message is one sentence for users.
	Message string
	// Cause and Remedy are what Message adds to [Gate.Summary], without the commands for decisions.
	Cause, Remedy string
	// Until is when the wait ends or times out, or zero if that is unknown.
	Until time.Time
}

// Gate is the current state of one gate.
type Gate struct {
	v1alpha1.GateStatus
	Wait Wait
	// Expected is the estimated end of the wait, or nil if unknown.
	Expected *metav1.Time

	// lacksTraffic is true if the gate has given up on a verdict, and passes at Expected.
	lacksTraffic bool
}

// Summary says in one short sentence why the gate has not passed.
func (g *Gate) Summary() string {
	switch g.Wait.Reason {
	case WaitHold:
		switch g.Name {
		case slicesName: // The gate's message says which.
			return "Waiting for more evidence"
		case countersName:
			return "Waiting for " + awaited(g.Name)
		}
		return "Waiting for the soak time to end"
	case WaitMissingData:
		if g.Name == unseenName {
			return "Weir cannot see the new version"
		}
		return "Metrics are missing"
	case WaitShare:
		return "The measured share of traffic does not match the weight"
	case WaitJob:
		return "Waiting for job " + g.Name
	case WaitJobBarred:
		return "Job " + g.Name + " cannot run"
	case WaitApproval:
		return "Waiting for approval of gate " + g.Name
	case WaitTimedOut:
		if IsSkew(g.GateStatus) {
			return words.Capitalize(SkewCause)
		}
		if IsRename(g.GateStatus) {
			return words.Capitalize(RenameCause)
		}
		if IsHarm(g.GateStatus) {
			return "The new version looks harmful"
		}
		return "The step has timed out"
	default:
		if g.Reason == v1alpha1.GateNoUsers {
			return "Waiting for the new version's first users"
		}
		if g.Name == samplesName {
			return "Waiting for samples of the new version"
		}
		if g.lacksTraffic {
			return "Watching for failures, because there is too little traffic for a verdict"
		}
		return "Waiting for a verdict of the analysis"
	}
}

// Standing is the state of all gates of a step.
type Standing struct {
	Gates []Gate
	// LookAgain is when time alone can change a gate, or zero for never.
	LookAgain time.Time

	now time.Time
}

// Evaluate returns the state of every gate, with [Step.Harm] first and approvals last. For those of a
// class, see [Step.EvaluateClass].
func (s *Step) Evaluate() Standing {
	out := Standing{now: s.Now}
	harm := s.Harm()
	if harm != nil {
		out.Gates = append(out.Gates, *harm)
	} else if g, ok := s.extendedSoak(&out); ok {
		out.Gates = append(out.Gates, g)
	} else if s.Terms.Hold > 0 {
		out.Gates = append(out.Gates, s.soak(&out))
	}
	if s.Terms.Require != "" && harm == nil {
		out.Gates = append(out.Gates, s.analysis(&out))
	}
	for i := range s.Terms.Jobs {
		out.Gates = append(out.Gates, s.job(&out, &s.Terms.Jobs[i], &s.Jobs[i]))
	}

	samples, lacksSamples := s.samples(&out)
	passed := !lacksSamples && !slices.ContainsFunc(out.Gates, func(g Gate) bool { return g.State != v1alpha1.GatePassed })
	for i := range s.Terms.Approvals {
		if a := &s.Terms.Approvals[i]; !s.Approvals.IsOfClass(a.Name) {
			out.Gates = append(out.Gates, s.approval(&out, a, passed))
		}
	}

	if lacksSamples {
		out.Gates = withSamples(out.Gates, samples)
	}

	return out
}

// wakeAt requests another evaluation at t. The earliest request wins.
func (o *Standing) wakeAt(t time.Time) {
	if t.After(o.now) && (o.LookAgain.IsZero() || t.Before(o.LookAgain)) {
		o.LookAgain = t
	}
}

// Analysis returns the analysis gate, or nil.
func Analysis(gates []Gate) *Gate {
	for i := range gates {
		if gates[i].Type == v1alpha1.GateAnalysis {
			return &gates[i]
		}
	}
	return nil
}

// Awaited returns the analysis gate if it is waiting, or nil.
func Awaited(gates []Gate) *Gate {
	if g := Analysis(gates); g != nil && g.State == v1alpha1.GateWaiting {
		return g
	}
	return nil
}

// maxMessage is the maximum length of a gate's message in the status.
const maxMessage = 256

// Statuses converts gates to their form in the status.
func Statuses(gates []Gate) []v1alpha1.GateStatus {
	out := make([]v1alpha1.GateStatus, len(gates))
	for i := range gates {
		out[i] = gates[i].GateStatus
		out[i].Message = words.Clip(out[i].Message, maxMessage)
	}
	return out
}

// recorded returns the status of a gate, or nil.
func recorded(gates []v1alpha1.GateStatus, kind v1alpha1.GateType, name string) *v1alpha1.GateStatus {
	for i := range gates {
		if g := &gates[i]; g.Type == kind && g.Name == name {
			return g
		}
	}
	return nil
}

// soakEnd returns the end of the soak time. A step with an analysis gate also waits for the samples of that time.
func (s *Step) soakEnd() time.Time {
	until := s.Since.Add(s.Terms.Hold)
	switch before := recorded(s.Recorded, v1alpha1.GateHold, ""); {
	case s.Terms.Require == "":
		return until
	case s.Verdict == nil && before != nil && before.Deadline != nil && before.Deadline.After(until):
		return before.Deadline.Time // A restarted controller does not know the delay yet.
	}
	return s.Verdict.Delayed(until)
}

// soak evaluates gates.hold, which passes when the exposure has lasted for the soak time.
func (s *Step) soak(out *Standing) Gate {
	until := s.soakEnd()
	g := Gate{GateStatus: v1alpha1.GateStatus{Type: v1alpha1.GateHold, State: v1alpha1.GatePassed, Deadline: Second(until)}}
	if s.Now.Before(until) {
		out.wakeAt(until)
		g.State, g.Message = v1alpha1.GateWaiting, "until "+words.Clock(until)
		if s.Terms.Ungated != "" {
			g.Message += ", since " + s.Terms.Ungated
		}
		g.Wait = Wait{Reason: WaitHold, Message: "hold until " + words.Clock(until), Until: until}
	}
	return g
}

// approval evaluates an approval gate. It requests approval once othersPassed, or with AskImmediately.
func (s *Step) approval(out *Standing, a *v1alpha1.ApprovalGate, othersPassed bool) Gate {
	asked := recorded(s.Recorded, v1alpha1.GateApproval, a.Name)
	approvers, need := s.Approvals.approversOf(a, asked), needed(a)
	g := Gate{GateStatus: v1alpha1.GateStatus{Type: v1alpha1.GateApproval, Name: a.Name, State: v1alpha1.GatePassed, Approvers: approvers}}
	if asked != nil {
		g.AskedAt, g.Deadline = asked.AskedAt, asked.Deadline
	}
	if len(approvers) >= need {
		return g
	}
	if g.AskedAt == nil && (othersPassed || a.Ask == v1alpha1.AskImmediately) {
		g.AskedAt = Second(s.Now)
		if timeout := a.Timeout.Or(0); timeout > 0 {
			g.Deadline = Second(g.AskedAt.Add(timeout))
		}
	}
	g.State, g.Message = v1alpha1.GateWaiting, fmt.Sprintf("approved by %d of %d", len(approvers), need)
	g.Wait = Wait{Reason: WaitApproval, Message: fmt.Sprintf("approval %s %d/%d", a.Name, len(approvers), need)}
	switch {
	case g.AskedAt == nil:
		g.State = v1alpha1.GatePending
	case g.Deadline == nil:
	case s.Now.Before(g.Deadline.Time):
		out.wakeAt(g.Deadline.Time)
		g.Wait.Until = g.Deadline.Time
	case a.OnTimeout == v1alpha1.HoldActionRollback:
		g.State, g.Message = v1alpha1.GateFailed, fmt.Sprintf("gate %s was not approved within %s", a.Name, a.Timeout)
	default:
		g.Message = "not approved within " + string(a.Timeout)
		cause := fmt.Sprintf("gate %s was %s", a.Name, g.Message)
		g.Wait = Wait{Reason: WaitTimedOut, Message: ManualActionText(cause, s.Rollout), Cause: cause}
	}
	return g
}

// ManualActionText returns the wait message of a step that a user must promote or abort. rollout is the argument
// for commands.
func ManualActionText(why, rollout string) string {
	return "a decision: " + why + " (" + promoteOrAbort(rollout) + ")"
}

// promoteOrAbort says what the two commands do.
func promoteOrAbort(rollout string) string {
	return words.Command("promote", rollout) + " skips the remaining steps and their approvals, " + words.Command("abort", rollout) + " goes back"
}

// Second truncates t to the precision that the API server stores.
func Second(t time.Time) *metav1.Time {
	return new(metav1.NewTime(t.Truncate(time.Second)))
}
