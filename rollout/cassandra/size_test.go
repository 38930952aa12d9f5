package cassandra

import (
	"fmt"
	"strings"
	"testing"

	appsv1 "k8s.io/api/apps/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/rollout/cassandra/decide"
)

// TestAbsurdSize checks that a ring of absurd size is refused, and costs no memory for nodes that do not exist.
func TestAbsurdSize(t *testing.T) {
	for _, tc := range []struct {
		sets     int
		replicas int32
		want     string
	}{{1, 3_000_000, "spec.replicas 3000000"}, {10, 200, "spec.replicas 200"}, {64, 1, "finds 65 StatefulSets"}} {
		var objects []client.Object
		for i := range tc.sets {
			set := &appsv1.StatefulSet{ObjectMeta: metav1.ObjectMeta{Namespace: "shop", Name: fmt.Sprint("rack-", i), Labels: map[string]string{"app": "cassandra"}}}
			set.Spec.Replicas, set.Spec.Selector = &tc.replicas, &metav1.LabelSelector{MatchLabels: map[string]string{"rack": set.Name}}
			set.Spec.UpdateStrategy.Type = appsv1.RollingUpdateStatefulSetStrategyType
			objects = append(objects, set)
		}
		f := newFixture(t, nil, objects...)
		if facts, err := f.Sets.Observe(t.Context(), f.owner(t)); err != nil || len(facts.Members) > 300 {
			t.Errorf("%+v: got %d nodes, error %v", tc, len(facts.Members), err)
			continue
		}
		f.reconcile(t, decide.Decide)
		if ready := f.owner(t).Status.Conditions[0]; ready.Reason != v1alpha1.ReasonUnsupported || !strings.Contains(ready.Message, tc.want) {
			t.Errorf("%+v: got %s: %s", tc, ready.Reason, ready.Message)
		}
	}
}
