package gate

import (
	"fmt"
	"slices"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/weir-dev/weir/apis/evidence"
	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/rollout/words"
)

// Verdict is the result of the analysis of one revision in one release.
type Verdict = evidence.Verdict

const (
	// estimateInterval is how often to poll the estimate. Only a changed verdict triggers a reconcile.
	estimateInterval = time.Minute
	// shareInterval is how often to poll a measured share that does not match the weight.
	shareInterval = 5 * time.Second
	// maxEstimate is the limit beyond which no estimate is shown: the canary gets almost no requests.
	maxEstimate = 365 * 24 * time.Hour
)

// isMeasuring reports whether a metric still waits for measurements of the step, which may arrive
// minutes late. Until it has them, the gate neither passes nor fails.
func isMeasuring(v *Verdict) bool { return v.Reason == evidence.ReasonMeasuring }

// analysis evaluates the analysis gate, which passes on the required verdict or on low traffic.
func (s *Step) analysis(out *Standing) Gate {
	value := s.stepVerdict()
	g := Gate{GateStatus: v1alpha1.GateStatus{Type: v1alpha1.GateAnalysis, State: v1alpha1.GatePassed, Message: "the verdict is " + string(value)}}
	before := recorded(s.Recorded, v1alpha1.GateAnalysis, "")

	switch {
	case s.staysPassed(before):
		if value != v1alpha1.VerdictPass { // A Pass may still arrive while the step waits for approval.
			g.GateStatus = *before
		}
	case s.awaitsOnlyUsers():
		s.awaitUsers(out, &g, before)
	case s.lacksVerdict():
		s.awaitVerdict(out, &g, s.waitSoFar(before))
	case s.mayStillPass(before):
		s.awaitPass(out, &g, before)
	case s.needsWatching():
		s.awaitWatch(out, &g)
	case s.ShareOff != "":
		out.wakeAt(s.Now.Add(shareInterval)) // A new measurement triggers no reconcile.
		g.State, g.Message = v1alpha1.GateWaiting, "has passed, but waits for "+s.ShareOff
		g.Wait = Wait{Reason: WaitShare, Message: s.ShareOff, Cause: "the step waits for " + s.ShareOff}
	case s.isIncomparable():
		g.Reason, g.Message = v1alpha1.GateFewRequests, "went on without a verdict"+words.Because(words.Headline(s.Verdict.Message))
	}

	return g
}

// stepVerdict returns the verdict on the step, or "" before the first evaluation.
func (s *Step) stepVerdict() v1alpha1.VerdictValue {
	if s.Verdict == nil {
		return ""
	}

	return s.Verdict.Step
}

// staysPassed reports whether the recorded gate has passed, and nothing has called that into question since.
func (s *Step) staysPassed(before *v1alpha1.GateStatus) bool {
	if before == nil || before.State != v1alpha1.GatePassed {
		return false
	}

	return !s.Verdict.IsDeclining() && !s.turnsOutIdle(before) && !s.turnsOutWorse(before)
}

// lacksVerdict reports whether the step lacks its required verdict, or cannot rely on it yet.
func (s *Step) lacksVerdict() bool {
	if !meets(s.stepVerdict(), s.Terms.Require) {
		return true
	}

	v := s.Verdict
	isIncomplete := s.lacksUsers() || isMeasuring(v)
	looksHarmful := v.IsIdle() || v.IsDeclining() || s.isIncomparable() && v.LooksWorse

	return isIncomplete || looksHarmful
}

// isIncomparable reports whether a version at full weight has no baseline, so that it can never get a verdict.
func (s *Step) isIncomparable() bool {
	return s.stepVerdict() == v1alpha1.VerdictInconclusive && s.Verdict.NoControl && s.Terms.AwaitPass > 0
}

// waitSoFar returns the record with which a wait for the verdict continues. before is the recorded gate, or nil.
func (s *Step) waitSoFar(before *v1alpha1.GateStatus) *v1alpha1.GateStatus {
	switch {
	case before == nil:
		return &v1alpha1.GateStatus{}
	case before.State == v1alpha1.GatePassed: // The timeout restarts.
		return &v1alpha1.GateStatus{AskedAt: Second(s.Now)}
	default:
		return before
	}
}

