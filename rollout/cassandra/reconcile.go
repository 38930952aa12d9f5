package cassandra

import (
	"context"
	"errors"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/types"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/reconcile"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/metrics/telemetry"
	"github.com/weir-dev/weir/rollout/cassandra/decide"
	"github.com/weir-dev/weir/rollout/cassandra/nodes"
	"github.com/weir-dev/weir/rollout/cassandra/ring"
	"github.com/weir-dev/weir/rollout/cassandra/sets"
	"github.com/weir-dev/weir/rollout/gate"
	"github.com/weir-dev/weir/rollout/round"
)

// Nodes queries Cassandra nodes.
type Nodes interface {
	Ask(ctx context.Context, targets []nodes.Target) map[types.UID]nodes.Answer
}

// prober is implemented by Nodes that can make quiet nodes exchange messages.
type prober interface {
	Probe(ctx context.Context, probes []ring.Probe) (answered []ring.Probe)
}

var _ prober = (*nodes.Client)(nil)

// Sets reads and writes the StatefulSets and pods of a ring.
type Sets interface {
	Observe(ctx context.Context, owner *v1alpha1.CassandraRollout) (sets.Facts, error)
	Inspect(ctx context.Context, owner *v1alpha1.CassandraRollout, facts sets.Facts) sets.Inspection
	// Apply performs one effect on the live object. It may fail with fence.ErrPrecondition,
	// fence.ErrFenced or an API conflict.
	Apply(ctx context.Context, owner *v1alpha1.CassandraRollout, effect decide.Effect) error
	// ReadJob returns the state of the Job that the status lists as running.
	ReadJob(ctx context.Context, owner *v1alpha1.CassandraRollout) (*gate.Job, error)
	// Remember copies to the StatefulSets what admission and a later CassandraRollout need of the status.
	Remember(ctx context.Context, owner *v1alpha1.CassandraRollout, facts sets.Facts) error
}

// Recorder emits Kubernetes Events.
type Recorder interface {
	Eventf(regarding, related runtime.Object, eventtype, reason, action, note string, args ...any)
}

// Telemetry records the controller's metrics.
type Telemetry interface {
	Effect(kind string, err error)
	ReleaseEnded(namespace string, result v1alpha1.ReleaseResult)
	Set(owner v1alpha1.Key, state telemetry.State)
	Forget(owner v1alpha1.Key)
}

// Intervals configures how often nodes are polled and how long the results stay valid.
type Intervals struct {
	ring.Timing
	// Poll is the interval between polls while the ring is not idle.
	Poll time.Duration
	// Waits overrides the default delays of package decide.
	Waits decide.Waits
}

// recheckRevision is how soon a revision that was written is read again. The StatefulSet controller
// may overwrite it, and may create the next pod at any moment.
const recheckRevision = 500 * time.Millisecond

// failingFor is how long effects or reads must keep failing before the status reports it.
const failingFor = time.Minute

// Normal holds the intervals used in production.
var Normal = Intervals{Timing: ring.Normal, Poll: 10 * time.Second}

// Reconciler reconciles CassandraRollouts. All fields except Freezes are required.
type Reconciler struct {
	// Decide is decide.Decide.
	Decide func(decide.Input) decide.Decision
	// Live reads from the API server, Writer writes the CassandraRollout and Approvals.
	Live      client.Reader
	Writer    client.Client
	Sets      Sets
	Nodes     Nodes
	Events    Recorder
	Telemetry Telemetry
	// Freezes reads Freezes and Namespaces. A release polls, so they need no watch.
	Freezes client.Reader
	// Templates and Analyses are used only for CassandraRollouts with spec.analysis.
	Templates Templates
	Analyses  Analyses
	// Hold is the hold mode, which depends on whether this cluster has MutatingAdmissionPolicy.
	Hold v1alpha1.HoldMode
	// Now is the clock.
	Now func() time.Time
	Pace

	owners round.Owners[*v1alpha1.CassandraRollout]
	mutex  sync.Mutex
	rings  map[types.NamespacedName]*ringState
}

// ringState is the state of one ring that is kept between reconciles.
type ringState struct {
	uid  types.UID
	ring *ring.Ring
	// refused is set if a node denied access in the last poll.
	refused *decide.Problem
	// access holds the credentials of the last poll.
	access *nodes.Access
	// wait is that of the last decision.
	wait v1alpha1.WaitStatus
	// failure is the error from the last reconcile's effects, unless it was a conflict. failingSince is when the failures began.
	failure      error
	failingSince time.Time
	requests     requestFailures
	// checking is when the checks became due, or zero if they are not due.
	checking time.Time
	// incomplete is true if a pod was missing or unready at the last read, or a read has failed.
	incomplete bool
	// compared is nil unless an analysis is running. The runner reads it from its own goroutine.
	compared atomic.Pointer[sides]
}

// Reconcile reconciles one CassandraRollout. It retries at once after a conflict.
func (r *Reconciler) Reconcile(ctx context.Context, request reconcile.Request) (reconcile.Result, error) {
	var next time.Duration
	err := round.Repeat(ctx, func(bool) (err error) {
		next, err = r.reconcileOnce(ctx, request.NamespacedName)
		return err
	})
	if errors.Is(err, round.ErrGone) {
		r.forget(request.NamespacedName)
		return reconcile.Result{}, r.warnOrphans(ctx, request.NamespacedName)
	}
	if err != nil {
		return round.Retry(err)
	}
	return reconcile.Result{RequeueAfter: next}, nil
}

