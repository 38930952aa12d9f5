package configmaps

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"testing"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/e2e/framework"
)

// TestLeaving checks that 20 releases leave only the copies of kept revisions, and that deleting the
// Rollout leaves a plain Deployment.
func TestLeaving(t *testing.T) {
	t.Parallel()
	s := open(t, "leaving")
	s.EndStep(0)
	for n := int64(2); n <= 20; n++ {
		s.push(fmt.Sprint("v", n))
		s.Await("the promotion", framework.Promoted(n))
	}
	s.Eventually("only the copies of kept revisions to exist", func(ctx context.Context) error {
		var sets appsv1.ReplicaSetList
		if err := s.Admin.List(ctx, &sets, client.InNamespace(s.Namespace)); err != nil {
			return err
		}
		var want []string
		for _, set := range sets.Items {
			hash := set.Spec.Template.Labels[v1alpha1.ConfigLabel]
			want = append(want, "shop-"+hash, hashed+"-"+hash)
		}
		slices.Sort(want)
		const kept = 11 // The current revision, and the default revisionHistoryLimit.
		got := s.copies()
		return framework.Expect(len(sets.Items) == kept && slices.Equal(got, want), "%d ReplicaSets need %q, but there are %q", len(sets.Items), want, got)
	})

	s.deleteRollout()
	s.awaitPlain()
	s.AwaitVersions("v20", "v20")
	s.Delete(&appsv1.Deployment{ObjectMeta: s.Meta(framework.Name)})
	s.Eventually("the copies to go with the Deployment", func(context.Context) error {
		left := s.copies()
		return framework.Expect(len(left) == 0, "there are %q", left)
	})
	checkRequests(t)
}

// TestLeavingAfterRollback checks that deleting the Rollout ships no content that was rolled back.
func TestLeavingAfterRollback(t *testing.T) {
	t.Parallel()
	s := open(t, "leaving-bad")
	s.push("bad")
	s.Await("the step", framework.ReleaseAtStep(2, 0))
	s.Abort()
	s.deleteRollout()
	s.replacePods()
	s.Must(s.AwaitDeployment(t.Context(), "the Deployment to be rolled out", framework.RolledOut))
	s.AwaitVersions("old", "old")

	s.push("new")
	s.awaitPlain()
	s.AwaitVersions("new", "new")
}

// TestRemovingTheField checks that the return to the sources goes through the steps.
func TestRemovingTheField(t *testing.T) {
	t.Parallel()
	s := open(t, "removed")
	s.Must(s.EditRollout(t.Context(), func(r *v1alpha1.Rollout) { r.Spec.VersionedConfigMaps = nil }))
	s.Await("the step", framework.ReleaseAtStep(2, 0))
	s.EndStep(0)
	s.Await("the promotion", framework.Promoted(2))
	s.setKey("CONTENT", "new")
	s.replacePods()
	s.AwaitVersions("new", "new")
}

func (s *shop) deleteRollout() {
	s.T.Helper()
	r := &v1alpha1.Rollout{ObjectMeta: s.Meta(framework.Name)}
	s.Delete(r)
	s.AwaitGone(r)
}

// copies returns the sorted names of Weir's ConfigMaps.
func (s *shop) copies() (names []string) {
	s.T.Helper()
	var list corev1.ConfigMapList
	s.Must(s.Admin.List(s.T.Context(), &list, client.InNamespace(s.Namespace), client.HasLabels{v1alpha1.ConfigLabel}))
	for _, c := range list.Items {
		names = append(names, c.Name)
	}
	return names
}

// awaitPlain waits until the pods name the source, and their template has no trace of the copies.
func (s *shop) awaitPlain() {
	s.T.Helper()
	s.Eventually("a plain workload", func(context.Context) error {
		for _, pod := range s.AllPods() {
			if name := pod.Spec.Containers[0].Env[0].ValueFrom.ConfigMapKeyRef.Name; name != framework.Name {
				return fmt.Errorf("pod %s uses ConfigMap %s", pod.Name, name)
			}
		}
		var workload client.Object = &appsv1.Deployment{}
		if s.set != nil {
			workload = &appsv1.StatefulSet{}
		}
		s.Get(framework.Name, workload)
		workload.SetManagedFields(nil)
		delete(workload.GetLabels(), v1alpha1.ConfigSeenLabel) // It stays, because an undo can bring a hash back.
		text := s.YAML(workload)
		return framework.Expect(!strings.Contains(text, v1alpha1.ConfigLabel), "it is:\n%s", text) // The annotation's key begins like the label's.
	})
}
