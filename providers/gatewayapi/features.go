package gatewayapi

import (
	"context"
	"fmt"
	"math"
	"slices"
	"strings"
	"time"

	"sigs.k8s.io/gateway-api/pkg/features"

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
	add(hasMirror(plan), features.SupportHTTPRouteRequestMirror, "a step's mirror", removeMirror)
	add(slices.ContainsFunc(plan.Steps, func(e *v1alpha1.Extras) bool { return e.Mirror != nil && e.Mirror.Weight < 100 }),
		features.SupportHTTPRouteRequestPercentageMirror, "a mirror.weight below 100", "mirror all requests")
	add(hasMirror(plan) && slices.ContainsFunc(plan.Rules, getsSeveralMirrors),
		features.SupportHTTPRouteRequestMultipleMirrors, "a second mirror in one rule", removeMirror)
	add(hasMatch(plan, func(m v1alpha1.Match) bool { return len(m.QueryParams) > 0 }),
		features.SupportHTTPRouteQueryParamMatching, "a step's queryParams", "match a header or a cookie")
	add(plan.Sessions, features.SupportHTTPRouteResponseHeaderModification, "the cookie of sessionAffinity", removeSessions)
	return out
}

func hasMirror(plan split.Plan) bool {
	return slices.ContainsFunc(plan.Steps, func(e *v1alpha1.Extras) bool { return e.Mirror != nil })
}

func hasMatch(plan split.Plan, is func(v1alpha1.Match) bool) bool {
	return slices.ContainsFunc(plan.Steps, func(e *v1alpha1.Extras) bool { return slices.ContainsFunc(e.Matches, is) })
}

func getsSeveralMirrors(rule split.PlannedRule) bool {
	n := rule.NewMirrors
	filters, _ := rule.Raw["filters"].([]any)
	for _, item := range filters {
		if filter, _ := item.(map[string]any); filter["requestMirror"] != nil {
			n++
		}
	}
	return n > 1
}

// CheckPlan implements split.PlanChecker with the supportedFeatures of each parent's GatewayClass. The route's
// status cannot replace them: a gateway may accept a rule with an unknown filter, and fail all its requests.
func (d dialect) CheckPlan(ctx context.Context, plan split.Plan) (warnings []string, refusal *split.Refusal) {
	needs := d.needs(plan)
	if len(needs) == 0 {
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
			if answers := r.answersOf(parent); c.err != nil && len(answers) > 0 && !severalControllers(answers) {
				c.controller = answers[0].ControllerName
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

// lacks reports whether the class lists its features, and would list this one if it had it.
func (c class) lacks(feature features.FeatureName) bool {
	switch {
	case feature == features.SupportGRPCRoute && c.legacy: // Gateway API 1.0 had no name for it.
		return false
	case feature == features.SupportHTTPRouteRequestPercentageMirror && c.controller == ciliumController && !c.legacy:
		return false
	}
	return len(c.features) > 0 && !c.declares(feature)
}

// refuse returns why a Gateway of this class cannot serve a plan, or nil.
func (c class) refuse(plan split.Plan, needs []need) *split.Refusal {
	if plan.Live && hasMirror(plan) && isTransient(c.err) { // An unsupported mirror can fail every request.
		return &split.Refusal{Problem: "may not support a step's mirror, and its GatewayClass cannot be read: " + c.err.Error(), Remedy: "check the API server if this lasts"}
	}
	for _, n := range needs {
		if c.lacks(n.feature) {
			return &split.Refusal{
				Problem: fmt.Sprintf("does not support %s, because GatewayClass %q lacks %s in status.supportedFeatures", n.purpose, c.name, n.feature),
				Remedy:  n.remedy + ", or use a gateway with that feature",
			}
		}
	}
	if c.controller == traefikController {
		return refuseOnTraefik(c, plan)
	}
	return nil
}

// warning returns what a Gateway of this class is not known to support, or "".
func (c class) warning(plan split.Plan, needs []need) string {
	var unknown []string
	for _, n := range needs {
		if n.feature != features.SupportGRPCRoute { // A gateway without that kind never accepts the route.
			unknown = append(unknown, fmt.Sprintf("%s (%s)", n.purpose, n.feature))
		}
	}
	doubt := "may not support " + strings.Join(unknown, " or ") + ", so check its documentation: "
	switch {
	case len(unknown) == 0:
	case plan.Sessions && c.controller == traefikController && !traefikKeepsSessions(c):
		return "may not keep users on one version: sessionAffinity needs Traefik " + traefikWithSessions + " or later"
	case c.err != nil:
		return doubt + "cannot read the supportedFeatures of its GatewayClass: " + c.err.Error()
	case len(c.features) == 0:
		return doubt + fmt.Sprintf("GatewayClass %q has no status.supportedFeatures", c.name)
	case plan.Sessions && !c.declares(features.SupportHTTPRouteBackendRequestHeaderModification):
		// Response filters on backends have no feature name. This is the nearest one.
		return fmt.Sprintf("may not keep users on one version, so check that responses have the cookie of sessionAffinity: GatewayClass %q declares no filters on backends", c.name)
	}
	return ""
}
