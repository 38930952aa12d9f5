package controller

import (
	"cmp"
	"context"
	"errors"
	"slices"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/providers"
	"github.com/weir-dev/weir/providers/ingress"
	"github.com/weir-dev/weir/rollout"
)

// kindRouter sends Ingresses to one router and all other routes to another. A target has both only if
// its Rollout switched kinds after a rollback and the old routes may still need cleanup.
type kindRouter struct {
	ingresses, others rollout.Routes
}

// each calls every router that has routes of the target, with those routes.
func (k kindRouter) each(target providers.Target, call func(providers.Router, providers.Target) error) error {
	var failures []error
	for _, part := range []struct {
		router    providers.Router
		ingresses bool
	}{{k.ingresses, true}, {k.others, false}} {
		own := target
		own.Routes = slices.DeleteFunc(slices.Clone(target.Routes), func(ref v1alpha1.RouteReference) bool { return (ref.Kind == ingress.Kind) != part.ingresses })
		if len(own.Routes) == 0 {
			continue
		}
		// Flatten joined errors, because the caller unwraps only one level.
		err := call(part.router, own)
		if joined, ok := err.(interface{ Unwrap() []error }); ok {
			failures = append(failures, joined.Unwrap()...)
		} else {
			failures = append(failures, err)
		}
	}
	return errors.Join(failures...)
}

// Observe implements providers.Router.
func (k kindRouter) Observe(ctx context.Context, target providers.Target, live bool) (all providers.Observation, err error) {
	first := true
	err = k.each(target, func(r providers.Router, t providers.Target) error {
		seen, err := r.Observe(ctx, t, live)
		if !first {
			seen = worstOf(all, seen)
		}
		all, first = seen, false
		return err
	})
	return all, err
}

// Lower implements providers.Router.
func (k kindRouter) Lower(ctx context.Context, target providers.Target, weight int32, token int64) error {
	return k.each(target, func(r providers.Router, t providers.Target) error { return r.Lower(ctx, t, weight, token) })
}

// Raise implements providers.Router.
func (k kindRouter) Raise(ctx context.Context, target providers.Target, weight int32, token int64, confirm providers.Confirm) error {
	return k.each(target, func(r providers.Router, t providers.Target) error { return r.Raise(ctx, t, weight, token, confirm) })
}

// Restore implements providers.Router.
func (k kindRouter) Restore(ctx context.Context, target providers.Target, token int64, confirm providers.Confirm) error {
	return k.each(target, func(r providers.Router, t providers.Target) error { return r.Restore(ctx, t, token, confirm) })
}

// Splits implements rollout.Routes.
func (k kindRouter) Splits(ctx context.Context, namespace, name string) (bool, error) {
	if split, err := k.ingresses.Splits(ctx, namespace, name); split || err != nil {
		return split, err
	}
	return k.others.Splits(ctx, namespace, name)
}

// worstOf merges two observations conservatively, keeping the fields that a cleanup needs.
func worstOf(a, b providers.Observation) providers.Observation {
	services := slices.Concat(a.Services, b.Services)
	slices.Sort(services)
	return providers.Observation{
		Split: a.Split || b.Split, Weight: max(a.Weight, b.Weight), LowestWeight: min(a.LowestWeight, b.LowestWeight),
		Extras: a.Extras || b.Extras, Whole: a.Whole && b.Whole, Stray: a.Stray || b.Stray, Loose: a.Loose || b.Loose,
		Accepted: a.Accepted && b.Accepted, Processed: a.Processed && b.Processed,
		Message: cmp.Or(a.Message, b.Message), Unannounced: a.Unannounced || b.Unannounced,
		Unsplit: a.Unsplit || b.Unsplit || a.Split != b.Split, LoadBalancer: cmp.Or(a.LoadBalancer, b.LoadBalancer),
		Stamp: min(a.Stamp, b.Stamp), HighestStamp: max(a.HighestStamp, b.HighestStamp),
		Services: slices.Compact(services), Routes: slices.Concat(a.Routes, b.Routes),
	}
}