// mayStillPass reports whether a step that has its required verdict has time left to get a Pass.
func (s *Step) mayStillPass(before *v1alpha1.GateStatus) bool {
	if s.Verdict.Step == v1alpha1.VerdictPass || s.Verdict.NoControl {
		return false
	}

	return s.Terms.AwaitPass > 0 && s.Now.Before(s.passAwaitedUntil(before))
}

// passAwaitedUntil returns the end of the time that Terms.AwaitPass allows.
func (s *Step) passAwaitedUntil(before *v1alpha1.GateStatus) time.Time {
	return s.begin(&v1alpha1.GateStatus{AskedAt: s.askedAt(before)}).Add(s.Terms.AwaitPass)
}

// awaitPass makes g wait for a Pass that the step does not require.
func (s *Step) awaitPass(out *Standing, g *Gate, before *v1alpha1.GateStatus) {
	until := s.passAwaitedUntil(before)
	out.wakeAt(until)

	g.State = v1alpha1.GateWaiting
	g.AskedAt = s.askedAt(before)
	g.Message = "waits for the verdict Pass until " + words.Clock(until) + words.Because(words.Headline(s.Verdict.Message))
	g.Wait = Wait{Reason: WaitAnalysis, Message: "analysis " + string(v1alpha1.RequirePass), Until: until}
}

// needsWatching reports whether a Pass that rests on no comparison has yet to stand the test of time.
func (s *Step) needsWatching() bool {
	return s.Verdict.Step == v1alpha1.VerdictPass && s.Verdict.NoControl && s.Now.Before(s.watchedUntil())
}

// awaitWatch makes g wait until the version has been watched for long enough.
func (s *Step) awaitWatch(out *Standing, g *Gate) {
	until := s.watchedUntil()
	out.wakeAt(until)

	if s.Verdict.Counters != nil {
		g.AskedAt = Second(until) // A long soak time must not use up the timeout.
	}
	g.State = v1alpha1.GateWaiting
	g.Expected = Second(until)
	g.Message = "waits until " + words.Clock(until) + ", since no required metric can show that the version is good"
	g.Wait = Wait{Reason: WaitHold, Message: "hold until " + words.Clock(until), Until: until}
}

// turnsOutIdle reports whether a gate has passed for lack of failures, and the canary has proved idle since.
func (s *Step) turnsOutIdle(passed *v1alpha1.GateStatus) bool {
	return s.Terms.Require == v1alpha1.RequireNoFailure && passed.Reason != v1alpha1.GateNoVerdict && s.Verdict != nil && s.Verdict.IsIdle()
}

// turnsOutWorse reports whether a gate has passed for lack of requests, and the canary looks worse by now.
func (s *Step) turnsOutWorse(passed *v1alpha1.GateStatus) bool {
	return passed.Reason == v1alpha1.GateFewRequests && s.Verdict != nil && s.Verdict.LooksWorse
}

// meets reports whether a verdict is sufficient. Too little data counts as NoFailure; NoData does not.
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

