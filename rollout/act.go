package rollout

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"time"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/controller/controllerutil"
	"sigs.k8s.io/controller-runtime/pkg/log"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/providers"
	"github.com/weir-dev/weir/rollout/decide"
	"github.com/weir-dev/weir/rollout/round"
	"github.com/weir-dev/weir/rollout/words"
	"github.com/weir-dev/weir/rollout/workload"
)

// maxRoutesAge is how long effects may reuse the routes that were read for their decision.
const maxRoutesAge = 2 * time.Second

// act performs the effects in order. After a failure, it performs only those that depend on no earlier one. It
// performs none after a first race, because the next attempt follows at once and can keep the order.
func (r *Reconciler) act(ctx context.Context, o *observation, effects []decide.Effect) error {
	var failures []error
	isRetry := o.memory.HasFailure()
	for _, effect := range effects {
		if len(failures) > 0 && !effect.Independent {
			continue
		}
		err := r.perform(ctx, o, effect)
		o.done = o.done || workload.Invalidates(effect.Kind)
		r.Telemetry.Effect(string(effect.Kind), err)
		if err == nil {
			log.FromContext(ctx).Info("Performed", "effect", effect.Kind, "name", effect.Name, "revision", effect.Revision,
				"size", effect.Size, "weight", effect.Weight, "raise", effect.Raise, "why", effect.Why)
			continue
		}
		if len(failures) == 0 {
			o.memory.addFailure(effect, err, r.Now())
		}
		err = fmt.Errorf("cannot perform %s: %w", strings.TrimSpace(string(effect.Kind)+" "+effect.Name), err)
		if failures = append(failures, err); !round.IsRace(err) {
			r.Events.Eventf(o.rollout, nil, string(decide.EventWarning), "WriteFailed", string(effect.Kind), "%s", words.Clip(err.Error(), words.MaxNote))
		} else if !isRetry {
			break
		}
	}
	if len(failures) == 0 {
		o.memory.Memory = o.memory.WithoutFailure()
	}
	return errors.Join(failures...)
}

// addFailure remembers that an effect has failed.
func (m *memory) addFailure(effect decide.Effect, err error, now time.Time) {
	switch {
	case apierrors.IsConflict(err):
		m.Memory = m.WithConflict(effect)
	case round.IsRace(err):
		m.Memory = m.WithRace(effect, err, now)
	default:
		m.Memory = m.WithFailure(effect, err, now)
	}
}

func (r *Reconciler) perform(ctx context.Context, o *observation, effect decide.Effect) error {
	if r.Now().Sub(o.input.Now) > maxRoutesAge {
		clear(o.target.Reads)
	}
	basis := o.basis()
	basis.BeforeUnlabel = r.leaveConfig
	target := o.target
	target.Extras = o.rollout.Spec.Extras(effect.Extras)
	target.Session = session(o.rollout, effect.Weight)
	var err error
	switch {
	case effect.Kind == decide.EffectSetWeight && effect.Raise:
		err = o.provider.Raise(ctx, target, effect.Weight, seq(o.rollout), r.confirmIncrease(basis, effect))
		if err == nil && !effect.AddsBackends() {
			o.memory.increasedExposureSeq = o.rollout.Status.Record.ExposureSeq
		}
	case effect.Kind == decide.EffectSetWeight:
		err = ignoreMissingRoutes(o.provider.Lower(ctx, target, effect.Weight, seq(o.rollout)))
	case effect.Kind == decide.EffectRestoreRoute:
		err = o.provider.Restore(ctx, o.target, seq(o.rollout), func(ctx context.Context) error {
			return r.Workload.Confirm(ctx, basis)
		})
	case effect.Kind == decide.EffectAddFinalizer:
		err = r.setFinalizer(ctx, o, controllerutil.AddFinalizer)
	case effect.Kind == decide.EffectRemoveFinalizer:
		err = r.setFinalizer(ctx, o, controllerutil.RemoveFinalizer)
	default:
		err = r.Workload.Apply(ctx, basis, effect)
	}
	return err //nolint:wrapcheck // act names the effect
}

// ignoreMissingRoutes returns nil if err says only that routes do not exist. They carry no traffic.
func ignoreMissingRoutes(err error) error {
	for _, cause := range causes(err) {
		if _, isMissing := cause.(*providers.NotFoundError); cause != nil && !isMissing { //nolint:errorlint // A cause may join a missing route with other failures.
			return err
		}
	}
	return nil
}

// confirmIncrease returns the check that runs between reading a route and increasing its canary weight.
func (r *Reconciler) confirmIncrease(basis workload.Basis, effect decide.Effect) providers.Confirm {
	return func(ctx context.Context) error {
		if err := r.Workload.CheckExposure(ctx, basis, effect); err != nil {
			return fmt.Errorf("the canary may not have this weight: %w", err)
		}
		// Check the Rollout last, so that the check also covers the reads above.
		return r.Workload.ConfirmRaise(ctx, basis)
	}
}

// basis returns the state that effects are checked against.
func (o *observation) basis() workload.Basis {
	basis := workload.Basis{Rollout: o.rollout, Services: o.facts.Services(), Beside: o.facts.Unrouted(), Recorded: o.recorded}
	if !o.done {
		basis.Facts = &o.facts
	}
	if o.provider != nil {
		basis.Routes = func(ctx context.Context) (providers.Observation, error) {
			if len(o.target.Routes) == 0 {
				return providers.Observation{Accepted: true, Processed: true}, nil // Deleted routes carry no traffic.
			}
			clear(o.target.Reads) // No compare-and-swap covers a precondition on the routes.
			seen, err := o.provider.Observe(ctx, o.target, true)
			for _, cause := range causes(err) {
				var unsupported *providers.UnsupportedError
				// An unsupported route still reports its weights.
				if cause != nil && !errors.As(cause, &unsupported) {
					return seen, cause
				}
			}
			return seen, nil
		}
	}
	return basis
}

// setFinalizer adds or removes the finalizer. The rest of the reconcile uses the Rollout's new resourceVersion.
func (r *Reconciler) setFinalizer(ctx context.Context, o *observation, set func(client.Object, string) bool) error {
	began := r.Now()
	changed, err := r.owners.SetFinalizer(ctx, r.Writer, o.stored, set, v1alpha1.Finalizer)
	if err != nil || changed == o.stored {
		return err
	}
	o.setStored(o.memory.unrecorded.applyTo(changed))
	o.recorded = began
	return nil
}

// seq returns the fencing token in a Rollout's status.
func seq(rollout *v1alpha1.Rollout) int64 { return rollout.Status.Record.Seq }
