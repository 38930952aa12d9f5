package rollout

import (
	"context"
	"fmt"
	"slices"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/labels"
	"k8s.io/utils/ptr"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/weir-dev/weir/rollout/internal/services"
)

// LagReporter is implemented by Routes that can check the data plane without a Rollout.
type LagReporter interface {
	// LaggingRoute names a route to a matching Service whose current version the data plane has not
	// processed. It returns "" if there is none.
	LaggingRoute(ctx context.Context, namespace string, matches func(service string) bool) (string, error)
}

// awaitsDataPlane reports whether the canary of a deleted Rollout must stay, because the data plane may still
// follow a split that the routes no longer have. It records an event if so.
func (r *Reconciler) awaitsDataPlane(ctx context.Context, rollout client.ObjectKey, left *leftovers) (bool, error) {
	reporter, ok := r.Routes.(LagReporter)
	i := slices.IndexFunc(left.sets, func(s appsv1.ReplicaSet) bool { return ptr.Deref(s.Spec.Replicas, 1) > 0 })
	if !ok || i < 0 {
		return false, nil
	}
	// A resumed Deployment replaces the pods that its Services are pinned to, so the pins cannot wait.
	paused, err := r.pausedDeploymentOf(ctx, &left.sets[i])
	if paused == nil {
		return false, err
	}
	route, err := reporter.LaggingRoute(ctx, rollout.Namespace, func(name string) bool {
		return slices.ContainsFunc(left.services, func(s corev1.Service) bool { return s.Name == services.CanaryName(name) })
	})
	if err != nil {
		return false, fmt.Errorf("cannot tell whether the canary still has traffic: %w", err)
	}
	if route != "" {
		r.Events.Eventf(paused, nil, corev1.EventTypeWarning, "RolloutMissing", "Wait",
			"Rollout %s is gone, but its canary stays until the data plane has processed %s: check the controller of that route", rollout.Name, route)
	}
	return route != "", nil
}

// pausedDeploymentOf returns the Deployment of a canary if it is paused. It compares labels, because a backup
// may drop owner references.
func (r *Reconciler) pausedDeploymentOf(ctx context.Context, canary *appsv1.ReplicaSet) (*appsv1.Deployment, error) {
	var list appsv1.DeploymentList
	if err := r.Live.List(ctx, &list, client.InNamespace(canary.Namespace)); err != nil {
		return nil, fmt.Errorf("cannot look for the Deployment of ReplicaSet %q: %w", canary.Name, err)
	}
	for _, d := range list.Items {
		selector, err := metav1.LabelSelectorAsSelector(d.Spec.Selector)
		if err == nil && d.Spec.Paused && selector.Matches(labels.Set(canary.Spec.Template.Labels)) {
			return &d, nil
		}
	}
	return nil, nil
}
