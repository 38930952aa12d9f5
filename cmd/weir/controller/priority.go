package controller

import (
	"context"

	appsv1 "k8s.io/api/apps/v1"
	"k8s.io/apimachinery/pkg/api/meta"
	"k8s.io/client-go/util/workqueue"
	"sigs.k8s.io/controller-runtime/pkg/client"
	ctrlcontroller "sigs.k8s.io/controller-runtime/pkg/controller"
	"sigs.k8s.io/controller-runtime/pkg/event"
	"sigs.k8s.io/controller-runtime/pkg/handler"
	"sigs.k8s.io/controller-runtime/pkg/reconcile"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/rollout/analysis"
	"github.com/weir-dev/weir/rollout/workload/template"
)

// Priorities in the work queue.
const (
	// urgent is for events that may take traffic away from a canary.
	urgent = 100
	// high is for the rest of a rollback, the release of a revert, and the offer of a slot.
	high   = 50
	normal = 0
	// low is for idle Rollouts that have not changed themselves, for example after a restart.
	low = handler.LowPriority
)

var priorities = [...]int{urgent, high, normal, low}

// urgentKey marks the context of an urgent reconcile.
type urgentKey struct{}

// controllerOptions returns the options of the Rollout controller.
func (w watches) controllerOptions(ctx context.Context, reconciler reconcile.Reconciler, concurrency int) ctrlcontroller.Options {
	var q *fairQueue
	return ctrlcontroller.Options{
		NewQueue: func(name string, limiter workqueue.TypedRateLimiter[reconcile.Request]) queue {
			q = newFairQueue(name, limiter, concurrency, func(request reconcile.Request, priority int) int {
				return releasePriority(&w.cachedStatus(ctx, request).Release, priority)
			})
			return q
		},
		Reconciler: reconcile.Func(func(ctx context.Context, request reconcile.Request) (reconcile.Result, error) {
			if q.priorityOf(request) == urgent {
				ctx = context.WithValue(ctx, urgentKey{}, true)
			}
			return reconciler.Reconcile(ctx, request)
		}),
		MaxConcurrentReconciles: concurrency * len(priorities),
		RateLimiter:             workqueue.NewTypedItemExponentialFailureRateLimiter[reconcile.Request](minBackoff, maxBackoff),
		ReconciliationTimeout:   reconcileTimeout,
		EnableWarmup:            new(true),
	}
}

// cachedStatus returns the status of a Rollout, or an empty one if the cache does not have it. The caller
// must not modify it.
func (w watches) cachedStatus(ctx context.Context, request reconcile.Request) *v1alpha1.RolloutStatus {
	var r v1alpha1.Rollout
	_ = w.cached.Get(ctx, request.NamespacedName, &r, client.UnsafeDisableDeepCopy) // After an error, r stays empty.
	return &r.Status
}

// releasePriority adjusts the priority of an event to the state of the release.
func releasePriority(release *v1alpha1.ReleaseStatus, priority int) int {
	switch {
	case release.Stage == v1alpha1.StageRollingBack:
		return high // Not urgent, or its terminating pods would delay the start of other rollbacks.
	case !release.Stage.UnderWay():
		return priority
	case release.IsRevert():
		return max(priority, high)
	default:
		return max(priority, normal) // After a restart, its pods and metrics are not watched until it is reconciled.
	}
}

// approvalPriority returns the priority of a new Approval. After a restart, all Approvals are new.
func approvalPriority(approval *v1alpha1.Approval) int {
	switch action := approval.Spec.Action; {
	case meta.FindStatusCondition(approval.Status.Conditions, v1alpha1.ConditionAccepted) != nil:
		return low
	case action == v1alpha1.ActionAbort, action == v1alpha1.ActionReject:
		return urgent
	default:
		return normal
	}
}

// answerPriority returns the priority of a changed result of the analysis.
func answerPriority(answer analysis.Answer) int {
	if answer.Verdict != nil && answer.Verdict.Value == v1alpha1.VerdictFail {
		return urgent
	}
	return normal
}

// templateHandler handles workloads whose template is reverted or replaced during a release. It uses the
// generation if it cannot compare templates: for StatefulSets, and after a restart.
func (w watches) templateHandler() handler.EventHandler {
	return handler.Funcs{
		CreateFunc: func(ctx context.Context, e event.CreateEvent, q queue) {
			for _, request := range byLabel(ctx, e.Object) {
				if w.cachedStatus(ctx, request).Workload.ObservedGeneration != e.Object.GetGeneration() {
					w.enqueueExposed(ctx, q, request)
				}
			}
		},
		UpdateFunc: func(ctx context.Context, e event.UpdateEvent, q queue) {
			if e.ObjectOld.GetGeneration() == e.ObjectNew.GetGeneration() {
				return
			}
			digest := e.ObjectNew.GetAnnotations()[template.DigestAnnotation]
			if digest == "" || digest != e.ObjectOld.GetAnnotations()[template.DigestAnnotation] {
				w.enqueueExposed(ctx, q, byLabel(ctx, e.ObjectNew)...)
			}
		},
	}
}

// outageHandler handles canaries that lose their last available pod. The pod watch ignores readiness.
func (w watches) outageHandler() handler.TypedEventHandler[*appsv1.ReplicaSet, reconcile.Request] {
	return handler.TypedFuncs[*appsv1.ReplicaSet, reconcile.Request]{
		UpdateFunc: func(ctx context.Context, e event.TypedUpdateEvent[*appsv1.ReplicaSet], q queue) {
			if e.ObjectOld.Status.AvailableReplicas > 0 && e.ObjectNew.Status.AvailableReplicas == 0 {
				w.enqueueExposed(ctx, q, byManager(ctx, e.ObjectOld)...)
			}
		},
	}
}

// enqueueExposed adds those Rollouts as urgent whose canary may have traffic.
func (w watches) enqueueExposed(ctx context.Context, q queue, requests ...reconcile.Request) {
	for _, request := range requests {
		if w.cachedStatus(ctx, request).Release.IsAbortable() {
			enqueue(q, urgent, request.NamespacedName)
		}
	}
}
