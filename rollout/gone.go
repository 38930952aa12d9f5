package rollout

import (
	"context"
	"fmt"
	"slices"
	"time"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/meta"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/apimachinery/pkg/types"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/log"
	"sigs.k8s.io/controller-runtime/pkg/reconcile"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/rollout/decide"
	"github.com/weir-dev/weir/rollout/words"
)

// goneInterval is how often it is looked whether what is left of a Rollout that is
// gone has gone, too.
const goneInterval = 2 * time.Second

// forget a Rollout that is gone. One that was deleted at rest had no finalizer,
// so its label may still be on a workload, and the hold policy would hold that
// workload for ever. Of one that was deleted by force more is left: see clean.
func (r *Reconciler) forget(ctx context.Context, name types.NamespacedName) (reconcile.Result, error) {
	owner := v1alpha1.RolloutKey(name)
	r.Pods.Forget(owner)
	r.Analyses.Forget(owner)
	r.Telemetry.Forget(owner)
	r.owners.Forget(name)
	r.memories.forget(name)
	if name.Name == v1alpha1.RolloutOff {
		return reconcile.Result{}, nil // No Rollout has that name: it says that a workload is not in Weir's hands.
	}

	left, err := r.leftovers(ctx, name)
	if err != nil {
		return reconcile.Result{}, err
	}
	// A restore creates the Rollout after the objects that name it.
	if _, deleted := r.seen.Load(name); !deleted {
		if wait := left.newest.Add(decide.RestoreTime).Sub(r.Now()); wait > 0 {
			for _, route := range left.routes {
				r.Events.Eventf(route, nil, string(decide.EventWarning), "RolloutMissing", "Wait",
					"Rollout %s does not exist. Unless it appears, Weir deletes this object within %s if its canary has no pods. To remove it now, run 'kubectl delete ingress %s -n %s'",
					name.Name, words.Span(decide.RestoreTime), route.GetName(), name.Namespace)
			}
			return reconcile.Result{RequeueAfter: wait}, nil
		}
	}
	for i := range left.workloads {
		if err := r.letGo(ctx, name, &left.workloads[i], len(left.sets) > 0); err != nil {
			return reconcile.Result{}, err
		}
	}
	serves := slices.ContainsFunc(left.sets, func(s appsv1.ReplicaSet) bool { return s.Status.Replicas > 0 })
	if len(left.routes) > 0 && !serves {
		if err := r.RouteOwner.DeleteAbandoned(ctx, name.Namespace, name.Name); err != nil {
			return reconcile.Result{}, fmt.Errorf("cannot delete the routes that are left of the Rollout: %w", err)
		}
	}
	result, err := r.clean(ctx, name)
	if err == nil && result.IsZero() {
		r.seen.Delete(name)
	}
	return result, err
}

// RouteOwner creates routes of its own, which can outlast their Rollout.
type RouteOwner interface {
	// Abandoned returns the routes that were created for a Rollout.
	Abandoned(ctx context.Context, namespace, rollout string) ([]client.Object, error)
	// DeleteAbandoned deletes them.
	DeleteAbandoned(ctx context.Context, namespace, rollout string) error
}

// leftovers are the objects that name a Rollout which does not exist.
type leftovers struct {
	workloads []unstructured.Unstructured
	// sets are the ReplicaSets that Weir made. There is one if a release was under way.
	sets   []appsv1.ReplicaSet
	routes []client.Object
	// newest is when the last of them, or of the Services, was created.
	newest time.Time
}

func (r *Reconciler) leftovers(ctx context.Context, name types.NamespacedName) (leftovers, error) {
	var left leftovers
	note := func(obj runtime.Object) error {
		if o, ok := obj.(client.Object); ok && o.GetCreationTimestamp().After(left.newest) {
			left.newest = o.GetCreationTimestamp().Time
		}
		return nil
	}
	workloads, sets := &unstructured.UnstructuredList{}, &appsv1.ReplicaSetList{}
	workloads.SetGroupVersionKind(schema.GroupVersionKind{Group: "apps", Version: "v1", Kind: "Deployment"})
	for list, label := range map[client.ObjectList]string{workloads: v1alpha1.RolloutLabel, sets: v1alpha1.ManagedLabel, &corev1.ServiceList{}: v1alpha1.RolloutLabel} {
		if err := r.Cached.List(ctx, list, client.InNamespace(name.Namespace), client.MatchingLabels{label: name.Name}); err != nil {
			return left, fmt.Errorf("cannot list the objects with the label %s of the Rollout: %w", label, err)
		}
		_ = meta.EachListItem(list, note) // Neither fails on a list.
	}
	left.workloads, left.sets = workloads.Items, sets.Items
	if r.RouteOwner != nil {
		var err error
		if left.routes, err = r.RouteOwner.Abandoned(ctx, name.Namespace, name.Name); err != nil {
			return left, fmt.Errorf("cannot list the routes that are left of the Rollout: %w", err)
		}
	}
	for _, route := range left.routes {
		_ = note(route)
	}
	return left, nil
}

