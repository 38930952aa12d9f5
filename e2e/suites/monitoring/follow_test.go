package monitoring

import (
	"fmt"
	"testing"

	corev1 "k8s.io/api/core/v1"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/e2e/framework"
)

// TestCanaryServiceMetadata checks that the canary Service follows changes to the Service's metadata during a release.
// The canary Service must exist even though the API server rejects one of the annotations on it.
func TestCanaryServiceMetadata(t *testing.T) {
	t.Parallel()
	f := environment.NewFixture(t, "follows")
	f.Deploy(framework.ShopOptions{Replicas: 2})
	edit := func(change func(*corev1.Service)) {
		t.Helper()
		service := &corev1.Service{ObjectMeta: f.Meta(framework.Name)}
		f.Must(framework.Edit(t.Context(), f.Admin, service, change))
	}
	edit(func(service *corev1.Service) {
		service.Spec.Type = corev1.ServiceTypeLoadBalancer
		service.Annotations = map[string]string{"prometheus.io/port": "8080", corev1.AnnotationLoadBalancerSourceRangesKey: "10.0.0.0/8"}
	})
	f.Manage(v1alpha1.RolloutSpec{Traffic: framework.RouteRefs(), Steps: framework.HeldSteps(50)})
	f.Push("v2", nil)
	f.Await("the first step", framework.AtStep(0))
	edit(func(service *corev1.Service) {
		service.Labels["team"] = "checkout"
		service.Annotations["prometheus.io/port"] = "9090"
	})
	canary, err := framework.Await(t.Context(), f.Admin, &corev1.ServiceList{}, f.Key(framework.Name+"-canary"), f.Timeout, func(s *corev1.Service) bool {
		return s.Labels["team"] == "checkout" && s.Annotations["prometheus.io/port"] == "9090"
	})
	if err != nil {
		f.Must(fmt.Errorf("cannot wait for the canary's Service to follow: %w; it is %+v", err, canary))
	}
}
