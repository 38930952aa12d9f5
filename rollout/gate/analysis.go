package gate

import (
	"fmt"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/weir-dev/weir/apis/evidence"
	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/rollout/words"
)

// Verdict is what the analysis says of one revision in one release.
type Verdict = evidence.Verdict

const (
	// estimateInterval is how often a step looks again when it can expect its verdict: the
	// runner tells of other verdicts, not of each estimate.
	estimateInterval = time.Minute
	// shareInterval is how often a measured share is looked at that is not yet the allowed
	// one.
	shareInterval = 5 * time.Second
	// farOff is too far for an estimate: the canary gets next to no requests.
	farOff = 365 * 24 * time.Hour
)

// analysis passes when the verdict on the step is what it needs, or when the canary gets too
// few requests or pods for one.
func (s *Step) analysis(out *Standing) Gate {
	value, v := v1alpha1.VerdictValue(""), s.Verdict
	if v != nil {
		value = v.Step
	}
	g := Gate{GateStatus: v1alpha1.GateStatus{Type: v1alpha1.GateAnalysis, State: v1alpha1.GatePassed, Message: "the verdict is " + string(value)}}
	before := recorded(s.Recorded, v1alpha1.GateAnalysis, "")
	asked := s.askedAt(before)
	until := s.begin(&v1alpha1.GateStatus{AskedAt: asked}).Add(s.Terms.AwaitPass)
	switch {
	case before != nil && before.State == v1alpha1.GatePassed && !v.IsDeclining():
		if value != v1alpha1.VerdictPass { // While people are asked, the verdict may come after all.
			g.GateStatus = *before
		}
	case !meets(value, s.Terms.Require) || v.IsIdle() || v.IsDeclining():
		switch {
		case before == nil:
			before = &v1alpha1.GateStatus{}
		case before.State == v1alpha1.GatePassed: // Its time begins anew.
			before = &v1alpha1.GateStatus{AskedAt: Second(s.Now)}
		}
		s.awaitVerdict(out, &g, before)
	case value != v1alpha1.VerdictPass && !v.NoControl && s.Terms.AwaitPass > 0 && s.Now.Before(until):
		g.AskedAt = asked
		out.lookAt(until)
		g.State, g.Message = v1alpha1.GateWaiting, "waits for the verdict Pass until "+words.Clock(until)+words.Because(words.Headline(v.Message))
		g.Wait = Wait{Reason: WaitAnalysis, Message: "analysis " + string(v1alpha1.RequirePass)}
	case s.ShareOff != "":
		out.lookAt(s.Now.Add(shareInterval)) // The runner tells of other verdicts, not of each count.
		g.State, g.Message = v1alpha1.GateWaiting, "has passed, but waits for "+s.ShareOff
		g.Wait = Wait{Reason: WaitShare, Message: s.ShareOff}
	}
	return g
}

// meets reports whether a verdict is what a step needs. Too few data for a verdict are no
// evidence that the version is bad; missing data are neither.
func meets(v v1alpha1.VerdictValue, need v1alpha1.RequiredVerdict) bool {
	switch v {
	case v1alpha1.VerdictPass:
		return true
	case v1alpha1.VerdictNoFailure, v1alpha1.VerdictInconclusive:
		return need == v1alpha1.RequireNoFailure
	default:
		return false
	}
}

// awaitVerdict decides about a step that does not have the verdict that it needs; before is
// the gate as it was recorded.
func (s *Step) awaitVerdict(out *Standing, g *Gate, before *v1alpha1.GateStatus) {
	s.describe(g, before)
	// What the metrics have missed is no lack of requests, and no fault of the canary: the time
	// of the step begins as much later.
	begin := s.begin(&g.GateStatus)
	due, v := begin.Add(s.Terms.Timeout), s.Verdict
	out.lookAt(due)
	if v == nil {
		return // This process has begun just now, and is still to look.
	}
	if v.PassAt.After(s.Now) && v.PassAt.Sub(s.Now) <= farOff {
		g.Expected = Second(v.PassAt)
	}
	low := s.hasLowTraffic(before.Reason, due)
	switch {
	case low && s.Terms.OnLowTraffic == v1alpha1.OnTimeoutAdvance:
		s.passUnproven(out, g, begin)
	case s.Now.Before(due):
		if s.Terms.Require == v1alpha1.RequirePass {
			out.lookAt(s.Now.Add(estimateInterval))
		}
		if low {
			g.Expected = nil
			g.Message += fmt.Sprintf("; the canary gets too few requests or pods to reach it by %s, and onLowTraffic is %s",
				words.Clock(due), s.Terms.OnLowTraffic)
		}
	case v.Step == v1alpha1.VerdictNoData:
		s.missData(out, g)
	default:
		s.timeOut(g, low)
	}
	if g.State == v1alpha1.GateWaiting && s.Unmet {
		g.Message = "no request reaches the canary: check that callers use the route and, in a mesh, have a proxy; " + g.Message
	}
}

