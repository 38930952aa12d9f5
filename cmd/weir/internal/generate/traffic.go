package generate

import (
	"context"
	"slices"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/rollout/decide"
	"github.com/weir-dev/weir/rollout/workload"
)

// maxRefs is the API's limit for routes, and for Services.
const maxRefs = 8

// addTraffic sets the traffic of a new Rollout, and observes the routes.
func (g *generator) addTraffic(ctx context.Context) (err error) {
	spec := &g.Rollout.Spec
	if spec.IsStatefulSet() {
		return nil
	}
	if g.services, err = g.cluster.Services(ctx, g.workload); err != nil {
		return err
	}
	if g.Rollout.ResourceVersion == "" {
		if spec.Traffic = g.byRoutes(ctx); spec.Traffic == nil {
			spec.Traffic = g.byServices(ctx)
		}
	}
	if spec.Traffic == nil || len(spec.Traffic.RouteRefs) == 0 {
		g.note("No route splits the traffic, so the canary's share follows its number of pods")
		return nil
	}
	g.routing, _ = g.cluster.Observe(ctx, g.Rollout, g.services) // The preflight reports the error.
	for _, s := range g.routing.Backends {
		// The controller takes every pod that the Deployment's selector matches for its own.
		if pod := g.cluster.ForeignPod(ctx, g.workload, &s); pod != "" && spec.Traffic.OtherCallers != v1alpha1.OtherCallersShared {
			g.warn("Service %s also selects pod %s of another workload, which would get none of its requests during a release: narrow the selector", s.Name, pod)
		}
	}
	return nil
}

// byRoutes returns the routes that one provider can split, or nil.
func (g *generator) byRoutes(ctx context.Context) *v1alpha1.Traffic {
	refs, unread := g.cluster.Routes(ctx, g.workload.Namespace, g.services)
	for _, err := range unread {
		g.warn("routes may be missing: %v", err)
	}
	var chosen v1alpha1.RolloutSpec
	for _, ref := range refs {
		alone := *g.Rollout
		alone.Spec.Traffic = &v1alpha1.Traffic{RouteRefs: []v1alpha1.RouteReference{ref}}
		o := g.cluster.Preflight(ctx, g.cluster, &alone)
		isUnsupported := func(p decide.Problem) bool { return o.IsRouteProblem(p) && p.Reason == v1alpha1.ReasonUnsupported }
		switch {
		case o.Err != nil:
			g.warn("%s %s is left out: %v", ref.Kind, ref.Name, o.Err)
		case slices.ContainsFunc(o.Problems, isUnsupported):
			g.warn("%s %s is left out: %s", ref.Kind, ref.Name, o.RouteProblems())
		case len(o.Services) == 0: // An ALB action may only share its name with the Service.
		case chosen.Traffic == nil:
			chosen = alone.Spec
		case chosen.Provider() != alone.Spec.Provider() || len(chosen.Traffic.RouteRefs) == maxRefs:
			g.warn("%s %s is left out, because a Rollout splits up to %d routes of one provider: its requests stay with the stable version until the promotion",
				ref.Kind, ref.Name, maxRefs)
		default:
			chosen.Traffic.RouteRefs = append(chosen.Traffic.RouteRefs, ref)
		}
	}
	return chosen.Traffic
}

// byServices returns all Services, or nil if one cannot be switched. That one would not reach the canary.
func (g *generator) byServices(ctx context.Context) *v1alpha1.Traffic {
	if len(g.services) == 0 || len(g.services) > maxRefs {
		return nil
	}
	traffic := &v1alpha1.Traffic{}
	for _, s := range g.services {
		if len(workload.SwitchProblems(&s)) > 0 || g.cluster.ForeignPod(ctx, g.workload, &s) != "" {
			return nil
		}
		traffic.ServiceRefs = append(traffic.ServiceRefs, v1alpha1.ServiceReference{Name: s.Name})
	}
	return traffic
}
