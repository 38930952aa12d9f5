package workload

import (
	"testing"

	corev1 "k8s.io/api/core/v1"
)

// TestNodePortTwin: a load balancer that reaches a Service by node ports needs some for the canary, too.
func TestNodePortTwin(t *testing.T) {
	user := service(func(s *corev1.Service) {
		s.Spec.Type, s.Spec.ExternalTrafficPolicy = corev1.ServiceTypeNodePort, corev1.ServiceExternalTrafficPolicyLocal
	})
	twin := newBackend(user, rollout(), "web-canary", "w123456789").Spec
	if twin.Type != user.Spec.Type || twin.ExternalTrafficPolicy != user.Spec.ExternalTrafficPolicy || twin.Ports[0].NodePort != 0 {
		t.Errorf("want a NodePort Service whose ports the cluster chooses, got %+v", twin)
	}
	if preview := newPreview([]*corev1.Service{user}, rollout(), "web-preview").Spec; preview.Type != "" || preview.ExternalTrafficPolicy != "" {
		t.Errorf("the preview must stay inside the cluster, got %+v", preview)
	}
}
