package statefulset

import (
	"context"
	"testing"

	appsv1 "k8s.io/api/apps/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/e2e/framework"
)

// TestNewerPush checks that a push downgrades no pod, and that an abort still can after Kubernetes has
// pruned the stable revision.
func TestNewerPush(t *testing.T) {
	t.Parallel()
	s := newSet(t, 2)
	s.Manifest.Spec.RevisionHistoryLimit = new(int32(1))
	s.Start(v1alpha1.RolloutSpec{Steps: framework.HeldPods("1", "100%")})
	s.Push("v2", nil)
	s.EndStep(0)
	status := s.Await("the last step", framework.AtStep(1)).Status
	var before, after appsv1.ControllerRevision
	s.Get(status.Stable.Revision, &before)
	s.AwaitSet("the update to complete", func(set *appsv1.StatefulSet) bool { return set.Status.CurrentRevision == status.Canary.Revision })

	s.Push("v3", nil)
	s.Await("the last step of the next release", framework.ReleaseAtStep(2, 1))
	s.ExpectCreated("shop-1 v2", "shop-0 v2", "shop-1 v3", "shop-0 v3")
	s.Eventually("the stable revision to be pruned", func(ctx context.Context) error {
		after = appsv1.ControllerRevision{}
		if err := s.Admin.Get(ctx, s.Key(before.Name), &after); client.IgnoreNotFound(err) != nil {
			return err
		}
		return framework.Expect(after.UID != before.UID, "it is still there")
	})
	s.Abort()
	s.ExpectCreated("shop-0 v1", "shop-1 v1")
	s.Push("v1", nil)
	s.AtRest()
	s.ExpectCreated()
}

// TestFrozenPush checks that a hotfix gets a lost pod again and runs all its steps, although a frozen push follows it.
func TestFrozenPush(t *testing.T) {
	t.Parallel()
	s := newSet(t, 3)
	s.Start(v1alpha1.RolloutSpec{Steps: framework.HeldPods("1", "2", "100%")})
	s.Push("v2", nil)
	s.Await("the first step", framework.AtStep(0))
	s.ExpectCreated("shop-2 v2")
	s.Weir(0, framework.Admin, "freeze", s.Namespace, "--for", "1h", "--reason", "sale")
	s.Push("v3", nil)
	s.Await("the push to be queued", func(r *v1alpha1.Rollout) bool { return r.Status.Release.QueuedRevision != "" })
	expectText(t, weir(s, 0, "why"), "Updated pods (1 of 3): shop-2", "Stable pods (2 of 3): shop-0")

	since := s.Await("the first step", framework.AtStep(0)).Status.Release.VerifiedAt
	s.DeletePod("shop-2")
	s.Await("the step to start over", func(r *v1alpha1.Rollout) bool {
		at := r.Status.Release.VerifiedAt
		return r.Status.Release.Number == 1 && at != nil && !at.Equal(since)
	})
	s.AwaitPods("v1", "v1", "v2")
	s.Created() // The pod may have returned as stable first.

	s.EndStep(0)
	s.Await("the second step", framework.AtStep(1))
	s.ExpectCreated("shop-1 v2")
	s.EndStep(1)
	s.EndStep(2)
	s.Await("the push to wait after the promotion", func(r *v1alpha1.Rollout) bool {
		return r.Status.Next.Reason == v1alpha1.ReasonFrozen && r.Status.History[0].Result == v1alpha1.ResultPromoted
	})
	s.ExpectCreated("shop-0 v2")
}
