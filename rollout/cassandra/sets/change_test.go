package sets

import (
	"strings"
	"testing"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"

	"github.com/weir-dev/weir/apis/v1alpha1"
)

// TestChangeOf checks that an injected sidecar is ignored and a long annotation is truncated.
func TestChangeOf(t *testing.T) {
	set := &appsv1.StatefulSet{Status: appsv1.StatefulSetStatus{UpdateRevision: "new"}}
	set.Annotations = map[string]string{v1alpha1.ChangeRefAnnotation: strings.Repeat("x", 1000)}
	set.Spec.Template.Spec.Containers = []corev1.Container{{Name: "db", Image: "cassandra:5.0.6"}}
	pod := corev1.Pod{Spec: corev1.PodSpec{Containers: []corev1.Container{{Name: "db", Image: "cassandra:5.0.5"}, {Name: "mesh", Image: "proxy:1"}}}}
	if got := changeOf(set, []corev1.Pod{pod}); got.Change != "db 5.0.5 to 5.0.6" || len(got.ChangeRef) != maxChangeRef {
		t.Errorf("got %+v", got)
	}
}

// TestChangeOfSettings checks that changed settings are listed, except for those injected at admission.
func TestChangeOfSettings(t *testing.T) {
	pod := corev1.Pod{Spec: corev1.PodSpec{Containers: []corev1.Container{
		{Name: "db", Image: "cassandra:5", Env: []corev1.EnvVar{{Name: "HEAP", Value: "4G"}, {Name: "INJECTED"}}},
	}}}
	pod.Annotations = map[string]string{"injected": "yes"}
	for heap, want := range map[string]string{"4G": "a restart", "8G": "variable HEAP of db"} {
		set := &appsv1.StatefulSet{Status: appsv1.StatefulSetStatus{UpdateRevision: "new"}}
		set.Spec.Template.Annotations = map[string]string{"kubectl.kubernetes.io/restartedAt": "now"}
		set.Spec.Template.Spec.Containers = []corev1.Container{{Name: "db", Image: "cassandra:5", Env: []corev1.EnvVar{{Name: "HEAP", Value: heap}}}}
		if got := changeOf(set, []corev1.Pod{pod}).OtherChanges; got != want {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}

// TestChangeOfNodeState checks that a label which cass-operator changes on the pod is no part of a change.
func TestChangeOfNodeState(t *testing.T) {
	set, pod := &appsv1.StatefulSet{Status: appsv1.StatefulSetStatus{UpdateRevision: "new"}}, corev1.Pod{}
	set.Spec.Template.Labels = map[string]string{nodeStateLabel: "Ready-to-Start", "team": "b"}
	pod.Labels = map[string]string{nodeStateLabel: "Started", "team": "a"}
	if got, want := changeOf(set, []corev1.Pod{pod}).OtherChanges, "label team"; got != want {
		t.Errorf("got %q, want %q", got, want)
	}
}
