package decide

import (
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/weir-dev/weir/apis/evidence"
	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/rollout/gate"
	"github.com/weir-dev/weir/rollout/words"
)

// analyzed returns a release whose step was verified age ago and waits only for its analysis.
func analyzed(age time.Duration, analysis v1alpha1.Analysis, v gate.Verdict) Input {
	verified := metav1.NewMicroTime(now.Add(-age))
	return release(func(in *Input) {
		in.Rollout.Spec.Steps[0].Gates = nil
		in.Rollout.Spec.Analysis = &analysis
		in.Rollout.Status.Release.VerifiedAt = &verified
		v.Release, v.Revision, v.StepStart = 3, "wc", verified.Time
		if v.Value == "" {
			v.Value = v.Step
		}
		in.Verdict = &v
	})
}

// TestLowTraffic checks that low traffic does not block a release unless the spec asks for that, and
// that missing metrics never count as low traffic.
func TestLowTraffic(t *testing.T) {
	const (
		few     = v1alpha1.VerdictInconclusive
		minutes = time.Minute
	)
	type want struct {
		Step     int32
		Unproven int32
		Stage    v1alpha1.Stage
		Waits    WaitReason
	}
	goesOn := want{Step: 1, Unproven: 1, Stage: v1alpha1.StageProgressing, Waits: WaitPods}
	waits := want{Stage: v1alpha1.StageProgressing, Waits: WaitAnalysis}
	held := want{Stage: v1alpha1.StageProgressing, Waits: WaitTimedOut}
	cases := map[string]struct {
		reason string
		age    time.Duration
		spec   v1alpha1.Analysis
		step   v1alpha1.VerdictValue
		// passIn is the expected time until a Pass.
		passIn time.Duration
		change func(*Input)
		want   want
	}{
		"TooEarly":     {reason: "a low-traffic step lasts as long as a step without an analysis", age: 4 * minutes, step: few, passIn: 3 * time.Hour, want: waits},
		"GoesOn":       {reason: "a low-traffic step advances long before the timeout", age: 5 * minutes, step: few, passIn: 3 * time.Hour, want: goesOn},
		"NoRequests":   {reason: "a step without any requests also advances before the timeout", age: 5 * minutes, step: few, passIn: 10 * 365 * 24 * time.Hour, want: goesOn},
		"NoFailure":    {reason: "data that shows no failure also lets the step advance", age: 5 * minutes, step: v1alpha1.VerdictNoFailure, passIn: 3 * time.Hour, want: goesOn},
		"Enough":       {reason: "the step waits for a verdict that is expected soon", age: 5 * minutes, step: few, passIn: 4 * minutes, want: waits},
		"NotSoon":      {reason: "a few more requests do not make a step much longer", age: 5 * minutes, step: few, passIn: 6 * minutes, want: goesOn},
		"Patient":      {reason: "a timeout in the spec says how long a verdict is worth", age: 5 * minutes, spec: v1alpha1.Analysis{Timeout: "30m"}, step: few, passIn: 20 * minutes, want: waits},
		"NotKnown":     {reason: "the step waits for a verdict that has no estimate", age: 5 * minutes, step: few, want: waits},
		"Unlucky":      {reason: "the step waits if the canary could have passed in time but for some failed requests", age: 5 * minutes, step: few, passIn: 3 * time.Hour, change: soonest(4 * minutes), want: waits},
		"UnluckyLong":  {reason: "a step with some failed requests waits only until its timeout", age: 30 * minutes, step: few, passIn: 3 * time.Hour, change: soonest(-25 * minutes), want: goesOn},
		"NoData":       {reason: "a step never advances on missing data", age: 5 * minutes, step: v1alpha1.VerdictNoData, passIn: 3 * time.Hour, want: want{Stage: v1alpha1.StageProgressing, Waits: WaitMissingData}},
		"LongHold":     {reason: "a longer soak time still applies", age: 5 * minutes, step: few, passIn: 3 * time.Hour, change: holds("10m"), want: want{Stage: v1alpha1.StageProgressing, Waits: WaitHold}},
		"LongHoldOver": {reason: "the step advances when the longer soak time ends", age: 10 * minutes, step: few, passIn: 3 * time.Hour, change: holds("10m"), want: goesOn},
		"ShortTimeout": {reason: "a short timeout does not shorten the exposure", age: 3 * minutes, spec: v1alpha1.Analysis{Timeout: "2m"}, step: few, passIn: 3 * time.Hour, want: waits},
		"Hold":         {reason: "with onLowTraffic Hold, the step waits until the timeout", age: 29 * minutes, spec: v1alpha1.Analysis{OnLowTraffic: v1alpha1.OnTimeoutHold}, step: few, passIn: 3 * time.Hour, want: waits},
		"Held":         {reason: "with onLowTraffic Hold, the release halts at the timeout", age: 30 * minutes, spec: v1alpha1.Analysis{OnLowTraffic: v1alpha1.OnTimeoutHold}, step: few, passIn: 3 * time.Hour, want: held},
		"RolledBack": {reason: "with onLowTraffic Rollback, the release rolls back at the timeout", age: 30 * minutes, spec: v1alpha1.Analysis{OnLowTraffic: v1alpha1.OnTimeoutRollback}, step: few, passIn: 3 * time.Hour,
			want: want{Stage: v1alpha1.StageRollingBack, Waits: WaitExposure}},
		"OfTheStep": {reason: "a step may override the policy", age: 5 * minutes, spec: v1alpha1.Analysis{OnLowTraffic: v1alpha1.OnTimeoutHold}, step: few, passIn: 3 * time.Hour,
			change: func(in *Input) {
				in.Rollout.Spec.Steps[0].Gates = &v1alpha1.Gates{Analysis: &v1alpha1.AnalysisGate{OnLowTraffic: v1alpha1.OnTimeoutAdvance}}
			}, want: goesOn},
		"TimedOut": {reason: "with enough requests onTimeout decides", age: 30 * minutes, step: few, want: held},
		"Unmet": {reason: "routes that send the canary nothing do not count as low traffic", age: 30 * minutes, step: few, passIn: 3 * time.Hour,
			change: func(in *Input) {
				in.Measured = &Measured{Total: 1000, Start: in.Rollout.Status.Release.VerifiedAt.Time, End: now}
			}, want: held},
		"ShortGap":      {reason: "a metrics outage extends the step by no more than its duration", age: 45 * minutes, step: few, change: missingFor(10 * minutes), want: held},
		"LongGap":       {reason: "a metrics outage extends the step by its full duration", age: 45 * minutes, step: few, change: missingFor(20 * minutes), want: waits},
		"DataAgain":     {reason: "after an outage of unknown length, the step's timeout restarts", age: 45 * minutes, spec: v1alpha1.Analysis{OnTimeout: v1alpha1.OnTimeoutRollback}, step: few, passIn: 20 * minutes, change: lacked(v1alpha1.GateNoData), want: waits},
		"FewAgain":      {reason: "after an outage of unknown length, the minimum time of a low-traffic step restarts", age: 45 * minutes, step: few, passIn: 3 * time.Hour, change: lacked(v1alpha1.GateNoData), want: waits},
		"DataSince":     {reason: "the timeout counts from when the data returned", age: 45 * minutes, spec: v1alpha1.Analysis{Timeout: "30m"}, step: few, passIn: 20 * minutes, change: dataSince(10 * minutes), want: waits},
		"FewSince":      {reason: "a low-traffic step advances once data has been back for long enough", age: 45 * minutes, step: few, passIn: 3 * time.Hour, change: dataSince(10 * minutes), want: goesOn},
		"LateSince":     {reason: "the step times out if no verdict comes after the outage either", age: 45 * minutes, spec: v1alpha1.Analysis{OnTimeout: v1alpha1.OnTimeoutRollback}, step: few, change: dataSince(30 * minutes), want: want{Stage: v1alpha1.StageRollingBack, Waits: WaitExposure}},
		"StayedHeld":    {reason: "a release that halted with enough requests does not advance when traffic drops", age: time.Hour, step: few, passIn: 3 * time.Hour, change: lacked(v1alpha1.GateNoVerdict), want: held},
		"StayedFew":     {reason: "onTimeout does not apply when a release that halted for low traffic gets requests", age: time.Hour, spec: v1alpha1.Analysis{OnLowTraffic: v1alpha1.OnTimeoutHold, OnTimeout: v1alpha1.OnTimeoutRollback}, step: few, change: lacked(v1alpha1.GateFewRequests), want: held},
		"LongerTimeout": {reason: "a longer timeout gives the step another chance", age: time.Hour, spec: v1alpha1.Analysis{Timeout: "2h"}, step: few, passIn: 30 * minutes, change: lacked(v1alpha1.GateNoVerdict), want: waits},
	}
	for name, tc := range cases {
		t.Run(name, func(t *testing.T) {
			v := gate.Verdict{Step: tc.step, Message: "errors: 0 bad of 3 requests. That is too few."}
			if tc.passIn > 0 {
				v.PassAt, v.SoonestPass = now.Add(tc.passIn), now.Add(tc.passIn)
			}
			in := analyzed(tc.age, tc.spec, v)
			if tc.change != nil {
				tc.change(&in)
			}
			d := Decide(in)
			st := d.Status
			if st == nil {
				st = &in.Rollout.Status
			}
			got := want{Step: st.Release.StepIndex, Unproven: st.Release.UnprovenSteps, Stage: st.Release.Stage, Waits: d.Waiting.Reason}
			if diff := cmp.Diff(tc.want, got); diff != "" {
				t.Errorf("%s: -want, +got:\n%s", tc.reason, diff)
			}
			if verdict := st.Analysis.Verdict; (verdict == v1alpha1.VerdictUnproven) != (tc.want.Unproven > 0) {
				t.Errorf("%s: the verdict shown is %s", tc.reason, verdict)
			}
		})
	}
}

