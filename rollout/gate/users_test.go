package gate

import (
	"testing"
	"time"

	"github.com/weir-dev/weir/apis/v1alpha1"
)

func TestStepAwaitsUsers(t *testing.T) {
	const night = 10 * time.Hour

	unused := Verdict{Step: v1alpha1.VerdictInconclusive, SoonestPass: now.AddDate(1, 0, 0), MissingUsers: 7}
	worse := Verdict{Step: v1alpha1.VerdictNoFailure, MissingUsers: 10, LooksWorse: true}
	noFailure := &v1alpha1.Gates{Analysis: &v1alpha1.AnalysisGate{Require: v1alpha1.RequireNoFailure}}

	for name, tc := range map[string]struct {
		analysis v1alpha1.Analysis
		gates    *v1alpha1.Gates
		exposure Exposure
		verdict  Verdict
		want     v1alpha1.GateReason
		passes   bool
	}{
		"by default":               {exposure: Partial, verdict: unused, want: v1alpha1.GateNoUsers},
		"with all traffic":         {exposure: Everybody, verdict: unused, want: v1alpha1.GateNoUsers},
		"with NoFailure":           {gates: noFailure, exposure: Partial, verdict: unused, want: v1alpha1.GateNoUsers},
		"whatever onTimeout says":  {analysis: v1alpha1.Analysis{OnTimeout: v1alpha1.OnTimeoutRollback}, exposure: Partial, verdict: unused, want: v1alpha1.GateNoUsers},
		"with only Counters":       {exposure: Partial, verdict: Verdict{Step: v1alpha1.VerdictPass, NoControl: true, MissingUsers: 1}, want: v1alpha1.GateNoUsers},
		"not with Advance":         {analysis: v1alpha1.Analysis{OnLowTraffic: v1alpha1.OnTimeoutAdvance}, exposure: Partial, verdict: unused, want: v1alpha1.GateFewRequests, passes: true},
		"Hold still times out":     {analysis: v1alpha1.Analysis{OnLowTraffic: v1alpha1.OnTimeoutHold}, exposure: Partial, verdict: unused, want: v1alpha1.GateFewRequests},
		"a worse version does too": {gates: noFailure, exposure: Partial, verdict: worse, want: v1alpha1.GateNoVerdict},
	} {
		step := Step{
			Terms: TermsOf(tc.gates, &tc.analysis, tc.exposure).OfCanary(&tc.analysis, Canary{HasPods: true, IsLastChance: true}),
			Since: now, Now: now.Add(night), Verdict: &tc.verdict,
		}

		gates := step.Evaluate().Gates
		if g := Analysis(gates); g.Reason != tc.want || (g.State == v1alpha1.GatePassed) != tc.passes {
			t.Errorf("%s: the gate is %s with the reason %q, want %q and passed: %t", name, g.State, g.Reason, tc.want, tc.passes)
		}
		if got := AwaitsUsers(gates); got != (tc.want == v1alpha1.GateNoUsers) {
			t.Errorf("%s: awaits users: %t", name, got)
		}
	}
}

func TestStepAfterTheWaitForUsers(t *testing.T) {
	morning := now.Add(10 * time.Hour)

	for name, tc := range map[string]struct {
		verdict Verdict
		want    Reason
	}{
		"little traffic ends it at once":   {verdict: Verdict{Step: v1alpha1.VerdictInconclusive, SoonestPass: morning.Add(time.Hour)}},
		"the night was no part of timeout": {verdict: Verdict{Step: v1alpha1.VerdictNoFailure}, want: WaitAnalysis},
		"nor for a worse version":          {verdict: Verdict{Step: v1alpha1.VerdictNoFailure, LooksWorse: true, MissingUsers: 10}, want: WaitAnalysis},
	} {
		analysis := &v1alpha1.Analysis{}
		step := Step{
			Terms: TermsOf(nil, analysis, Partial).OfCanary(analysis, Canary{HasPods: true, IsLastChance: true}),
			Since: now, Now: morning, Verdict: &Verdict{Step: v1alpha1.VerdictInconclusive, MissingUsers: 10},
		}
		step.Recorded = Statuses(step.Evaluate().Gates)
		step.Verdict = &tc.verdict

		if got := firstOpen(step.Evaluate().Gates).Wait.Reason; got != tc.want {
			t.Errorf("%s: the step waits for %q, want %q", name, got, tc.want)
		}
	}
}
