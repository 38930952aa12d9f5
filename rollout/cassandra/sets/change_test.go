package sets

import (
	"strings"
	"testing"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/client/fake"

	"github.com/weir-dev/weir/apis/v1alpha1"
)

// changeOf returns the change from an old pod in a cluster with the given revisions.
func changeOf(t *testing.T, set *appsv1.StatefulSet, pod *corev1.Pod, revisions ...client.Object) v1alpha1.ReleaseChange {
	t.Helper()
	c := &cluster{live: fake.NewClientBuilder().WithObjects(revisions...).Build()}
	return c.readChange(t.Context(), set, []corev1.Pod{*pod}, true)
}

// TestChangeOfRevision checks that a change includes what cannot be told from a pod, such as a removed variable.
func TestChangeOfRevision(t *testing.T) {
	set := &appsv1.StatefulSet{Status: appsv1.StatefulSetStatus{UpdateRevision: "new"}}
	set.Spec.Template.Spec = corev1.PodSpec{TerminationGracePeriodSeconds: new(int64(300)), Containers: []corev1.Container{{Name: "db"}}}
	pod, revision := &corev1.Pod{}, &appsv1.ControllerRevision{}
	pod.Labels, revision.Name = map[string]string{appsv1.StatefulSetRevisionLabel: "old"}, "old"
	revision.Data.Raw = []byte(`{"spec":{"template":{"$patch":"replace","spec":{"containers":[{"name":"db","env":[{"name":"HEAP"}]}]}}}}`)
	if got, want := changeOf(t, set, pod, revision).OtherChanges, "variable HEAP of db and field terminationGracePeriodSeconds"; got != want {
		t.Errorf("got %q, want %q", got, want)
	}
}

// TestChangeOf checks that an injected sidecar is ignored and a long annotation is truncated.
func TestChangeOf(t *testing.T) {
	set := &appsv1.StatefulSet{Status: appsv1.StatefulSetStatus{UpdateRevision: "new"}}
	set.Annotations = map[string]string{v1alpha1.ChangeRefAnnotation: strings.Repeat("x", 1000)}
	set.Spec.Template.Spec.Containers = []corev1.Container{{Name: "db", Image: "cassandra:5.0.6"}}
	pod := corev1.Pod{Spec: corev1.PodSpec{Containers: []corev1.Container{{Name: "db", Image: "cassandra:5.0.5"}, {Name: "mesh", Image: "proxy:1"}}}}
	if got := changeOf(t, set, &pod); got.Change != "db 5.0.5 to 5.0.6" || len(got.ChangeRef) != maxChangeRef {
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
		if got := changeOf(t, set, &pod).OtherChanges; got != want {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}

// TestChangeOfNodeState checks that a label which cass-operator changes on the pod is no part of a change.
func TestChangeOfNodeState(t *testing.T) {
	set, pod := &appsv1.StatefulSet{Status: appsv1.StatefulSetStatus{UpdateRevision: "new"}}, corev1.Pod{}
	set.Spec.Template.Labels = map[string]string{nodeStateLabel: "Ready-to-Start", "team": "b"}
	pod.Labels = map[string]string{nodeStateLabel: "Started", "team": "a"}
	if got, want := changeOf(t, set, &pod).OtherChanges, "label team"; got != want {
		t.Errorf("got %q, want %q", got, want)
	}
}
