package decide_test

import (
	"fmt"
	"slices"
	"testing"

	"k8s.io/apimachinery/pkg/util/intstr"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/rollout/cassandra/decide"
)

// record makes a decision, and stores its status in the input.
func record(in *decide.Input) decide.Decision {
	d := decide.Decide(*in)
	if d.Status != nil {
		in.Rollout.Status = *d.Status
	}
	return d
}

// atApproval is like pair, but the first step has its node, and lacks the approval dba.
func atApproval() decide.Input {
	in := pair()
	in.Rollout.Spec.Steps = []v1alpha1.CassandraStep{{Nodes: intstr.FromInt32(1), Gates: &v1alpha1.Gates{Approvals: []v1alpha1.ApprovalGate{{Name: "dba"}}}}}
	in.Sets[0].Pods[1].Revision, in.Sets[0].Partition = "b", 1
	in.Rollout.Status.Datacenters[0].StatefulSets[0].Partition = new(int32(1))
	record(&in)
	return in
}

// TestOlderStatus checks that a release without a record of passed gates keeps its step, unless the spec has changed.
func TestOlderStatus(t *testing.T) {
	for edits, want := range []int32{1, 0} {
		in := atApproval()
		r := &in.Rollout.Status.Release
		r.StepIndex, r.Passed = 1, nil
		in.Rollout.Generation += int64(edits)
		if record(&in); r.StepIndex != want {
			t.Errorf("after %d edits, the release is at step %d, want %d", edits, r.StepIndex, want)
		}
	}
}

// TestScaling checks that added nodes pass no gate, and that one event reports their template.
func TestScaling(t *testing.T) {
	in := atApproval()
	s := &in.Sets[0]
	for ; s.Replicas < 5; s.Replicas++ {
		s.Pods = append(s.Pods, decide.Pod{Name: fmt.Sprint("cassandra-", s.Replicas), Ordinal: s.Replicas, Revision: "b", Ready: true})
	}
	for _, want := range []bool{true, false} {
		d := record(&in)
		warned := slices.ContainsFunc(d.Events, func(e decide.Event) bool { return e.Reason == "ScaledDuringRelease" })
		if r := &in.Rollout.Status.Release; warned != want || len(d.Effects) > 0 || r.StepIndex != 0 {
			t.Errorf("step %d, events %v, effects %v; want the first step, and a warning: %t", r.StepIndex, d.Events, d.Effects, want)
		}
	}
}

// TestAddedRack checks that a new rack does not subject an expedited release to the Freeze again.
func TestAddedRack(t *testing.T) {
	in := atApproval()
	r := &in.Rollout.Status.Release
	r.ExpeditedBy = "alice"
	in.Sets = append(in.Sets, decide.Set{Datacenter: "eu-1", Name: "more", Observed: true, Replicas: 1, CurrentRevision: "m", UpdateRevision: "m"})
	if record(&in); r.ExpeditedBy != "alice" || !slices.Contains(r.PendingApprovals, "dba") {
		t.Errorf("expedited by %q, with the pending approvals %v", r.ExpeditedBy, r.PendingApprovals)
	}
}