// TestNoWork checks that a canary that is idle while stable is busy never passes. The release halts at
// the timeout and reports why.
func TestNoWork(t *testing.T) {
	for _, need := range []v1alpha1.RequiredVerdict{v1alpha1.RequirePass, v1alpha1.RequireNoFailure} {
		for age, want := range map[time.Duration]WaitReason{6 * time.Minute: WaitAnalysis, 30 * time.Minute: WaitTimedOut} {
			in := analyzed(age, v1alpha1.Analysis{}, gate.Verdict{
				Step: v1alpha1.VerdictInconclusive, Reason: evidence.ReasonNoWork, Message: "errors: the canary gets no work",
				SoonestPass: now.Add(3 * time.Hour), // This estimate is for another metric.
			})
			in.Rollout.Spec.Steps[0].Gates = &v1alpha1.Gates{Analysis: &v1alpha1.AnalysisGate{Require: need}}
			d := Decide(in)
			if d.Waiting.Reason != want || d.Status != nil && d.Status.Release.StepIndex != 0 {
				t.Errorf("%s needed, after %s: waits for %s, want %s", need, age, d.Waiting.Reason, want)
			}
			if want == WaitTimedOut && !strings.Contains(d.Waiting.Message, "the canary gets no work") {
				t.Errorf("the message does not give the reason: %s", d.Waiting.Message)
			}
		}
	}
}

