package decide

import (
	"slices"
	"testing"

	"k8s.io/apimachinery/pkg/util/intstr"

	"github.com/weir-dev/weir/apis/v1alpha1"
)

func TestAnalyzedCanaryHasEqualLoad(t *testing.T) {
	for name, tc := range map[string]struct {
		spec     v1alpha1.RolloutSpec
		replicas int32
		want     []int32
	}{
		"Default":    {replicas: 10, want: []int32{1, 1, 4, 10, 10}},
		"OneReplica": {replicas: 1, want: []int32{1, 1, 1, 1, 1}},
		"Replace":    {spec: v1alpha1.RolloutSpec{Capacity: &v1alpha1.Capacity{Type: v1alpha1.CapacityReplace}}, replicas: 10, want: []int32{1, 1, 3}},
		"Minimum": {replicas: 9, want: []int32{0, 4, 6, 9, 9}, spec: v1alpha1.RolloutSpec{Steps: []v1alpha1.Step{
			{Weight: percent(0)}, {Weight: percent(10), Replicas: new(intstr.FromInt32(4))}, {Weight: percent(40), Replicas: new(intstr.FromInt32(4))}, {Weight: percent(80)},
		}}},
	} {
		tc.spec.Analysis = &v1alpha1.Analysis{}
		var got []int32
		for _, e := range Exposures(&tc.spec, tc.replicas, v1alpha1.ProviderGatewayAPI) {
			got = append(got, e.Pods)
		}
		if !slices.Equal(got, tc.want) {
			t.Errorf("%s: the steps have %v pods, want %v", name, got, tc.want)
		}
	}
}

// An upgrade finds running steps with fewer pods.
func TestRunningStepGrowsToEqualLoad(t *testing.T) {
	got := Decide(release(func(in *Input) { in.Rollout.Spec.Analysis = &v1alpha1.Analysis{} }))
	if len(got.Effects) != 1 || got.Effects[0].Kind != EffectScaleCanary || got.Effects[0].Size != 3 || got.Status != nil && got.Status.Release.VerifiedAt == nil {
		t.Errorf("want a third pod without a restart of the step, got %+v and %+v", got.Effects, got.Status)
	}
}

func TestStepBeginsWithoutRoomForEqualLoad(t *testing.T) {
	for _, lacksRoom := range []bool{false, true} {
		got := Decide(release(func(in *Input) {
			in.Rollout.Spec.Analysis, in.Rollout.Status.Release.VerifiedAt = &v1alpha1.Analysis{}, nil
			c := &in.Sets[1]
			if c.Size, c.LacksRoom = 3, lacksRoom; lacksRoom {
				c.Obstacle = "room in the quota"
			}
		}))
		if began := got.Status != nil && got.Status.Release.VerifiedAt != nil; began != lacksRoom || got.Waiting.Reason == WaitObstacle {
			t.Errorf("the third pod lacks room: %t, the step has begun: %t, and waits for %+v", lacksRoom, began, got.Waiting)
		}
	}
}
