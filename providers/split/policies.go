package split

import (
	"slices"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	"github.com/weir-dev/weir/apis/objects"
	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/providers"
)

func hasMatches(e *v1alpha1.Extras) bool { return e != nil && len(e.Matches) > 0 }

// copiesRules reports whether the current step generates rules.
func (r *route) copiesRules() bool { return r.session.Keeps() || hasMatches(r.routingRules) }

// mayCopyRules reports whether any step does.
func (r *route) mayCopyRules() bool {
	return r.copiesRules() || r.session != nil || slices.ContainsFunc(r.planned, hasMatches)
}

// checkPolicies returns an *UnsupportedError if a canary Service would lack a policy of its original. If
// copiesRules is true, it also checks the selected rules.
func (r *route) checkPolicies(policies providers.Policies, copiesRules bool) error {
	if policies == nil {
		return nil
	}
	controllers := Controllers(r.object)
	if carrier := r.dialect.Kind().Carrier; carrier != "" {
		controllers = []string{carrier}
	}
	for _, v := range r.views {
		if copiesRules && r.selected(v) {
			if err := policies.CheckRule(r.identify(v.Rule), controllers); err != nil {
				return err //nolint:wrapcheck // It names the policy.
			}
		}
	}
	for _, pair := range r.pairs {
		if err := policies.CheckBackend(pair, controllers); err != nil {
			return err //nolint:wrapcheck // It names the policy.
		}
	}
	return nil
}

// identify returns what a policy may know a rule by.
func (r *route) identify(rule Rule) providers.Rule {
	hosts, found, _ := unstructured.NestedStringSlice(r.object.Object, "spec", "hostnames")
	if !found {
		hosts, _, _ = unstructured.NestedStringSlice(r.object.Object, "spec", "hosts")
	}
	return providers.Rule{
		RouteKind: r.ref.Kind, RouteName: r.ref.Name, RouteLabels: r.object.GetLabels(), Hosts: hosts,
		Name: rule.Name, Field: RulePath(rule, ""),
	}
}

// Controllers returns the names of the controllers that have reported on a route of Gateway API.
func Controllers(route *unstructured.Unstructured) []string {
	var names []string
	for _, parent := range objects.Children(route.Object, "status", "parents") {
		if name := objects.Text(parent, "controllerName"); name != "" {
			names = append(names, name)
		}
	}
	return names
}
