package dashboard

import (
	"strings"
	"testing"

	"github.com/weir-dev/weir/apis/v1alpha1"
)

// TestStepsOfRevert checks that a revert has one step, regardless of the spec.
func TestStepsOfRevert(t *testing.T) {
	r := waiting("web")
	r.Status.Release.Revert = true
	if got := stepsOf(r); len(got) != 1 {
		t.Errorf("got %+v, want one step", got)
	}
}

// TestStepsOfRecord checks that the steps follow the capacity type and the size that the release began with.
func TestStepsOfRecord(t *testing.T) {
	routed := &v1alpha1.Traffic{RouteRefs: []v1alpha1.RouteReference{{Kind: "HTTPRoute", Name: "web"}}}
	for want, tc := range map[string]struct {
		spec  v1alpha1.RolloutSpec
		began v1alpha1.CapacityType
	}{
		"1 of 8 pods, 2 of 8 pods, 4 of 8 pods, 8 of 8 pods": {spec: v1alpha1.RolloutSpec{WorkloadRef: v1alpha1.WorkloadReference{Kind: v1alpha1.KindStatefulSet}}},
		"1 of 8 pods, 2 of 8 pods, rolling update":           {began: v1alpha1.CapacityReplace},
		"1%, 5%, 25%, rolling update":                        {v1alpha1.RolloutSpec{Traffic: routed}, v1alpha1.CapacityReplace},
		"1%, 5%, 25%, 50%, 100%":                             {spec: v1alpha1.RolloutSpec{Traffic: routed, Capacity: &v1alpha1.Capacity{Type: v1alpha1.CapacityReplace}}},
	} {
		r := waiting("web")
		r.Spec, r.Status.Stable.Replicas, r.Status.Record = tc.spec, 4, v1alpha1.Record{Capacity: tc.began, Replicas: 8}
		var got []string
		for _, s := range stepsOf(r) {
			got = append(got, s.Weight)
		}
		if strings.Join(got, ", ") != want {
			t.Errorf("got %q, want %s", got, want)
		}
	}
}
