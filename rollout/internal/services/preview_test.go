package services

import (
	"testing"

	"github.com/google/go-cmp/cmp"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/weir-dev/weir/apis/v1alpha1"
)

// TestPreviewObject checks that a preview Service has the ports of all Services and none of their labels.
func TestPreviewObject(t *testing.T) {
	web := service(func(s *corev1.Service) { s.Labels = map[string]string{"monitored": "true"} })
	grpc := service(func(s *corev1.Service) {
		s.Name = "web-grpc"
		s.Spec.Ports = []corev1.ServicePort{
			{Port: 9000, NodePort: 30090}, {Name: "other", Port: 80, Protocol: web.Spec.Ports[0].Protocol}, {Name: "http", Port: 8081},
		}
	})
	got := testWorkload.NewPreview([]*corev1.Service{web, grpc}, "web-preview")
	want := metav1.ObjectMeta{
		Namespace: namespace, Name: "web-preview", Labels: map[string]string{v1alpha1.ManagedLabel: "web", v1alpha1.RolloutLabel: "web"},
		OwnerReferences: []metav1.OwnerReference{{APIVersion: "weir.dev/v1alpha1", Kind: "Rollout", Name: "web", UID: rollout().UID}},
	}
	if diff := cmp.Diff(want, got.ObjectMeta); diff != "" {
		t.Errorf("metadata (-want +got):\n%s", diff)
	}
	ports := []corev1.ServicePort{{Name: "http", Port: 80}, {Name: "port-9000", Port: 9000}}
	if diff := cmp.Diff(ports, got.Spec.Ports); diff != "" {
		t.Errorf("ports (-want +got):\n%s", diff)
	}
}

// TestPinWithoutSelector checks that a Service whose selector was removed can be pinned.
func TestPinWithoutSelector(t *testing.T) {
	t.Parallel()
	service := &corev1.Service{}
	testWorkload.SetPin(service, "wb")
	if got := service.Spec.Selector[revisionLabel]; got != "wb" {
		t.Errorf("selects revision %q", got)
	}
}
