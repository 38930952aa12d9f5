package controller

import (
	"fmt"
	"testing"

	"sigs.k8s.io/controller-runtime/pkg/client/fake"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/rollout"
)

// TestStatefulSetWatches checks that the label of a StatefulSet reaches only the controller of its owner's kind.
func TestStatefulSetWatches(t *testing.T) {
	scheme, err := newScheme()
	if err != nil {
		t.Fatal(err)
	}
	stateful := newRollout("db", func(r *v1alpha1.Rollout) { r.Name, r.Spec.WorkloadRef.Kind = "refers", statefulSetKind })
	w := watches{cached: fake.NewClientBuilder().WithScheme(scheme).
		WithIndex(&v1alpha1.Rollout{}, rollout.ReferenceIndex, rollout.IndexReferences).WithObjects(newRollout("db"), stateful).Build()}
	for kind, want := range map[string]string{
		"":                   "Rollouts [shop/refers], rings [shop/owner]",
		v1alpha1.KindRollout: "Rollouts [shop/refers shop/owner], rings []",
	} {
		set := statefulSetMetadata()
		set.Namespace, set.Name = "shop", "db"
		set.Labels, set.Annotations = map[string]string{v1alpha1.RolloutLabel: "owner"}, map[string]string{v1alpha1.OwnerKindAnnotation: kind}
		if got := fmt.Sprintf("Rollouts %v, rings %v", w.rolloutsOfStatefulSet(t.Context(), set), w.byStatefulSet(t.Context(), set)); got != want {
			t.Errorf("owner kind %q: got %s, want %s", kind, got, want)
		}
	}
}