// soonest sets the earliest time at which a flawless canary could pass.
func soonest(in time.Duration) func(*Input) {
	return func(i *Input) { i.Verdict.SoonestPass = now.Add(in) }
}

func holds(d v1alpha1.Duration) func(*Input) {
	return func(in *Input) { in.Rollout.Spec.Steps[0].Gates = &v1alpha1.Gates{Hold: d} }
}

// lacked records why the step had no verdict at the last status update.
func lacked(reason v1alpha1.GateReason) func(*Input) {
	return func(in *Input) {
		in.Rollout.Status.Release.Gates = []v1alpha1.GateStatus{{Type: v1alpha1.GateAnalysis, State: v1alpha1.GateWaiting, Reason: reason}}
	}
}

// dataSince records that missing metrics came back the given time ago.
func dataSince(ago time.Duration) func(*Input) {
	return func(in *Input) {
		in.Rollout.Status.Release.Gates = []v1alpha1.GateStatus{{Type: v1alpha1.GateAnalysis, State: v1alpha1.GateWaiting, AskedAt: gate.Second(now.Add(-ago))}}
	}
}

// missingFor records that metrics were missing for gap, until now.
func missingFor(gap time.Duration) func(*Input) {
	return func(in *Input) {
		in.Rollout.Status.Release.Gates = []v1alpha1.GateStatus{{
			Type: v1alpha1.GateAnalysis, State: v1alpha1.GateWaiting, Reason: v1alpha1.GateNoData, Deadline: gate.Second(now.Add(gate.DefaultTimeout - gap)),
		}}
	}
}