// awaitVerdict handles a step that lacks its required verdict. before is the recorded gate.
func (s *Step) awaitVerdict(out *Standing, g *Gate, before *v1alpha1.GateStatus) {
	s.describe(g, before)
	// Time without metrics does not count toward the timeout, because the canary is not at fault.
	begin := s.begin(&g.GateStatus)
	due, v := begin.Add(s.Terms.Timeout), s.Verdict
	out.wakeAt(due)
	if g.Wait.Reason == WaitAnalysis && s.Now.Before(due) {
		g.Wait.Until = due
	}
	if v == nil {
		return // This process has not evaluated the metrics yet.
	}
	if v.PassAt.After(s.Now) && v.PassAt.Sub(s.Now) <= maxEstimate {
		g.Expected = Second(v.PassAt)
	}
	low := s.hasLowTraffic(before.Reason, begin)
	switch {
	case low && s.Terms.OnLowTraffic == v1alpha1.OnTimeoutAdvance && !isMeasuring(v) && !v.LooksWorse:
		s.passUnproven(out, g, begin)
	case s.Now.Before(due):
		if s.Terms.Require == v1alpha1.RequirePass {
			out.wakeAt(s.Now.Add(estimateInterval))
		}
		if low && !v.LooksWorse {
			g.Expected = nil
			g.Message += fmt.Sprintf("; the canary gets too few requests or pods for a verdict by %s, and onLowTraffic is %s",
				words.Clock(due), s.Terms.OnLowTraffic)
		}
	case v.Step == v1alpha1.VerdictNoData:
		s.handleMissingData(out, g)
	default:
		s.timeOut(g, low)
	}
	if g.State == v1alpha1.GateWaiting && s.Unmet {
		g.Message = "the canary counts no requests: check that callers use the route and, in a mesh, have a proxy; " + g.Message
	}
}

// describe fills in a waiting analysis gate. Without new data, the recorded reason stays.
func (s *Step) describe(g *Gate, before *v1alpha1.GateStatus) {
	g.AskedAt, g.Deadline = before.AskedAt, before.Deadline
	g.State, g.Message = v1alpha1.GateWaiting, "waits for the first results"
	g.Wait = Wait{Reason: WaitAnalysis, Message: "analysis " + string(s.Terms.Require)}
	switch v := s.Verdict; {
	case v == nil:
		g.Reason = before.Reason
	case v.Step == v1alpha1.VerdictNoData:
		if g.Reason = before.Reason; g.Reason == "" {
			g.Reason, g.Deadline = v1alpha1.GateNoData, Second(s.missingSince().Add(s.Terms.Timeout))
		}
		describeMissing(g, v)
	default:
		g.AskedAt, g.Deadline = s.askedAt(before), nil
		g.Message = "needs more evidence"
		if v.Step != v1alpha1.VerdictNoFailure { // That message only repeats the counts of the metrics.
			g.Message += words.Because(words.Headline(v.Message))
		}
		if v.IsDeclining() {
			g.Message = "looks worse than before: " + words.Headline(v.Declines[0].String())
		}
	}
}

// firstSamples returns when the samples of the step begin to arrive.
func (s *Step) firstSamples() time.Time { return s.Verdict.Delayed(s.Since) }

// begin returns when the analysis timeout started: at firstSamples, plus any time without metrics.
func (s *Step) begin(g *v1alpha1.GateStatus) time.Time {
	if g.AskedAt != nil {
		return g.AskedAt.Time
	}
	return s.firstSamples()
}

