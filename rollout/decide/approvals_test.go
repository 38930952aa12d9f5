package decide

import (
	"testing"

	"github.com/google/go-cmp/cmp"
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
