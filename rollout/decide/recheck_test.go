package decide

import (
	"testing"
	"time"

	"github.com/weir-dev/weir/apis/evidence"
	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/rollout/gate"
)

// TestRecheckAfterSlowRollback checks that only the time after a rollback that starts pods can show an outage.
func TestRecheckAfterSlowRollback(t *testing.T) {
	failed, ended := now.Add(-time.Hour), now.Add(-time.Minute)
	for since, want := range map[time.Time]bool{failed: false, ended: true} {
		st := settled(atRest("wc", "cc", func(in *Input) {
			rolledBack(in)
			st := &in.Rollout.Status
			st.Release.Recheck = v1alpha1.RecheckStatus{StartTime: micro(failed), Metric: "errors", Excess: 250000}
			st.Record.Capacity, st.History[0].EndTime = v1alpha1.CapacityReplace, gate.Second(ended)
			in.Verdict, in.Target.PausedBy = onStable(micro(since), 0.25), v1alpha1.PausedByRollback
		}))
		if got := st.History[0].Outage; got != want {
			t.Errorf("errors since %s: outage is %t, want %t", since, got, want)
		}
	}
}

func TestNoRecheckOfKeptPods(t *testing.T) {
	for policy, want := range map[v1alpha1.FailurePolicy]bool{"": true, v1alpha1.FailureHold: false} {
		in := onlyUpdatedPodFails()
		in.Verdict.Lone, in.Verdict.Declines, in.Rollout.Spec.OnFailure = false, []evidence.Decline{{IsFailure: true}}, policy
		if got := settled(in).Release.Recheck.StartTime != nil; got != want {
			t.Errorf("onFailure %q: recheck is %t, want %t", policy, got, want)
		}
	}
}
