package rollout

import (
	"context"
	"errors"
	"fmt"
	"slices"

	appsv1 "k8s.io/api/apps/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/types"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/log"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/providers/ownership"
	"github.com/weir-dev/weir/rollout/fence"
)

// Charts and operators copy the label of a Cassandra ring to all their objects. The hold policy cannot tell such
// a Deployment from that of a Rollout, and pauses it at each new template. So Weir resumes it, and leaves the label.

// readUnmanaged reads a labeled Deployment from the API server. It returns nil if the Deployment is gone,
// if a Rollout refers to it, or if it shows that one has managed it.
func (r *Reconciler) readUnmanaged(ctx context.Context, labeled client.Object) (*appsv1.Deployment, error) {
	d := &appsv1.Deployment{}
	if err := r.Live.Get(ctx, client.ObjectKeyFromObject(labeled), d); client.IgnoreNotFound(err) != nil {
		return nil, fmt.Errorf("cannot read Deployment %q: %w", labeled.GetName(), err)
	}
	if d.Labels[v1alpha1.RolloutLabel] != labeled.GetLabels()[v1alpha1.RolloutLabel] || r.hasMarks(d) {
		return nil, nil
	}
	rollouts := &v1alpha1.RolloutList{}
	if err := r.Live.List(ctx, rollouts, client.InNamespace(d.Namespace)); err != nil {
		return nil, fmt.Errorf("cannot look for the Rollout of Deployment %q: %w", d.Name, err)
	}
	if slices.ContainsFunc(rollouts.Items, func(rollout v1alpha1.Rollout) bool { return refersTo(&rollout, d) }) {
		return nil, nil
	}
	return d, nil
}

func refersTo(rollout *v1alpha1.Rollout, deployment client.Object) bool {
	return !rollout.Spec.IsStatefulSet() && rollout.Spec.WorkloadRef.Name == deployment.GetName()
}

// hasMarks reports whether a Deployment has a label or an annotation that only the controller writes.
func (r *Reconciler) hasMarks(d *appsv1.Deployment) bool {
	switch d.Annotations[v1alpha1.PausedByAnnotation] {
	case v1alpha1.PausedByRollback:
		return true
	case v1alpha1.PausedByWeir:
		if r.Hold == v1alpha1.HoldPaused { // Otherwise the hold policy writes it too.
			return true
		}
	}
	return d.Annotations[v1alpha1.HandoverAnnotation] != "" || d.Labels[v1alpha1.ReadyWhenLabel] != "" || d.Labels[v1alpha1.ConfigSeenLabel] != ""
}

// resume ends a pause of the hold policy. It keeps a user's pause.
func (r *Reconciler) resume(ctx context.Context, d *appsv1.Deployment) error {
	if !d.Spec.Paused || d.Annotations[v1alpha1.PausedByAnnotation] != v1alpha1.PausedByWeir {
		return nil
	}
	resumed, writer := d.DeepCopy(), fence.Client{Live: r.Live, Writer: r.Writer}
	resumed.Spec.Paused = false
	delete(resumed.Annotations, v1alpha1.PausedByAnnotation)
	if err := writer.Patch(ctx, fence.NoOwner, d, resumed); client.IgnoreNotFound(err) != nil {
		return fmt.Errorf("cannot resume Deployment %q, which no Rollout manages: %w", d.Name, err)
	}
	return nil
}

// forgetDeployment cleans up a Deployment whose label names no Rollout. A label that its user has set stays.
// Unless it names a ring, there are two exceptions: its Rollout has just been deleted, or the policy may
// refuse writes for it, which no resume makes up for.
func (r *Reconciler) forgetDeployment(ctx context.Context, name types.NamespacedName, labeled *unstructured.Unstructured, released bool) error {
	d, err := r.readUnmanaged(ctx, labeled)
	if err != nil {
		return err
	}
	keepsLabel := d != nil && !released && ownership.IsLabelDeclared(d, v1alpha1.RolloutLabel)
	if _, deleted := r.seen.Load(name); keepsLabel && (deleted || r.Hold == v1alpha1.HoldPaused) {
		if keepsLabel, err = r.namesRing(ctx, name); err != nil {
			return err
		}
	}
	if keepsLabel {
		return r.resume(ctx, d)
	}
	return r.stopManaging(ctx, name, labeled, released)
}

