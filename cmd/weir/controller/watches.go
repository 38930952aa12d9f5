package controller

import (
	"context"
	"slices"
	"strings"
	"sync"

	appsv1 "k8s.io/api/apps/v1"
	batchv1 "k8s.io/api/batch/v1"
	corev1 "k8s.io/api/core/v1"
	discoveryv1 "k8s.io/api/discovery/v1"
	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/client-go/util/workqueue"
	"sigs.k8s.io/controller-runtime/pkg/cache"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/controller/priorityqueue"
	"sigs.k8s.io/controller-runtime/pkg/event"
	"sigs.k8s.io/controller-runtime/pkg/handler"
	"sigs.k8s.io/controller-runtime/pkg/log"
	"sigs.k8s.io/controller-runtime/pkg/predicate"
	"sigs.k8s.io/controller-runtime/pkg/reconcile"
	"sigs.k8s.io/controller-runtime/pkg/source"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/providers/split"
	"github.com/weir-dev/weir/rollout"
	"github.com/weir-dev/weir/rollout/analysis"
)

type queue = workqueue.TypedRateLimitingInterface[reconcile.Request]

// watches maps changed objects to the affected Rollouts.
type watches struct {
	cached client.Reader
	// serviceCreated is called for each Rollout that byNewService returns.
	serviceCreated func(types.NamespacedName)
}

// referring returns requests for the Rollouts that reference an object. namespace is empty for
// cluster-scoped objects.
func (w watches) referring(ctx context.Context, namespace, kind, name string) []reconcile.Request {
	return w.requests(ctx, anyRollout, client.InNamespace(namespace), client.MatchingFields{rollout.ReferenceIndex: rollout.Reference(kind, name)})
}

// cachedRollouts returns the Rollouts that satisfy wanted. They must not be modified. It logs an error, and then returns none.
func cachedRollouts(ctx context.Context, cached client.Reader, wanted func(*v1alpha1.Rollout) bool, options ...client.ListOption) (found []*v1alpha1.Rollout) {
	list := &v1alpha1.RolloutList{}
	if err := cached.List(ctx, list, append(options, client.UnsafeDisableDeepCopy)...); err != nil {
		log.FromContext(ctx).Error(err, "Cannot find the Rollouts that a change concerns")
	}
	for i := range list.Items {
		if wanted(&list.Items[i]) {
			found = append(found, &list.Items[i])
		}
	}
	return found
}

func anyRollout(*v1alpha1.Rollout) bool { return true }

// requests returns a request for each Rollout that satisfies wanted.
func (w watches) requests(ctx context.Context, wanted func(*v1alpha1.Rollout) bool, options ...client.ListOption) (out []reconcile.Request) {
	for _, r := range cachedRollouts(ctx, w.cached, wanted, options...) {
		out = append(out, reconcile.Request{NamespacedName: client.ObjectKeyFromObject(r)})
	}
	return out
}

// named returns a request for the named Rollout, or nil if name is empty.
func named(namespace, name string) []reconcile.Request {
	if name == "" {
		return nil
	}
	return []reconcile.Request{{NamespacedName: types.NamespacedName{Namespace: namespace, Name: name}}}
}

// byLabel maps an object to the Rollout that its label names. This covers removal of the label, because
// an update maps both the old and the new object.
func byLabel(_ context.Context, obj client.Object) []reconcile.Request {
	return named(obj.GetNamespace(), obj.GetLabels()[v1alpha1.RolloutLabel])
}

// byManager maps an object that Weir made to its Rollout.
func byManager(_ context.Context, obj client.Object) []reconcile.Request {
	return named(obj.GetNamespace(), obj.GetLabels()[v1alpha1.ManagedLabel])
}

// byReplicaSet maps a ReplicaSet to its Rollout: by label if Weir created it, and otherwise through its
// Deployment.
func (w watches) byReplicaSet(ctx context.Context, obj client.Object) []reconcile.Request {
	if name := obj.GetLabels()[v1alpha1.ManagedLabel]; name != "" {
		return named(obj.GetNamespace(), name)
	}
	owner := metav1.GetControllerOf(obj)
	if owner == nil || owner.Kind != deploymentKind {
		return nil
	}
	return w.referring(ctx, obj.GetNamespace(), owner.Kind, owner.Name)
}

// byKind returns a function that maps an object of kind to the Rollouts that reference it.
func (w watches) byKind(kind string) handler.MapFunc {
	return func(ctx context.Context, obj client.Object) []reconcile.Request {
		return w.referring(ctx, obj.GetNamespace(), kind, obj.GetName())
	}
}

// byUnlabeledService maps a Service to its Rollouts that have no release in progress. A version may wait for
// days, and nothing else would show that the Service was changed to fit only that version.
func (w watches) byUnlabeledService(ctx context.Context, obj client.Object) []reconcile.Request {
	return slices.DeleteFunc(w.referring(ctx, obj.GetNamespace(), "Service", obj.GetName()), func(request reconcile.Request) bool {
		return w.cachedStatus(ctx, request).Release.Stage.UnderWay()
	})
}

