package statefulset

import (
	"slices"
	"testing"

	appsv1 "k8s.io/api/apps/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/e2e/framework"
)

func TestStuckPod(t *testing.T) {
	t.Parallel()
	newSet(t, 3).CheckMissingImage("weir.dev/missing", "15s")
}

// TestAbortAtLastStep checks that the pods return to a revision that the StatefulSet has forgotten, one at a time.
func TestAbortAtLastStep(t *testing.T) {
	t.Parallel()
	for name, tc := range map[string]struct {
		replicas int
		policy   appsv1.PodManagementPolicyType
	}{
		"One":      {1, appsv1.OrderedReadyPodManagement},
		"Three":    {3, appsv1.OrderedReadyPodManagement},
		"Parallel": {3, appsv1.ParallelPodManagement},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			s := newSet(t, int32(tc.replicas))
			s.Manifest.Spec.PodManagementPolicy = tc.policy
			s.Start(v1alpha1.RolloutSpec{Steps: framework.HeldPods("100%")})
			s.Push("v2", nil)
			canary := s.Await("the step", framework.AtStep(0)).Status.Canary.Revision
			s.AwaitSet("the stable revision to be forgotten", func(set *appsv1.StatefulSet) bool { return set.Status.CurrentRevision == canary })
			s.ExpectCreated([]string{"shop-2 v2", "shop-1 v2", "shop-0 v2"}[3-tc.replicas:]...)

			s.Abort()
			s.ExpectCreated([]string{"shop-0 v1", "shop-1 v1", "shop-2 v1"}[:tc.replicas]...)
			s.AwaitPods(slices.Repeat([]string{"v1"}, tc.replicas)...)

			s.Push("v1", nil)
			s.AtRest()
			s.ExpectCreated()
		})
	}
}

// TestHoldSurvives checks that a failed version stays held if its StatefulSet is replaced or recreated.
func TestHoldSurvives(t *testing.T) {
	t.Parallel()
	s := midRelease(t)
	status := s.Abort().Status
	s.ExpectCreated("shop-1 v1")
	isOwned := func(set *appsv1.StatefulSet) bool {
		return set.Labels[v1alpha1.RolloutLabel] == framework.Name && set.Annotations[v1alpha1.OwnerKindAnnotation] == v1alpha1.KindRollout &&
			*set.Spec.UpdateStrategy.RollingUpdate.Partition == v1alpha1.HeldPartition
	}
	isMarked := func(set *appsv1.StatefulSet) bool {
		return isOwned(set) && set.Annotations[v1alpha1.RolledBackAnnotation] == set.Status.UpdateRevision && set.Status.CurrentRevision == status.Stable.Revision
	}
	set := s.AwaitSet("the rollback to be noted", isMarked)
	err := s.Admin.Status().Patch(t.Context(), set, client.RawPatch(types.MergePatchType, []byte(`{"metadata": {"annotations": null}}`)))
	if !apierrors.IsForbidden(err) {
		t.Errorf("a write of the status that drops the annotations: %v", err)
	}

	set = s.Manifest.DeepCopy()
	s.Must(s.GitOps.Update(t.Context(), set))
	if !framework.PausedMode() && !isMarked(set) {
		framework.Unsafe(t, "a replace has left labels %v and annotations %v", set.Labels, set.Annotations)
	}
	s.AwaitSet("the hold after a replace", isMarked)

	if framework.PausedMode() { // Only a manifest with the label may be recreated.
		s.Manifest.Labels = map[string]string{v1alpha1.RolloutLabel: framework.Name}
		s.Manifest.Annotations = map[string]string{v1alpha1.OwnerKindAnnotation: v1alpha1.KindRollout}
		s.Apply()
	}
	s.Must(s.GitOps.Delete(t.Context(), set, client.PropagationPolicy(metav1.DeletePropagationOrphan)))
	s.AwaitGone(set)
	s.Await("Weir to miss the StatefulSet", framework.InState(v1alpha1.ReasonWorkloadNotFound))
	set = s.Manifest.DeepCopy()
	s.Must(s.GitOps.Create(t.Context(), set))
	if !isOwned(set) {
		framework.Unsafe(t, "the new StatefulSet is not held: %+v", set)
	}
	s.AwaitSet("the hold after the recreation", isMarked)
	s.DeletePod("shop-0")
	s.AwaitPods("v1", "v1")
	s.ExpectCreated("shop-0 v1")
}
