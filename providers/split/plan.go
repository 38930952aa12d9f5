package split

import (
	"context"
	"slices"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/providers"
)

// A PlanChecker is a Dialect whose data planes may implement only a part of its API.
type PlanChecker interface {
	// CheckPlan returns why the route's data plane cannot serve the plan, or else a warning for each part
	// that it may not serve. Observe and Raise call it, but Lower and Restore do not.
	CheckPlan(ctx context.Context, plan Plan) (warnings []string, refusal *Refusal)
}

// Plan describes what a release writes to one route besides weights.
type Plan struct {
	Route *unstructured.Unstructured
	// Rules are the user's rules that the release splits.
	Rules []PlannedRule
	// Steps holds the routing rules of all steps.
	Steps []*v1alpha1.Extras
	// Sessions is true if the route gets session rules.
	Sessions bool
	// UnderWay is true if the release has begun.
	UnderWay bool
	// Live is true if the answer must be current. Otherwise it must be fast, because a rollback may follow.
	Live bool
}

// PlannedRule is a rule that a release splits.
type PlannedRule struct {
	Rule
	// NewMirrors is how many more mirrors the rule has during a step that mirrors.
	NewMirrors int
	// Distance is an upper bound on how many positions later the rule for a step's matches comes, for kinds
	// in which the most specific rule wins.
	Distance int
}

// observePlan is checkPolicies and checkPlan for Observe. It refuses nothing once a release can no longer go up.
func (r *route) observePlan(ctx context.Context, target providers.Target, live bool) ([]string, error) {
	if target.Ending || !target.Releasing && r.token() != 0 {
		return nil, nil
	}
	if err := r.checkPolicies(target.Policies, r.mayCopyRules()); err != nil {
		return nil, err
	}
	return r.checkPlan(ctx, target, live && target.Starting)
}

// checkPlan returns an *UnsupportedError if the data plane cannot serve all steps of the target.
func (r *route) checkPlan(ctx context.Context, target providers.Target, live bool) (warnings []string, err error) {
	checker, ok := r.dialect.(PlanChecker)
	if !ok {
		return nil, nil
	}
	plan := Plan{Route: r.object, Steps: r.planned, Sessions: r.session != nil, UnderWay: target.Releasing && !target.Starting || target.Ending, Live: live}
	if r.routingRules != nil {
		plan.Steps = append(slices.Clip(plan.Steps), r.routingRules)
	}
	selected := slices.DeleteFunc(slices.Clone(r.views), func(v view) bool { return !r.selected(v) })
	for i, v := range selected {
		rule := PlannedRule{Rule: v.Rule, NewMirrors: len(r.copies(&v)), Distance: len(r.views) - v.index + i}
		if plan.Sessions {
			rule.Distance += len(selected) * (len(kinds()) - 1)
		}
		for _, m := range v.Mirrors {
			if canaryOf(r.pairs, m.Service) != nil {
				rule.NewMirrors--
			}
		}
		plan.Rules = append(plan.Rules, rule)
	}
	warnings, refusal := checker.CheckPlan(ctx, plan)
	if refusal != nil {
		return nil, refusal.of(r.String())
	}
	return warnings, nil
}
