package rollout

import (
	"context"
	"errors"
	"sync"
	"time"

	"k8s.io/apimachinery/pkg/types"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/reconcile"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/metrics"
	"github.com/weir-dev/weir/metrics/telemetry"
	"github.com/weir-dev/weir/providers"
	"github.com/weir-dev/weir/rollout/analysis"
	"github.com/weir-dev/weir/rollout/decide"
	"github.com/weir-dev/weir/rollout/pods"
	"github.com/weir-dev/weir/rollout/round"
	"github.com/weir-dev/weir/rollout/workload"
)

// Workload reads and writes the workload of a Rollout and all that belongs to
// it: its ReplicaSets, and the Services of both versions.
type Workload interface {
	// Observe reads; live asks the API server. services are the user's Services
	// that the provider found behind the routes.
	Observe(ctx context.Context, rollout *v1alpha1.Rollout, services []string, live bool) (workload.Facts, error)
	// Apply performs one effect on its object as it is now, or fails with
	// workload.ErrPrecondition, providers.ErrFenced or a conflict of the API.
	Apply(ctx context.Context, basis workload.Basis, effect decide.Effect) error
	// Confirm says that nobody has recorded anything since the pass did.
	// ConfirmRaise and CheckExposure are what must be true in addition, beside
	// the routes, before an effect raises the canary's weight.
	Confirm(ctx context.Context, basis workload.Basis) error
	ConfirmRaise(ctx context.Context, basis workload.Basis) error
	CheckExposure(ctx context.Context, basis workload.Basis, effect decide.Effect) error
	// Warnings are what makes a release less safe than it looks.
	Warnings(ctx context.Context, rollout *v1alpha1.Rollout, facts workload.Facts) ([]string, error)
	// Forget removes what is left of a Rollout that is gone, when no route is split
	// for it. It is false as long as something is still going, the end of which it
	// waits for before it removes the rest.
	Forget(ctx context.Context, namespace, rollout string) (bool, error)
}

// Routes splits routes of every kind.
type Routes interface {
	providers.Router
	// Splits reports whether a route is split for a Rollout, which may be gone.
	Splits(ctx context.Context, namespace, rollout string) (bool, error)
}

// Templates finds the analysis templates of a Rollout, and what is wrong with
// them.
type Templates interface {
	Resolve(ctx context.Context, rollout *v1alpha1.Rollout) ([]metrics.Template, []decide.Problem, error)
}

// Analyses holds the newest answer of the metrics about each release that it
// follows.
type Analyses interface {
	Follow(owner v1alpha1.Key, subject metrics.Request)
	Forget(owner v1alpha1.Key)
	Answer(owner v1alpha1.Key) (analysis.Answer, bool)
}

// Pods follows the pods of releases.
type Pods interface {
	Follow(owner v1alpha1.Key, release pods.Release)
	Forget(owner v1alpha1.Key)
	// Trouble tells, once, whether a pod of the canary got into trouble.
	// TellAgain takes that back.
	Trouble(owner v1alpha1.Key) bool
	TellAgain(owner v1alpha1.Key)
}

// Telemetry counts what happens.
type Telemetry interface {
	Pass(outcome string, took time.Duration)
	Effect(kind string, err error)
	ReleaseEnded(namespace string, result v1alpha1.ReleaseResult)
	Set(owner v1alpha1.Key, state telemetry.State)
	Forget(owner v1alpha1.Key)
}

// Reconciler makes passes over Rollouts. All fields but RouteOwner and ReadyWhen are required.
type Reconciler struct {
	// Decide is decide.Decide.
	Decide func(decide.Input) decide.Decision
	// Cached reads from informers, Live from the API server. Writer writes the
	// Rollout and the Approvals.
	Cached, Live client.Reader
	Writer       client.Client
	Workload     Workload
	Routes       Routes
	RouteOwner   RouteOwner
	Templates    Templates
	Analyses     Analyses
	Pods         Pods
	Events       Recorder
	Telemetry    Telemetry
	// Hold says how the cluster holds new templates.
	Hold v1alpha1.HoldMode
	// ReadyWhen is the default of spec.readyWhen.
	ReadyWhen v1alpha1.ReadyWhen
	// Term is the identity of this process, new at each start.
	Term string
	// Now is the clock.
	Now func() time.Time

	owners   round.Owners[*v1alpha1.Rollout]
	memories memories
	// seen has the names of the Rollouts that this process has read, until nothing is left of them.
	seen sync.Map
}

// Reconcile makes a pass over one Rollout, and further ones at once while
// others write at the same time.
func (r *Reconciler) Reconcile(ctx context.Context, request reconcile.Request) (reconcile.Result, error) {
	began := r.Now()
	owner := v1alpha1.RolloutKey(request.NamespacedName)
	live := r.Pods.Trouble(owner)
	var d decide.Decision
	err := round.Repeat(ctx, func(again bool) (err error) {
		live = live || again
		d, err = r.pass(ctx, request.NamespacedName, live, again)
		return err
	})
	switch {
	case errors.Is(err, round.ErrGone):
		return r.forget(ctx, request.NamespacedName)
	case err != nil:
		if live {
			r.Pods.TellAgain(owner)
		}
		r.Telemetry.Pass(telemetry.OutcomeError, r.Now().Sub(began))
		return reconcile.Result{}, err
	}
	r.Telemetry.Pass(outcome(d), r.Now().Sub(began))
	next := d.WakeAt
	if next.IsZero() || !d.PollAt.IsZero() && d.PollAt.Before(next) {
		next = d.PollAt
	}
	return round.Next(next, r.Now()), nil
}

// pass observes, decides, records and acts once. With live it does not begin
// with the caches; again says that one has just come to nothing, so that the
// Rollout itself may be outdated there.
func (r *Reconciler) pass(ctx context.Context, name types.NamespacedName, live, again bool) (decide.Decision, error) {
	rollout, err := r.read(ctx, name, again)
	if err != nil {
		return decide.Decision{}, err
	}
	r.seen.LoadOrStore(name, true)
	o, err := r.observe(ctx, rollout, live)
	if err != nil {
		return decide.Decision{}, err
	}
	d := r.Decide(o.input)
	if d.ReadLive && !live {
		if o, err = r.observe(ctx, rollout, true); err != nil {
			return decide.Decision{}, err
		}
		d = r.Decide(o.input)
	}
	before := o.rollout.Status
	if err := r.record(ctx, o, d); err != nil {
		return d, err
	}
	o.memory.Memory = o.memory.After(&o.input, &d)
	err = r.act(ctx, o, d.Effects)
	if err == nil && d.Waiting.Reason == decide.WaitWrite {
		d.PollAt = r.Now() // The status still says that the write fails.
	}
	// What was recorded is told and followed even where an effect of it failed:
	// the next pass finds it recorded, and has nothing more to say about it.
	r.tell(ctx, o, before, d)
	r.follow(o)
	return d, err
}

// outcome of a pass, for counting.
func outcome(d decide.Decision) string {
	if d.Status != nil || len(d.Effects) > 0 {
		return telemetry.OutcomeActed
	}
	return telemetry.OutcomeIdle
}
