package decide

import (
	"slices"
	"testing"

	"k8s.io/apimachinery/pkg/util/intstr"

	"github.com/weir-dev/weir/apis/v1alpha1"
)

func TestStatefulSetSteps(t *testing.T) {
	value := func(text string) *intstr.IntOrString {
		v := intstr.Parse(text)
		return &v
	}
	for name, tc := range map[string]struct {
		steps    []v1alpha1.Step
		replicas int32
		want     []int32
	}{
		"DefaultOfOne":    {nil, 1, []int32{1}},
		"DefaultOfTwo":    {nil, 2, []int32{1, 2}},
		"DefaultOfFive":   {nil, 5, []int32{1, 2, 3, 5}},
		"DefaultOfMany":   {nil, 300, []int32{3, 15, 75, 150, 300}},
		"RoundsUp":        {[]v1alpha1.Step{{Replicas: value("1")}, {Replicas: value("50%")}, {Replicas: value("100%")}}, 7, []int32{1, 4, 7}},
		"LeavesStablePod": {[]v1alpha1.Step{{Replicas: value("90%")}, {Weight: value("99")}}, 3, []int32{2, 2, 3}},
		"OnlyPod":         {[]v1alpha1.Step{{Replicas: value("10%")}}, 1, []int32{1, 1}},
		"CountTakesAll":   {[]v1alpha1.Step{{Replicas: value("5")}}, 3, []int32{3, 3}},
		"LargerApplies":   {[]v1alpha1.Step{{Replicas: value("3"), Weight: value("10")}, {Replicas: value("3"), Weight: value("50")}}, 10, []int32{3, 5, 10}},
	} {
		spec := v1alpha1.RolloutSpec{WorkloadRef: v1alpha1.WorkloadReference{Kind: v1alpha1.KindStatefulSet}, Steps: tc.steps}
		var got []int32
		for _, e := range Exposures(&spec, tc.replicas, v1alpha1.ProviderKubernetes) {
			got = append(got, e.Pods)
		}
		if !slices.Equal(got, tc.want) {
			t.Errorf("%s: the steps update %v pods, want %v", name, got, tc.want)
		}
	}
}
