package main

import (
	"context"
	"errors"
	"fmt"
	"log"
	"math"
	"slices"
	"time"

	"golang.org/x/sync/errgroup"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/utils/ptr"
	"sigs.k8s.io/controller-runtime/pkg/client"
	gatewayv1 "sigs.k8s.io/gateway-api/apis/v1"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/e2e/framework"
)

const (
	// abortInterval is the pause after an abort, in which an idle cluster finishes the rollback.
	abortInterval = 250 * time.Millisecond
	// idleAborts is enough for a median.
	idleAborts = 25
)

// abortsFigures compares aborts on an idle controller with aborts while other releases are in progress.
type abortsFigures struct {
	Active int        `json:"active_releases"`
	Idle   abortTimes `json:"idle,omitzero"`
	// During Soaking the other releases are at a step. During Moving they run without any wait.
	Soaking      abortTimes `json:"soaking,omitzero"`
	Moving       abortTimes `json:"moving,omitzero"`
	SoakingRatio float64    `json:"soaking_p99_to_idle_median,omitzero"`
	MovingRatio  float64    `json:"moving_p99_to_idle_median,omitzero"`
}

func measureAborts(ctx context.Context, o *options) (any, error) {
	f := &abortsFigures{Active: o.active}
	err := o.inCluster(ctx, setup{gateway: true}, func(ctx context.Context, c *cluster) error {
		others, probes := c.newApps("active", o.active, namespacesFor(o.active)), c.newProbes(o.aborts)
		few := c.newProbes(min(o.aborts, idleAborts))
		return do(ctx, c.startController, probes.create, others.create, others.addRollouts(v1alpha1.RolloutSpec{Steps: heldStep()}),
			few.expose, few.abort(&f.Idle),
			others.hold(1), probes.expose, probes.abort(&f.Soaking),
			probes.expose, c.profiled("aborts", others.whileMoving(probes.abort(&f.Moving))))
	})
	if idle := f.Idle.Route.Median; idle > 0 {
		f.SoakingRatio, f.MovingRatio = f.Soaking.Route.P99/idle, f.Moving.Route.P99/idle
	}
	return f, err
}

// whileMoving ends the soak time of release 1, and runs measure while each app does one release after another.
func (a apps) whileMoving(measure action) action {
	return func(ctx context.Context) error {
		if err := do(ctx, a.editRollouts(func(r *v1alpha1.Rollout) { r.Spec.Steps[0].Gates.Hold = "0s" })); err != nil {
			return err
		}
		measured := errors.New("the measurement is complete")
		group, ctx := errgroup.WithContext(ctx)
		for _, key := range a.keys {
			group.Go(func() (err error) {
				for n := int64(1); err == nil; n++ {
					err = do(ctx, a.only(key).await(released(n)), a.only(key).push(n+1))
				}
				return err
			})
		}
		group.Go(func() error { return do(ctx, measure, func(context.Context) error { return measured }) })
		if err := group.Wait(); !errors.Is(err, measured) {
			return err
		}
		return nil
	}
}

// probes are apps with an HTTPRoute and a namespace each.
type probes struct{ apps }

func (c *cluster) newProbes(n int) probes { return c.newProbesIn("probe", n) }

func (c *cluster) newProbesIn(prefix string, n int) probes {
	p := probes{c.newApps(prefix, n, n)}
	for i := range p.keys {
		p.keys[i].Name = framework.Name
	}
	return p
}

// create creates the probes and their Rollouts.
func (p probes) create(ctx context.Context) error {
	return do(ctx, p.createShops, p.addRollouts(heldRoute()))
}

func heldRoute() v1alpha1.RolloutSpec {
	return v1alpha1.RolloutSpec{Traffic: framework.RouteRefs(), Steps: framework.HeldSteps(50)}
}

// createShops creates the Deployments, Services and HTTPRoutes.
func (p probes) createShops(ctx context.Context) error {
	return do(ctx, each(p.keys, func(ctx context.Context, i int, key client.ObjectKey) error {
		_, err := p.NewShop(ctx, key.Namespace, framework.ShopOptions{
			Replicas: p.pods, Template: func(t *corev1.PodTemplateSpec) { p.onBulkNode(&t.Spec, i) },
		})
		return err
	}))
}

// expose begins the next release of each probe, and waits until all canaries have traffic.
func (p probes) expose(ctx context.Context) error {
	return do(ctx, each(p.keys, func(ctx context.Context, _ int, key client.ObjectKey) error {
		var last int64
		err := do(ctx, p.only(key).await(func(r *v1alpha1.Rollout) bool {
			last = r.Status.Release.Number
			return !r.Status.Release.Stage.UnderWay()
		}))
		if err != nil {
			return err
		}
		return do(ctx, p.only(key).hold(last+1))
	}), p.settle)
}

// abortTimes has the times from sending an abort until the API server has stored it, and until a watch
// shows the route without weight for the canary. The controller has no part in the first.
type abortTimes struct {
	Aborts int     `json:"aborts"`
	Stored latency `json:"until_stored"`
	Route  latency `json:"until_route"`
}

// abort aborts the releases one after another.
func (p probes) abort(times *abortTimes) action {
	return func(ctx context.Context) error {
		log.Printf("aborting %d releases", len(p.keys))
		routes, err := framework.Watch[*gatewayv1.HTTPRoute](ctx, p.Admin, &gatewayv1.HTTPRouteList{})
		if err != nil {
			return err
		}
		defer routes.Stop()
		for _, key := range p.keys {
			var before gatewayv1.HTTPRoute
			if err := p.Admin.Get(ctx, key, &before); err != nil {
				return err
			}
			if !exposes(&before) {
				return fmt.Errorf("HTTPRoute %s has no weight for the canary before the abort", key)
			}
			began := time.Now()
			if err := do(ctx, p.only(key).command(v1alpha1.ActionAbort)); err != nil {
				return err
			}
			times.Stored.add(time.Since(began))
			_, err := routes.Next(ctx, func(r *gatewayv1.HTTPRoute) bool {
				return r.UID == before.UID && r.Generation > before.Generation && !exposes(r)
			})
			if err != nil {
				return fmt.Errorf("the abort did not reach HTTPRoute %s: %w", key, err)
			}
			times.Route.add(time.Since(began))
			times.Aborts++
			time.Sleep(abortInterval)
		}
		return nil
	}
}

// exposes reports whether the route of a probe has weight for the canary.
func exposes(route *gatewayv1.HTTPRoute) bool {
	return slices.ContainsFunc(route.Spec.Rules[0].BackendRefs, func(ref gatewayv1.HTTPBackendRef) bool {
		return ref.Name != framework.Name && ptr.Deref(ref.Weight, 1) > 0
	})
}

// latency summarizes durations.
type latency struct {
	Median  float64 `json:"median_ms"`
	P99     float64 `json:"p99_ms"`
	Max     float64 `json:"max_ms"`
	samples []float64
}

func (l *latency) add(d time.Duration) {
	l.samples = append(l.samples, float64(d.Microseconds())/1000)
	l.Median, l.P99, l.Max = percentile(l.samples, 50), percentile(l.samples, 99), slices.Max(l.samples)
}

// percentile returns the smallest sample that at least p percent of the samples do not exceed.
func percentile(samples []float64, p int) float64 {
	return slices.Sorted(slices.Values(samples))[int(math.Ceil(float64(p*len(samples))/100))-1]
}