// reconcileOnce observes, decides, writes the status and acts. It returns the delay until the next reconcile.
func (r *Reconciler) reconcileOnce(ctx context.Context, name types.NamespacedName) (time.Duration, error) {
	owner, err := r.owners.Read(ctx, nil, r.Live, name, &v1alpha1.CassandraRollout{})
	if err != nil {
		return 0, err
	}
	k := r.stateOf(owner)
	due := r.checksDue(owner, k)
	o, err := r.observe(ctx, owner, k, underWay(owner) || due)
	if err != nil {
		return 0, err
	}
	d := r.Decide(o.input)
	if d.ReadLive && !o.input.Fresh {
		if o, err = r.observe(ctx, owner, k, true); err != nil {
			return 0, err
		}
		d = r.Decide(o.input)
	}
	if err := k.requests.admit(ctx, o, &d); err != nil {
		holds := slices.DeleteFunc(d.Effects, func(e decide.Effect) bool { return e.Kind != decide.EffectHold })
		return 0, errors.Join(append(r.act(ctx, o, holds), err)...)
	}
	if err := r.record(ctx, o, d); err != nil {
		return 0, err
	}
	k.requests.recorded = o.countFailures()
	// The text of an error may change at each attempt, and with it the status.
	repeatsFailure := k.requests.recorded > 0 && len(d.Effects) == 0 && d.Wait.Reason == k.wait.Reason
	r.syncAnalysis(o, k)
	if k.failure == nil && o.owner.Status.Wait.Reason != v1alpha1.WaitWrite { // An earlier process may have seen the failures begin.
		k.failingSince = r.Now()
	}
	failures := r.act(ctx, o, d.Effects)
	k.wait, k.failure = d.Wait, errors.Join(slices.DeleteFunc(slices.Clone(failures), apierrors.IsConflict)...)
	r.publish(ctx, o, k, d)
	r.probe(ctx, k, d.Probes)
	if len(d.Effects) == 0 { // Otherwise the StatefulSets have changed, and another reconcile follows.
		r.remember(ctx, o)
	}
	isStillHeld := r.unhold(ctx, o)
	checked, err := r.check(ctx, o, k) // Run even after a failure, when users need the checks most.
	if err == nil {
		err = r.showNodes(ctx, o)
	}
	if err := errors.Join(append(failures, err)...); err != nil {
		return 0, err
	}
	switch {
	case repeatsFailure && d.Status != nil:
		return r.until(d.WakeAt, r.Poll), nil
	case d.Status != nil || checked:
		return round.MinWake, nil // The next reconcile computes the real delay.
	case slices.ContainsFunc(d.Effects, func(e decide.Effect) bool { return e.Kind == decide.EffectSetRevision }):
		return min(r.Poll, recheckRevision), nil
	case isStillHeld || underWay(o.owner) || !k.checking.IsZero() || o.input.Fresh && d.Waiting.Reason != decide.WaitNothing:
		return r.until(d.WakeAt, r.Poll), nil
	case slices.ContainsFunc(o.input.Sets, func(s decide.Set) bool { return !s.Observed }):
		// A new template shows only in the status of its StatefulSet, which is not watched.
		return r.until(d.WakeAt, r.Poll), nil
	case len(sets.RemoteClusters(&owner.Spec)) > 0: // Remote clusters are not watched.
		return r.until(d.WakeAt, min(r.nextCheck(o.owner, k), 3*r.Poll)), nil
	default:
		return r.until(d.WakeAt, min(r.nextCheck(o.owner, k), idleInterval)), nil
	}
}

// underWay reports whether the nodes need regular polling.
func underWay(owner *v1alpha1.CassandraRollout) bool {
	status := &owner.Status
	for _, dc := range status.Datacenters {
		if slices.ContainsFunc(dc.StatefulSets, func(s v1alpha1.StatefulSetStatus) bool { return s.RevertedAt != nil }) {
			return true
		}
	}
	return status.Release.Stage.UnderWay() || status.Restarting != nil || len(status.Ill)+len(status.ExpectedLoads) > 0 || status.Upgrade != nil
}

// until returns the delay until wake, capped at limit. If wake is zero, it returns limit.
func (r *Reconciler) until(wake time.Time, limit time.Duration) time.Duration {
	if wake.IsZero() {
		return limit
	}
	return min(max(wake.Sub(r.Now()), round.MinWake), limit)
}

// stateOf returns the state of owner's ring, creating it if necessary.
func (r *Reconciler) stateOf(owner *v1alpha1.CassandraRollout) *ringState {
	r.mutex.Lock()
	defer r.mutex.Unlock()
	if r.rings == nil {
		r.rings = map[types.NamespacedName]*ringState{}
	}
	name := client.ObjectKeyFromObject(owner)
	if k := r.rings[name]; k != nil && k.uid == owner.UID {
		return k
	}
	r.stopAnalysis(name, r.rings[name])
	r.rings[name] = &ringState{uid: owner.UID, ring: ring.New(r.Timing)}
	return r.rings[name]
}

// forget drops the state of a deleted CassandraRollout.
func (r *Reconciler) forget(name types.NamespacedName) {
	r.Telemetry.Forget(key(name))
	r.owners.Forget(name)
	r.mutex.Lock()
	defer r.mutex.Unlock()
	r.stopAnalysis(name, r.rings[name])
	delete(r.rings, name)
}

func key(name types.NamespacedName) v1alpha1.Key {
	return v1alpha1.Key{Kind: v1alpha1.KindCassandraRollout, NamespacedName: name}
}
