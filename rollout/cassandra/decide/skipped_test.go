package decide_test

import (
	"slices"
	"testing"

	"k8s.io/apimachinery/pkg/util/intstr"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/rollout/cassandra/decide"
)

func TestRemovedApprovalIsRecorded(t *testing.T) {
	for name, tc := range map[string]struct {
		change func(*v1alpha1.CassandraRollout)
		want   []string
	}{
		"Removed":     {func(r *v1alpha1.CassandraRollout) { r.Spec.Steps[0].Gates = nil }, []string{"dba"}},
		"Renamed":     {func(r *v1alpha1.CassandraRollout) { r.Spec.Steps[0].Gates.Approvals[0].Name = "me" }, []string{"dba"}},
		"OtherChange": {func(r *v1alpha1.CassandraRollout) { r.Spec.Paused = true }, nil},
	} {
		in := pair()
		in.Rollout.Spec.Steps = []v1alpha1.CassandraStep{{Nodes: intstr.FromInt32(1), Gates: &v1alpha1.Gates{Approvals: []v1alpha1.ApprovalGate{{Name: "dba"}}}}}
		in.Rollout.Status = *decide.Decide(in).Status
		tc.change(in.Rollout)
		in.Rollout.Generation++
		d := decide.Decide(in)
		warned := slices.ContainsFunc(d.Events, func(e decide.Event) bool { return e.Reason == "ApprovalRemoved" })
		if got := d.Status.Release.SkippedApprovals; !slices.Equal(got, tc.want) || warned != (tc.want != nil) {
			t.Errorf("%s: skipped %v with events %v, want %v", name, got, d.Events, tc.want)
		}
	}
}
