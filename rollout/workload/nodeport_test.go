package workload

import (
	"context"
	"testing"

	corev1 "k8s.io/api/core/v1"

	"github.com/weir-dev/weir/providers"
)

// TestNodePortTwin: the canary gets node ports of its own only if the user's Service has some and the gateway needs them.
func TestNodePortTwin(t *testing.T) {
	for _, tc := range []struct {
		needed     bool
		user, want corev1.ServiceType
	}{
		{true, corev1.ServiceTypeNodePort, corev1.ServiceTypeNodePort},
		{false, corev1.ServiceTypeNodePort, ""},
		{true, corev1.ServiceTypeClusterIP, ""},
	} {
		user := service(func(s *corev1.Service) { s.Spec.Type = tc.user })
		twin := newBackend(user, rollout(), "web-canary", "w123456789")
		basis := Basis{Routes: func(context.Context) (providers.Observation, error) {
			return providers.Observation{NodePorts: tc.needed}, nil
		}}
		if err := openNodePorts(t.Context(), basis, user, twin); err != nil || twin.Spec.Type != tc.want || twin.Spec.Ports[0].NodePort != 0 {
			t.Errorf("%+v: got %+v, error %v", tc, twin.Spec, err)
		}
	}
}
