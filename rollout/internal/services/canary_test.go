package services

import (
	"context"
	"testing"

	"github.com/google/go-cmp/cmp"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/providers"
)

// TestNewCanary checks every field of a new canary Service.
func TestNewCanary(t *testing.T) {
	distribution := "PreferSameZone"
	protocol := "kubernetes.io/h2c"
	user := service(func(s *corev1.Service) {
		s.Labels = map[string]string{"monitored": "true"}
		s.Annotations = map[string]string{"prometheus.io/scrape": "true"}
		s.Spec.Type = corev1.ServiceTypeLoadBalancer
		s.Spec.Ports[0].AppProtocol = &protocol
		s.Spec.TrafficDistribution = &distribution
		s.Spec.ClusterIP = corev1.ClusterIPNone
	})
	got := testWorkload.NewCanary(user, "web-canary", "w123456789")
	want := &corev1.Service{
		ObjectMeta: metav1.ObjectMeta{
			Namespace: namespace, Name: "web-canary",
			Labels: map[string]string{
				"monitored": "true", v1alpha1.ManagedLabel: "web", v1alpha1.RolloutLabel: "web", v1alpha1.PinLabel: "w123456789",
			},
			Annotations:     map[string]string{"prometheus.io/scrape": "true", copiedAnnotation: testWorkload.copied(user).digest()},
			OwnerReferences: []metav1.OwnerReference{{APIVersion: "apps/v1", Kind: "Deployment", Name: "web", UID: "target-uid"}},
		},
		Spec: corev1.ServiceSpec{
			ClusterIP:           corev1.ClusterIPNone,
			Selector:            map[string]string{"app": "web", revisionLabel: "w123456789"},
			Ports:               []corev1.ServicePort{{Name: "http", Port: 80, AppProtocol: &protocol}},
			TrafficDistribution: &distribution,
		},
	}
	if diff := cmp.Diff(want, got); diff != "" {
		t.Errorf("the canary Service (-want +got):\n%s", diff)
	}
	if _, leaked := user.Spec.Selector[revisionLabel]; leaked || user.Spec.Ports[0].NodePort != 30080 {
		t.Error("the user's Service must not change with its canary Service")
	}
}

// TestCanaryNodePorts checks that the canary Service gets node ports only if the user's Service has them
// and the gateway needs them.
func TestCanaryNodePorts(t *testing.T) {
	for _, tc := range []struct {
		needed     bool
		user, want corev1.ServiceType
	}{
		{true, corev1.ServiceTypeNodePort, corev1.ServiceTypeNodePort},
		{true, corev1.ServiceTypeLoadBalancer, corev1.ServiceTypeNodePort},
		{false, corev1.ServiceTypeNodePort, ""},
		{true, corev1.ServiceTypeClusterIP, ""},
	} {
		user := service(func(s *corev1.Service) { s.Spec.Type = tc.user })
		canary := testWorkload.NewCanary(user, "web-canary", "w123456789")
		c := Client{Routes: func(context.Context) (providers.Observation, error) {
			return providers.Observation{NodePorts: tc.needed}, nil
		}}
		if err := c.openNodePorts(t.Context(), user, canary); err != nil || canary.Spec.Type != tc.want || canary.Spec.Ports[0].NodePort != 0 {
			t.Errorf("%+v: got %+v, error %v", tc, canary.Spec, err)
		}
	}
}
