package workload

import (
	"context"
	"fmt"
	"slices"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/rollout/fence"
	"github.com/weir-dev/weir/rollout/internal/services"
)

// anyDeployment describes the workload of a deleted Rollout. Only the revision label is still known.
var anyDeployment = services.Workload{RevisionLabel: HashLabel}

// Forget removes what is left of a Rollout that does not exist any more, and to
// whose canary no route sends traffic: first the sets that nobody has adopted,
// and when those are gone its Services and its pins. It is false while a set still
// has pods, for the caller to come back: the end of a set that has no pods any
// more is no event, since the cache knows nothing of such a set but its name.
// Somebody has taken the Rollout's finalizer off, or a process that was stopped has
// written too late.
func (c *Client) Forget(ctx context.Context, namespace, rollout string) (bool, error) {
	var labeled corev1.ServiceList
	if err := c.live.List(ctx, &labeled, client.InNamespace(namespace), client.MatchingLabels{v1alpha1.RolloutLabel: rollout}); err != nil {
		return false, fmt.Errorf("cannot list the Services of Rollout %q: %w", rollout, err)
	}
	gone, err := c.forgetSets(ctx, namespace, rollout, labeled.Items)
	if err != nil || !gone {
		return false, err
	}
	for i := range labeled.Items {
		if err := c.forgetService(ctx, &labeled.Items[i], rollout); err != nil {
			return false, err
		}
	}
	return true, nil
}

// forgetSets deletes the sets that Weir made for a Rollout, as deleteCanary does. It is
// true when there is none.
func (c *Client) forgetSets(ctx context.Context, namespace, rollout string, labeled []corev1.Service) (bool, error) {
	var sets appsv1.ReplicaSetList
	if err := c.live.List(ctx, &sets, client.InNamespace(namespace), client.MatchingLabels{v1alpha1.ManagedLabel: rollout}); err != nil {
		return false, fmt.Errorf("cannot list the ReplicaSets of Rollout %q: %w", rollout, err)
	}
	gone := true
	for i := range sets.Items {
		set := &sets.Items[i]
		leaving := set.DeletionTimestamp != nil
		if controllerOf(set) != nil || leaving && set.Status.Replicas == 0 {
			continue
		}
		gone = false
		var err error
		dependent := slices.IndexFunc(labeled, func(s corev1.Service) bool {
			return s.Labels[v1alpha1.ManagedLabel] == "" && anyDeployment.PinOf(&s) == set.Labels[HashLabel]
		})
		switch {
		case dependent >= 0: // Its callers need the other pods before these go.
			err = c.forgetService(ctx, &labeled[dependent], rollout)
		case leaving:
		case replicas(set.Spec.Replicas) > 0:
			before := set.DeepCopy()
			set.Spec.Replicas = new(int32)
			err = client.IgnoreNotFound(c.fence.Patch(ctx, fence.NoOwner, before, set))
		case empty(set):
			err = c.fence.Delete(ctx, fence.NoOwner, set, metav1.DeletePropagationBackground)
		}
		if err != nil {
			return false, err
		}
	}
	return gone, nil
}

// forgetService deletes a twin, and widens a Service of the user's.
func (c *Client) forgetService(ctx context.Context, service *corev1.Service, rollout string) error {
	if service.Labels[v1alpha1.ManagedLabel] == rollout {
		return c.fence.Delete(ctx, fence.NoOwner, service, metav1.DeletePropagationBackground)
	}
	before := service.DeepCopy()
	if err := c.leaveFor(ctx, service); err != nil {
		return err
	}
	anyDeployment.ClearPin(service)
	return client.IgnoreNotFound(c.fence.Patch(ctx, fence.NoOwner, before, service)) //nolint:wrapcheck // it says what could not be changed
}

// leaveFor has a Service that is held, and whose Rollout is gone, fit the version to which its
// workload goes on by itself: where that was resumed, the one with which it was written.
func (c *Client) leaveFor(ctx context.Context, service *corev1.Service) error {
	if _, apart := service.Annotations[v1alpha1.HeldAnnotation]; !apart {
		return nil
	}
	list := &appsv1.DeploymentList{}
	if err := c.live.List(ctx, list, client.InNamespace(service.Namespace)); err != nil {
		return fmt.Errorf("cannot list the Deployments of namespace %q: %w", service.Namespace, err)
	}
	for i := range list.Items {
		if d := &list.Items[i]; !d.Spec.Paused {
			anyDeployment.RestoreOverrides(service, &d.Spec.Template)
		}
	}
	return nil
}
