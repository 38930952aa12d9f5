package sets

import (
	"context"
	"fmt"
	"path"
	"slices"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/rollout/cassandra/decide"
	"github.com/weir-dev/weir/rollout/internal/image"
	"github.com/weir-dev/weir/rollout/internal/statefulset"
)

// EffectUnhold lets Kubernetes update a StatefulSet that has the label of a ring but runs something else, such
// as Reaper. The hold policy holds it at each new template. The effect changes only the partition.
const EffectUnhold decide.EffectKind = "Unhold"

// observeUnselected handles StatefulSets that have owner's label but match no datacenter. It reports those that
// may run nodes, and asks for [EffectUnhold] on the others. If owner is being deleted, it adds all of them to
// neighbor, a datacenter in the same cluster, so that they are freed too.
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
		switch {
		case owner.DeletionTimestamp != nil:
			pods, err := statefulset.Pods(ctx, c.live, set)
			if err != nil {
				return err
			}
			facts.add(owner, neighbor, set, pods)
		case c.mayRunNodes(&owner.Spec, set, facts.StatefulSets):
			facts.problem(v1alpha1.ReasonBlocked, "StatefulSet %s is held by its label %s=%s, but no datacenter selects it. Correct the selectors in spec.datacenters, or set the label to off, and then its partition to 0 if its pods may restart.",
				set.Name, v1alpha1.RolloutLabel, owner.Name)
		case isHeld(set):
			facts.Unhold = append(facts.Unhold, decide.Effect{
				Kind: EffectUnhold, Datacenter: neighbor, Set: set.Name, UID: set.UID, Why: "it has the label, but runs no nodes",
			})
		}
	}
	facts.Members = members
	return nil
}

// mayRunNodes reports whether an unselected StatefulSet may be part of the ring. selected are the ring's
// StatefulSets in this cluster. While a datacenter has none, its selector may be meant for any other.
func (c *cluster) mayRunNodes(spec *v1alpha1.CassandraRolloutSpec, set *appsv1.StatefulSet, selected []StatefulSet) bool {
	hasEmptyDatacenter := slices.ContainsFunc(spec.Datacenters, func(d v1alpha1.CassandraDatacenter) bool {
		return spec.ClusterOf(d.Name) == c.name && !slices.ContainsFunc(selected, func(s StatefulSet) bool { return s.Datacenter == d.Name })
	})
	return hasEmptyDatacenter || runsCassandra(set) || slices.ContainsFunc(selected, func(rack StatefulSet) bool { return resembles(set, rack.StatefulSet) })
}

// The default ports of a node.
const gossipPort, cqlPort = 7000, 9042

// runsCassandra reports whether a StatefulSet has the labels, names or ports that are usual for nodes. Any one
// of them is enough, because a node that is mistaken for a tool would lose its hold.
func runsCassandra(set *appsv1.StatefulSet) bool {
	return set.Labels[operatorLabel] != "" || slices.ContainsFunc(set.Spec.Template.Spec.Containers, func(c corev1.Container) bool {
		hasPort := slices.ContainsFunc(c.Ports, func(p corev1.ContainerPort) bool { return p.ContainerPort == gossipPort || p.ContainerPort == cqlPort })
		return hasPort || c.Name == "cassandra" || imageName(c.Image) == "cassandra"
	})
}

// resembles reports whether set shares the Service of a rack, or runs its image under the same name or with volumes.
func resembles(set, rack *appsv1.StatefulSet) bool {
	if set.Spec.ServiceName != "" && set.Spec.ServiceName == rack.Spec.ServiceName {
		return true
	}
	node := cassandraOf(&rack.Spec.Template.Spec, "cassandra")
	other := cassandraOf(&set.Spec.Template.Spec, node.Name)
	return imageName(other.Image) == imageName(node.Image) && (other.Name == node.Name || len(set.Spec.VolumeClaimTemplates) > 0)
}

// imageName returns the last element of an image's path, without the tag and the digest.
func imageName(reference string) string { return path.Base(image.Parse(reference).Repository) }

// isHeld reports whether set has the partition of the hold policy. A lower one is the user's.
func isHeld(set *appsv1.StatefulSet) bool {
	return statefulset.IsRolling(set) && statefulset.Partition(set) >= decide.Held
}

// unhold performs [EffectUnhold]. It writes no fencing token, because the ring does not manage the StatefulSet.
func (c *cluster) unhold(ctx context.Context, owner *v1alpha1.CassandraRollout, effect decide.Effect) error {
	set := &appsv1.StatefulSet{}
	if err := c.live.Get(ctx, client.ObjectKey{Namespace: owner.Namespace, Name: effect.Set}, set); client.IgnoreNotFound(err) != nil {
		return fmt.Errorf("cannot read StatefulSet %q: %w", effect.Set, err)
	}
	isUnchanged := set.UID == effect.UID && set.Labels[v1alpha1.RolloutLabel] == owner.Name && isHeld(set)
	hasOwner := HasOtherOwnerKind(set) || Selects(owner, c.name, set)
	if !isUnchanged || hasOwner || runsCassandra(set) {
		return nil
	}
	if awaited, err := c.isAwaited(ctx, owner, set); awaited || err != nil {
		return err
	}
	after := set.DeepCopy()
	statefulset.SetPartition(after, 0)
	return c.fence.Patch(ctx, c.writer(owner).Confirm, set, after)
}
