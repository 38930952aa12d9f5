package cassandra

import (
	"errors"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
	appsv1 "k8s.io/api/apps/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/client-go/tools/events"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/rollout/cassandra/decide"
	"github.com/weir-dev/weir/rollout/fence"
)

// ownedBy returns a held StatefulSet with the given owner kind and labels.
func ownedBy(kind string, labels map[string]string) *appsv1.StatefulSet {
	set := manual()
	set.Labels, set.Annotations = labels, map[string]string{v1alpha1.OwnerKindAnnotation: kind}
	set.Spec.UpdateStrategy = appsv1.StatefulSetUpdateStrategy{
		Type: appsv1.RollingUpdateStatefulSetStrategyType, RollingUpdate: &appsv1.RollingUpdateStatefulSetStrategy{Partition: new(decide.Held)},
	}
	return set
}

// TestOtherOwnerKind checks that a CassandraRollout never writes the StatefulSet of a Rollout with
// the same name, and reports it only if a datacenter selects it.
func TestOtherOwnerKind(t *testing.T) {
	for name, labels := range map[string]map[string]string{
		"NotSelected": {v1alpha1.RolloutLabel: "shop"},
		"Selected":    {v1alpha1.RolloutLabel: "shop", "app": "cassandra"},
		"Unlabeled":   {"app": "cassandra"},
	} {
		t.Run(name, func(t *testing.T) {
			f := newFixture(t, nil, ownedBy(v1alpha1.KindRollout, labels))
			before := f.set(t, "a-manual")
			f.reconcile(t, decide.Decide)
			ready, selected := f.owner(t).Status.Conditions[0], labels["app"] != ""
			if (ready.Reason == v1alpha1.ReasonBlocked) != selected || strings.Contains(ready.Message, `kind "Rollout"`) != selected {
				t.Errorf("got %s: %s", ready.Reason, ready.Message)
			}
			recorder := events.NewFakeRecorder(10)
			f.Events = recorder
			f.remove(t)
			if diff := cmp.Diff(before, f.set(t, before.Name)); diff != "" {
				t.Errorf("the StatefulSet was written (-before +after):\n%s", diff)
			}
			if len(recorder.Events) > 0 {
				t.Errorf("unexpected event: %s", <-recorder.Events)
			}
		})
	}
}

// TestEffectsCheckOwnerKind checks that effects test the owner kind again, because it may have
// changed since the decision.
func TestEffectsCheckOwnerKind(t *testing.T) {
	for kind, want := range map[string]error{"": nil, v1alpha1.KindCassandraRollout: nil, v1alpha1.KindRollout: fence.ErrPrecondition} {
		f := newFixture(t, func(r *v1alpha1.CassandraRollout) {
			r.Finalizers, r.DeletionTimestamp = []string{v1alpha1.Finalizer}, new(metav1.Now())
		}, ownedBy(kind, map[string]string{v1alpha1.RolloutLabel: "shop"}))
		for _, effect := range []decide.EffectKind{decide.EffectHold, decide.EffectFree} {
			if err := f.Sets.Apply(t.Context(), f.owner(t), decide.Effect{Kind: effect, Set: "a-manual"}); !errors.Is(err, want) {
				t.Errorf("%s with owner kind %q: got %v, want %v", effect, kind, err, want)
			}
		}
	}
}

// TestLabeledForRollout checks that a CassandraRollout ignores a StatefulSet that a Rollout with the same
// name has yet to claim.
func TestLabeledForRollout(t *testing.T) {
	for kind, ignored := range map[string]bool{v1alpha1.KindStatefulSet: true, v1alpha1.KindDeployment: false} {
		set := ownedBy("", map[string]string{v1alpha1.RolloutLabel: "shop"})
		rollout := &v1alpha1.Rollout{ObjectMeta: metav1.ObjectMeta{Namespace: set.Namespace, Name: "shop"}}
		rollout.Spec.WorkloadRef = v1alpha1.WorkloadReference{Kind: kind, Name: set.Name}
		f := newFixture(t, nil, set, rollout)
		f.reconcile(t, decide.Decide)
		if ready := f.owner(t).Status.Conditions[0]; (ready.Reason != v1alpha1.ReasonBlocked) != ignored {
			t.Errorf("%s: got %s: %s", kind, ready.Reason, ready.Message)
		}
		recorder := events.NewFakeRecorder(10)
		f.Events = recorder
		f.remove(t)
		if labels := f.set(t, set.Name).Labels; (len(labels) > 0 && len(recorder.Events) == 0) != ignored {
			t.Errorf("%s: after the deletion, got labels %v and %d events", kind, labels, len(recorder.Events))
		}
	}
}
