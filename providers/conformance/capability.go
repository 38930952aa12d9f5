package conformance

import "slices"

// Capability names a feature of a provider, for [Harness.Shown].
type Capability string

// The known capabilities.
const (
	Weights          Capability = "Weights"
	UserWeights      Capability = "Weights of yours in a rule are kept"
	RuleNames        Capability = "Rules by name"
	SharedRoutes     Capability = "Several Rollouts on one route"
	MatchHeaders     Capability = "Matches of headers"
	MatchCookies     Capability = "Matches of cookies"
	MatchQueryParams Capability = "Matches of query parameters"
	Mirrors          Capability = "Mirror"
	Faults           Capability = "Fault"
	StickySessions   Capability = "Sticky sessions"
	GRPC             Capability = "gRPC"
	TLSAndTCP        Capability = "TLS and TCP"
	KeptInWrites     Capability = "Kept in writes of GitOps tools"
	ConfirmsWeights  Capability = "Says what is in force"
	Measured         Capability = "Measured with requests"
)

// AllCapabilities returns every known capability.
func AllCapabilities() []Capability {
	return []Capability{
		Weights, UserWeights, RuleNames, SharedRoutes, MatchHeaders, MatchCookies, MatchQueryParams, Mirrors, Faults,
		StickySessions, GRPC, TLSAndTCP, KeptInWrites, ConfirmsWeights, Measured,
	}
}

// shownBy returns the capabilities that a passing test demonstrates.
func (c Capabilities) shownBy(kind, test string) []Capability {
	switch test {
	case "RaiseAndRestore":
		return []Capability{Weights}
	case "MixedRules":
		return []Capability{UserWeights}
	case "RuleNames":
		return []Capability{RuleNames}
	case "TwoOwners":
		return []Capability{SharedRoutes}
	case "NoDrift":
		return []Capability{KeptInWrites}
	case "Acceptance":
		return []Capability{ConfirmsWeights}
	case "RoutingRules":
		return c.routingCapabilities(kind)
	case "Sessions":
		if slices.Contains(c.Sticky, kind) {
			return []Capability{StickySessions}
		}
		return nil
	default:
		return nil
	}
}

// routingCapabilities returns the declared capabilities that testRoutingRules covers.
func (c Capabilities) routingCapabilities(kind string) []Capability {
	needed := map[string]Capability{
		"headers": MatchHeaders, "cookies": MatchCookies, "queryParams": MatchQueryParams, "mirror": Mirrors, "abort": Faults,
	}
	var out []Capability
	for name, routingRules := range c.routingCases(kind) {
		if shown, ok := needed[name]; ok && routingRules.can {
			out = append(out, shown)
		}
	}
	return out
}
