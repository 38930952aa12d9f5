package controller

import (
	"context"
	"errors"
	"fmt"
	"time"

	appsv1 "k8s.io/api/apps/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime/schema"
	utilcache "k8s.io/apimachinery/pkg/util/cache"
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
	set := &metav1.PartialObjectMetadata{}
	set.SetGroupVersionKind(appsv1.SchemeGroupVersion.WithKind(statefulSetKind))
	return set
}

// watchStatefulSets makes the Rollout controller watch StatefulSets, if they are enabled. Every update
// counts, because the status changes when a pod comes, goes or becomes ready.
func (w watches) watchStatefulSets(ctx context.Context, mgr manager.Manager, c ctrlcontroller.Controller, options Options) error {
	if !options.StatefulSets {
		return nil
	}
	set := statefulSetMetadata()
	return whenListable(ctx, mgr, func() error {
		if err := errors.Join(
			c.Watch(source.Kind[client.Object](mgr.GetCache(), set, handler.EnqueueRequestsFromMapFunc(w.rolloutsOfStatefulSet))),
			c.Watch(source.Kind[client.Object](mgr.GetCache(), set, w.templateHandler())),
		); err != nil {
			return fmt.Errorf("cannot watch StatefulSets: %w", err)
		}
		return nil
	}, options.Namespaces, set.GroupVersionKind())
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

// optionalCache is a cache that has no StatefulSets or CassandraRollouts while Weir may not list them. The
// manager's cache would wait forever.
type optionalCache struct {
	client.Reader
	live       client.Reader
	namespaces []string
	// listable holds the results of mayList, by kind.
	listable *utilcache.Expiring
}

func newOptionalCache(mgr manager.Manager, options Options) client.Reader {
	return optionalCache{Reader: mgr.GetCache(), live: mgr.GetAPIReader(), namespaces: options.Namespaces, listable: utilcache.NewExpiring()}
}

// List implements client.Reader.
func (c optionalCache) List(ctx context.Context, list client.ObjectList, options ...client.ListOption) error {
	var kind schema.GroupVersionKind
	if _, ok := list.(*v1alpha1.CassandraRolloutList); ok {
		kind = v1alpha1.GroupVersion.WithKind(v1alpha1.KindCassandraRollout)
	} else if list.GetObjectKind().GroupVersionKind().Kind == statefulSetKind+"List" {
		kind = appsv1.SchemeGroupVersion.WithKind(statefulSetKind)
	}
	if !kind.Empty() {
		if ok, err := c.mayList(ctx, kind); !ok {
			return err
		}
	}
	return c.Reader.List(ctx, list, options...)
}

func (c optionalCache) mayList(ctx context.Context, kind schema.GroupVersionKind) (bool, error) {
	known, _ := c.listable.Get(kind)
	if ok, found := known.(bool); found {
		return ok, nil
	}
	ok, err := mayList(ctx, c.live, c.namespaces, kind)
	if ok {
		c.listable.Set(kind, true, time.Hour)
	} else if err == nil {
		c.listable.Set(kind, false, kindPollInterval)
	}
	return ok, err
}
