package controller

import (
	"context"
	"slices"
	"time"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/util/sets"
	"sigs.k8s.io/controller-runtime/pkg/client"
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

// watchFreezes makes c reconcile Rollouts when one of their Freezes changes.
func (s classes) watchFreezes(ctx context.Context, mgr manager.Manager, c ctrlcontroller.Controller) error {
	freeze := &v1alpha1.Freeze{}
	return s.reader.whenListable(ctx, mgr, func() error {
		return c.Watch(source.Kind(mgr.GetCache(), freeze, fanOut(s.byFreeze),
			predicate.TypedResourceVersionChangedPredicate[*v1alpha1.Freeze]{}))
	}, nil, freeze)
}

// watchNamespaces makes c reconcile Rollouts when the labels of their Namespace change.
func (s classes) watchNamespaces(ctx context.Context, mgr manager.Manager, c ctrlcontroller.Controller) error {
	namespace := &corev1.Namespace{}
	inside := func(ctx context.Context, obj client.Object) []reconcile.Request {
		return s.rollouts(ctx, obj.GetName(), anyRollout)
	}
	// A watch that begins late may be the first to see a class label.
	hasClass := predicate.Funcs{CreateFunc: func(e event.CreateEvent) bool { return e.Object.GetLabels()[v1alpha1.RolloutClassLabel] != "" }}
	return s.reader.whenListable(ctx, mgr, func() error {
		return c.Watch(source.Kind[client.Object](mgr.GetCache(), namespace, fanOut(inside), hasClass, predicate.LabelChangedPredicate{}))
	}, nil, namespace)
}

// byFreeze maps a Freeze to the Rollouts that it may hold.
func (s classes) byFreeze(ctx context.Context, freeze *v1alpha1.Freeze) []reconcile.Request {
	if !freeze.Spec.EndTime.After(time.Now()) {
		return nil // An update also maps the Freeze as it was.
	}
	return slices.DeleteFunc(s.rollouts(ctx, "", mayBeFrozen), func(request reconcile.Request) bool {
		labels, err := round.NamespaceLabels(ctx, s.reader, request.Namespace)
		return err == nil && !class.Selects(freeze, labels)
	})
}
