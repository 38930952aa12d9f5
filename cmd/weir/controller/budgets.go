package controller

import (
	"context"
	"errors"
	"fmt"
	"time"

	appsv1 "k8s.io/api/apps/v1"
	policyv1 "k8s.io/api/policy/v1"
	"k8s.io/client-go/util/workqueue"
	"sigs.k8s.io/controller-runtime/pkg/client"
	ctrlcontroller "sigs.k8s.io/controller-runtime/pkg/controller"
	"sigs.k8s.io/controller-runtime/pkg/event"
	"sigs.k8s.io/controller-runtime/pkg/handler"
	"sigs.k8s.io/controller-runtime/pkg/log"
	"sigs.k8s.io/controller-runtime/pkg/manager"
	"sigs.k8s.io/controller-runtime/pkg/predicate"
	"sigs.k8s.io/controller-runtime/pkg/reconcile"
	"sigs.k8s.io/controller-runtime/pkg/source"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/rollout/disruption"
)

// addBudgets adds the controller of PodDisruptionBudgets. It has its own workers, so that it delays no rollback.
func addBudgets(ctx context.Context, mgr manager.Manager, self termInfo, options Options) error {
	reconciler := &disruption.Reconciler{Cached: self.reader, Live: mgr.GetAPIReader(), Writer: mgr.GetClient(), Now: time.Now}
	c, err := ctrlcontroller.New("budget", mgr, ctrlcontroller.Options{
		Reconciler:              self.guard(reconciler, options),
		MaxConcurrentReconciles: options.Concurrency,
		ReconciliationTimeout:   reconcileTimeout,
		RateLimiter:             workqueue.NewTypedItemExponentialFailureRateLimiter[reconcile.Request](minBackoff, maxBackoff),
	})
	if err != nil {
		return fmt.Errorf("cannot make the controller of budgets: %w", err)
	}

	cache := mgr.GetCache()
	budgets := handler.EnqueueRequestsFromMapFunc(func(ctx context.Context, obj client.Object) []reconcile.Request {
		return budgetsOf(ctx, self.reader, obj)
	})
	watch := func() error {
		return errors.Join(
			c.Watch(source.Kind[client.Object](cache, &policyv1.PodDisruptionBudget{}, &handler.EnqueueRequestForObject{})),
			c.Watch(source.Kind[client.Object](cache, &appsv1.ReplicaSet{}, budgets, predicate.Funcs{CreateFunc: isNewObject})),
			c.Watch(source.Kind[client.Object](cache, &v1alpha1.Rollout{}, budgets, predicate.Funcs{CreateFunc: isNewObject, UpdateFunc: changesRoles})),
		)
	}

	return self.reader.whenListable(ctx, mgr, watch, options.Namespaces, &policyv1.PodDisruptionBudget{})
}

// isNewObject skips the objects that exist at the start, when each budget is reconciled anyway.
func isNewObject(e event.CreateEvent) bool { return !e.IsInInitialList }

// changesRoles reports whether an update of a Rollout changes which of its pods are the extra ones.
func changesRoles(e event.UpdateEvent) bool {
	before, _ := e.ObjectOld.(*v1alpha1.Rollout)
	after, _ := e.ObjectNew.(*v1alpha1.Rollout)

	return disruption.MayAddPods(before) != disruption.MayAddPods(after) ||
		disruption.MainRevision(&before.Status) != disruption.MainRevision(&after.Status) ||
		disruption.UntriedRevision(&before.Status) != disruption.UntriedRevision(&after.Status)
}

// budgetsOf maps a ReplicaSet to the budgets that select its pods, and a Rollout to all budgets of its namespace.
func budgetsOf(ctx context.Context, reader client.Reader, obj client.Object) []reconcile.Request {
	var list policyv1.PodDisruptionBudgetList
	if err := reader.List(ctx, &list, client.InNamespace(obj.GetNamespace()), client.UnsafeDisableDeepCopy); err != nil {
		log.FromContext(ctx).Error(err, "Cannot list the PodDisruptionBudgets", "namespace", obj.GetNamespace())
		return nil
	}

	set, isSet := obj.(*appsv1.ReplicaSet)

	var requests []reconcile.Request
	for i := range list.Items {
		if budget := &list.Items[i]; !isSet || disruption.Selects(budget, set) {
			requests = append(requests, reconcile.Request{NamespacedName: client.ObjectKeyFromObject(budget)})
		}
	}

	return requests
}
