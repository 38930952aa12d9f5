package decide_test

import (
	"slices"
	"testing"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/rollout/cassandra/decide"
)

// TestFailedRevisionIsCurrent checks that a pod deleted after a revert does not return with the failed template.
func TestFailedRevisionIsCurrent(t *testing.T) {
	for ready, want := range map[bool]bool{true: false, false: true} {
		in := pair()
		set, k := &in.Sets[0], &in.Rollout.Status.Datacenters[0].StatefulSets[0]
		set.CurrentRevision, set.UpdateRevision, set.Pods[0].Ready = "b", "a", ready
		k.Revision, k.FailedRevision = "a", "b"
		effects := decide.Decide(in).Effects
		if got := slices.ContainsFunc(effects, func(e decide.Effect) bool { return e.Kind == decide.EffectSetRevision && e.Revision == "a" }); got != want {
			t.Errorf("with a pod that is ready (%t): got %+v", ready, effects)
		}
	}
}

// TestCanceledRequestEnds checks that a canceled restart ends if the node went down anyway and cannot start.
func TestCanceledRequestEnds(t *testing.T) {
	in := pair()
	in.Sets[0].UpdateRevision, in.Rollout.Status.Datacenters[0].StatefulSets[0].Revision = "a", "a"
	in.Sets[0].Pods[1].Ready, in.Sets[0].Pods[1].CannotStart = false, "it crashes"
	in.Rollout.Status.Restarting = &v1alpha1.RestartingNode{
		Datacenter: "eu-1", Pod: "cassandra-1", PodUID: "earlier", Purpose: v1alpha1.RestartRequest, Revision: "a", Attempt: 1, Cancelled: true,
	}
	if st := decide.Decide(in).Status; st.Restarting != nil || len(st.Ill) != 1 {
		t.Errorf("got restarting %+v and down %+v", st.Restarting, st.Ill)
	}
}
