package decide

import (
	"slices"
	"testing"
	"time"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/rollout/gate"
)

// TestHarmTimeoutDuringWait checks that a version that looks worse after a metrics outage is held at its
// timeout, although the release does not evaluate its gates.
func TestHarmTimeoutDuringWait(t *testing.T) {
	const age, outage = 15 * time.Minute, 10 * time.Minute
	due := now.Add(gate.DefaultTimeout - age + outage)
	for name, interrupt := range map[string]func(*Input){
		"LostPin":            func(in *Input) { in.Backends[0].Revision, in.Backends[0].Seen = "", "" },
		"LateEndpointSlices": func(in *Input) { in.Backends[0].Seen = "" },
	} {
		t.Run(name, func(t *testing.T) {
			in := analyzed(age, v1alpha1.Analysis{}, gate.Verdict{Step: v1alpha1.VerdictNoFailure, LooksWorse: true})
			missingFor(outage)(&in)
			interrupt(&in)
			for in.Now.Before(due) {
				in.Rollout.Status = *settled(in)
				d := Decide(in)
				if d.Waiting.Reason != WaitPin || d.Status != nil || !d.WakeAt.After(in.Now) || d.WakeAt.After(due) {
					t.Fatalf("at %s, got the wait %s until %s and the update %v, want %s until %s at most and no update",
						in.Now, d.Waiting.Reason, d.WakeAt, d.Status, WaitPin, due)
				}
				in.Now = d.WakeAt
			}
			if st := settled(in); !slices.ContainsFunc(st.Release.Gates, gate.IsHarm) || AllowedWeight(st) != 0 {
				t.Errorf("at the timeout, got the gates %+v and the weight %d, want a hold without traffic", st.Release.Gates, AllowedWeight(st))
			}
		})
	}
}

// TestRollbackAtTimeoutDuringWait checks that onTimeout Rollback ends a waiting release only if its version looks worse.
func TestRollbackAtTimeoutDuringWait(t *testing.T) {
	pause := func(in *Input) { in.Rollout.Spec.Paused = true }
	for name, tc := range map[string]struct {
		age        time.Duration
		looksWorse bool
		interrupt  func(*Input)
		want       v1alpha1.Cause
	}{
		"Paused":    {gate.DefaultTimeout, true, pause, v1alpha1.CauseFailed},
		"LostPin":   {gate.DefaultTimeout, true, func(in *Input) { in.Backends[0].Revision, in.Backends[0].Seen = "", "" }, v1alpha1.CauseFailed},
		"Early":     {gate.DefaultTimeout - time.Second, true, pause, ""},
		"Undecided": {gate.DefaultTimeout, false, pause, ""},
	} {
		t.Run(name, func(t *testing.T) {
			var analysis v1alpha1.Analysis
			analysis.OnTimeout = v1alpha1.OnTimeoutRollback
			in := analyzed(tc.age, analysis, gate.Verdict{Step: v1alpha1.VerdictNoFailure, LooksWorse: tc.looksWorse})
			tc.interrupt(&in)
			if st := settled(in); st.Release.Cause != tc.want || (AllowedWeight(st) == 0) != (tc.want != "") {
				t.Errorf("got the cause %q and the weight %d, want the cause %q", st.Release.Cause, AllowedWeight(st), tc.want)
			}
		})
	}
}
