package sets

import (
	"context"
	"fmt"
	"slices"

	appsv1 "k8s.io/api/apps/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/rollout/cassandra/decide"
	"github.com/weir-dev/weir/rollout/internal/statefulset"
)

// observeUnselected reports StatefulSets that have owner's label but match no datacenter. If owner is
// being deleted, it adds them to neighbor, a datacenter in the same cluster, so that they are freed too.
func (c *cluster) observeUnselected(ctx context.Context, owner *v1alpha1.CassandraRollout, neighbor string, facts *Facts) error {
	list := &appsv1.StatefulSetList{}
	if err := c.live.List(ctx, list, client.InNamespace(owner.Namespace), client.MatchingLabels{v1alpha1.RolloutLabel: owner.Name}); err != nil {
		return fmt.Errorf("cannot list the StatefulSets with the label %s: %w", v1alpha1.RolloutLabel, err)
	}
	members := facts.Members // Do not poll the pods of these sets.
	for i := range list.Items {
		set := &list.Items[i]
		if HasOtherOwnerKind(set) || slices.ContainsFunc(facts.Sets, func(s decide.Set) bool { return s.Name == set.Name }) {
			continue
		}
		if c.remote == nil { // Weir may not read the Rollouts of other clusters.
			switch awaits, err := statefulset.AwaitsRollout(ctx, c.live, set); {
			case err != nil:
				return err
			case awaits:
				continue
			}
		}
		if owner.DeletionTimestamp == nil {
			facts.problem(v1alpha1.ReasonBlocked, "StatefulSet %s is held by its label %s=%s, but no datacenter selects it. Correct the selectors in spec.datacenters, or set the label to off, and then its partition to 0 if its pods may restart.",
				set.Name, v1alpha1.RolloutLabel, owner.Name)
			continue
		}
		pods, err := statefulset.Pods(ctx, c.live, set)
		if err != nil {
			return err
		}
		facts.add(owner, neighbor, set, pods)
	}
	facts.Members = members
	return nil
}
