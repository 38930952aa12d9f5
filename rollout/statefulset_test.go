package rollout

import (
	"fmt"
	"strings"
	"testing"

	appsv1 "k8s.io/api/apps/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/rollout/decide"
	"github.com/weir-dev/weir/rollout/internal/statefulset"
)

// TestRolloutsOfOneName checks which of two Rollouts gets StatefulSet web, and that it is only read live.
func TestRolloutsOfOneName(t *testing.T) {
	for name, tc := range map[string]struct {
		olderKind        string
		labeled, refused bool
	}{
		"Deployment":    {olderKind: v1alpha1.KindDeployment},
		"StatefulSet":   {olderKind: v1alpha1.KindStatefulSet, refused: true},
		"LabeledByUser": {olderKind: v1alpha1.KindStatefulSet, labeled: true},
	} {
		s := newFixture(t,
			newRollout(func(r *v1alpha1.Rollout) { r.Spec.WorkloadRef.Kind = v1alpha1.KindStatefulSet }),
			newRollout(func(r *v1alpha1.Rollout) { r.Name, r.UID, r.Spec.WorkloadRef.Kind = "older", "a", tc.olderKind }))
		s.decisions, s.facts.Unclaimed, s.facts.StatefulSet.Partition = []decide.Decision{{}}, tc.labeled, 2
		if _, err := s.reconcile(); err != nil {
			t.Fatal(err)
		}
		if in := s.inputs[0]; !in.Fresh || in.StatefulSet.Partition != 2 || (len(in.Problems) > 0) != tc.refused {
			t.Errorf("%s: got live %t, %+v, problems %v", name, in.Fresh, in.StatefulSet, in.Problems)
		}
	}
}

// TestForgetStatefulSet checks the cleanup of a held StatefulSet whose Rollout is gone.
func TestForgetStatefulSet(t *testing.T) {
	const held = v1alpha1.HeldPartition
	for name, tc := range map[string]struct {
		change    func(*appsv1.StatefulSet)
		partition int32
		untouched bool
	}{
		"NeverTried":   {func(*appsv1.StatefulSet) {}, 0, false},
		"Stable":       {func(s *appsv1.StatefulSet) { s.Status.UpdateRevision, s.Status.UpdatedReplicas = "v1", 3 }, 0, false},
		"InStep":       {func(s *appsv1.StatefulSet) { statefulset.SetPartition(s, 2) }, 2, false},
		"RollingBack":  {func(s *appsv1.StatefulSet) { s.Status.UpdatedReplicas = 1 }, held, false},
		"RolledBack":   {func(s *appsv1.StatefulSet) { s.Annotations[v1alpha1.RolledBackAnnotation] = "v2" }, held, false},
		"Unobserved":   {func(s *appsv1.StatefulSet) { s.Generation++ }, held, true},
		"JustRestored": {func(s *appsv1.StatefulSet) { s.CreationTimestamp = metav1.NewTime(began) }, held, true},
		"OfRing":       {func(s *appsv1.StatefulSet) { s.Annotations = nil }, held, true},
	} {
		set := &appsv1.StatefulSet{
			ObjectMeta: metav1.ObjectMeta{Namespace: "shop", Name: "db"},
			Status:     appsv1.StatefulSetStatus{CurrentRevision: "v1", UpdateRevision: "v2"},
		}
		set.Spec.UpdateStrategy.Type = appsv1.RollingUpdateStatefulSetStrategyType
		statefulset.SetPartition(set, held)
		statefulset.Claim(set, "web")
		tc.change(set)
		s, got := newFixture(t, set), &appsv1.StatefulSet{}
		s.StatefulSets = true
		if _, err := s.reconcile(); (err != nil) != (name == "Unobserved") {
			t.Errorf("%s: got error %v", name, err)
		}
		if err := s.Live.Get(t.Context(), client.ObjectKeyFromObject(set), got); err != nil {
			t.Fatal(err)
		}
		marked := len(got.Labels) > 0 || got.Annotations[v1alpha1.OwnerKindAnnotation] != ""
		warned := strings.Contains(fmt.Sprint(s.log), "NotReleased")
		if statefulset.Partition(got) != tc.partition || marked != tc.untouched || warned != (tc.partition > 0 && !tc.untouched) {
			t.Errorf("%s: got partition %d, %v, %v, warned %t", name, statefulset.Partition(got), got.Labels, got.Annotations, warned)
		}
	}
}
