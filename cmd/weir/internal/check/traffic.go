package check

import (
	"cmp"
	"context"
	"slices"
	"strings"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/cmd/weir/internal/discovery"
	"github.com/weir-dev/weir/rollout/analysis"
)

func (c *checker) hasRoutes() bool {
	return c.Rollout.Spec.Traffic != nil && len(c.Rollout.Spec.Traffic.RouteRefs) > 0
}

func (c *checker) route(ctx context.Context) (v1alpha1.CheckResult, string) {
	c.outlook = c.cluster.Preflight(ctx, c.cluster, c.Rollout)
	if c.services, c.routingErr = c.cluster.Services(ctx, c.workload); !c.hasRoutes() {
		return pass, "the Rollout has none, so the canary's share follows its number of pods"
	}
	if c.routingErr == nil {
		c.routing, c.routingErr = c.cluster.Observe(ctx, c.Rollout, c.services)
	}
	o, routes := &c.outlook, strings.Join(c.routing.Routes, ", ")
	switch err := cmp.Or(c.routingErr, o.Err); {
	case err != nil:
		return unknown, err.Error()
	case o.RouteProblems() != "":
		return fail, o.RouteProblems()
	case o.Route != nil && !o.Route.Accepted:
		return fail, o.Route.Message
	case o.IsPartial:
		return unknown, strings.Join(o.Warnings, "; ")
	case len(o.Warnings) > 0:
		return warn, strings.Join(o.Warnings, "; ")
	case o.NeedsTest:
		return unknown, "the rules of " + routes + " can be split, but the Ingress controller is tested only when a release starts"
	}
	return pass, routes + " can be split"
}

// setup adds a line for each problem that is not one of the routes, the policies or a template.
func (c *checker) setup() {
	o := &c.outlook
	for _, p := range o.Problems {
		if !o.IsRouteProblem(p) && !slices.Contains(o.Bypasses, p) && !strings.HasPrefix(p.Field, "spec.analysis.templateRefs[") {
			c.add("setup")(fail, p.Field+": "+p.Message)
		}
	}
	if err := cmp.Or(o.OthersErr, o.Err); err != nil && (o.Err == nil || !c.hasRoutes()) {
		c.add("setup")(unknown, err.Error())
	}
}

// policies adds a line if a Service of Weir's may let callers bypass a policy.
func (c *checker) policies() {
	if o := &c.outlook; len(o.Bypasses) > 0 {
		c.add("policies")(fail, discovery.Describe(o.Bypasses))
	} else if o.PoliciesErr != nil {
		c.add("policies")(unknown, o.PoliciesErr.Error())
	}
}

// propagation adds a line if there may be a cloud load balancer or a delay.
func (c *checker) propagation() {
	add := c.add("propagation")
	switch p, err := c.outlook.Propagation(c.Rollout); {
	case err != nil:
		add(unknown, err.Error())
	case p.IsTurnedOff():
		add(warn, p.String())
	case p.Delay > 0:
		add(pass, p.String())
	}
}

// share checks that something counts the requests of each version.
func (c *checker) share(ctx context.Context) (v1alpha1.CheckResult, string) {
	if !c.hasRoutes() {
		return pass, "without a route, there is no weight to verify"
	}
	if len(c.sources) == 0 {
		if object, _, err := analysis.FindSource(ctx, c.cluster, ""); err != nil {
			return unknown, err.Error()
		} else if object != nil {
			c.open(ctx, object)
		}
	}
	for _, s := range c.sources {
		switch counts, err := c.countsByService(ctx, s); {
		case err != nil:
			return unknown, err.Error()
		case counts:
			return pass, "it is measured at the gateway or mesh"
		}
	}
	if slices.ContainsFunc(c.working, func(m v1alpha1.Metric) bool { return m.Ratio != nil || m.Latency != nil }) {
		return pass, "it is measured by the requests that the pods count"
	}
	if c.IsIncomplete {
		return unknown, "it depends on the metrics that could not be checked"
	}
	return warn, "nothing counts the requests of each version, so a route that ignores the weights goes unnoticed: add a working analysis, or set requestsByService in the MetricSource"
}

func (c *checker) countsByService(ctx context.Context, s *source) (bool, error) {
	if s.Source == nil || s.signals.Counters != nil || s.signalsErr != nil {
		return s.signals.Counters != nil, s.signalsErr
	}
	var names []string
	for _, b := range c.routing.Backends {
		names = append(names, b.Name)
	}
	series, _, err := s.RequestsByService(ctx, c.Rollout.Namespace, names, c.Now.Add(-discovery.Lately), c.Now)
	return len(series) > 0, err
}
