package rollout

import (
	"cmp"
	"context"
	"errors"
	"sync"
	"time"

	"k8s.io/apimachinery/pkg/types"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/reconcile"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/metrics"
	"github.com/weir-dev/weir/metrics/tally"
	"github.com/weir-dev/weir/metrics/telemetry"
	"github.com/weir-dev/weir/providers"
	"github.com/weir-dev/weir/rollout/analysis"
	"github.com/weir-dev/weir/rollout/decide"
	"github.com/weir-dev/weir/rollout/pods"
	"github.com/weir-dev/weir/rollout/queue"
	"github.com/weir-dev/weir/rollout/round"
	"github.com/weir-dev/weir/rollout/workload"
)

// classRetryInterval is when to look at a class again after a problem. A new permission causes no event.
const classRetryInterval = 30 * time.Second

// Workload reads and writes a Rollout's workload, including its ReplicaSets and Services.
type Workload interface {
	// Observe reads the workload, from the API server if live is true. services names the backends of
	// the routes.
	Observe(ctx context.Context, rollout *v1alpha1.Rollout, services []string, live bool) (workload.Facts, error)
	// Apply performs one effect. If the objects have changed, it returns workload.ErrPrecondition,
	// providers.ErrFenced or an API conflict.
	Apply(ctx context.Context, basis workload.Basis, effect decide.Effect) error
	// Confirm checks that the Rollout has not changed since this reconcile read or wrote it. ConfirmRaise and
	// CheckExposure check the additional preconditions for increasing the canary's weight.
	Confirm(ctx context.Context, basis workload.Basis) error
	ConfirmRaise(ctx context.Context, basis workload.Basis) error
	CheckExposure(ctx context.Context, basis workload.Basis, effect decide.Effect) error
	// Warnings describes the settings that make a release less safe.
	Warnings(ctx context.Context, rollout *v1alpha1.Rollout, facts workload.Facts) ([]string, error)
	// Forget removes the objects of a deleted Rollout that has no split route. It returns false if it is
	// waiting for a deletion and must be called again.
	Forget(ctx context.Context, namespace, rollout string) (bool, error)
}

// Routes splits routes of every kind.
type Routes interface {
	providers.Router
	// Splits reports whether a route is split for a Rollout, which may be gone.
	Splits(ctx context.Context, namespace, rollout string) (bool, error)
}

// Templates resolves a Rollout's analysis templates and reports their problems.
type Templates interface {
	Resolve(ctx context.Context, rollout *v1alpha1.Rollout) ([]metrics.Template, []decide.Problem, error)
}

// Analyses evaluates the metrics of releases in the background and keeps the latest answer for each.
type Analyses interface {
	Follow(owner v1alpha1.Key, subject metrics.Request)
	Forget(owner v1alpha1.Key)
	Answer(owner v1alpha1.Key) (analysis.Answer, bool)
}

// Pods watches the pods of releases.
type Pods interface {
	Follow(owner v1alpha1.Key, release pods.Release)
	Forget(owner v1alpha1.Key)
	// Trouble reports whether a canary pod has failed or recovered since the last call. TellAgain makes
	// the next call return true.
	Trouble(owner v1alpha1.Key) bool
	TellAgain(owner v1alpha1.Key)
}

// Telemetry exports the controller's own metrics. Its Pass method counts one reconcile.
type Telemetry interface {
	Pass(outcome string, took time.Duration)
	Effect(kind string, err error)
	ReleaseEnded(namespace string, result v1alpha1.ReleaseResult)
	Set(owner v1alpha1.Key, state telemetry.State)
	Forget(owner v1alpha1.Key)
}

// Reconciler reconciles Rollouts. All fields except RouteOwner, Policies, Attached, Fleet, Queue, Predecessors,
// ReadyWhen, StatefulSets and VersionedConfigMaps are required.
type Reconciler struct {
	// Decide is decide.Decide, except in tests.
	Decide func(decide.Input) decide.Decision
	// Cached reads from informers, Live from the API server. Writer writes the
	// Rollout and the Approvals.
	Cached, Live client.Reader
	Writer       client.Client
	Workload     Workload
	Routes       Routes
	RouteOwner   RouteOwner
	Policies     Policies
	Attached     PolicyLister
	Predecessors Predecessors
	Templates    Templates
	Analyses     Analyses
	Pods         Pods
	Events       Recorder
	Telemetry    Telemetry
	// Fleet reads RolloutClasses, Freezes and Namespaces. Without it, there are no classes and no Freezes.
	// Queue hands out the slots of the classes.
	Fleet client.Reader
	Queue *queue.Queue
	// Hold is the mechanism that keeps workloads from rolling out new templates by themselves.
	Hold v1alpha1.HoldMode
	// ReadyWhen is the default of spec.readyWhen.
	ReadyWhen v1alpha1.ReadyWhen
	// StatefulSets is true if Rollouts may release StatefulSets.
	StatefulSets bool
	// VersionedConfigMaps is true if Weir may read and copy ConfigMaps. A watch must then call ConfigMapChanged.
	VersionedConfigMaps bool
	// Term identifies this process. It changes with every restart.
	Term string
	// Now is the clock.
	Now func() time.Time

	owners   round.Owners[*v1alpha1.Rollout]
	memories memories
	// seen contains the name of each Rollout that this process has read, until it is deleted and cleaned up.
	seen sync.Map
	// changedConfig contains the name of each Rollout whose ConfigMaps have changed since they were read.
	changedConfig sync.Map
	keptSources   sourceWatches
	// needLive contains the name of each Rollout that ReadLive was called for since the last reconcile.
	needLive sync.Map
}

