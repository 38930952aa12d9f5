package gate

import (
	"slices"

	"github.com/weir-dev/weir/apis/v1alpha1"
)

// Cycle returns the names that lead from the Rollout name through its predecessor ref back to itself, or nil. It stays
// within the cluster. after returns spec.releaseAfter of a Rollout in the same namespace, or nil if there is none.
func Cycle(name string, ref v1alpha1.PredecessorReference, after func(name string) []v1alpha1.Predecessor) []string {
	const maxSeen = 200 // It bounds the work for each Rollout.
	seen := map[string]bool{}
	var visit func([]string, v1alpha1.PredecessorReference) []string
	visit = func(path []string, ref v1alpha1.PredecessorReference) []string {
		if !IsLocalRollout(ref) || seen[ref.Name] || len(seen) >= maxSeen {
			return nil
		}
		if path, seen[ref.Name] = append(slices.Clip(path), ref.Name), true; ref.Name == name {
			return path
		}
		for _, next := range after(ref.Name) {
			if cycle := visit(path, next.PredecessorReference); cycle != nil {
				return cycle
			}
		}
		return nil
	}
	return visit([]string{name}, ref)
}

// IsLocalRollout reports whether ref names a Rollout in the same cluster.
func IsLocalRollout(ref v1alpha1.PredecessorReference) bool {
	return ref.ClusterRef.Name == "" && ref.KindOrDefault() == v1alpha1.KindRollout
}
