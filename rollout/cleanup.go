package rollout

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/apimachinery/pkg/types"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/log"
	"sigs.k8s.io/controller-runtime/pkg/reconcile"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/providers"
	"github.com/weir-dev/weir/rollout/decide"
	"github.com/weir-dev/weir/rollout/fence"
	"github.com/weir-dev/weir/rollout/internal/statefulset"
	"github.com/weir-dev/weir/rollout/words"
)

// cleanupInterval is how often to check that the objects of a deleted Rollout are gone.
const cleanupInterval = 2 * time.Second

// forget cleans up after a deleted Rollout. An idle Rollout has no finalizer, so its label may remain on the
// workload, which the hold policy would then hold forever. A forced deletion leaves more behind; see clean.
func (r *Reconciler) forget(ctx context.Context, name types.NamespacedName) (reconcile.Result, error) {
	owner := v1alpha1.RolloutKey(name)
	r.Pods.Forget(owner)
	r.Analyses.Forget(owner)
	r.Telemetry.Forget(owner)
	r.owners.Forget(name)
	r.memories.forget(name)
	r.changedConfig.Delete(name)
	r.keptSources.forget(name)
	if name.Name == v1alpha1.RolloutOff {
		return reconcile.Result{}, nil // This label value opts a workload out. It names no Rollout.
	}

	left, err := r.leftovers(ctx, name)
	if err != nil {
		return reconcile.Result{}, err
	}
	// A restore from backup creates the Rollout after the objects that refer to it.
	if _, deleted := r.seen.Load(name); !deleted {
		if wait := left.newest.Add(decide.RestoreTime).Sub(r.Now()); wait > 0 {
			for _, route := range left.routes {
				r.Events.Eventf(route, nil, string(decide.EventWarning), "RolloutMissing", "Wait",
					"Rollout %s does not exist. Unless it appears, Weir deletes this object within %s if its canary has no pods. To remove it now, run 'kubectl delete ingress %s -n %s'",
					name.Name, words.Span(decide.RestoreTime), route.GetName(), name.Namespace)
			}
			if len(left.sets) == 0 {
				r.resumeBesideRing(ctx, name)
			}
			return reconcile.Result{RequeueAfter: wait}, nil
		}
	}
	// It comes first, because the next Rollout can take over once the label is gone. Its failure must not keep the hold.
	keptErr := r.leaveKept(ctx, name)
	for i := range left.workloads {
		if err := r.forgetDeployment(ctx, name, &left.workloads[i], left.hasCanaryOf(left.workloads[i].GetUID())); err != nil {
			return reconcile.Result{}, err
		}
	}
	for i := range left.statefulSets {
		if err := r.stopManagingStatefulSet(ctx, name, &left.statefulSets[i]); err != nil {
			return reconcile.Result{}, err
		}
	}
	serves := slices.ContainsFunc(left.sets, func(s appsv1.ReplicaSet) bool { return s.Status.Replicas > 0 })
	if len(left.routes) > 0 && !serves {
		if err := r.RouteOwner.DeleteAbandoned(ctx, name.Namespace, name.Name); err != nil {
			return reconcile.Result{}, fmt.Errorf("cannot delete the routes that are left of the Rollout: %w", err)
		}
	}
	result, err := r.clean(ctx, name, &left, serves)
	return result, errors.Join(err, keptErr)
}

// RouteOwner is a provider that creates its own routes, which can outlive their Rollout.
type RouteOwner interface {
	// Abandoned returns the routes that were created for a Rollout.
	Abandoned(ctx context.Context, namespace, rollout string) ([]client.Object, error)
	// DeleteAbandoned deletes the routes that Abandoned returns.
	DeleteAbandoned(ctx context.Context, namespace, rollout string) error
}