// byNewService maps a Service to the releases in its namespace that began before it was created. It may send
// its callers to a canary until it is pinned.
func (w watches) byNewService(ctx context.Context, obj client.Object) []reconcile.Request {
	out := w.requests(ctx, func(r *v1alpha1.Rollout) bool {
		start := r.Status.Release.StartTime
		return r.Status.Canary.Revision != "" && start != nil && !obj.GetCreationTimestamp().Time.Before(start.Time)
	}, client.InNamespace(obj.GetNamespace()))
	for _, request := range out {
		w.serviceCreated(request.NamespacedName)
	}
	return out
}

// byRoute maps a route to the Rollouts that reference it or have split it. The latter lets the cleanup
// of a force-deleted Rollout finish once its split is removed.
func (w watches) byRoute(kind string) handler.MapFunc {
	return func(ctx context.Context, obj client.Object) []reconcile.Request {
		out := w.referring(ctx, obj.GetNamespace(), kind, obj.GetName())
		for _, owner := range split.Owners(obj) {
			for _, request := range named(obj.GetNamespace(), owner) {
				if !slices.Contains(out, request) {
					out = append(out, request)
				}
			}
		}
		return out
	}
}

// bySource maps a MetricSource to every Rollout with an analysis or a class, because any of them may use it by
// name or as the default. Sources are few and rarely change.
func (w watches) bySource(ctx context.Context, _ client.Object) []reconcile.Request {
	return w.requests(ctx, func(r *v1alpha1.Rollout) bool { return r.Spec.Analysis != nil || r.Status.Class.Name != "" })
}

// byOutage maps a MetricSource to the Rollouts that may be waiting for it.
func (w watches) byOutage(ctx context.Context, _ client.Object) []reconcile.Request {
	return w.requests(ctx, mayBeFrozen)
}

// templates maps a MetricSource to every template of a list's kind.
func (w watches) templates(empty client.ObjectList) handler.MapFunc {
	return func(ctx context.Context, _ client.Object) []reconcile.Request {
		list := empty.DeepCopyObject().(client.ObjectList)
		if err := w.cached.List(ctx, list); err != nil {
			log.FromContext(ctx).Error(err, "Cannot find the analysis templates")
			return nil
		}
		items, _ := meta.ExtractList(list) // It fails only for types without items.
		var out []reconcile.Request
		for _, item := range items {
			out = append(out, reconcile.Request{NamespacedName: client.ObjectKeyFromObject(item.(client.Object))})
		}
		return out
	}
}

// siblings maps a Rollout to the Rollouts that share its workload or a route. If the active Rollout is
// deleted, another takes over.
func (w watches) siblings(ctx context.Context, obj client.Object) []reconcile.Request {
	var out []reconcile.Request
	for _, reference := range rollout.IndexReferences(obj) {
		kind, name, _ := strings.Cut(reference, "/")
		for _, request := range w.referring(ctx, obj.GetNamespace(), kind, name) {
			if request.Name != obj.GetName() {
				out = append(out, request)
			}
		}
	}
	return out
}

// approvalHandler enqueues the target of each new Approval, if the target has the given kind.
func approvalHandler(kind string) handler.TypedEventHandler[*v1alpha1.Approval, reconcile.Request] {
	return handler.TypedFuncs[*v1alpha1.Approval, reconcile.Request]{
		CreateFunc: func(_ context.Context, e event.TypedCreateEvent[*v1alpha1.Approval], q queue) {
			if of := e.Object.Spec.TargetRef; of.Kind == kind {
				enqueue(q, approvalPriority(e.Object), types.NamespacedName{Namespace: e.Object.Namespace, Name: of.Name})
			}
		},
	}
}

// enqueue adds a Rollout with a priority.
func enqueue(q queue, priority int, name types.NamespacedName) {
	request := reconcile.Request{NamespacedName: name}
	if p, ok := q.(priorityqueue.PriorityQueue[reconcile.Request]); ok {
		p.AddWithOpts(priorityqueue.AddOpts{Priority: &priority}, request)
		return
	}
	q.Add(request)
}

// trigger is a source.Source that lets background tasks request a reconcile. It drops calls before the
// controller starts, because the controller then reconciles every object anyway.
type trigger struct {
	// kind is the kind that the controller reconciles.
	kind  string
	mutex sync.Mutex
	queue queue
}

// Start implements source.Source.
func (t *trigger) Start(_ context.Context, q queue) error {
	t.mutex.Lock()
	defer t.mutex.Unlock()
	t.queue = q
	return nil
}

