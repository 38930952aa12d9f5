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

// Forget removes the objects of a deleted Rollout: first unadopted ReplicaSets, then Services and pins.
// They remain if a user removed the finalizer or a stalled process wrote late. No route may send traffic
// to the canary. Forget returns false while a ReplicaSet remains. The caller must then poll, because the
// deletion of an empty ReplicaSet triggers no reconcile.
func (c *Client) Forget(ctx context.Context, namespace, rollout string) (bool, error) {
	var labeled corev1.ServiceList
	if err := c.live.List(ctx, &labeled, client.InNamespace(namespace), client.MatchingLabels{v1alpha1.RolloutLabel: rollout}); err != nil {
		return false, fmt.Errorf("cannot list the Services of Rollout %q: %w", rollout, err)
	}
	labeled.Items = slices.DeleteFunc(labeled.Items, func(s corev1.Service) bool { return !services.IsMarked(&s, rollout) })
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

// forgetSets deletes the ReplicaSets that Weir created for a Rollout, as deleteCanary does. It reports
// whether all are gone.
func (c *Client) forgetSets(ctx context.Context, namespace, rollout string, labeled []corev1.Service) (bool, error) {
	var sets appsv1.ReplicaSetList
	if err := c.live.List(ctx, &sets, client.InNamespace(namespace), client.MatchingLabels{v1alpha1.ManagedLabel: rollout}); err != nil {
		return false, fmt.Errorf("cannot list the ReplicaSets of Rollout %q: %w", rollout, err)
	}
	gone := true
	for i := range sets.Items {
		set := &sets.Items[i]
		if controllerOf(set) != nil {
			done, err := c.forgetAttached(ctx, set)
			if err != nil {
				return false, err
			}
			gone = gone && done
			continue
		}
		leaving := set.DeletionTimestamp != nil
		if leaving && set.Status.Replicas == 0 {
			continue
		}
		gone = false
		var err error
		dependent := slices.IndexFunc(labeled, func(s corev1.Service) bool {
			return s.Labels[v1alpha1.ManagedLabel] == "" && anyDeployment.PinOf(&s) == set.Labels[HashLabel]
		})
		switch {
		case dependent >= 0: // Unpin the Service before deleting the only pods that it selects.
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

// forgetAttached leaves an attached canary to its Deployment, and returns false if that has to wait. A canary
// that has not passed its steps keeps its marks until the Deployment is resumed, because a new Rollout could
// otherwise take it for the stable version.
func (c *Client) forgetAttached(ctx context.Context, canary *appsv1.ReplicaSet) (bool, error) {
	owner, d := controllerOf(canary), &appsv1.Deployment{}
	if err := c.live.Get(ctx, client.ObjectKey{Namespace: canary.Namespace, Name: owner.Name}, d); client.IgnoreNotFound(err) != nil {
		return false, fmt.Errorf("cannot read Deployment %q: %w", owner.Name, err)
	}
	if d.UID != owner.UID || hasHandoverLock(d) || d.Spec.Paused && !hasHandoverLock(canary) {
		return true, nil
	}
	if d.Status.ObservedGeneration < d.Generation {
		return false, nil // Its controller may still copy the lock.
	}
	before := canary.DeepCopy()
	unmarkCanary(canary)
	delete(canary.Annotations, v1alpha1.HandoverAnnotation)
	return true, client.IgnoreNotFound(c.fence.Patch(ctx, fence.NoOwner, before, canary)) //nolint:wrapcheck // it says what could not be changed
}

// forgetService deletes a Service that Weir created, or unpins a user's Service.
func (c *Client) forgetService(ctx context.Context, service *corev1.Service, rollout string) error {
	if service.Labels[v1alpha1.ManagedLabel] == rollout {
		return c.fence.Delete(ctx, fence.NoOwner, service, metav1.DeletePropagationBackground)
	}
	before := service.DeepCopy()
	if err := c.restoreOverrides(ctx, service); err != nil {
		return err
	}
	anyDeployment.ClearPin(service)
	return client.IgnoreNotFound(c.fence.Patch(ctx, fence.NoOwner, before, service)) //nolint:wrapcheck // it says what could not be changed
}

// restoreOverrides undoes the overrides on a Service whose Rollout is gone, if a resumed Deployment is rolling
// out the template that the Service was written for.
func (c *Client) restoreOverrides(ctx context.Context, service *corev1.Service) error {
	if _, overridden := service.Annotations[v1alpha1.HeldAnnotation]; !overridden {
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
