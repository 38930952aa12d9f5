package decide

import (
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"github.com/weir-dev/weir/apis/v1alpha1"
)

func TestRemovedApproval(t *testing.T) {
	in := release(func(in *Input) {
		in.Rollout.Status.Release.PendingApprovals = []string{"sre"}
		in.Rollout.Spec.Steps[1].Gates.Approvals = nil
		in.Rollout.Generation++
	})
	d := Decide(in)
	if diff := cmp.Diff([]string{"sre"}, d.Status.Release.SkippedApprovals); diff != "" || len(d.Events) != 1 || d.Events[0].Reason != "ApprovalRemoved" {
		t.Fatalf("events %v, skipped approvals (-want +got):\n%s", d.Events, diff)
	}
	back := release(func(in *Input) {
		in.Rollout.Status = *d.Status
		in.Rollout.Generation += 2
	})
	if r := settled(back).Release; len(r.SkippedApprovals) != 0 || len(r.PendingApprovals) != 1 {
		t.Errorf("after the gate was put back, %v are skipped and %v pending", r.SkippedApprovals, r.PendingApprovals)
	}
}

func TestGateTimeoutNeedsLiveReads(t *testing.T) {
	in := release(nil)
	in.Rollout.Spec.Steps[in.Rollout.Status.Release.StepIndex].Gates = &v1alpha1.Gates{
		Approvals: []v1alpha1.ApprovalGate{{Name: "qa", Timeout: "1h", OnTimeout: v1alpha1.HoldActionRollback}},
	}
	in.Rollout.Status, in.Now = *settled(in), now.Add(2*time.Hour)
	if got := settled(in).Release.Cause; got != v1alpha1.CauseFailed {
		t.Errorf("on live reads the cause is %q, want Failed", got)
	}
	if in.Fresh = false; !Decide(in).ReadLive {
		t.Error("the gate times out on cached reads")
	}
}