// leftovers are the objects that refer to a missing Rollout.
type leftovers struct {
	workloads    []unstructured.Unstructured
	statefulSets []appsv1.StatefulSet
	// sets are the ReplicaSets that Weir created. They exist only if a release was in progress.
	sets     []appsv1.ReplicaSet
	services []corev1.Service
	routes   []client.Object
	// newest is the latest creation time of these objects and of the Rollout's Services.
	newest time.Time
}

// hasCanaryOf reports whether a Deployment was being released. The canary of a deleted one does not count.
func (l *leftovers) hasCanaryOf(uid types.UID) bool {
	return slices.ContainsFunc(l.sets, func(s appsv1.ReplicaSet) bool {
		owner := metav1.GetControllerOfNoCopy(&s)
		return owner == nil || owner.Kind != "Deployment" || owner.UID == uid
	})
}

func (r *Reconciler) leftovers(ctx context.Context, name types.NamespacedName) (leftovers, error) {
	var left leftovers
	note := func(obj runtime.Object) error {
		if o, ok := obj.(client.Object); ok && o.GetCreationTimestamp().After(left.newest) {
			left.newest = o.GetCreationTimestamp().Time
		}
		return nil
	}
	workloads, sets, services := &unstructured.UnstructuredList{}, &appsv1.ReplicaSetList{}, &corev1.ServiceList{}
	workloads.SetGroupVersionKind(schema.GroupVersionKind{Group: "apps", Version: "v1", Kind: "Deployment"})
	for list, label := range map[client.ObjectList]string{workloads: v1alpha1.RolloutLabel, sets: v1alpha1.ManagedLabel, services: v1alpha1.RolloutLabel} {
		if err := r.Cached.List(ctx, list, client.InNamespace(name.Namespace), client.MatchingLabels{label: name.Name}); err != nil {
			return left, fmt.Errorf("cannot list the objects with the label %s of the Rollout: %w", label, err)
		}
		_ = meta.EachListItem(list, note) // This cannot fail for a list.
	}
	left.workloads, left.sets, left.services = workloads.Items, sets.Items, services.Items
	var err error
	if left.statefulSets, err = r.claimedStatefulSets(ctx, name); err != nil {
		return left, err
	}
	for i := range left.statefulSets {
		_ = note(&left.statefulSets[i])
	}
	if r.RouteOwner != nil {
		if left.routes, err = r.RouteOwner.Abandoned(ctx, name.Namespace, name.Name); err != nil {
			return left, fmt.Errorf("cannot list the routes that are left of the Rollout: %w", err)
		}
	}
	for _, route := range left.routes {
		_ = note(route)
	}
	return left, nil
}