// Reconcile reconciles one Rollout. It retries at once after a conflict with another writer.
func (r *Reconciler) Reconcile(ctx context.Context, request reconcile.Request) (reconcile.Result, error) {
	began := r.Now()
	owner := v1alpha1.RolloutKey(request.NamespacedName)
	hasTrouble := r.Pods.Trouble(owner)
	var d decide.Decision
	err := round.Repeat(ctx, func(again bool) (err error) {
		d, err = r.reconcileOnce(ctx, request.NamespacedName, hasTrouble, again)
		return err
	})
	if errors.Is(err, round.ErrGone) {
		r.leaveFleet(request.NamespacedName)
		return r.forget(ctx, request.NamespacedName)
	}
	r.resumeBesideRing(ctx, request.NamespacedName)
	if err != nil {
		if hasTrouble {
			r.Pods.TellAgain(owner)
		}
		result, err := round.Retry(err)
		if err != nil {
			r.Telemetry.Pass(telemetry.OutcomeError, r.Now().Sub(began))
		} else {
			r.Telemetry.Pass(outcome(d), r.Now().Sub(began))
		}
		return result, err
	}
	r.Telemetry.Pass(outcome(d), r.Now().Sub(began))
	return round.Next(tally.Earlier(d.WakeAt, d.PollAt), r.Now()), nil
}

// reconcileOnce decides on the caches first, so that no read delays a decrease of the weight. It goes on to live
// reads if the decision asks for them, a read has failed, or hasTrouble says that a canary pod has failed or
// recovered. again is true on a retry after a conflict, when the caches are known to be stale.
func (r *Reconciler) reconcileOnce(ctx context.Context, name types.NamespacedName, hasTrouble, again bool) (decide.Decision, error) {
	rollout, err := r.read(ctx, name, again)
	if err != nil {
		return decide.Decision{}, err
	}
	r.seen.LoadOrStore(name, true)
	rollout = r.memories.of(rollout).resumeUnrecorded(rollout)
	_, needsLive := r.needLive.LoadAndDelete(name)
	lacksFacts := hasTrouble || needsLive
	var cachedErr error
	if !again && !rollout.Spec.IsStatefulSet() { // The caches have neither its spec nor its pods.
		if o := r.observe(ctx, rollout, false); !o.input.Unread.Workload {
			d := r.decideWithSlot(o)
			if !d.ReadLive && !lacksFacts && o.readErr == nil && !o.memory.HasUnread() {
				return r.apply(ctx, o, d)
			}
			if d.Status != nil || len(d.Effects) > 0 {
				if d, cachedErr = r.apply(ctx, o, d); round.IsRace(cachedErr) {
					return d, cachedErr
				}
				rollout = o.stored
			}
		}
	}
	o := r.observeLive(ctx, rollout)
	o.input.Unread.HasPodTrouble = hasTrouble
	d, err := r.apply(ctx, o, r.decideWithSlot(o))
	return d, errors.Join(cmp.Or(err, cachedErr), o.readErr)
}

// apply records a decision, acts on it and reports it.
func (r *Reconciler) apply(ctx context.Context, o *observation, d decide.Decision) (decide.Decision, error) {
	before := o.rollout.Status
	recordErr := r.record(ctx, o, d)
	if round.IsRace(recordErr) {
		return d, recordErr
	}
	if recordErr != nil && !o.keepUnrecorded(&d) {
		return d, errors.Join(recordErr, r.lowerUnrecorded(ctx, o, &d))
	}
	r.updateFleet(o)
	o.memory.Memory = o.memory.After(&o.input, &d)
	err := r.act(ctx, o, d.Effects)
	if err == nil && d.Waiting.Reason == decide.WaitWrite {
		d.PollAt = r.Now() // The status still reports the failed write.
	}
	if o.classProblem != "" && d.PollAt.IsZero() {
		d.PollAt = r.Now().Add(classRetryInterval)
	}
	// Report the decision even if an effect failed. The next reconcile finds it already recorded and
	// does not report it.
	r.report(ctx, o, before, d)
	if o.hasAnalysis { // Otherwise what is running goes on.
		r.follow(o)
	}
	if round.IsRace(err) || o.input.Unread.Workload || recordErr != nil {
		return d, errors.Join(err, recordErr)
	}
	syncAt := r.syncConfig(ctx, o, &d)
	keepAt := r.syncKept(ctx, o, &d)
	d.PollAt = tally.Earlier(d.PollAt, tally.Earlier(syncAt, keepAt))
	return d, err
}

// ReadLive makes the next reconcile of a Rollout read live. It is for changes that the caches may lack, such as a
// new Service or policy.
func (r *Reconciler) ReadLive(rollout types.NamespacedName) { r.needLive.Store(rollout, true) }

// outcome returns the telemetry label for a successful reconcile.
func outcome(d decide.Decision) string {
	if d.Status != nil || len(d.Effects) > 0 {
		return telemetry.OutcomeActed
	}
	return telemetry.OutcomeIdle
}
