package statefulset

import (
	"context"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	appsv1 "k8s.io/api/apps/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/e2e/framework"
)

// newRing applies the StatefulSet cassandra next to another, and returns it with its CassandraRollout, which has
// the name of the Rollout. The pod runs no Cassandra, so Weir holds it and never restarts it.
func newRing(f *framework.Fixture) (*framework.StatefulSet, *v1alpha1.CassandraRollout) {
	f.T.Helper()
	s, labels := f.NewStatefulSet(1), map[string]string{"app": "cassandra"}
	set := s.Manifest
	set.Name, set.Labels, set.Spec.Selector.MatchLabels, set.Spec.Template.Labels = "cassandra", labels, labels, labels
	set.Spec.Template.Spec.TerminationGracePeriodSeconds = new(int64(300))
	s.Apply()
	s.AwaitPods("v1")
	s.Record()
	owner := &v1alpha1.CassandraRollout{ObjectMeta: f.Meta(framework.Name), Spec: v1alpha1.CassandraRolloutSpec{
		Datacenters: []v1alpha1.CassandraDatacenter{{Name: "eu-1", Selector: metav1.LabelSelector{MatchLabels: labels}}},
	}}
	f.Create(owner)
	s.AwaitSet("the ring's label", isLabeled)
	s.AwaitPartition(v1alpha1.HeldPartition)
	return s, owner
}

func isLabeled(set *appsv1.StatefulSet) bool {
	return set.Labels[v1alpha1.RolloutLabel] == framework.Name
}

// watchHold returns a function that checks that the StatefulSet's spec and owner have not changed since.
func watchHold(s *framework.StatefulSet) (check func()) {
	s.T.Helper()
	w, err := framework.Watch[*appsv1.StatefulSet](s.T.Context(), s.Admin, &appsv1.StatefulSetList{}, framework.Named(s.Key(s.Manifest.Name))...)
	s.Must(err)
	hold := func(set *appsv1.StatefulSet) []any {
		return []any{set.Spec, set.Labels, set.Annotations[v1alpha1.OwnerKindAnnotation]}
	}
	return func() {
		s.T.Helper()
		s.ExpectCreated()
		now := &appsv1.StatefulSet{}
		s.Get(s.Manifest.Name, now)
		for _, set := range w.Stop() {
			if diff := cmp.Diff(hold(set), hold(now)); diff != "" {
				framework.Unsafe(s.T, "StatefulSet %s has changed (-before +now):\n%s", now.Name, diff)
			}
		}
	}
}

// TestRingOfSameName checks that a CassandraRollout comes and goes without disturbing a Rollout's release.
func TestRingOfSameName(t *testing.T) {
	t.Parallel()
	s := midRelease(t)
	unchanged := watchHold(s)
	ring, owner := newRing(s.Fixture)
	s.Delete(owner)
	s.AwaitGone(owner)
	if isLabeled(ring.AwaitPartition(0)) {
		t.Error("the ring's StatefulSet is still labeled")
	}
	s.Consistently("the step", time.Second, framework.ReleaseAtStep(1, 0))
	unchanged()
	s.EndStep(0)
	s.EndStep(1)
	s.Await("the promotion", framework.Promoted(1))
	s.ExpectCreated("shop-0 v2")
}

// TestRolloutOfSameName checks that the releases, commands and deletion of a Rollout leave a ring's new
// template held.
func TestRolloutOfSameName(t *testing.T) {
	t.Parallel()
	s := midRelease(t)
	ring, owner := newRing(s.Fixture)
	ring.Push("v2", nil)
	unchanged := watchHold(ring)
	expectText(t, weir(s, 0, "why"), "shop-1")
	s.Eventually("the ring's release", func(context.Context) error {
		s.Get(framework.Name, owner)
		return framework.Expect(owner.Status.Release.Number == 1, "its conditions are %v", owner.Status.Conditions)
	})
	expectText(t, s.Weir(0, framework.Carol, "why", "wcr/shop"), "eu-1")
	s.Abort()
	s.Push("v3", nil)
	s.Await("the next release", framework.ReleaseAtStep(2, 0))
	r := s.NewRollout(v1alpha1.RolloutSpec{})
	s.Delete(r)
	s.AwaitGone(r)
	s.AwaitSet("a plain StatefulSet with the stable template", func(set *appsv1.StatefulSet) bool {
		return !isLabeled(set) && set.Annotations[v1alpha1.OwnerKindAnnotation] == "" && set.Spec.Template.Spec.Containers[0].Image == "weir.dev/shop:v1"
	})
	s.AwaitPartition(0)
	s.AwaitPods("v1", "v1")
	s.ExpectCreated("shop-1 v1", "shop-1 v3", "shop-1 v1")
	unchanged()
	s.Get(framework.Name, owner)
	if release := owner.Status.Release; release.Number != 1 || release.Stage != v1alpha1.StageProgressing {
		t.Errorf("the ring's release has ended: %+v", owner.Status)
	}
}
