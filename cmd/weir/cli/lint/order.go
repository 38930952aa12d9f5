package lint

import (
	"k8s.io/apimachinery/pkg/types"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/rollout/gate"
)

// releaseOrder holds spec.releaseAfter of each Rollout.
type releaseOrder map[types.NamespacedName][]v1alpha1.Predecessor

// check records r, and warns if it closes a cycle.
func (o releaseOrder) check(r *v1alpha1.Rollout, warn warnFunc) {
	o[types.NamespacedName{Namespace: r.Namespace, Name: r.Name}] = r.Spec.ReleaseAfter
	after := func(name string) []v1alpha1.Predecessor {
		return o[types.NamespacedName{Namespace: r.Namespace, Name: name}]
	}
	for _, p := range r.Spec.ReleaseAfter {
		if gate.Cycle(r.Name, p.PredecessorReference, after) != nil {
			warn("spec.releaseAfter", "Rollout %s waits for this one in turn, directly or through others: remove one entry of the cycle", p.Name)
		}
	}
}
