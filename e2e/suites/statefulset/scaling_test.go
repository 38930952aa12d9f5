package statefulset

import (
	"fmt"
	"testing"

	corev1 "k8s.io/api/core/v1"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/e2e/framework"
)

// TestScaleDuringStep scales to one pod and back, and then beyond the step.
func TestScaleDuringStep(t *testing.T) {
	t.Parallel()
	s := midRelease(t)
	scale := func(replicas string) {
		s.MustKubectl(framework.Carol, "", "scale", "statefulset/shop", "--replicas", replicas)
	}
	scale("1")
	s.AwaitPartition(v1alpha1.HeldPartition)
	s.AwaitPods("v1")
	expectText(t, weir(s, 0, "why"), "2 replicas")
	scale("3")
	s.AwaitPods("v1", "v1", "v2")
	scale("4")
	s.AwaitEvent("StepExceeded", "2 of 4 pods")
}

// TestScaleOutWithMembers adds pods that start only with the template that lists them.
func TestScaleOutWithMembers(t *testing.T) {
	t.Parallel()
	s := newSet(t, 2)
	setMembers := func(n int32) {
		s.Manifest.Spec.Replicas = &n
		s.Manifest.Spec.Template.Spec.InitContainers = []corev1.Container{{
			Name: "join", Image: "weir.dev/shop:v1", Command: []string{"sh", "-c", fmt.Sprint("test ${POD##*-} -lt ", n)},
			Env: []corev1.EnvVar{{Name: "POD", ValueFrom: &corev1.EnvVarSource{FieldRef: &corev1.ObjectFieldSelector{FieldPath: "metadata.name"}}}},
		}}
	}
	setMembers(2)
	s.Start(v1alpha1.RolloutSpec{Steps: framework.HeldPods("1", "100%")})
	setMembers(4)
	s.Push("v2", nil)
	s.Await("the first step", framework.AtStep(0))
	s.AwaitPods("v1", "v1", "v2", "v2")
}
