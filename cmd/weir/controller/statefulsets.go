package controller

import (
	"context"
	"errors"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"
	ctrlcontroller "sigs.k8s.io/controller-runtime/pkg/controller"
	"sigs.k8s.io/controller-runtime/pkg/handler"
	"sigs.k8s.io/controller-runtime/pkg/manager"
	"sigs.k8s.io/controller-runtime/pkg/reconcile"
	"sigs.k8s.io/controller-runtime/pkg/source"

	"github.com/weir-dev/weir/apis/v1alpha1"
)

const statefulSetKind = v1alpha1.KindStatefulSet

// statefulSetMetadata returns the form in which StatefulSets are cached. Both reconcilers read them live.
func statefulSetMetadata() *metav1.PartialObjectMetadata {
	return &metav1.PartialObjectMetadata{TypeMeta: metav1.TypeMeta{APIVersion: "apps/v1", Kind: statefulSetKind}}
}

// watchStatefulSets makes the Rollout controller watch StatefulSets, if they are enabled. Every update
// counts, because the status changes when a pod comes, goes or becomes ready.
func (w watches) watchStatefulSets(ctx context.Context, mgr manager.Manager, c ctrlcontroller.Controller, reader *kindReader, options Options) error {
	if !options.StatefulSets {
		return nil
	}
	set := statefulSetMetadata()
	return reader.whenListable(ctx, mgr, func() error {
		return errors.Join(
			c.Watch(source.Kind[client.Object](mgr.GetCache(), set, handler.EnqueueRequestsFromMapFunc(w.rolloutsOfStatefulSet))),
			c.Watch(source.Kind[client.Object](mgr.GetCache(), set, w.templateHandler())),
		)
	}, options.Namespaces, set)
}

// rolloutsOfStatefulSet maps a StatefulSet to the Rollouts that reference it, and to the Rollout that has
// claimed it. The latter may be gone and need a cleanup.
func (w watches) rolloutsOfStatefulSet(ctx context.Context, obj client.Object) []reconcile.Request {
	out := w.referring(ctx, obj.GetNamespace(), statefulSetKind, obj.GetName())
	if obj.GetAnnotations()[v1alpha1.OwnerKindAnnotation] == v1alpha1.KindRollout {
		out = append(out, byLabel(ctx, obj)...)
	}
	return out
}