// TestReasonStays checks that the reason for a missing verdict survives a controller restart and a
// failed evaluation.
func TestReasonStays(t *testing.T) {
	for name, interrupt := range map[string]func(*Input){
		"Restart": func(in *Input) { in.Verdict = nil },
		"Outage":  func(in *Input) { in.Verdict.Value, in.Verdict.Step = v1alpha1.VerdictNoData, v1alpha1.VerdictNoData },
	} {
		in := analyzed(time.Hour, v1alpha1.Analysis{}, gate.Verdict{Step: v1alpha1.VerdictInconclusive, SoonestPass: now.Add(3 * time.Hour)})
		lacked(v1alpha1.GateNoVerdict)(&in)
		few := *in.Verdict
		interrupt(&in)
		in.Rollout.Status = *settled(in)
		in.Verdict = &few
		if d := Decide(in); d.Waiting.Reason != WaitTimedOut {
			t.Errorf("%s: the halted release then waits for %s", name, d.Waiting.Reason)
		}
	}
}

// TestUnprovenIsRemembered checks that a step without a verdict shows in the status during approval and
// later in the history, even after a change of leader.
func TestUnprovenIsRemembered(t *testing.T) {
	few := gate.Verdict{Step: v1alpha1.VerdictInconclusive, SoonestPass: now.Add(3 * time.Hour), Message: "errors: 0 bad of 3 requests"}
	in := analyzed(5*time.Minute, v1alpha1.Analysis{}, few)
	in.Rollout.Spec.Steps[0].Gates = &v1alpha1.Gates{Approvals: []v1alpha1.ApprovalGate{{Name: "qa", MinApprovals: 1}}}
	asked := Decide(in).Status
	if asked == nil || asked.WaitingFor != "approval qa 0/1" || asked.Analysis.Verdict != v1alpha1.VerdictUnproven {
		t.Fatalf("approval is not requested, or the step is not shown as unproven: %+v", asked)
	}
	message := "went on without a verdict: too few requests or pods for one within 10m: errors: 0 bad of 3 requests"
	if diff := cmp.Diff(message, asked.Release.Gates[0].Message); diff != "" {
		t.Errorf("the gate says why it has passed: -want, +got:\n%s", diff)
	}
	in.Rollout.Status = *asked
	in.Rollout.Spec.Steps[0].Gates = nil // A user removes the approval gate.

	proven := in
	pass := *in.Verdict
	pass.Step, pass.Value = v1alpha1.VerdictPass, v1alpha1.VerdictPass
	proven.Verdict = &pass
	if st := Decide(proven).Status; st == nil || st.Release.StepIndex != 1 || st.Release.UnprovenSteps != 0 {
		t.Errorf("a verdict that comes while approval is requested counts: %+v", st)
	}

	in.Verdict = nil // A new process has not evaluated the metrics yet.
	if blind := Decide(in); blind.Waiting.Gate != "samples" {
		t.Errorf("without a verdict, the step waits for %+v", blind.Waiting)
	}

	unsure := *proven.Verdict
	unsure.Step, unsure.Value, unsure.SoonestPass = v1alpha1.VerdictNoFailure, v1alpha1.VerdictNoFailure, time.Time{}
	in.Verdict = &unsure
	left := Decide(in)
	if left.Status == nil || left.Status.Release.UnprovenSteps != 1 || left.Events[0].Reason != "Unproven" {
		t.Fatalf("the next process does not know that the step has no verdict: %+v", left)
	}
	p := newDecider(&in)
	p.edit().Release = left.Status.Release
	p.st.Release.Command = v1alpha1.CommandStatus{Action: v1alpha1.ActionPromote, Username: "alice", Approval: "a1"}
	p.finishAdopting(p.canary)
	want := "promoted by alice (a1) before its last step had ended; 1 step continued without a verdict because the canary had too few requests or pods"
	if diff := cmp.Diff(want, p.st.History[0].Message); diff != "" {
		t.Errorf("the history must list the unproven steps: -want, +got:\n%s", diff)
	}
}