// stopManaging removes Weir's labels and annotations from a Deployment. If Weir held a template without starting a
// release, it resumes the Deployment, because nothing else would. It keeps a user's pause, and the pause on a
// version that was rolled back or was being released. During a handover, it replaces the handover lock with a
// pause: nothing would remove the lock later, and the lock may be all that holds the template. If another
// Rollout refers to the Deployment, that one gets the label and the pause.
func (r *Reconciler) stopManaging(ctx context.Context, rollout types.NamespacedName, labeled *unstructured.Unstructured, released bool) error {
	next, err := nextRollout(ctx, r.Live, labeled.GetNamespace(), v1alpha1.WorkloadReference{Kind: v1alpha1.KindDeployment, Name: labeled.GetName()})
	if err != nil {
		return err
	}

	labeled = labeled.DeepCopy()
	annotations := labeled.GetAnnotations()
	if annotations == nil {
		annotations = map[string]string{}
	}
	// The cache strips this annotation. Add it here so that the patch always removes it.
	annotations[v1alpha1.ResumeRefusedAnnotation] = ""
	labeled.SetAnnotations(annotations)

	free := labeled.DeepCopy()
	labels := free.GetLabels()
	delete(labels, v1alpha1.RolloutLabel)
	delete(labels, v1alpha1.ReadyWhenLabel)
	if next != "" {
		labels[v1alpha1.RolloutLabel] = next
	}
	free.SetLabels(labels)
	locked := annotations[v1alpha1.HandoverAnnotation] != ""
	// Older versions of the policy did not set this annotation. A template that they held may have been
	// rolled back, so it stays paused.
	held := annotations[v1alpha1.PausedByAnnotation] == v1alpha1.PausedByWeir
	delete(annotations, v1alpha1.ResumeRefusedAnnotation)
	delete(annotations, v1alpha1.HandoverAnnotation)
	if next == "" {
		delete(annotations, v1alpha1.ChangedByAnnotation)
	}
	paused, _, err := unstructured.NestedBool(labeled.Object, "spec", "paused")
	stays := locked || paused && (!held || released || next != "")
	if err == nil && stays != paused {
		err = unstructured.SetNestedField(free.Object, stays, "spec", "paused")
	}
	switch { // A later Rollout needs to know who paused the Deployment.
	case !stays:
		delete(annotations, v1alpha1.PausedByAnnotation)
	case !paused:
		annotations[v1alpha1.PausedByAnnotation] = v1alpha1.PausedByWeir
	}
	free.SetAnnotations(annotations)
	if err != nil {
		return fmt.Errorf("cannot resume Deployment %q: %w", labeled.GetName(), err)
	}
	if err := r.leaveCachedConfig(ctx, labeled, free, stays); client.IgnoreNotFound(err) != nil {
		return err
	}
	err = r.Writer.Patch(ctx, free, client.MergeFromWithOptions(labeled, client.MergeFromWithOptimisticLock{}))
	if client.IgnoreNotFound(err) != nil {
		return fmt.Errorf("cannot take the label off Deployment %q: %w", labeled.GetName(), err)
	}
	if stays && next == "" {
		r.Events.Eventf(free, nil, string(decide.EventWarning), "NotReleased", "LetGo",
			"Rollout %s is gone, and this Deployment stays paused: 'kubectl rollout resume deployment/%s -n %s' rolls out its template", rollout.Name, free.GetName(), free.GetNamespace())
	}
	return nil
}

// claimedStatefulSets returns the StatefulSets of a Rollout, but not those of a CassandraRollout with its name.
func (r *Reconciler) claimedStatefulSets(ctx context.Context, rollout types.NamespacedName) ([]appsv1.StatefulSet, error) {
	if !r.StatefulSets {
		return nil, nil
	}
	list := &metav1.PartialObjectMetadataList{}
	list.SetGroupVersionKind(appsv1.SchemeGroupVersion.WithKind("StatefulSetList"))
	if err := r.Cached.List(ctx, list, client.InNamespace(rollout.Namespace), client.MatchingLabels{v1alpha1.RolloutLabel: rollout.Name}); err != nil {
		return nil, fmt.Errorf("cannot list the StatefulSets with the label %s of the Rollout: %w", v1alpha1.RolloutLabel, err)
	}
	sets := make([]appsv1.StatefulSet, len(list.Items))
	for i := range sets {
		if err := r.Live.Get(ctx, client.ObjectKeyFromObject(&list.Items[i]), &sets[i]); client.IgnoreNotFound(err) != nil {
			return nil, fmt.Errorf("cannot read StatefulSet %q: %w", list.Items[i].Name, err)
		}
	}
	return slices.DeleteFunc(sets, func(set appsv1.StatefulSet) bool { return !statefulset.IsClaimed(&set, rollout.Name) }), nil
}

