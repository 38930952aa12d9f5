package controller

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"k8s.io/apimachinery/pkg/api/equality"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/apimachinery/pkg/util/wait"
	"sigs.k8s.io/controller-runtime/pkg/builder"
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
	"github.com/weir-dev/weir/metrics/telemetry"
	"github.com/weir-dev/weir/rollout/class"
	releasequeue "github.com/weir-dev/weir/rollout/queue"
	"github.com/weir-dev/weir/rollout/round"
)

const (
	// slotInterval is how often to offer the slots that time has freed.
	slotInterval = 5 * time.Second

	templateKind, clusterTemplateKind = "AnalysisTemplate", "ClusterAnalysisTemplate"
)

// classes connects RolloutClasses, Freezes and slots to the controller of Rollouts.
type classes struct {
	reader *kindReader
	slots  *releasequeue.Queue
	counts *telemetry.Telemetry
}

func newClasses(reader *kindReader, call *trigger, counts *telemetry.Telemetry) classes {
	wake := func(name types.NamespacedName) { call.add(high, name) } // The offer must not expire in a backlog.
	return classes{reader: reader, slots: &releasequeue.Queue{Wake: wake, Now: time.Now}, counts: counts}
}

// watch adds the watches to c, and the controller of the classes' status to mgr.
func (s classes) watch(ctx context.Context, mgr manager.Manager, c ctrlcontroller.Controller) error {
	cache := mgr.GetCache()
	// A controller starts its workers only after its handlers have seen every object, so the count is complete.
	rollouts := observer(s.slots.Observe, func(r *v1alpha1.Rollout) { s.slots.Forget(client.ObjectKeyFromObject(r)) })
	limits := observer(
		func(c *v1alpha1.RolloutClass) { s.slots.SetLimit(c.Name, c.Spec.Policy.MaxConcurrentReleases) },
		func(c *v1alpha1.RolloutClass) { s.slots.SetLimit(c.Name, 0) })
	if err := errors.Join(c.Watch(source.Kind(cache, &v1alpha1.Rollout{}, rollouts)), mgr.Add(s)); err != nil {
		return fmt.Errorf("cannot count the releases of classes: %w", err)
	}
	return errors.Join(
		s.watchFreezes(ctx, mgr, c),
		s.watchNamespaces(ctx, mgr, c),
		s.reader.whenListable(ctx, mgr, func() error {
			return errors.Join(
				c.Watch(source.Kind(cache, &v1alpha1.RolloutClass{}, limits)),
				c.Watch(source.Kind(cache, &v1alpha1.RolloutClass{}, fanOut(s.byClass), predicate.TypedFuncs[*v1alpha1.RolloutClass]{UpdateFunc: concernsRollouts})),
				c.Watch(source.Kind[client.Object](cache, &v1alpha1.AnalysisTemplate{}, fanOut(s.byTemplate), specChanged())),
				c.Watch(source.Kind[client.Object](cache, &v1alpha1.ClusterAnalysisTemplate{}, fanOut(s.byTemplate), specChanged())),
				builder.ControllerManagedBy(mgr).Named("rolloutclass").For(&v1alpha1.RolloutClass{}).
					Watches(&v1alpha1.ClusterAnalysisTemplate{}, handler.EnqueueRequestsFromMapFunc(s.usingTemplate), builder.WithPredicates(createdOrDeleted())).
					Complete(reconcile.AsReconciler(mgr.GetClient(), classStatus{mgr.GetClient()})),
			)
		}, nil, &v1alpha1.RolloutClass{}),
	)
}

// Start implements manager.Runnable. It runs only on the leader.
func (s classes) Start(ctx context.Context) error {
	s.counts.SetSlots(s.usage)
	wait.Until(s.slots.Tick, slotInterval, ctx.Done())
	return nil
}

func (s classes) usage() []telemetry.Slots {
	var out []telemetry.Slots
	for name, u := range s.slots.Usage() {
		out = append(out, telemetry.Slots{Class: name, Used: u.Used, Free: max(u.Slots-u.Used, 0), Waiting: u.Waiting + u.RevertsWaiting})
	}
	return out
}