// TestEstimate checks that the expected time of the verdict is written once, not on every evaluation.
func TestEstimate(t *testing.T) {
	few := gate.Verdict{Step: v1alpha1.VerdictInconclusive, Reason: "FewRequests", PassAt: now.Add(4*time.Minute + 10*time.Second)}
	in := analyzed(time.Minute, v1alpha1.Analysis{}, few)
	unknown := in
	none := few
	none.Release, none.Revision, none.StepStart, none.Value, none.PassAt = 3, "wc", in.Verdict.StepStart, few.Step, time.Time{}
	unknown.Verdict = &none
	unknown.Rollout = in.Rollout.DeepCopy()
	unknown.Rollout.Status = *settled(unknown)
	if at := unknown.Rollout.Status.Analysis.EstimatedTime; at != nil {
		t.Errorf("want no estimate if the time is unknown, got %s", at)
	}

	in.Rollout = unknown.Rollout
	d := Decide(in)
	if d.Status == nil {
		t.Fatal("the first estimate is not recorded")
	}
	if ready := d.Status.Conditions[0].Message; !strings.HasSuffix(ready, "waiting for analysis Pass until about 2026-01-01T12:04:00Z") {
		t.Errorf("Ready does not say when the wait may end: %s", ready)
	}
	if !d.Status.Analysis.EstimatedTime.Time.Equal(few.PassAt) {
		t.Errorf("the estimate is %s, want %s", d.Status.Analysis.EstimatedTime, few.PassAt)
	}
	in.Rollout = in.Rollout.DeepCopy()
	in.Rollout.Status = *d.Status
	for _, reconcileAt := range []time.Time{now.Add(9 * time.Minute), {}, now.Add(20 * time.Minute)} {
		later := *in.Verdict
		later.PassAt = reconcileAt
		in.Verdict = &later
		if d := Decide(in); d.Status != nil || d.WakeAt.After(now.Add(time.Minute)) {
			t.Errorf("a changed estimate, %s, causes its own status update, or the next reconcile is too late at %s", reconcileAt, d.WakeAt)
		}
	}
}

