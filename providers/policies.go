package providers

// Policies knows the policies that are attached to rules and Services by name, and therefore do not
// follow a copy. Its methods read nothing. They return an *UnsupportedError if a copy would lose a policy.
//
// controllers names those that serve the route, and is empty if they are unknown.
type Policies interface {
	// CheckRule checks a rule that is copied for matches or sessions.
	CheckRule(rule Rule, controllers []string) error
	// CheckBackend checks a canary Service against the policies that proxies apply to the backends of a route.
	CheckBackend(pair Pair, controllers []string) error
}

// Rule identifies a user's rule in the ways that policies do.
type Rule struct {
	// RouteKind, RouteName and RouteLabels describe its route.
	RouteKind, RouteName string
	RouteLabels          map[string]string
	// Hosts are those of the route, if it has any.
	Hosts []string
	// Name is empty if the rule has none.
	Name string
	// Field is the path of the rule, for messages.
	Field string
}
