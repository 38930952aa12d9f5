package gate

import (
	"slices"
	"testing"
	"time"

	"github.com/weir-dev/weir/apis/evidence"
	"github.com/weir-dev/weir/apis/v1alpha1"
)

// firstOpen returns the gate that a step waits for, or the zero value if it may end.
func firstOpen(gates []Gate) Gate {
	i := slices.IndexFunc(gates, func(g Gate) bool { return g.State != v1alpha1.GatePassed })
	if i < 0 {
		return Gate{}
	}

	return gates[i]
}

func TestNoStepEndsWithoutSamples(t *testing.T) {
	var (
		seen     = &Verdict{Step: v1alpha1.VerdictInconclusive, Samples: evidence.SamplesPresent}
		awaited  = &Verdict{Step: v1alpha1.VerdictInconclusive, Samples: evidence.SamplesMissing}
		missing  = &Verdict{Step: v1alpha1.VerdictNoData, Samples: evidence.SamplesMissing, MissingSince: now}
		noValue  = &Verdict{Step: v1alpha1.VerdictNoData, MissingSince: now}
		passed   = []v1alpha1.GateStatus{{Type: v1alpha1.GateAnalysis, State: v1alpha1.GatePassed}}
		warmUp   = &v1alpha1.Gates{Hold: "1m", Analysis: &v1alpha1.AnalysisGate{Require: v1alpha1.RequireNoFailure}}
		approval = &v1alpha1.Gates{Approvals: []v1alpha1.ApprovalGate{{Name: "qa"}}}
		asked    = v1alpha1.GateStatus{Type: v1alpha1.GateApproval, Name: "qa", State: v1alpha1.GateWaiting, AskedAt: Second(now)}
	)

	for name, tc := range map[string]struct {
		gates    *v1alpha1.Gates
		exposure Exposure
		verdict  *Verdict
		recorded []v1alpha1.GateStatus
		want     Reason
	}{
		"with samples":                    {gates: warmUp, exposure: Partial, verdict: seen},
		"before the first":                {gates: warmUp, exposure: Partial, verdict: awaited, want: WaitAnalysis},
		"after the gate has passed":       {gates: warmUp, exposure: Partial, verdict: missing, recorded: passed, want: WaitMissingData},
		"a query without a value":         {gates: warmUp, exposure: Partial, verdict: noValue, recorded: passed, want: WaitMissingData},
		"after a restart":                 {gates: warmUp, exposure: Partial, recorded: passed, want: WaitAnalysis},
		"without traffic":                 {exposure: Nobody, verdict: missing, want: WaitMissingData},
		"unless the metric needs traffic": {exposure: Nobody, verdict: noValue},
		"nobody is asked yet":             {gates: approval, exposure: Nobody, verdict: missing, want: WaitMissingData},
		"an open question stays on show":  {gates: approval, exposure: Partial, verdict: missing, recorded: append(passed, asked), want: WaitApproval},
	} {
		analysis := &v1alpha1.Analysis{}
		step := Step{
			Terms: TermsOf(tc.gates, analysis, tc.exposure).OfCanary(analysis, Canary{HasPods: true}),
			Since: now, Now: now.Add(6 * time.Minute), Verdict: tc.verdict, Recorded: tc.recorded,
		}

		gates := step.Evaluate().Gates
		if got := firstOpen(gates).Wait.Reason; got != tc.want {
			t.Errorf("%s: the step waits for %q, want %q", name, got, tc.want)
		}
		if tc.recorded != nil && Analysis(gates).State != v1alpha1.GatePassed {
			t.Errorf("%s: the gap has cost the step its verdict", name)
		}
	}
}

func TestMissingSamplesCanRollBack(t *testing.T) {
	analysis := &v1alpha1.Analysis{OnMissingData: v1alpha1.HoldActionRollback}
	step := Step{
		Terms: TermsOf(nil, analysis, Nobody).OfCanary(analysis, Canary{HasPods: true}), Since: now,
		Verdict: &Verdict{Step: v1alpha1.VerdictNoData, Samples: evidence.SamplesMissing, MissingSince: now.Add(-time.Hour)},
	}

	for age, want := range map[time.Duration]v1alpha1.GateState{DefaultTimeout - time.Second: v1alpha1.GateWaiting, DefaultTimeout: v1alpha1.GateFailed} {
		step.Now = now.Add(age)
		if got := firstOpen(step.Evaluate().Gates).State; got != want {
			t.Errorf("after %s, the gate is %s, want %s", age, got, want)
		}
	}
}
