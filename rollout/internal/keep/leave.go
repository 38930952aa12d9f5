package keep

import (
	"context"
	"maps"
	"slices"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/util/sets"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/rollout/fence"
)

// Leave cleans up after a Rollout that is gone, or has let its workload go. New pods then get the sources, except
// those of a running revision that a push has taken them from. Copies that pods refer to go with the workload.
func (c Client) Leave(ctx context.Context, namespace, rollout string) error {
	index, err := c.readIndex(ctx, namespace)
	if err != nil {
		return err
	}

	after := editable(index)
	delete(after.Versioned, rollout)

	pods := map[string][]corev1.Pod{}
	for id, entry := range after.Workloads {
		if entry.Rollout != rollout {
			continue
		}

		if pods[id], err = c.listPods(ctx, namespace, id, slices.Collect(maps.Keys(entry.Revisions))); err != nil {
			return err
		}

		maps.DeleteFunc(entry.Revisions, func(revision string, kept v1alpha1.KeptRevision) bool {
			hasPods := slices.ContainsFunc(pods[id], func(pod corev1.Pod) bool { return pod.Labels[revisionLabel(id)] == revision })
			isScaledToZero := len(pods[id]) == 0 && revision == entry.Stable

			return !isReplaced(kept) || !hasPods && !isScaledToZero
		})
		if len(entry.Revisions) == 0 {
			delete(after.Workloads, id)
		}
	}

	if err := c.writeIndex(ctx, fence.NoOwner, index, after); err != nil {
		return err
	}

	for id := range pods {
		copies, err := c.listCopies(ctx, namespace, id)
		if err != nil {
			return err
		}

		// Any other copy has stayed for a pod.
		unneeded := sets.KeySet(copies).Intersection(copiesOf(index.Workloads[id].Revisions)).Difference(copiesOf(after.Workloads[id].Revisions))
		if err := c.deleteCopies(ctx, fence.NoOwner, namespace, unneeded, pods[id]); err != nil {
			return err
		}
	}

	return nil
}
