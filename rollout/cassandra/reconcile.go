package cassandra

import (
	"context"
	"errors"
	"slices"
	"sync"
	"sync/atomic"
	"time"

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
	"github.com/weir-dev/weir/rollout/round"
)

// Nodes asks Cassandra.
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
	// Apply performs one effect on its object as it is now, or fails with
	// fence.ErrPrecondition, fence.ErrFenced or a conflict of the API.
	Apply(ctx context.Context, owner *v1alpha1.CassandraRollout, effect decide.Effect) error
}

// Recorder makes Kubernetes Events.
type Recorder interface {
	Eventf(regarding, related runtime.Object, eventtype, reason, action, note string, args ...any)
}

// Telemetry counts what happens.
type Telemetry interface {
	Effect(kind string, err error)
	ReleaseEnded(namespace string, result v1alpha1.ReleaseResult)
	Set(owner v1alpha1.Key, state telemetry.State)
	Forget(owner v1alpha1.Key)
}

// Pace says how often is looked, and how long facts last.
type Pace struct {
	ring.Timing
	// Poll is the time between two polls while something is under way.
	Poll time.Duration
	// Waits of the decisions. Zero stands for the usual ones.
	Waits decide.Waits
}

// recheckRevision is how soon a revision that was written is read again. The StatefulSet controller
// may overwrite it, and may create the next pod at any moment.
const recheckRevision = 500 * time.Millisecond

// failingFor is how long effects have to keep failing before the status says so. Conflicts are common.
const failingFor = time.Minute

// Normal is the pace outside of tests.
var Normal = Pace{Timing: ring.Normal, Poll: 10 * time.Second}

// Reconciler makes passes over CassandraRollouts. All fields are required.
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
	// Templates and Analyses are used only for CassandraRollouts with spec.analysis.
	Templates Templates
	Analyses  Analyses
	// Hold says whether this cluster has MutatingAdmissionPolicy.
	Hold v1alpha1.HoldMode
	// Now is the clock.
	Now func() time.Time
	Pace

	owners round.Owners[*v1alpha1.CassandraRollout]
	mutex  sync.Mutex
	rings  map[types.NamespacedName]*known
}

// known is what is kept of one ring between two passes.
type known struct {
	uid  types.UID
	ring *ring.Ring
	// refused says that a node would not tell, when it was asked last; nil if all did.
	refused *decide.Problem
	// failure is why the effects of the last pass failed, and failingSince when they first did.
	failure      error
	failingSince time.Time
	// checking is since when the checks that are due have waited for the ring, zero if none is
	// due.
	checking time.Time
	// incomplete says that a pod was missing or not ready when the pods were last read.
	incomplete bool
	// compared is nil unless an analysis is running. The runner reads it from its own goroutine.
	compared atomic.Pointer[sides]
}

// Reconcile makes a pass over one CassandraRollout, and further ones at once while others
// write at the same time.
func (r *Reconciler) Reconcile(ctx context.Context, request reconcile.Request) (reconcile.Result, error) {
	var next time.Duration
	err := round.Repeat(ctx, func(bool) (err error) {
		next, err = r.pass(ctx, request.NamespacedName)
		return err
	})
	if errors.Is(err, round.ErrGone) {
		r.forget(request.NamespacedName)
		return reconcile.Result{}, r.warnLeft(ctx, request.NamespacedName)
	}
	return reconcile.Result{RequeueAfter: next}, err
}

// pass observes, decides, records and acts once, and says after what time the next one is due.
func (r *Reconciler) pass(ctx context.Context, name types.NamespacedName) (time.Duration, error) {
	owner, err := r.owners.Read(ctx, nil, r.Live, name, &v1alpha1.CassandraRollout{})
	if err != nil {
		return 0, err
	}
	k := r.know(owner)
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
	if err := r.record(ctx, o, d); err != nil {
		return 0, err
	}
	r.analyse(o, k)
	if k.failure == nil {
		k.failingSince = r.Now()
	}
	k.failure = r.act(ctx, o, d.Effects)
	r.tell(ctx, o, d)
	r.probe(ctx, k, d.Probes)
	checked, err := r.check(ctx, o, k) // Also after a failure: that is when people look.
	if err == nil {
		err = r.showNodes(ctx, o)
	}
	if err := errors.Join(k.failure, err); err != nil {
		return 0, err
	}
	switch {
	case d.Status != nil || checked:
		return round.MinWake, nil // The next pass finds what there is to wait for.
	case slices.ContainsFunc(d.Effects, func(e decide.Effect) bool { return e.Kind == decide.EffectSetRevision }):
		return min(r.Poll, recheckRevision), nil
	case underWay(o.owner) || !k.checking.IsZero() || o.input.Fresh && d.Waiting.Reason != decide.WaitNothing:
		return r.until(d.WakeAt, r.Poll), nil
	case slices.ContainsFunc(o.input.Sets, func(s decide.Set) bool { return !s.Observed }):
		// A new template shows only in the status of its StatefulSet, which is not watched.
		return r.until(d.WakeAt, r.Poll), nil
	case len(sets.RemoteClusters(&owner.Spec)) > 0: // No watch reports a new template there.
		return r.until(d.WakeAt, min(r.nextCheck(o.owner, k), 3*r.Poll)), nil
	default:
		return r.until(d.WakeAt, min(r.nextCheck(o.owner, k), lookEvery)), nil
	}
}

// underWay tells whether the nodes have to be watched.
func underWay(owner *v1alpha1.CassandraRollout) bool {
	status := &owner.Status
	return status.Release.Stage.UnderWay() || status.Restarting != nil || len(status.Ill) > 0 || status.Upgrade != nil
}

// until the time at which a decision can change by time alone, at most a while.
func (r *Reconciler) until(wake time.Time, most time.Duration) time.Duration {
	if wake.IsZero() {
		return most
	}
	return min(max(wake.Sub(r.Now()), round.MinWake), most)
}

// know gives what is kept of a ring.
func (r *Reconciler) know(owner *v1alpha1.CassandraRollout) *known {
	r.mutex.Lock()
	defer r.mutex.Unlock()
	if r.rings == nil {
		r.rings = map[types.NamespacedName]*known{}
	}
	name := client.ObjectKeyFromObject(owner)
	if k := r.rings[name]; k != nil && k.uid == owner.UID {
		return k
	}
	r.stopAnalysis(name, r.rings[name])
	r.rings[name] = &known{uid: owner.UID, ring: ring.New(r.Timing)}
	return r.rings[name]
}

// forget a CassandraRollout that is gone.
func (r *Reconciler) forget(name types.NamespacedName) {
	r.Telemetry.Forget(key(name))
	r.owners.Forget(name)
	r.mutex.Lock()
	defer r.mutex.Unlock()
	r.stopAnalysis(name, r.rings[name])
	delete(r.rings, name)
}

// key of a CassandraRollout.
func key(name types.NamespacedName) v1alpha1.Key {
	return v1alpha1.Key{Kind: v1alpha1.KindCassandraRollout, NamespacedName: name}
}