// resumeBesideRing resumes the Deployments that are paused only because they have the label of a ring. A Rollout
// with the same name may exist, or be about to be restored. Errors are only logged, so that they do not delay it.
func (r *Reconciler) resumeBesideRing(ctx context.Context, name types.NamespacedName) {
	paused, err := r.pausedBesideRing(ctx, name)
	for i := range paused {
		d, failure := r.readUnmanaged(ctx, &paused[i])
		if d != nil {
			failure = r.resume(ctx, d)
		}
		err = errors.Join(err, failure)
	}
	if err != nil {
		log.FromContext(ctx).Error(err, "Cannot resume the Deployments that have the label of a Cassandra ring")
	}
}

// pausedBesideRing returns the cached Deployments that the hold policy may have paused for the label of a ring.
// It runs in every reconcile, so it does not copy them, and the caller must not modify them.
func (r *Reconciler) pausedBesideRing(ctx context.Context, name types.NamespacedName) ([]unstructured.Unstructured, error) {
	rollout, list := &v1alpha1.Rollout{}, &unstructured.UnstructuredList{}
	list.SetGroupVersionKind(appsv1.SchemeGroupVersion.WithKind("DeploymentList"))
	if err := errors.Join(
		client.IgnoreNotFound(r.Cached.Get(ctx, name, rollout, client.UnsafeDisableDeepCopy)),
		r.Cached.List(ctx, list, client.InNamespace(name.Namespace), client.MatchingLabels{v1alpha1.RolloutLabel: name.Name}, client.UnsafeDisableDeepCopy),
	); err != nil {
		return nil, fmt.Errorf("cannot find the Deployments with the label %s: %w", v1alpha1.RolloutLabel, err)
	}
	paused := slices.DeleteFunc(list.Items, func(d unstructured.Unstructured) bool {
		isRestored := d.GetGeneration() == 1 // The policy pauses only updates, so this pause comes from a backup.
		return isRestored || refersTo(rollout, &d) || d.GetAnnotations()[v1alpha1.PausedByAnnotation] != v1alpha1.PausedByWeir
	})
	if len(paused) == 0 {
		return nil, nil
	}
	if isRing, err := r.namesRing(ctx, name); !isRing {
		return nil, err
	}
	return paused, nil
}

// namesRing reports whether the label with this name belongs to a Cassandra ring. In the other clusters of a ring,
// only its StatefulSets show that.
func (r *Reconciler) namesRing(ctx context.Context, name types.NamespacedName) (bool, error) {
	rings, sets := &v1alpha1.CassandraRolloutList{}, &metav1.PartialObjectMetadataList{}
	sets.SetGroupVersionKind(appsv1.SchemeGroupVersion.WithKind("StatefulSetList"))
	if err := errors.Join(
		r.Cached.List(ctx, rings, client.InNamespace(name.Namespace), client.UnsafeDisableDeepCopy),
		r.Cached.List(ctx, sets, client.InNamespace(name.Namespace), client.MatchingLabels{v1alpha1.RolloutLabel: name.Name}),
	); err != nil {
		return false, fmt.Errorf("cannot look for a Cassandra ring with the name %q: %w", name.Name, err)
	}
	return slices.ContainsFunc(rings.Items, func(ring v1alpha1.CassandraRollout) bool { return ring.Name == name.Name }) ||
		slices.ContainsFunc(sets.Items, func(set metav1.PartialObjectMetadata) bool {
			return set.Annotations[v1alpha1.OwnerKindAnnotation] != v1alpha1.KindRollout
		}), nil
}
