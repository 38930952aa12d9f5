package generate

import (
	"cmp"
	"context"

	"github.com/weir-dev/weir/apis/v1alpha1"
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
	g.routing, err = g.cluster.Observe(ctx, g.Rollout, g.services)
	if err = cmp.Or(err, g.routing.Problem); err != nil {
		g.warn("%v", err)
	} else if !g.routing.Accepted {
		g.warn("a release waits until the routes are accepted: %s", g.routing.Message)
	}
	for _, s := range g.routing.Backends {
		if pod := g.cluster.ForeignPod(ctx, g.workload, &s); pod != "" && spec.Traffic.OtherCallers != v1alpha1.OtherCallersShared {
			g.warn("Service %s also selects pod %s of another workload, and no release starts while that pod is one of its endpoints: narrow the selector", s.Name, pod)
		}
	}
	g.Warnings = append(g.Warnings, g.routing.Warnings...)
	return nil
}

// checkServices reports the policies and the load balancer of the workload's Services.
func (g *generator) checkServices(ctx context.Context) {
	refusals, unread := g.cluster.Bypasses(ctx, g.Rollout, g.workload, g.services, g.routing)
	for _, refusal := range refusals {
		g.warn("no release starts until you correct this: %s", refusal)
	}
	g.Warnings = append(g.Warnings, unread...)
	switch p, err := g.cluster.Propagation(ctx, g.Rollout, g.workload, g.routing); {
	case err != nil:
		g.warn("%v", err)
	case p.IsTurnedOff():
		g.warn("%s", p)
	case p.Delay > 0:
		g.note("%s", p)
	}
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
		switch routing, err := g.cluster.Observe(ctx, &alone, g.services); {
		case err != nil || routing.Problem != nil:
			g.warn("%s %s is left out: %v", ref.Kind, ref.Name, cmp.Or(err, routing.Problem))
		case len(routing.Backends) == 0: // An ALB action may only share its name with the Service.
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