// letGo takes a workload out of the hold policy's hands, with what the policy has
// written on it. A template that Weir has held without a release was never tried, and is
// rolled out: nobody else would do it. Nothing else is unpaused: not what somebody else has
// paused, nor a version that was rolled back or was being released. A workload in the
// middle of a handover is paused rather than left to a veto that nobody would take away, or to
// a template that only the veto held.
func (r *Reconciler) letGo(ctx context.Context, rollout types.NamespacedName, labelled *unstructured.Unstructured, released bool) error {
	labelled = labelled.DeepCopy()
	annotations := labelled.GetAnnotations()
	if annotations == nil {
		annotations = map[string]string{}
	}
	// The cache does not have this one. A patch that takes it off is right whether
	// it is there or not.
	annotations[v1alpha1.ResumeRefusedAnnotation] = ""
	labelled.SetAnnotations(annotations)

	free := labelled.DeepCopy()
	labels := free.GetLabels()
	delete(labels, v1alpha1.RolloutLabel)
	delete(labels, v1alpha1.ReadyWhenLabel)
	free.SetLabels(labels)
	vetoed := annotations[v1alpha1.HandoverAnnotation] != ""
	// What an older version of the policy has held has no annotation that says so. It may have been
	// rolled back, so it stays as it is.
	held := annotations[v1alpha1.PausedByAnnotation] == v1alpha1.PausedByWeir
	for _, of := range []string{v1alpha1.ChangedByAnnotation, v1alpha1.ResumeRefusedAnnotation, v1alpha1.HandoverAnnotation} {
		delete(annotations, of)
	}
	paused, _, err := unstructured.NestedBool(labelled.Object, "spec", "paused")
	stays := vetoed || paused && (!held || released)
	if err == nil && stays != paused {
		err = unstructured.SetNestedField(free.Object, stays, "spec", "paused")
	}
	switch { // Another Rollout has to know whose pause it is.
	case !stays:
		delete(annotations, v1alpha1.PausedByAnnotation)
	case !paused:
		annotations[v1alpha1.PausedByAnnotation] = v1alpha1.PausedByWeir
	}
	free.SetAnnotations(annotations)
	if err != nil {
		return fmt.Errorf("cannot resume Deployment %q: %w", labelled.GetName(), err)
	}
	err = r.Writer.Patch(ctx, free, client.MergeFromWithOptions(labelled, client.MergeFromWithOptimisticLock{}))
	if client.IgnoreNotFound(err) != nil {
		return fmt.Errorf("cannot take the label off Deployment %q: %w", labelled.GetName(), err)
	}
	if stays {
		r.Events.Eventf(free, nil, string(decide.EventWarning), "NotReleased", "LetGo",
			"Rollout %s is gone, and this Deployment stays paused: 'kubectl rollout resume deployment/%s' rolls out its template", rollout.Name, free.GetName())
	}
	return nil
}

// clean removes what is left of a Rollout that is gone. As long as a route is
// split for it, all stays as it is: without a record nothing can be taken away in
// order, and the canary may have passed half of its steps. A Rollout of the same
// name takes it over, and gives it back when it is deleted in its turn.
func (r *Reconciler) clean(ctx context.Context, name types.NamespacedName) (reconcile.Result, error) {
	split, err := r.Routes.Splits(ctx, name.Namespace, name.Name)
	if err != nil {
		return reconcile.Result{}, fmt.Errorf("cannot find what is left of the Rollout: %w", err)
	}
	if split {
		log.FromContext(ctx).Info("The Rollout is gone, but a route is still split for it: recreate the Rollout so that Weir can restore the route")
		return reconcile.Result{}, nil
	}
	switch done, err := r.Workload.Forget(ctx, name.Namespace, name.Name); {
	case err != nil:
		return reconcile.Result{}, fmt.Errorf("cannot remove what is left of the Rollout: %w", err)
	case !done:
		return reconcile.Result{RequeueAfter: goneInterval}, nil
	default:
		return reconcile.Result{}, nil
	}
}
