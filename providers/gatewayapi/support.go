package gatewayapi

import (
	"fmt"
	"slices"
	"strings"

	"sigs.k8s.io/gateway-api/pkg/features"

	"github.com/weir-dev/weir/providers/split"
)

// lacks reports whether the class lists its features, and would list this one if it had it.
func (c class) lacks(feature features.FeatureName) bool {
	switch {
	case slices.Contains(implementationOf(c.controller).has, feature):
		return false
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
		return c.refuseUnread("a step's mirror")
	}
	if plan.Live && plan.Sessions && !plan.UnderWay && isTransient(c.err) { // So can a filter on a backend.
		return c.refuseUnread("sessionAffinity")
	}
	for _, n := range needs {
		if refusal := c.refuseNeed(n); refusal != nil && (n.feature != backendFilters || c.needsBackendFilters(plan)) {
			return refusal
		}
	}
	if c.controller == traefikController {
		return refuseOnTraefik(c, plan)
	}
	return c.refusePatterns(plan)
}

func (c class) refuseUnread(purpose string) *split.Refusal {
	return &split.Refusal{
		Problem: fmt.Sprintf("may not support %s, and its GatewayClass cannot be read: %v", purpose, c.err),
		Remedy:  "check the API server if this lasts",
	}
}

// needsBackendFilters reports whether a lack of backendFilters rules out the plan's sessions.
func (c class) needsBackendFilters(plan split.Plan) bool {
	switch {
	case implementationOf(c.controller).failsFilteredBackends:
		return true
	case c.controller == traefikController: // refuseOnTraefik is stricter, and names the version.
		return false
	case plan.UnderWay: // A release cannot drop its sessions.
		return false
	}
	return !slices.ContainsFunc(plan.Rules, hasBackendFilter) // The user's own filter shows that they work.
}

// refuseNeed returns why the class or its implementation lacks a feature, or nil.
func (c class) refuseNeed(n need) *split.Refusal {
	var reason string
	switch known := implementationOf(c.controller); {
	case c.lacks(n.feature):
		reason = fmt.Sprintf("GatewayClass %q lacks %s in status.supportedFeatures", c.name, n.feature)
	case len(c.features) == 0 && slices.Contains(known.lacks, n.feature):
		reason = fmt.Sprintf("%s lacks %s", known.name, n.feature)
	default:
		return nil
	}
	return &split.Refusal{
		Problem: fmt.Sprintf("does not support %s, because %s", n.purpose, reason),
		Remedy:  n.remedy + ", or use a gateway with that feature",
	}
}

// refusePatterns returns why the implementation would reject the patterns of a plan's matches, or nil. An
// unknown version may try, because it would drop only the rule that Weir adds.
func (c class) refusePatterns(plan split.Plan) *split.Refusal {
	known := implementationOf(c.controller)
	if !known.lacksPatterns || !hasMatch(plan, isPattern) {
		return nil
	}
	name, remedy := known.name, "match the exact value of a header"
	if known.patternsSince != "" {
		if c.err != nil || c.declares(known.patternsWith) {
			return nil
		}
		name, remedy = name+" before "+known.patternsSince, remedy+", or upgrade the gateway"
	}
	return &split.Refusal{Problem: "runs " + name + ", which rejects a step's matches of cookies and of type RegularExpression", Remedy: remedy}
}

// warning returns what a Gateway of this class is not known to support, or "".
func (c class) warning(plan split.Plan, needs []need) string {
	var unknown []string
	for _, n := range needs {
		// A gateway without GRPCRoute never accepts the route, and another need names sessions already.
		if n.feature != features.SupportGRPCRoute && n.feature != backendFilters {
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
	case plan.Sessions && c.lacks(backendFilters):
		return fmt.Sprintf("may not keep users on one version, so check that responses have the cookie of sessionAffinity: GatewayClass %q declares no filters on backends", c.name)
	}
	return ""
}
