// Package router assembles the providers, for the controller and for the commands that predict what it does.
package router

import (
	"cmp"
	"context"
	"errors"
	"slices"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/providers"
	"github.com/weir-dev/weir/providers/alb"
	"github.com/weir-dev/weir/providers/ingress"
	"github.com/weir-dev/weir/rollout"
)

// ByKind sends each route to the router for its kind, and each Ingress to the one for its class.
// A target has several kinds only if its Rollout switched kinds and the old routes may still need cleanup.
type ByKind struct {
	Ingresses *ingress.Provider
	// ALB is nil unless ALB Ingresses are enabled.
	ALB    *alb.Provider
	Others rollout.Routes
}

func (k ByKind) routers() []rollout.Routes {
	if k.ALB == nil {
		return []rollout.Routes{k.Ingresses, k.Others}
	}
	return []rollout.Routes{k.Ingresses, k.ALB, k.Others}
}

// routerFor returns the router of a route. An Ingress that changes its class stays with the router that
// has split it, until it is restored.
func (k ByKind) routerFor(ctx context.Context, target providers.Target, ref v1alpha1.RouteReference) (rollout.Routes, error) {
	switch {
	case ref.Kind != ingress.Kind:
		return k.Others, nil
	case k.ALB == nil:
		return k.Ingresses, nil
	case k.Ingresses.Checker == nil:
		return k.ALB, nil
	}
	if handles, err := k.ALB.Handles(ctx, target, ref.Name); err != nil || !handles {
		return k.Ingresses, err
	}
	if found, err := k.Ingresses.HasCanary(ctx, target, ref.Name); err != nil || found {
		return k.Ingresses, err
	}
	return k.ALB, nil
}

// each calls every router that has routes of the target, with those routes.
func (k ByKind) each(ctx context.Context, target providers.Target, call func(providers.Router, providers.Target) error) error {
	var failures []error
	routes := map[rollout.Routes][]v1alpha1.RouteReference{}
	for _, ref := range target.Routes {
		router, err := k.routerFor(ctx, target, ref)
		if failures = append(failures, err); err == nil {
			routes[router] = append(routes[router], ref)
		}
	}
	for _, router := range k.routers() {
		own := target
		own.Routes = routes[router]
		if len(own.Routes) == 0 {
			continue
		}
		// Flatten joined errors, because the caller unwraps only one level.
		err := call(router, own)
		if joined, ok := err.(interface{ Unwrap() []error }); ok {
			failures = append(failures, joined.Unwrap()...)
		} else {
			failures = append(failures, err)
		}
	}
	return errors.Join(failures...)
}

// Observe implements providers.Router.
func (k ByKind) Observe(ctx context.Context, target providers.Target, live bool) (all providers.Observation, err error) {
	first := true
	err = k.each(ctx, target, func(r providers.Router, t providers.Target) error {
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
func (k ByKind) Lower(ctx context.Context, target providers.Target, weight int32, token int64) error {
	return k.each(ctx, target, func(r providers.Router, t providers.Target) error { return r.Lower(ctx, t, weight, token) })
}

// Raise implements providers.Router.
func (k ByKind) Raise(ctx context.Context, target providers.Target, weight int32, token int64, confirm providers.Confirm) error {
	return k.each(ctx, target, func(r providers.Router, t providers.Target) error { return r.Raise(ctx, t, weight, token, confirm) })
}

// Restore implements providers.Router.
func (k ByKind) Restore(ctx context.Context, target providers.Target, token int64, confirm providers.Confirm) error {
	return k.each(ctx, target, func(r providers.Router, t providers.Target) error { return r.Restore(ctx, t, token, confirm) })
}

// Splits implements rollout.Routes.
func (k ByKind) Splits(ctx context.Context, namespace, name string) (bool, error) {
	for _, router := range k.routers() {
		if split, err := router.Splits(ctx, namespace, name); split || err != nil {
			return split, err
		}
	}
	return false, nil
}

// RestoreAbandoned implements rollout.RouteRestorer.
func (k ByKind) RestoreAbandoned(ctx context.Context, namespace, name string, confirm providers.Confirm) error {
	var failures []error
	for _, router := range k.routers() {
		if restorer, ok := router.(rollout.RouteRestorer); ok {
			failures = append(failures, restorer.RestoreAbandoned(ctx, namespace, name, confirm))
		}
	}
	return errors.Join(failures...)
}

// LaggingRoute implements rollout.LagReporter. An Ingress has no status that would show a lag.
func (k ByKind) LaggingRoute(ctx context.Context, namespace string, matches func(service string) bool) (string, error) {
	if reporter, ok := k.Others.(rollout.LagReporter); ok {
		return reporter.LaggingRoute(ctx, namespace, matches)
	}
	return "", nil
}

// worstOf merges two observations conservatively.
func worstOf(a, b providers.Observation) providers.Observation {
	services := slices.Concat(a.Services, b.Services)
	slices.Sort(services)
	a.AddForeignWrite(b.ForeignWriter, b.ForeignWriteTime)
	return providers.Observation{
		Split: a.Split || b.Split, Weight: max(a.Weight, b.Weight), LowestWeight: min(a.LowestWeight, b.LowestWeight),
		Extras: a.Extras || b.Extras, Whole: a.Whole && b.Whole, Stray: a.Stray || b.Stray, Loose: a.Loose || b.Loose,
		Accepted: a.Accepted && b.Accepted, Processed: a.Processed && b.Processed,
		Message: cmp.Or(a.Message, b.Message), Unannounced: a.Unannounced || b.Unannounced,
		Unsplit: a.Unsplit || b.Unsplit || a.Split != b.Split, LoadBalancer: cmp.Or(a.LoadBalancer, b.LoadBalancer),
		Unconfirmed: cmp.Or(a.Unconfirmed, b.Unconfirmed), Uncounted: cmp.Or(a.Uncounted, b.Uncounted), Warnings: slices.Concat(a.Warnings, b.Warnings),
		Sticky: a.Sticky || b.Sticky, NodePorts: a.NodePorts || b.NodePorts, ForeignWriter: a.ForeignWriter, ForeignWriteTime: a.ForeignWriteTime,
		Stamp: min(a.Stamp, b.Stamp), HighestStamp: max(a.HighestStamp, b.HighestStamp),
		Services: slices.Compact(services), Routes: slices.Concat(a.Routes, b.Routes),
	}
}
