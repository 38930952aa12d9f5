package controller

import (
	"context"
	"fmt"
	"sync/atomic"
	"time"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/api/meta"
	utilcache "k8s.io/apimachinery/pkg/util/cache"
	"k8s.io/apimachinery/pkg/util/sets"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/client/apiutil"
	ctrlcontroller "sigs.k8s.io/controller-runtime/pkg/controller"
	"sigs.k8s.io/controller-runtime/pkg/event"
	"sigs.k8s.io/controller-runtime/pkg/handler"
	"sigs.k8s.io/controller-runtime/pkg/manager"
	"sigs.k8s.io/controller-runtime/pkg/predicate"
	"sigs.k8s.io/controller-runtime/pkg/reconcile"
	"sigs.k8s.io/controller-runtime/pkg/source"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/rollout/class"
	"github.com/weir-dev/weir/rollout/round"
)

// unwatchedTTL is how long a change may go unnoticed while its kind is not watched.
const unwatchedTTL = 10 * time.Second

// fleetReader reads from the cache, except for RolloutClasses, Freezes and Namespaces while they are not watched.
// A kind without a CRD has no objects. A kind that Weir may not list can have some, so that is an error.
type fleetReader struct {
	client.Reader
	live client.Reader
	// These are true once the kind is watched.
	hasClasses, hasFreezes, hasNamespaces atomic.Bool
	// recent has the Namespaces that were read live, and the kinds that have no CRD.
	recent *utilcache.Expiring
	denied *deniedWatches
}

func newFleetReader(cached, live client.Reader) *fleetReader {
	return &fleetReader{Reader: cached, live: live, recent: utilcache.NewExpiring(), denied: &deniedWatches{}}
}

// Get implements client.Reader. It reads a Namespace live if the cache does not have it yet.
func (f *fleetReader) Get(ctx context.Context, key client.ObjectKey, obj client.Object, opts ...client.GetOption) error {
	namespace, ok := obj.(*corev1.Namespace)
	if !ok || f.hasNamespaces.Load() && !f.denied.has(obj) {
		if err := f.Reader.Get(ctx, key, obj, opts...); !ok || !apierrors.IsNotFound(err) {
			return err
		}
	}
	entry, _ := f.recent.Get(key.Name)
	if known, ok := entry.(*corev1.Namespace); ok {
		known.DeepCopyInto(namespace)
		return nil
	}
	if err := f.live.Get(ctx, key, namespace, opts...); err != nil {
		return err
	}
	f.recent.Set(key.Name, namespace.DeepCopy(), unwatchedTTL)
	return nil
}

// List implements client.Reader. It asks for an unwatched kind instead of assuming that there is none,
// because an API server that has just restarted may have denied the watch.
func (f *fleetReader) List(ctx context.Context, list client.ObjectList, opts ...client.ListOption) error {
	var watched *atomic.Bool
	var item client.Object
	switch list.(type) {
	case *v1alpha1.RolloutClassList:
		watched, item = &f.hasClasses, &v1alpha1.RolloutClass{}
	case *v1alpha1.FreezeList:
		watched, item = &f.hasFreezes, &v1alpha1.Freeze{}
	}
	if watched == nil || watched.Load() && !f.denied.has(item) {
		return f.Reader.List(ctx, list, opts...)
	}
	// The CRDs arrive together, so ask for Freezes again as soon as classes are watched.
	key := [2]any{watched, f.hasClasses.Load()}
	if _, missing := f.recent.Get(key); missing {
		return nil
	}
	err := f.live.List(ctx, list, opts...)
	if apierrors.IsForbidden(err) {
		return fmt.Errorf("allow Weir's controller to list and watch rolloutclasses and freezes: %w", err)
	}
	if !watched.Load() && (meta.IsNoMatchError(err) || apierrors.IsNotFound(err)) {
		f.recent.Set(key, nil, unwatchedTTL)
		return nil
	}
	return err
}