// describe says what an analysis has said instead of what the gate needs. As long as it says
// nothing new, the reason on record stays.
func (s *Step) describe(g *Gate, before *v1alpha1.GateStatus) {
	g.AskedAt, g.Deadline = before.AskedAt, before.Deadline
	g.State, g.Message = v1alpha1.GateWaiting, "needs the verdict "+string(s.Terms.Require)
	g.Wait = Wait{Reason: WaitAnalysis, Message: "analysis " + string(s.Terms.Require)}
	switch v := s.Verdict; {
	case v == nil:
		g.Reason = before.Reason
	case v.Step == v1alpha1.VerdictNoData:
		missing := "missing" + words.Since(v.MissingSince)
		if g.Reason = before.Reason; g.Reason == "" {
			g.Reason, g.Deadline = v1alpha1.GateNoData, Second(s.missingSince().Add(s.Terms.Timeout))
		}
		g.Message = "needs metrics, " + missing + words.Because(words.Headline(v.Message))
		g.Wait = Wait{Reason: WaitMissingData, Message: "metrics, " + missing}
	default:
		g.AskedAt, g.Deadline = s.askedAt(before), nil
		g.Message += fmt.Sprintf(", it is %s%s", v.Step, words.Because(words.Headline(v.Message)))
		if v.IsDeclining() {
			g.Message = "looks worse than before: " + words.Headline(v.Declines[0].String())
		}
	}
}

// begin of an analysis is when its time began: when the exposure was verified, or as much
// later as its metrics have been missing since.
func (s *Step) begin(g *v1alpha1.GateStatus) time.Time {
	if g.AskedAt != nil {
		return g.AskedAt.Time
	}
	return s.Since
}

// askedAt is when the time of an analysis begins that has metrics now, nil for the beginning of the
// step. before is the gate as it was recorded, if it was.
func (s *Step) askedAt(before *v1alpha1.GateStatus) *metav1.Time {
	switch {
	case before == nil:
		return nil
	case before.Reason != v1alpha1.GateNoData:
		return before.AskedAt
	}
	begin := s.begin(before)
	lost := s.Now.Sub(begin)
	if before.Deadline != nil {
		lost = min(lost, s.Now.Sub(before.Deadline.Add(-s.Terms.Timeout)))
	}
	return Second(begin.Add(max(0, lost)))
}

// missingSince is since when the step has had no metrics.
func (s *Step) missingSince() time.Time {
	if s.Verdict.MissingSince.IsZero() {
		return s.Since
	}
	return s.Verdict.MissingSince
}

// hasLowTraffic reports whether the data of the step are sound, yet the canary gets too few
// requests for a Pass until it is due, however good it is. As long as one metric may still
// pass, the step waits for it. When that time is over, a canary that has failed some requests
// by chance, and is on its way to a Pass, has had too few, too. One that does not get its
// share of them has another trouble.
func (s *Step) hasLowTraffic(lacked v1alpha1.GateReason, due time.Time) bool {
	v := s.Verdict
	if s.Terms.Require != v1alpha1.RequirePass || !meets(v.Step, v1alpha1.RequireNoFailure) || v.IsIdle() || v.IsDeclining() || s.ShareOff != "" {
		return false
	}
	if lacked == v1alpha1.GateNoVerdict || lacked == v1alpha1.GateFewRequests {
		// What was so when the time was over stays so: every later Pass is too late.
		return lacked == v1alpha1.GateFewRequests
	}
	return v.SoonestPass.After(due) || !s.Now.Before(due) && v.PassAt.After(due)
}

// passUnproven lets the step go on without its verdict, once it has been exposed since the
// metrics were there for as long as a step without an analysis.
func (s *Step) passUnproven(out *Standing, g *Gate, begin time.Time) {
	why := fmt.Sprintf(": too few requests or pods for one within %s%s",
		words.Span(s.Terms.Timeout), words.Because(words.Headline(s.Verdict.Message)))
	until := begin.Add(max(ImpliedHold, s.Terms.Hold))
	if s.Now.Before(until) {
		out.lookAt(until)
		g.Message, g.Expected = "goes on without a verdict at "+words.Clock(until)+why, Second(until)
		return
	}
	g.State, g.Reason, g.Message = v1alpha1.GatePassed, v1alpha1.GateFewRequests, "went on without a verdict"+why
}

// IsUnproven reports whether the analysis has let its step go on without a verdict, for want
// of requests.
func (g *Gate) IsUnproven() bool {
	return g != nil && g.State == v1alpha1.GatePassed && g.Reason == v1alpha1.GateFewRequests
}

// missData decides about metrics that are missing when the step's time is over. Without data
// nothing advances; what ends the release is that they have been missing for all that time,
// and not that the newest look at them failed.
func (s *Step) missData(out *Standing, g *Gate) {
	if s.Terms.OnMissingData != v1alpha1.HoldActionRollback {
		return
	}
	if until := s.missingSince().Add(s.Terms.Timeout); s.Now.Before(until) {
		out.lookAt(until)
		return
	}
	g.State, g.Message = v1alpha1.GateFailed, "the analysis has had no data for "+words.Span(s.Terms.Timeout)
}

// timeOut decides about an analysis that has not said what the step needs in time, low for
// want of requests.
func (s *Step) timeOut(g *Gate, low bool) {
	action, missed := s.Terms.OnTimeout, "no verdict "+string(s.Terms.Require)
	g.Reason = v1alpha1.GateNoVerdict
	if low {
		action, missed, g.Reason = s.Terms.OnLowTraffic, "too few requests or pods for a verdict", v1alpha1.GateFewRequests
	}
	missed += " within " + words.Span(s.Terms.Timeout)
	if s.Verdict.IsIdle() {
		missed += words.Because(words.Headline(s.Verdict.Message)) // It has no numbers that grow, and would be written again.
	}
	g.Message = "has had " + missed
	switch action {
	case v1alpha1.OnTimeoutAdvance:
		g.State, g.Message = v1alpha1.GatePassed, g.Message+", and onTimeout is Advance"
	case v1alpha1.OnTimeoutRollback:
		g.State, g.Message = v1alpha1.GateFailed, "the analysis "+g.Message
	default:
		g.Wait = Wait{Reason: WaitTimedOut, Message: "a verdict, " + s.toPeople(missed)}
	}
}
