package services

import (
	"testing"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/util/intstr"

	"github.com/weir-dev/weir/apis/v1alpha1"
)

// FuzzHeldAnnotation checks that what Weir reads from a Service's annotation survives being written
// back, and that restoring the Service removes the annotation.
func FuzzHeldAnnotation(f *testing.F) {
	for _, seed := range []string{"", "80/TCP 9090 8080", "selector app=web,v=2 app=web;80/TCP http 8080", "selector - app=web", "81/TCP a b;;x"} {
		f.Add(seed)
	}
	f.Fuzz(func(t *testing.T, annotation string) {
		service := &corev1.Service{
			ObjectMeta: metav1.ObjectMeta{Annotations: map[string]string{v1alpha1.HeldAnnotation: annotation}},
			Spec: corev1.ServiceSpec{
				Selector: map[string]string{"app": "web", revisionLabel: "abc"},
				Ports:    []corev1.ServicePort{{Port: 80, TargetPort: intstr.FromInt32(8080)}},
			},
		}
		written := testWorkload.userTargeting(service)
		testWorkload.setTargeting(service, testWorkload.targetingOf(service), written)
		if again := testWorkload.userTargeting(service); !again.equal(written) {
			t.Errorf("%q is read as %v, and after a write as %v", annotation, written, again)
		}
		testWorkload.setTargeting(service, written, written)
		if left, ok := service.Annotations[v1alpha1.HeldAnnotation]; ok || service.Spec.Selector[revisionLabel] != "abc" {
			t.Errorf("%q leaves the annotation %q and the selector %v", annotation, left, service.Spec.Selector)
		}
	})
}