// call requests a reconcile of owner. It is urgent, because the canary may have failed.
func (t *trigger) call(owner v1alpha1.Key) {
	if owner.Kind == t.kind {
		t.add(urgent, owner.NamespacedName)
	}
}

// add requests a reconcile with a priority.
func (t *trigger) add(priority int, name types.NamespacedName) {
	t.mutex.Lock()
	defer t.mutex.Unlock()
	if t.queue != nil {
		enqueue(t.queue, priority, name)
	}
}

// jobs returns the watch for gate Jobs, or nil if Job gates are disabled.
func jobs(c cache.Cache, options Options) []source.Source {
	if !options.JobGates {
		return nil
	}
	return []source.Source{source.Kind[client.Object](c, &batchv1.Job{}, handler.EnqueueRequestsFromMapFunc(byManager))}
}

// sources returns the watches of the Rollout controller, except for routes and Jobs.
func (w watches) sources(c, unlabeled cache.Cache) []source.Source {
	unlabeledDeployment := &metav1.PartialObjectMetadata{TypeMeta: metav1.TypeMeta{APIVersion: "apps/v1", Kind: deploymentKind}}
	unlabeledService := &metav1.PartialObjectMetadata{TypeMeta: metav1.TypeMeta{APIVersion: "v1", Kind: "Service"}}
	mapped := handler.EnqueueRequestsFromMapFunc
	return []source.Source{
		source.Kind[client.Object](c, &v1alpha1.Rollout{}, &handler.EnqueueRequestForObject{}),
		source.Kind[client.Object](c, &v1alpha1.Rollout{}, mapped(w.siblings), claimChanged()),
		source.Kind(c, &v1alpha1.Approval{}, approvalHandler(v1alpha1.KindRollout)),
		source.Kind[client.Object](c, emptyDeployment(), mapped(byLabel)),
		source.Kind[client.Object](c, emptyDeployment(), mapped(w.byKind(deploymentKind)), createdOrDeleted()),
		source.Kind[client.Object](unlabeled, unlabeledDeployment, mapped(w.byKind(deploymentKind)), createdOrDeleted()),
		source.Kind[client.Object](c, &appsv1.ReplicaSet{}, mapped(w.byReplicaSet)),
		source.Kind[client.Object](c, &corev1.Service{}, mapped(byLabel)),
		source.Kind[client.Object](unlabeled, unlabeledService, mapped(w.byUnlabeledService)),
		source.Kind[client.Object](unlabeled, unlabeledService, mapped(w.byNewService)),
		source.Kind[client.Object](c, &discoveryv1.EndpointSlice{}, mapped(byLabel)),
		source.Kind[client.Object](c, &v1alpha1.AnalysisTemplate{}, mapped(w.byKind(templateKind)), specChanged()),
		source.Kind[client.Object](c, &v1alpha1.ClusterAnalysisTemplate{}, mapped(w.byKind(clusterTemplateKind)), specChanged()),
		source.Kind[client.Object](c, &v1alpha1.MetricSource{}, mapped(w.bySource), specChanged()),
		source.Kind[client.Object](c, &v1alpha1.MetricSource{}, mapped(w.byOutage), outageChanged()),
		// These are for the changes that take traffic away from a canary.
		source.Kind[client.Object](c, emptyDeployment(), w.templateHandler()),
		source.Kind(c, &appsv1.ReplicaSet{}, w.outageHandler()),
	}
}

// createdOrDeleted returns a predicate that ignores updates.
func createdOrDeleted() predicate.Predicate {
	return predicate.Funcs{UpdateFunc: func(event.UpdateEvent) bool { return false }}
}

// claimChanged returns a predicate that ignores the updates of a Rollout, unless it gives up its routes or claims them again.
func claimChanged() predicate.Predicate {
	return predicate.Funcs{UpdateFunc: func(e event.UpdateEvent) bool {
		old, wasRollout := e.ObjectOld.(*v1alpha1.Rollout)
		now, isRollout := e.ObjectNew.(*v1alpha1.Rollout)
		return wasRollout && isRollout && rollout.ClaimsRoutes(old) != rollout.ClaimsRoutes(now)
	}}
}

// outageChanged returns a predicate that ignores the updates of a MetricSource, unless an outage begins or ends.
func outageChanged() predicate.Predicate {
	return predicate.Funcs{UpdateFunc: func(e event.UpdateEvent) bool {
		old, _ := e.ObjectOld.(*v1alpha1.MetricSource)
		now, _ := e.ObjectNew.(*v1alpha1.MetricSource)
		return (analysis.Outage(old) == nil) != (analysis.Outage(now) == nil)
	}}
}

// specChanged returns a predicate that ignores status-only updates. It accepts annotation changes,
// because an annotation marks the default MetricSource.
func specChanged() predicate.Predicate {
	return predicate.Or[client.Object](predicate.GenerationChangedPredicate{}, predicate.AnnotationChangedPredicate{})
}
