package workload

import (
	"slices"
	"testing"

	corev1 "k8s.io/api/core/v1"

	"github.com/weir-dev/weir/apis/v1alpha1"
)

// TestRemovedFromServiceRefs: a Service that is still pinned and on record is not switched.
func TestRemovedFromServiceRefs(t *testing.T) {
	r := rollout(func(r *v1alpha1.Rollout) {
		r.Spec.Traffic = &v1alpha1.Traffic{ServiceRefs: []v1alpha1.ServiceReference{{Name: "web"}}}
		r.Status.Traffic = v1alpha1.TrafficStatus{Services: []string{"deleted", "removed", "web"}}
	})
	c, _ := newTestClient(t, deployment(), owned(stableHash, "v1", 4), service(pinned(stableHash)),
		service(pinned(stableHash), func(s *corev1.Service) { s.Name = "removed" }))
	facts, err := c.Observe(t.Context(), r, nil, true)
	if err != nil || !slices.Equal(facts.Services(), []string{"web"}) || !slices.Equal(facts.Beside(), []string{"removed"}) {
		t.Errorf("switched %v, beside %v, error %v", facts.Services(), facts.Beside(), err)
	}
}