// stopManagingStatefulSet is stopManaging for a StatefulSet. It keeps the partition for a version that was
// rolled back or was being released.
func (r *Reconciler) stopManagingStatefulSet(ctx context.Context, rollout types.NamespacedName, set *appsv1.StatefulSet) error {
	next, err := nextRollout(ctx, r.Live, set.Namespace, v1alpha1.WorkloadReference{Kind: v1alpha1.KindStatefulSet, Name: set.Name})
	if err != nil {
		return err
	}

	free, status, stays := set.DeepCopy(), &set.Status, false
	if partition := statefulset.Partition(set); next == "" && partition > 0 && statefulset.IsRolling(set) {
		if !statefulset.IsObserved(set) {
			return fence.Unmet("the controller has not seen the newest StatefulSet %q", set.Name)
		}
		released := status.UpdateRevision != status.CurrentRevision && (partition < v1alpha1.HeldPartition || status.UpdatedReplicas > 0)
		if stays = released || set.Annotations[v1alpha1.RolledBackAnnotation] == status.UpdateRevision; !stays {
			statefulset.SetPartition(free, 0)
		}
	}
	statefulset.PassOn(free, next)
	r.leaveConfig(ctx, free)
	writer := fence.Client{Live: r.Live, Writer: r.Writer}
	if err := writer.Patch(ctx, fence.NoOwner, set, free); client.IgnoreNotFound(err) != nil {
		return fmt.Errorf("cannot take the label off StatefulSet %q: %w", set.Name, err)
	}
	if stays {
		r.Events.Eventf(free, nil, string(decide.EventWarning), "NotReleased", "LetGo",
			"Rollout %s is gone, and this StatefulSet stays held: setting spec.updateStrategy.rollingUpdate.partition to 0 rolls out its template", rollout.Name)
	}
	return nil
}

// RouteRestorer is implemented by Routes that can restore a route without its Rollout.
type RouteRestorer interface {
	// RestoreAbandoned restores every route that is split for a Rollout.
	RestoreAbandoned(ctx context.Context, namespace, rollout string, confirm providers.Confirm) error
}

// confirmGone returns a check that no Rollout has the name.
func (r *Reconciler) confirmGone(name types.NamespacedName) providers.Confirm {
	return func(ctx context.Context) error {
		if err := r.Live.Get(ctx, name, &v1alpha1.Rollout{}); err != nil {
			return client.IgnoreNotFound(err)
		}
		return fence.Unmet("Rollout %q exists again", name.Name)
	}
}

// clean removes the splits, ReplicaSets, Services and pins of a deleted Rollout. It does nothing while a route
// is split and the canary has pods: it may be serving traffic, and an orderly rollback needs the Rollout's status.
// A new Rollout with the same name takes the objects over, and cleans them up when it is deleted.
func (r *Reconciler) clean(ctx context.Context, name types.NamespacedName, left *leftovers, hasPods bool) (reconcile.Result, error) {
	split, err := r.Routes.Splits(ctx, name.Namespace, name.Name)
	if err != nil {
		return reconcile.Result{}, fmt.Errorf("cannot find what is left of the Rollout: %w", err)
	}
	if restorer, ok := r.Routes.(RouteRestorer); ok && split && !hasPods {
		if err := restorer.RestoreAbandoned(ctx, name.Namespace, name.Name, r.confirmGone(name)); err != nil {
			return reconcile.Result{}, fmt.Errorf("cannot restore the routes of the Rollout: %w", err)
		}
	} else if split {
		log.FromContext(ctx).Info("The Rollout is gone, but a route is still split for it: recreate the Rollout so that Weir can restore the route")
		return reconcile.Result{}, nil
	}
	if waits, err := r.awaitsDataPlane(ctx, name, left); err != nil {
		return reconcile.Result{}, err
	} else if waits {
		return reconcile.Result{RequeueAfter: cleanupInterval}, nil
	}
	switch done, err := r.Workload.Forget(ctx, name.Namespace, name.Name); {
	case err != nil:
		return reconcile.Result{}, fmt.Errorf("cannot remove what is left of the Rollout: %w", err)
	case !done:
		return reconcile.Result{RequeueAfter: cleanupInterval}, nil
	default:
		r.seen.Delete(name)
		return reconcile.Result{}, nil
	}
}