// askedAt returns the start of the timeout now that metrics are present, or nil for firstSamples. before may be nil.
func (s *Step) askedAt(before *v1alpha1.GateStatus) *metav1.Time {
	switch {
	case before == nil:
		return nil
	case before.Reason == v1alpha1.GateNoUsers:
		return s.resumedAfterUsers(s.begin(before))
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

func (s *Step) missingSince() time.Time {
	if s.Verdict.MissingSince.IsZero() {
		return s.firstSamples()
	}
	return s.Verdict.MissingSince
}

// hasLowTraffic reports whether the metrics are healthy, but even a flawless canary could not pass any
// of them within the patience since begin. After the timeout, it is also true for a canary that is still heading for
// a Pass. It is false if the canary does not get its share of the requests, which is a different problem.
func (s *Step) hasLowTraffic(lacked v1alpha1.GateReason, begin time.Time) bool {
	v, due := s.Verdict, begin.Add(s.Terms.Timeout)
	if s.Terms.Require != v1alpha1.RequirePass || !meets(v.Step, v1alpha1.RequireNoFailure) || v.IsIdle() || v.IsDeclining() || s.ShareOff != "" {
		return false
	}
	if lacked == v1alpha1.GateNoVerdict || lacked == v1alpha1.GateFewRequests {
		// Keep the reason recorded at the timeout, because every later estimate is past due.
		return lacked == v1alpha1.GateFewRequests
	}
	return v.SoonestPass.After(begin.Add(s.Terms.Patience)) || !s.Now.Before(due) && v.PassAt.After(due)
}

// passUnproven passes the gate without a verdict after a soak time with metrics of at least ImpliedHold.
func (s *Step) passUnproven(out *Standing, g *Gate, begin time.Time) {
	why := fmt.Sprintf(": too few requests or pods for one within %s%s",
		words.Span(s.Terms.Patience), words.Because(words.Headline(s.Verdict.Message)))
	until := begin.Add(max(ImpliedHold, s.Terms.Hold))
	if s.Now.Before(until) {
		out.wakeAt(until)
		g.Message, g.Expected = "goes on without a verdict at "+words.Clock(until)+why, Second(until)
		g.lacksTraffic, g.Wait.Until = true, until
		return
	}
	g.State, g.Reason, g.Message = v1alpha1.GatePassed, v1alpha1.GateFewRequests, "went on without a verdict"+why
}

// IsUnproven reports whether the analysis gate passed without a verdict because of low traffic, now or in the past.
func (g *Gate) IsUnproven() bool {
	return g != nil && g.State == v1alpha1.GatePassed && g.Reason == v1alpha1.GateFewRequests
}

// handleMissingData applies onMissingData. The gate fails only if metrics were missing for the whole timeout.
func (s *Step) handleMissingData(out *Standing, g *Gate) {
	if s.Terms.OnMissingData != v1alpha1.HoldActionRollback {
		return
	}

	// A gap that is older than the step counts from the step's start.
	until := slices.MaxFunc([]time.Time{s.missingSince(), s.Since}, time.Time.Compare).Add(s.Terms.Timeout)
	if s.Now.Before(until) {
		out.wakeAt(until)
		return
	}
	g.State, g.Message = v1alpha1.GateFailed, "the analysis has had no data for "+words.Span(s.Terms.Timeout)
}

// timeOut applies onTimeout, or onLowTraffic if low is true.
func (s *Step) timeOut(g *Gate, low bool) {
	action, missed := s.Terms.OnTimeout, "no verdict "+string(s.Terms.Require)
	g.Reason = v1alpha1.GateNoVerdict
	if low {
		action, missed, g.Reason = s.Terms.OnLowTraffic, "too few requests or pods for a verdict", v1alpha1.GateFewRequests
	}
	if low && action == v1alpha1.OnTimeoutAdvance { // Low traffic does not excuse a canary that looks worse.
		if action = s.Terms.OnTimeout; action == v1alpha1.OnTimeoutAdvance {
			action = v1alpha1.OnTimeoutHold
		}
	}
	missed += " within " + words.Span(s.Terms.Timeout)
	if s.Verdict.IsIdle() {
		missed += words.Because(words.Headline(s.Verdict.Message)) // This text is constant, so it causes no further status updates.
	}

	// Whoever has set onLowTraffic to Hold or Rollback wants no version to go on that has served nobody.
	needsUsers := s.Verdict.MissingUsers > 0 && s.Terms.OnLowTraffic != v1alpha1.OnTimeoutAdvance
	if action == v1alpha1.OnTimeoutAdvance && needsUsers {
		action, missed = v1alpha1.OnTimeoutHold, missed+": the new version has not served users"
	}

	if isMeasuring(s.Verdict) {
		action, missed = v1alpha1.OnTimeoutHold, missed+": a metric still needs measurements"
	}
	g.Message = "has had " + missed
	switch action {
	case v1alpha1.OnTimeoutAdvance:
		g.State, g.Message = v1alpha1.GatePassed, g.Message+", and onTimeout is Advance"
	case v1alpha1.OnTimeoutRollback:
		g.State, g.Message = v1alpha1.GateFailed, "the analysis "+g.Message
	default:
		g.Wait = Wait{Reason: WaitTimedOut, Message: "a verdict or " + ManualActionText(missed, s.Rollout), Cause: missed}
	}
}
