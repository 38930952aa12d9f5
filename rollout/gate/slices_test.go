package gate

import (
	"testing"
	"time"

	"github.com/weir-dev/weir/apis/evidence"
	"github.com/weir-dev/weir/apis/v1alpha1"
)

func TestExtendedSoak(t *testing.T) {
	since := time.Date(2026, time.March, 2, 9, 0, 0, 0, time.UTC)
	wait := evidence.Wait{Until: since.Add(5 * time.Minute), For: "more requests"}
	first := Step{
		Terms: Terms{Require: v1alpha1.RequirePass, Hold: time.Minute, Timeout: 2 * time.Minute, OnTimeout: v1alpha1.OnTimeoutRollback},
		Since: since, Now: since.Add(time.Minute), Verdict: &Verdict{Step: v1alpha1.VerdictPass, Wait: wait},
	}
	for name, tc := range map[string]struct {
		verdict *Verdict
		after   time.Duration
		want    v1alpha1.GateState
	}{
		"BeyondTheTimeout": {&Verdict{Step: v1alpha1.VerdictNoFailure, Wait: wait}, 3 * time.Minute, v1alpha1.GateWaiting},
		"Restart":          {nil, 3 * time.Minute, v1alpha1.GateWaiting},
		"NoData":           {&Verdict{Step: v1alpha1.VerdictNoData}, 3 * time.Minute, v1alpha1.GateWaiting},
		"EnoughRequests":   {&Verdict{Step: v1alpha1.VerdictPass}, 3 * time.Minute, v1alpha1.GatePassed},
		"Over":             {first.Verdict, 5 * time.Minute, v1alpha1.GatePassed},
	} {
		s := first
		s.Recorded, s.Verdict, s.Now = Statuses(first.Evaluate().Gates), tc.verdict, since.Add(tc.after)
		got := s.Evaluate()
		if got.Gates[0].State != tc.want || Analysis(got.Gates).State != v1alpha1.GatePassed || got.LookAgain.Equal(wait.Until) != (tc.want == v1alpha1.GateWaiting) {
			t.Errorf("%s: got %+v, want the hold %s and the analysis passed", name, got, tc.want)
		}
	}
}

func TestSoakForCounters(t *testing.T) {
	now := time.Date(2026, time.March, 2, 9, 0, 0, 0, time.UTC)
	s := Step{
		Terms: Terms{Require: v1alpha1.RequirePass}, Since: now, Now: now,
		Verdict: &Verdict{Step: v1alpha1.VerdictPass, Wait: evidence.Wait{Until: now.Add(time.Minute), IsForCounters: true}},
	}
	s.Recorded, s.Verdict = Statuses(s.Evaluate().Gates), nil // The controller restarts.
	if g := s.Evaluate().Gates[0]; g.Summary() != "Waiting for the comparison of the counters" {
		t.Errorf("got %+v with the summary %q", g, g.Summary())
	}
}

func TestSummaryOfWaitForCondition(t *testing.T) {
	now := time.Date(2026, time.March, 2, 9, 0, 0, 0, time.UTC)
	s := Step{
		Terms: Terms{Require: v1alpha1.RequirePass}, Since: now, Now: now,
		Verdict: &Verdict{Step: v1alpha1.VerdictPass, Wait: evidence.Wait{Until: now.Add(time.Minute), For: "a good value of web/lag"}},
	}
	if got, want := s.Evaluate().Gates[0].Summary(), "Waiting for more evidence"; got != want {
		t.Errorf("got %q, want %q", got, want)
	}
}

func TestCountersMustLastTheSoak(t *testing.T) {
	now := time.Date(2026, time.March, 2, 9, 0, 0, 0, time.UTC)
	compared := &Verdict{Step: v1alpha1.VerdictPass, NoControl: true, Counters: &v1alpha1.CanaryCounters{}}
	for later, want := range map[*Verdict]Reason{
		compared: "", nil: WaitAnalysis, {Step: v1alpha1.VerdictNoData}: WaitMissingData,
		{Step: v1alpha1.VerdictInconclusive, Reason: evidence.ReasonMeasuring}: WaitAnalysis,
	} {
		s := Step{Terms: Terms{Require: v1alpha1.RequirePass, Hold: time.Hour, Timeout: DefaultTimeout}, Since: now, Now: now, Verdict: compared}
		s.Recorded = Statuses(s.Evaluate().Gates)
		s.Verdict, s.Now = later, now.Add(time.Hour)
		if g := Analysis(s.Evaluate().Gates); g.Wait.Reason != want {
			t.Errorf("with %+v, got %+v, want the wait %q", later, g, want)
		}
	}
}
