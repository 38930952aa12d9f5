package statefulset

import (
	"context"
	"fmt"
	"slices"
	"testing"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/util/intstr"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/e2e/framework"
)

// TestScaleDuringStep scales to one pod and back, and then adds a pod.
func TestScaleDuringStep(t *testing.T) {
	t.Parallel()
	s := midRelease(t)
	scale := func(replicas string) {
		s.MustKubectl(framework.Carol, "", "scale", "statefulset/shop", "--replicas", replicas)
	}
	scale("1")
	awaitScaleUp(s)
	s.AwaitPods("v1")
	expectText(t, weir(s, 0, "why"), "2 replicas")
	scale("3")
	s.AwaitPods("v1", "v1", "v2")
	scale("4")
	s.AwaitPods("v1", "v1", "v2", "v1")
}

func withApproval() v1alpha1.RolloutSpec {
	gates := &v1alpha1.Gates{Approvals: []v1alpha1.ApprovalGate{{Name: "sre"}}}
	return v1alpha1.RolloutSpec{Steps: []v1alpha1.Step{{Replicas: new(intstr.FromInt32(1)), Gates: gates}}}
}

func scaleTo(s *framework.StatefulSet, replicas int32) {
	s.T.Helper()
	s.MustKubectl(framework.Carol, "", "scale", "statefulset/shop", "--replicas", fmt.Sprint(replicas))
	s.Manifest.Spec.Replicas = &replicas
}

func awaitApproval(s *framework.StatefulSet) {
	s.T.Helper()
	s.Await("the approval request", framework.InState(v1alpha1.ReasonWaitingForApproval))
}

func awaitScaleUp(s *framework.StatefulSet) {
	s.T.Helper()
	s.Await("the wait for a scale-up", func(r *v1alpha1.Rollout) bool { return r.Status.Wait.Reason == v1alpha1.WaitScaledToZero })
}

// TestScaleUpAtApproval adds pods, and evicts the updated one, while an approval is open.
func TestScaleUpAtApproval(t *testing.T) {
	t.Parallel()
	s := newSet(t, 2)
	s.Start(withApproval())
	s.Push("v2", nil)
	awaitApproval(s)
	s.ExpectCreated("shop-1 v2")

	scaleTo(s, 4)
	s.AwaitPods("v1", "v2", "v1", "v1")
	s.ExpectCreated("shop-2 v1", "shop-3 v1")

	s.DeletePod("shop-1")
	s.AwaitPods("v1", "v1", "v1", "v2")
	awaitApproval(s)

	weir(s, 0, "promote")
	s.Await("the promotion", framework.Promoted(1))
	s.AwaitPods("v2", "v2", "v2", "v2")
}

// TestScaleUpOfOnlyPod adds pods to a StatefulSet that Kubernetes takes for fully updated.
func TestScaleUpOfOnlyPod(t *testing.T) {
	t.Parallel()
	s := newSet(t, 1)
	s.Start(withApproval())
	s.Push("v2", nil)
	awaitApproval(s)

	scaleTo(s, 3)
	s.AwaitVersions("v1", "v1", "v2")
	awaitApproval(s)
}

// TestPushAtZero pushes while an autoscaler has removed all pods.
func TestPushAtZero(t *testing.T) {
	t.Parallel()
	s := newSet(t, 2)
	s.Start(withApproval())
	scaleTo(s, 0)
	s.AwaitPods()
	s.Record() // The scale to zero has taken all pods down at once.

	s.Push("v2", nil)
	awaitScaleUp(s)
	expectText(t, weir(s, 0, "why"), "scaled up from zero")

	scaleTo(s, 3)
	awaitApproval(s)
	s.AwaitPods("v1", "v1", "v2")
	if created := s.Created(); !framework.PausedMode() && (slices.Contains(created, "shop-0 v2") || slices.Contains(created, "shop-1 v2")) {
		framework.Unsafe(t, "pods beyond the step have started with v2: %v", created)
	}
}

// TestZeroAfterRollback lets an autoscaler remove all pods while the template is one that has failed.
func TestZeroAfterRollback(t *testing.T) {
	t.Parallel()
	if framework.PausedMode() {
		return // The cluster refuses that, which the suite admission checks.
	}
	s := midRelease(t)
	s.Abort()
	s.ExpectCreated("shop-1 v1")

	s.Eventually("the scale to zero to be admitted", func(ctx context.Context) error {
		_, _, err := s.Kubectl(ctx, framework.Carol, "", "--namespace", s.Namespace, "scale", "statefulset/shop", "--replicas=0")
		return err
	})
	s.AwaitPods()
	s.Record() // The scale to zero has taken all pods down at once.
	scaleTo(s, 2)
	s.AwaitPods("v1", "v1")
	s.ExpectCreated("shop-0 v1", "shop-1 v1")
}

// TestRenameWithHold renames the Rollout at an approval. The updated pod must neither go back, nor get company.
func TestRenameWithHold(t *testing.T) {
	t.Parallel()
	s := newSet(t, 2)
	spec := withApproval()
	spec.OnFailure = v1alpha1.FailureHold
	s.Start(spec)
	s.Push("v2", nil)
	awaitApproval(s)
	s.ExpectCreated("shop-1 v2")

	renamed := s.NewRollout(spec)
	renamed.Name = "renamed"
	s.Create(renamed)
	s.Delete(s.NewRollout(spec))
	s.AwaitNamed(renamed.Name, "the approval request", framework.InState(v1alpha1.ReasonWaitingForApproval))
	s.AwaitPods("v1", "v2")
	s.ExpectCreated()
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
