package rollout

import (
	"context"
	"fmt"

	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/weir-dev/weir/apis/v1alpha1"
)

// To rename a Rollout, users create the new one and then delete the old one. The workload passes from one to the other
// in a single write, so that no version rolls out in between.

// nextRollout returns the name of a Rollout of a workload that is not being deleted, or "".
func nextRollout(ctx context.Context, reader client.Reader, namespace string, workload v1alpha1.WorkloadReference) (string, error) {
	list := &v1alpha1.RolloutList{}
	if err := reader.List(ctx, list, client.InNamespace(namespace)); err != nil {
		return "", fmt.Errorf("cannot look for another Rollout of %s %q: %w", workload.Kind, workload.Name, err)
	}

	for i := range list.Items {
		other := &list.Items[i]
		isOfWorkload := other.Spec.WorkloadRef.Name == workload.Name && other.Spec.IsStatefulSet() == (workload.Kind == v1alpha1.KindStatefulSet)
		if isOfWorkload && other.DeletionTimestamp == nil {
			return other.Name, nil
		}
	}
	return "", nil
}

// observeSuccessor finds the Rollout that takes over from a deleted one. A decision on the caches ends no hold.
func (r *Reconciler) observeSuccessor(ctx context.Context, o *observation) (err error) {
	if o.rollout.DeletionTimestamp == nil || !o.input.Fresh || o.input.Target.UID == "" {
		return nil
	}

	o.input.Successor, err = nextRollout(ctx, r.Live, o.rollout.Namespace, o.rollout.Spec.WorkloadRef)
	if err != nil { // The cache is better than taking it for missing.
		o.input.Successor, err = nextRollout(ctx, r.Cached, o.rollout.Namespace, o.rollout.Spec.WorkloadRef)
	}
	return err
}