// whenWatchable sets watched and calls add as soon as the cluster-scoped kind of obj can be listed.
func whenWatchable(ctx context.Context, mgr manager.Manager, obj client.Object, watched *atomic.Bool, add func() error) error {
	kind, err := apiutil.GVKForObject(obj, mgr.GetScheme())
	if err != nil {
		return fmt.Errorf("cannot watch a %T: %w", obj, err)
	}
	return whenListable(ctx, mgr, func() error {
		watched.Store(true)
		if err := add(); err != nil {
			return fmt.Errorf("cannot watch the kind %s: %w", kind.Kind, err)
		}
		return nil
	}, nil, kind)
}

// fanOut returns a handler for changes that may concern thousands of Rollouts. It enqueues them with low priority.
func fanOut[T client.Object](concerned handler.TypedMapFunc[T, reconcile.Request]) handler.TypedEventHandler[T, reconcile.Request] {
	add := func(ctx context.Context, q queue, objects ...T) {
		all := sets.New[reconcile.Request]()
		for _, obj := range objects {
			all.Insert(concerned(ctx, obj)...)
		}
		for request := range all {
			enqueue(q, handler.LowPriority, request.NamespacedName)
		}
	}
	return handler.TypedFuncs[T, reconcile.Request]{
		CreateFunc: func(ctx context.Context, e event.TypedCreateEvent[T], q queue) { add(ctx, q, e.Object) },
		UpdateFunc: func(ctx context.Context, e event.TypedUpdateEvent[T], q queue) { add(ctx, q, e.ObjectOld, e.ObjectNew) },
		DeleteFunc: func(ctx context.Context, e event.TypedDeleteEvent[T], q queue) { add(ctx, q, e.Object) },
	}
}

// lister returns requests for objects in a namespace, or in all namespaces if it is empty.
type lister func(ctx context.Context, namespace string) []reconcile.Request

// watchFreezes makes c reconcile the objects of list when one of their Freezes changes.
func (f *fleetReader) watchFreezes(ctx context.Context, mgr manager.Manager, c ctrlcontroller.Controller, list lister) error {
	freeze := &v1alpha1.Freeze{}
	return whenWatchable(ctx, mgr, freeze, &f.hasFreezes, func() error {
		return c.Watch(source.Kind(mgr.GetCache(), freeze, fanOut(f.byFreeze(list)),
			predicate.TypedResourceVersionChangedPredicate[*v1alpha1.Freeze]{}))
	})
}

// watchNamespaces makes c reconcile the objects of list when the labels of their Namespace change.
func (f *fleetReader) watchNamespaces(ctx context.Context, mgr manager.Manager, c ctrlcontroller.Controller, list lister) error {
	namespace := &corev1.Namespace{}
	inside := func(ctx context.Context, obj client.Object) []reconcile.Request { return list(ctx, obj.GetName()) }
	// A watch that begins late may be the first to see a class label.
	hasClass := predicate.Funcs{CreateFunc: func(e event.CreateEvent) bool { return e.Object.GetLabels()[v1alpha1.RolloutClassLabel] != "" }}
	return whenWatchable(ctx, mgr, namespace, &f.hasNamespaces, func() error {
		return c.Watch(source.Kind[client.Object](mgr.GetCache(), namespace, fanOut(inside), hasClass, predicate.LabelChangedPredicate{}))
	})
}

// byFreeze returns a function that maps a Freeze to the objects of list in its Namespaces.
func (f *fleetReader) byFreeze(list lister) handler.TypedMapFunc[*v1alpha1.Freeze, reconcile.Request] {
	return func(ctx context.Context, freeze *v1alpha1.Freeze) []reconcile.Request {
		if !freeze.Spec.EndTime.After(time.Now()) {
			return nil // An update also maps the Freeze as it was.
		}
		var out []reconcile.Request
		for _, request := range list(ctx, "") {
			if labels, err := round.NamespaceLabels(ctx, f, request.Namespace); err != nil || class.Selects(freeze, labels) {
				out = append(out, request)
			}
		}
		return out
	}
}
