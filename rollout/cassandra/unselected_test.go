package cassandra

import (
	"context"
	"errors"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/client-go/tools/events"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/client/interceptor"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/rollout/cassandra/decide"
	"github.com/weir-dev/weir/rollout/cassandra/sets"
	"github.com/weir-dev/weir/rollout/internal/statefulset"
)

// reaper returns a StatefulSet that has the ring's label, as the hold policy stores it.
func reaper() *appsv1.StatefulSet {
	set := ownedBy("", map[string]string{v1alpha1.RolloutLabel: "shop"})
	set.Name, set.Annotations = "reaper", nil
	set.Spec.VolumeClaimTemplates = make([]corev1.PersistentVolumeClaim, 1)
	set.Spec.Template.Spec.Containers = []corev1.Container{{Name: "reaper", Image: "thelastpickle/cassandra-reaper:4.0.1"}}
	return set
}

// TestLabeledStatefulSet checks that the ring's label neither holds other software nor lets it hold the ring,
// and that nodes which a selector misses do both.
func TestLabeledStatefulSet(t *testing.T) {
	const held = decide.Held
	runs := func(c corev1.Container) func(*appsv1.StatefulSet) {
		return func(s *appsv1.StatefulSet) {
			s.Spec.Template.Spec.Containers = append([]corev1.Container{c}, s.Spec.Template.Spec.Containers...)
		}
	}
	for name, tc := range map[string]struct {
		change    func(*appsv1.StatefulSet)
		partition int32
		blocks    bool
	}{
		"Reaper":         {func(*appsv1.StatefulSet) {}, 0, false},
		"OfEarlierRing":  {func(s *appsv1.StatefulSet) { s.Annotations = map[string]string{v1alpha1.SeqAnnotation: "90"} }, 0, false},
		"UsersPartition": {func(s *appsv1.StatefulSet) { statefulset.SetPartition(s, 2) }, 2, false},
		"OfAnotherRing":  {func(s *appsv1.StatefulSet) { s.Labels["app"] = "next" }, held, false},
		"ContainerName":  {runs(corev1.Container{Name: "cassandra"}), held, true},
		"UsualImage":     {runs(corev1.Container{Image: "mirror:5000/bitnami/cassandra:5.0@sha256:0a"}), held, true},
		"Port":           {runs(corev1.Container{Ports: []corev1.ContainerPort{{ContainerPort: 9042}}}), held, true},
		"ImageOfRack":    {runs(corev1.Container{Name: "rack2", Image: "mirror/store:v2"}), held, true},
		"ServiceOfRack":  {func(s *appsv1.StatefulSet) { s.Spec.ServiceName = "nodes" }, held, true},
		"OfOperator":     {func(s *appsv1.StatefulSet) { s.Labels["cassandra.datastax.com/datacenter"] = "eu-2" }, held, true},
	} {
		t.Run(name, func(t *testing.T) {
			want, next := reaper(), &v1alpha1.CassandraRollout{ObjectMeta: metav1.ObjectMeta{Namespace: "shop", Name: "next", UID: "next"}}
			next.Spec.Datacenters = []v1alpha1.CassandraDatacenter{{Name: "eu-1", Selector: metav1.LabelSelector{MatchLabels: map[string]string{"app": "next"}}}}
			tc.change(want)
			f := newFixture(t, nil, want.DeepCopy(), next)
			rack := f.set(t, "cassandra")
			rack.Spec.ServiceName, rack.Spec.Template.Spec.Containers = "nodes", []corev1.Container{{Name: "db", Image: "acme/store:v1"}}
			if err := f.api.Update(t.Context(), rack); err != nil {
				t.Fatal(err)
			}
			f.reconcile(t, decide.Decide)
			if ready := f.owner(t).Status.Conditions[0]; strings.Contains(ready.Message, "reaper is held by its label") != tc.blocks {
				t.Errorf("the ring is %s: %s", ready.Reason, ready.Message)
			}
			statefulset.SetPartition(want, tc.partition)
			got := f.set(t, want.Name)
			if diff := cmp.Diff([]any{want.Labels, want.Annotations, want.Spec}, []any{got.Labels, got.Annotations, got.Spec}); diff != "" {
				t.Errorf("the StatefulSet (-want +got):\n%s", diff)
			}
		})
	}
}

// TestSelectorFindsNothing checks that nothing is let go while a selector may be meant for it.
func TestSelectorFindsNothing(t *testing.T) {
	f := newFixture(t, func(r *v1alpha1.CassandraRollout) {
		mistyped := metav1.LabelSelector{MatchLabels: map[string]string{"app": "casandra"}}
		r.Spec.Datacenters = append(r.Spec.Datacenters, v1alpha1.CassandraDatacenter{Name: "eu-2", Selector: mistyped})
	}, reaper())
	f.reconcile(t, decide.Decide)
	if got := statefulset.Partition(f.set(t, "reaper")); got != decide.Held {
		t.Errorf("the partition is %d", got)
	}
}

// TestLabeledStatefulSetInRegion checks that a refused write in another cluster is reported and repeated.
func TestLabeledStatefulSetInRegion(t *testing.T) {
	f, us, recorder, refuses := newFixture(t, withRegion), newFixture(t, nil, reaper()), events.NewFakeRecorder(10), true
	f.Events = recorder
	f.Sets.(*sets.Client).Regions = reachable{"us": interceptor.NewClient(us.api.(client.WithWatch), interceptor.Funcs{
		Patch: func(ctx context.Context, c client.WithWatch, obj client.Object, patch client.Patch, opts ...client.PatchOption) error {
			if refuses {
				return errors.New("a webhook is down")
			}
			return c.Patch(ctx, obj, patch, opts...)
		},
	})}
	if _, next := f.reconcile(t, atRest); next != Normal.Poll || len(recorder.Events) != 1 || !strings.Contains(<-recorder.Events, "a webhook is down") {
		t.Errorf("want one warning with the cause, and another attempt in %s, got it in %s", Normal.Poll, next)
	}
	refuses = false
	f.reconcile(t, atRest)
	if got := statefulset.Partition(us.set(t, "reaper")); got != 0 {
		t.Errorf("the partition is %d", got)
	}
}
