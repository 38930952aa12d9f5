package workload

import (
	"slices"
	"testing"

	corev1 "k8s.io/api/core/v1"

	"github.com/weir-dev/weir/apis/v1alpha1"
)

// TestRemovedFromServiceRefs checks that a Service removed from serviceRefs is not switched, even if it
// is still pinned and in the status.
func TestRemovedFromServiceRefs(t *testing.T) {
	r := rollout(func(r *v1alpha1.Rollout) {
		r.Spec.Traffic = &v1alpha1.Traffic{ServiceRefs: []v1alpha1.ServiceReference{{Name: "web"}}}
		r.Status.Traffic = v1alpha1.TrafficStatus{Services: []string{"deleted", "removed", "web"}}
	})
	c, _ := newTestClient(t, deployment(), owned(stableHash, "v1", 4), service(pinned(stableHash)),
		service(pinned(stableHash), func(s *corev1.Service) { s.Name = "removed" }))
	facts, err := c.Observe(t.Context(), r, nil, true)
	if err != nil || !slices.Equal(facts.Services(), []string{"web"}) || !slices.Equal(facts.Unrouted(), []string{"removed"}) {
		t.Errorf("switched %v, unrouted %v, error %v", facts.Services(), facts.Unrouted(), err)
	}
}