// TestReport checks that an analysis in Report mode neither fails nor blocks a release, and reports its
// failure once.
func TestReport(t *testing.T) {
	report := v1alpha1.Analysis{Enforcement: v1alpha1.EnforcementReport, OnTimeout: v1alpha1.OnTimeoutRollback, OnLowTraffic: v1alpha1.OnTimeoutRollback, OnMissingData: v1alpha1.HoldActionRollback}
	bad := gate.Verdict{Step: v1alpha1.VerdictFail, Reason: "Worse", Message: "errors 8/742 against 7/6690 of stable. Both canary pods."}
	in := analyzed(time.Minute, report, bad)
	d := Decide(in)
	if d.Status == nil || d.Status.Release.Stage != v1alpha1.StageProgressing || d.Status.Analysis.Verdict != v1alpha1.VerdictFail {
		t.Fatalf("a failure ends the release, or is not shown: %+v", d.Status)
	}
	if len(d.Events) != 1 || d.Events[0].Type != EventWarning || d.Events[0].Reason != "WouldRollBack" || !strings.Contains(d.Events[0].Message, bad.Message) {
		t.Errorf("events are %+v", d.Events)
	}
	if ready := d.Status.Conditions[0]; ready.Reason != v1alpha1.ReasonReleasing || !strings.HasSuffix(ready.Message, "would have rolled it back, but is in Report mode: "+bad.Message) {
		t.Errorf("Ready says %s: %s", ready.Reason, ready.Message)
	}
	if gates := d.Status.Release.Gates; len(gates) != 1 || gates[0].Type != v1alpha1.GateHold || !strings.Contains(gates[0].Message, "the analysis only reports") {
		t.Errorf("the step waits for %+v, want the soak time of a step without gates", gates)
	}

	in.Rollout.Status = *d.Status
	for _, value := range []v1alpha1.VerdictValue{v1alpha1.VerdictNoFailure, v1alpha1.VerdictFail} {
		v := *in.Verdict
		v.Value, v.Step = value, value
		in.Verdict = &v
		d := Decide(in)
		if len(d.Events) > 0 {
			t.Errorf("the event is repeated when the verdict is %s: %+v", value, d.Events)
		}
		if d.Status != nil {
			in.Rollout.Status = *d.Status
		}
	}

	for name, v := range map[string]v1alpha1.VerdictValue{"Bad": v1alpha1.VerdictFail, "Missing": v1alpha1.VerdictNoData, "Few": v1alpha1.VerdictInconclusive} {
		late := analyzed(time.Hour, report, gate.Verdict{Step: v, SoonestPass: now.Add(time.Hour)})
		if st := Decide(late).Status; st == nil || st.Release.StepIndex != 1 || st.Release.Stage != v1alpha1.StageProgressing {
			t.Errorf("%s: the step does not end after its soak time: %+v", name, st)
		}
	}

	alone := analyzed(4*time.Minute, report, gate.Verdict{Step: v1alpha1.VerdictPass})
	alone.Rollout.Spec.Steps[0].Gates = &v1alpha1.Gates{Analysis: &v1alpha1.AnalysisGate{Require: v1alpha1.RequirePass}}
	if d := Decide(alone); d.Waiting.Reason != WaitHold {
		t.Errorf("a step whose only gate is the analysis waits for %s, want the soak time of a step without gates", d.Waiting.Reason)
	}

	in.Rollout.Spec.Analysis = &v1alpha1.Analysis{}
	if st := Decide(in).Status; st == nil || st.Release.Stage != v1alpha1.StageRollingBack {
		t.Errorf("a failure must take effect as soon as the analysis is enforced: %+v", st)
	}
}

// TestWholeMessage checks that the status has the full message of a failed analysis, and that events
// stay within the API server's limit.
func TestWholeMessage(t *testing.T) {
	paragraph := "errors 8/742. " + strings.Repeat("x", 1008) + "."
	d := Decide(analyzed(time.Minute, v1alpha1.Analysis{}, gate.Verdict{Step: v1alpha1.VerdictFail, Message: paragraph}))
	for where, text := range map[string]string{"release": d.Status.Release.Message, "analysis": d.Status.Analysis.Message, "Ready": d.Status.Conditions[0].Message} {
		if !strings.Contains(text, paragraph) {
			t.Errorf("the message of %s is cut: %d characters", where, len(text))
		}
	}
	if n := len(d.Events[0].Message); n > words.MaxNote {
		t.Errorf("the event has %d characters, and would be refused", n)
	}
	in := release(rollingBack(0, func(in *Input) { in.Rollout.Status.Release.Message = "errors 8/742. Both canary pods." }))
	if text := newDecider(&in).describeRollback().Message; !strings.Contains(text, "Both canary pods. Its pods are gone, and") {
		t.Errorf("the sentences do not follow each other: %s", text)
	}
}
