package policy

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"

	apierrors "k8s.io/apimachinery/pkg/api/errors"

	"github.com/weir-dev/weir/providers"
)

// IgnoreField is the field of a Rollout behind Set.IgnoreUnreadable.
const IgnoreField = "spec.traffic.ignoreUnreadablePolicies"

// A Set checks the copies of one Rollout. It is not safe for concurrent use.
type Set struct {
	// Namespace is that of the copies.
	Namespace string
	Lists     []List
	// IgnoreUnreadable names the kinds that count as empty if they cannot be listed. See [Kind.String].
	IgnoreUnreadable []string

	// unchecked has the errors of the kinds that a check would have needed, by their names.
	unchecked map[string]error
}

var _ providers.Policies = (*Set)(nil)

// CheckRule implements providers.Policies. It also refuses a named rule if Weir may not list a kind that could name it.
func (s *Set) CheckRule(rule providers.Rule, controllers []string) error {
	route := rule.RouteKind + "/" + rule.RouteName
	lists, forbidden := s.lists(func(k Kind) bool {
		isOfOtherAPI := rule.RouteKind == "VirtualService" && k.isOfProxy() && k.Group != istioGroup
		return k.NamesRules && k.concerns(controllers) && !isOfOtherAPI
	})
	for _, l := range lists {
		p, t := l.lost(
			func(t target) bool { return t.isRule(s.Namespace, rule) },
			func(t, _ target) bool { return t.section == "" && t.isRouteOf(s.Namespace, rule) })
		if p == nil {
			continue
		}
		remedy := "attach the policy to the whole route, list only other rules in the Rollout's spec.traffic.routeRefs[].ruleNames"
		if t.namesRule != nil {
			remedy = "make the patch independent of the rule's name and position"
		}
		return s.refuse(l.Kind, p, t, fmt.Sprintf("applies to %s of %s, but not to the copies that matches and sessionAffinity need", rule.Field, route),
			remedy+", or release without matches and sessionAffinity")
	}
	if rule.Name == "" || len(forbidden) == 0 {
		return nil
	}
	return &providers.UnsupportedError{
		Object: route, Field: rule.Field,
		Problem: "may have a policy that its copies for matches and sessionAffinity would lose, and Weir may not list " + strings.Join(forbidden, ", "),
		Remedy:  "allow Weir to list and watch them or, if none of them names any of your rules or Services, add them to " + IgnoreField,
	}
}

// CheckBackend implements providers.Policies.
func (s *Set) CheckBackend(pair providers.Pair, controllers []string) error {
	return s.checkService(pair.Stable, pair.Canary, "the canary's", func(k Kind) bool { return k.isOfProxy() && k.concerns(controllers) })
}

// CheckService is like CheckBackend, but for any copy of a Service, and for the other policies. Those may apply
// to all callers, whether or not a route leads to the copy.
func (s *Set) CheckService(name, copyName string) error {
	return s.checkService(name, copyName, "Weir's copy of it", func(k Kind) bool { return !k.isOfProxy() })
}

// checkService checks a copy against the kinds that apply. role describes the copy in the message.
func (s *Set) checkService(name, copyName, role string, applies func(Kind) bool) error {
	lists, _ := s.lists(applies)
	for _, l := range lists {
		p, t := l.lostByService(s.Namespace, name, copyName)
		if p == nil {
			continue
		}
		remedy := fmt.Sprintf("create a copy of it for Service %q, with the same settings", copyName)
		if t.isInList {
			remedy = fmt.Sprintf("name Service %q there, too", copyName)
		}
		return s.refuse(l.Kind, p, t, fmt.Sprintf("is for Service %q and not for %s", name, role), remedy)
	}
	return nil
}

func (s *Set) refuse(kind Kind, p *Policy, t target, problem, remedy string) error {
	object := kind.Kind + "/" + p.Name
	if p.Namespace != "" && p.Namespace != s.Namespace {
		object += " in namespace " + p.Namespace
	}
	return &providers.UnsupportedError{Object: object, Field: t.field, Problem: problem, Remedy: remedy}
}

// lists returns the lists of the kinds that apply, and the names of those that Weir may not list. It records
// all failures for Unchecked.
func (s *Set) lists(applies func(Kind) bool) (lists []List, forbidden []string) {
	for _, l := range s.Lists {
		switch {
		case !applies(l.Kind):
		case l.Err == nil:
			lists = append(lists, l)
		case !slices.Contains(s.IgnoreUnreadable, l.Kind.String()):
			if s.unchecked == nil {
				s.unchecked = map[string]error{}
			}
			s.unchecked[l.Kind.String()] = l.Err
			if apierrors.IsForbidden(l.Err) {
				forbidden = append(forbidden, l.Kind.String())
			}
		}
	}
	return lists, forbidden
}

// Unchecked describes the kinds that the checks so far had to leave out. The warning is about those that Weir may
// not list, and the error about any other failure.
func (s *Set) Unchecked() (warning string, err error) {
	var forbidden []string
	for _, name := range slices.Sorted(maps.Keys(s.unchecked)) {
		if cause := s.unchecked[name]; apierrors.IsForbidden(cause) {
			forbidden = append(forbidden, name)
		} else {
			err = cmp.Or(err, fmt.Errorf("cannot list %s: %w", name, cause))
		}
	}
	if len(forbidden) > 0 {
		warning = fmt.Sprintf("Weir may not list %s, so its copies of your Services and rules may lack a policy: allow Weir to list and watch them, or add them to %s",
			strings.Join(forbidden, ", "), IgnoreField)
	}
	return warning, err
}