// observer returns a handler that reports objects instead of enqueuing them.
func observer[T client.Object](changed, deleted func(T)) handler.TypedEventHandler[T, reconcile.Request] {
	return handler.TypedFuncs[T, reconcile.Request]{
		CreateFunc: func(_ context.Context, e event.TypedCreateEvent[T], _ queue) { changed(e.Object) },
		UpdateFunc: func(_ context.Context, e event.TypedUpdateEvent[T], _ queue) { changed(e.ObjectNew) },
		DeleteFunc: func(_ context.Context, e event.TypedDeleteEvent[T], _ queue) { deleted(e.Object) },
	}
}

// rollouts returns requests for the Rollouts that satisfy wanted. An empty namespace means all.
func (s classes) rollouts(ctx context.Context, namespace string, wanted func(*v1alpha1.Rollout) bool) []reconcile.Request {
	return watches{cached: s.reader}.requests(ctx, wanted, client.InNamespace(namespace))
}

// mayBeFrozen reports whether a Rollout has a release or a waiting version. A stale status does no harm,
// because its update causes a reconcile.
func mayBeFrozen(r *v1alpha1.Rollout) bool {
	return r.Status.Release.Stage.UnderWay() || r.Status.Next.Revision != ""
}

// concernsRollouts reports whether an update of a class can change a decision. The size of the limit concerns
// only the queue, which wakes the Rollouts that get a slot.
func concernsRollouts(e event.TypedUpdateEvent[*v1alpha1.RolloutClass]) bool {
	relevant := func(spec v1alpha1.RolloutClassSpec) v1alpha1.RolloutClassSpec {
		spec.Policy.MaxConcurrentReleases = min(spec.Policy.MaxConcurrentReleases, 1)
		return spec
	}
	was, is := e.ObjectOld, e.ObjectNew
	return was.UID != is.UID || class.IsDefault(was) != class.IsDefault(is) || !equality.Semantic.DeepEqual(relevant(was.Spec), relevant(is.Spec))
}

// byClass maps a class to the Rollouts that have it, or whose choice of a class depends on it.
func (s classes) byClass(ctx context.Context, c *v1alpha1.RolloutClass) []reconcile.Request {
	return s.rollouts(ctx, "", func(r *v1alpha1.Rollout) bool {
		if r.Spec.RolloutClassName == c.Name || r.Status.Class.Name == c.Name {
			return true
		}
		labels, err := round.NamespaceLabels(ctx, s.reader, r.Namespace)
		name := labels[v1alpha1.RolloutClassLabel]
		return err != nil || name == c.Name || name == "" && class.IsDefault(c)
	})
}

// usingTemplate maps an analysis template to the classes whose default analysis names it.
func (s classes) usingTemplate(ctx context.Context, template client.Object) []reconcile.Request {
	list := &v1alpha1.RolloutClassList{}
	if err := s.reader.List(ctx, list, client.UnsafeDisableDeepCopy); err != nil {
		log.FromContext(ctx).Error(err, "Cannot find the RolloutClasses that use a template", "name", template.GetName())
	}
	is := func(ref v1alpha1.TemplateReference) bool {
		return ref.Name == template.GetName() && (ref.Kind == clusterTemplateKind) == (template.GetNamespace() == "")
	}
	var out []reconcile.Request
	for i := range list.Items {
		if a := list.Items[i].Spec.Defaults.Analysis; a != nil && slices.ContainsFunc(a.TemplateRefs, is) {
			out = append(out, named("", list.Items[i].Name)...)
		}
	}
	return out
}

// byTemplate maps an analysis template to the Rollouts that get it from their class.
func (s classes) byTemplate(ctx context.Context, template client.Object) []reconcile.Request {
	users := s.usingTemplate(ctx, template)
	if len(users) == 0 {
		return nil
	}
	return s.rollouts(ctx, template.GetNamespace(), func(r *v1alpha1.Rollout) bool {
		return r.Spec.Analysis == nil && slices.ContainsFunc(users, func(c reconcile.Request) bool { return c.Name == r.Status.Class.Name })
	})
}
