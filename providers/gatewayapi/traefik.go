package gatewayapi

import (
	"fmt"

	"sigs.k8s.io/gateway-api/pkg/features"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/providers/split"
)

const (
	traefikController = "traefik.io/gateway-controller"
	// traefikWithSessions is the first version that keeps the filters of each backend. Version 3.6 ignores
	// them, and from 3.7.0 the last rule of any route that names a Service sets them for all.
	traefikWithSessions = "3.7.6"
	// traefikQueryRank is what a query parameter adds to a rule's priority. Each later position subtracts 1.
	traefikQueryRank = 10
)

// traefikKeepsSessions reports whether a class is of traefikWithSessions or later. A class has no version,
// but that one is the first to declare both of these features.
func traefikKeepsSessions(c class) bool {
	return c.declares(backendFilters) && c.declares(features.SupportHTTPRouteNamedRouteRule)
}

// refuseOnTraefik returns what Traefik would accept but not serve, or nil.
func refuseOnTraefik(c class, plan split.Plan) *split.Refusal {
	if plan.Sessions && c.err == nil && !traefikKeepsSessions(c) && !plan.UnderWay { // A release cannot drop its sessions.
		return &split.Refusal{
			Problem: "would not set the cookie of sessionAffinity, because its supportedFeatures are those of Traefik before " + traefikWithSessions,
			Remedy:  "upgrade Traefik, or " + removeSessions,
		}
	}
	for _, rule := range plan.Rules {
		if hasMatch(plan, func(m v1alpha1.Match) bool {
			return len(split.Headers(m)) == 0 && len(m.QueryParams)*traefikQueryRank <= rule.Distance
		}) {
			return &split.Refusal{
				Problem: fmt.Sprintf("runs Traefik, which in so long a route would rank %s above a match of queryParams alone", split.RulePath(rule.Rule, "")),
				Remedy:  "match a header or a cookie, or divide the route",
			}
		}
	}
	return nil
}
