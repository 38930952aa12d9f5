package workload

import (
	"context"
	"fmt"
	"slices"

	appsv1 "k8s.io/api/apps/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"sigs.k8s.io/controller-runtime/pkg/client"
)

// A VerticalPodAutoscaler sets the resources of a new pod only if the chain of the pod's
// controllers ends at its target. The Deployment cannot be the controller of the canary's
// ReplicaSet, because it would scale or release it. The stable ReplicaSet can: it controls
// only pods, and the chain goes on from there to the Deployment.
//
// That link is made only where such an autoscaler needs it. Linkerd, and queries that join on
// kube_replicaset_owner, expect a ReplicaSet to have one owner.

var verticalAutoscalerList = schema.GroupVersionKind{Group: "autoscaling.k8s.io", Version: "v1", Kind: "VerticalPodAutoscalerList"}

// linkToStable makes the stable ReplicaSet the controller of a new ReplicaSet, if a
// VerticalPodAutoscaler sets the resources of the workload's pods.
func (c *Client) linkToStable(ctx context.Context, s *snapshot, set metav1.Object) error {
	stable, ok := s.ownSet(s.rollout.Status.Stable.Revision)
	if !ok {
		return nil
	}
	scaled, err := c.scaledVertically(ctx, s.target)
	if apierrors.IsForbidden(err) {
		return nil // verticalWarnings reports it.
	}
	if scaled {
		owners := set.GetOwnerReferences()
		for i := range owners {
			owners[i].Controller = nil // An object can have only one controller.
		}
		set.SetOwnerReferences(append(owners, metav1.OwnerReference{
			APIVersion: replicaSetKind.GroupVersion().String(), Kind: replicaSetKind.Kind,
			Name: stable.Name, UID: stable.UID, Controller: new(true),
		}))
	}
	return err
}

// isLink reports whether an owner of a ReplicaSet is the one that linkToStable adds.
func isLink(owner metav1.OwnerReference) bool {
	return schema.FromAPIVersionAndKind(owner.APIVersion, owner.Kind) == replicaSetKind
}

// controllerOf returns a ReplicaSet's controller, or nil. It ignores the reference that linkToStable adds.
func controllerOf(rs *appsv1.ReplicaSet) *metav1.OwnerReference {
	if controller := metav1.GetControllerOfNoCopy(rs); controller != nil && !isLink(*controller) {
		return controller
	}
	return nil
}

// scaledVertically reports whether a VerticalPodAutoscaler sets the resources of a Deployment's pods.
func (c *Client) scaledVertically(ctx context.Context, target *appsv1.Deployment) (bool, error) {
	list := &unstructured.UnstructuredList{}
	list.SetGroupVersionKind(verticalAutoscalerList)
	switch err := c.live.List(ctx, list, client.InNamespace(target.Namespace)); {
	case meta.IsNoMatchError(err), apierrors.IsNotFound(err):
		return false, nil
	case err != nil:
		return false, fmt.Errorf("cannot list the VerticalPodAutoscalers of namespace %q: %w", target.Namespace, err)
	}
	return slices.ContainsFunc(list.Items, func(autoscaler unstructured.Unstructured) bool {
		ref, _, _ := unstructured.NestedStringMap(autoscaler.Object, "spec", "targetRef")
		return ref["kind"] == deploymentKind.Kind && ref["name"] == target.Name && setsResources(autoscaler.Object)
	}), nil
}

// setsResources reports whether a VerticalPodAutoscaler changes new pods. A startup boost does so even
// in mode Off.
func setsResources(autoscaler map[string]any) bool {
	if mode, _, _ := unstructured.NestedString(autoscaler, "spec", "updatePolicy", "updateMode"); mode != "Off" {
		return true
	}
	policies, _, _ := unstructured.NestedSlice(autoscaler, "spec", "resourcePolicy", "containerPolicies")
	return slices.ContainsFunc(append(policies, autoscaler["spec"]), func(part any) bool {
		fields, _ := part.(map[string]any)
		return fields["startupBoost"] != nil
	})
}

// verticalWarnings returns a warning if Weir is not allowed to list VerticalPodAutoscalers.
func (c *Client) verticalWarnings(ctx context.Context, target *appsv1.Deployment) ([]string, error) {
	_, err := c.scaledVertically(ctx, target)
	if apierrors.IsForbidden(err) {
		return []string{"Weir may not list VerticalPodAutoscalers, so the canary's pods get the template's resources even if one targets the Deployment: " +
			"upgrade Weir's chart, or allow it to list verticalpodautoscalers.autoscaling.k8s.io"}, nil
	}
	return nil, err
}
