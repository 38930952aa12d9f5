package gatewayapi

import (
	"cmp"
	"context"
	"fmt"
	"math"
	"slices"
	"time"

	gatewayv1 "sigs.k8s.io/gateway-api/apis/v1"
	"sigs.k8s.io/gateway-api/pkg/features"

	"github.com/weir-dev/weir/apis/objects"
	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/providers/split"
)

const (
	// classTimeout bounds the reads of a route's classes. urgentTimeout does so if a rollback may follow.
	classTimeout, urgentTimeout = 5 * time.Second, 200 * time.Millisecond
	// refusalAge is how long a class that causes a refusal stays cached, so that an upgrade is noticed.
	refusalAge = 30 * time.Second
	// ciliumController has mirrored percentages since Gateway API 1.2, which had no name for that.
	ciliumController = "io.cilium/gateway-controller"
)

const removeMirror, removeSessions = "take the mirror out of the steps", "take sessionAffinity out of spec.traffic"

var _ split.PlanChecker = dialect{}

// need is an optional feature of Gateway API that a release uses.
type need struct {
	feature         features.FeatureName
	purpose, remedy string
}

// needs returns the features that a plan uses. Weights and header matches are part of every implementation,
// and patterns have no feature name. Rule names are left out, because only Weir reads them. The mirrors of a
// GRPCRoute have no feature names either, so those of HTTPRoute stand for them.
func (d dialect) needs(plan split.Plan) []need {
	var out []need
	add := func(used bool, feature features.FeatureName, purpose, remedy string) {
		if used {
			out = append(out, need{feature, purpose, remedy})
		}
	}
	add(d.kind == grpcRoute, features.SupportGRPCRoute, "a GRPCRoute", "use an HTTPRoute")
	add(hasMirror(plan), requestMirror, "a step's mirror", removeMirror)
	add(slices.ContainsFunc(plan.Steps, func(e *v1alpha1.Extras) bool { return e.Mirror != nil && e.Mirror.Weight < 100 }),
		features.SupportHTTPRouteRequestPercentageMirror, "a mirror.weight below 100", "mirror all requests")
	add(hasMirror(plan) && slices.ContainsFunc(plan.Rules, getsSeveralMirrors),
		features.SupportHTTPRouteRequestMultipleMirrors, "a second mirror in one rule", removeMirror)
	add(hasMatch(plan, func(m v1alpha1.Match) bool { return len(m.QueryParams) > 0 }),
		features.SupportHTTPRouteQueryParamMatching, "a step's queryParams", "match a header or a cookie")
	add(plan.Sessions, features.SupportHTTPRouteResponseHeaderModification, "the cookie of sessionAffinity", removeSessions)
	add(plan.Sessions, backendFilters, "the filters on backends that sessionAffinity needs", removeSessions)
	return out
}

func hasMirror(plan split.Plan) bool {
	return slices.ContainsFunc(plan.Steps, func(e *v1alpha1.Extras) bool { return e.Mirror != nil })
}

func hasMatch(plan split.Plan, is func(v1alpha1.Match) bool) bool {
	return slices.ContainsFunc(plan.Steps, func(e *v1alpha1.Extras) bool { return slices.ContainsFunc(e.Matches, is) })
}

// isPattern reports whether a match is written with a regular expression.
func isPattern(m v1alpha1.Match) bool {
	return slices.ContainsFunc(slices.Concat(split.Headers(m), m.QueryParams), func(v v1alpha1.ValueMatch) bool {
		return v.Type == v1alpha1.MatchRegularExpression
	})
}

func hasBackendFilter(rule split.PlannedRule) bool {
	return slices.ContainsFunc(rule.Backends, func(b split.Backend) bool {
		return slices.ContainsFunc(objects.Children(b.Raw, "filters"), func(filter map[string]any) bool {
			return filter["responseHeaderModifier"] != nil
		})
	})
}

func getsSeveralMirrors(rule split.PlannedRule) bool {
	n := rule.NewMirrors
	for _, filter := range objects.Children(rule.Raw, "filters") {
		if filter["requestMirror"] != nil {
			n++
		}
	}
	return n > 1
}

// CheckPlan implements split.PlanChecker with the supportedFeatures of each parent's GatewayClass. The route's
// status cannot replace them: a gateway may accept a rule with an unknown filter, and fail all its requests.
func (d dialect) CheckPlan(ctx context.Context, plan split.Plan) (warnings []string, refusal *split.Refusal) {
	needs := d.needs(plan)
	mayLackPatterns := hasMatch(plan, isPattern) && slices.ContainsFunc(split.Controllers(plan.Route), func(c string) bool {
		return implementationOf(gatewayv1.GatewayController(c)).lacksPatterns
	})
	if len(needs) == 0 && !mayLackPatterns {
		return nil, nil
	}
	timeout, maxAge := classTimeout, time.Duration(math.MaxInt64)
	if plan.Live {
		maxAge = 0
	} else if plan.UnderWay {
		timeout = urgentTimeout
	}
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	r, _ := newReport(plan.Route) // Status reports the error.
	for _, parent := range r.spec.ParentRefs {
		k := r.parentKey(parent)
		if k.isMesh() {
			continue
		}
		check := func(maxAge time.Duration) (class, *split.Refusal) {
			c := d.classes.get(ctx, k, maxAge)
			if c.err != nil {
				c.controller = latestController(r.answersOf(parent))
			}
			return c, c.refuse(plan, needs)
		}
		c, refusal := check(maxAge)
		if refusal != nil {
			c, refusal = check(refusalAge)
		}
		if refusal != nil {
			refusal.Field, refusal.Problem = "spec.parentRefs", r.parentName(parent)+" "+refusal.Problem
			return nil, refusal
		}
		if warning := c.warning(plan, needs); warning != "" {
			warnings = append(warnings, fmt.Sprintf("%s: %s %s", r, r.parentName(parent), warning))
		}
	}
	return slices.Compact(warnings), nil
}

// latestController returns the controller that has reported on the latest generation, or "". Other entries
// are left over from former controllers.
func latestController(answers []gatewayv1.RouteParentStatus) (controller gatewayv1.GatewayController) {
	latest := int64(-1)
	for _, s := range answers {
		controller = cmp.Or(controller, s.ControllerName) // An entry may have no conditions.
		for _, c := range s.Conditions {
			if c.ObservedGeneration > latest {
				controller, latest = s.ControllerName, c.ObservedGeneration
			}
		}
	}
	return controller
}
