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
	shown := map[string][]Capability{
		"RaiseAndRestore": {Weights},
		"MixedRules":      {UserWeights},
		"RuleNames":       {RuleNames},
		"TwoOwners":       {SharedRoutes},
		"NoDrift":         {KeptInWrites},
		"Acceptance":      {ConfirmsWeights},
		"RoutingRules":    c.routingCapabilities(kind),
	}
	if slices.Contains(c.Sticky, kind) {
		shown["Sessions"] = []Capability{StickySessions}
	}
	return shown[test]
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
