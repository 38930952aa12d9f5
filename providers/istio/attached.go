package istio

import (
	"context"
	"encoding/json"
	"fmt"
	"slices"

	networkingapi "istio.io/api/networking/v1"
	networkingv1 "istio.io/client-go/pkg/apis/networking/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/weir-dev/weir/providers"
	"github.com/weir-dev/weir/providers/split"
)

const destinationRule = "DestinationRule"

// policies finds the traffic policies of hosts, using live reads.
type policies struct{ live client.Reader }

// attached returns an error if a DestinationRule configures a user's Service but not the canary Service,
// which would lose its TLS, outlier detection or connection pools. Wildcard rules are ignored, because
// they apply to any Service without its own rule. Package policy checks other namespaces.
func (p policies) attached(ctx context.Context, target providers.Target, routes []*unstructured.Unstructured) error {
	if len(target.Pairs) == 0 {
		return nil
	}
	kind := istioKind(destinationRule)
	list, err := split.Policies(ctx, p.live, target.Namespace, kind.GroupKind(), kind.Version)
	if err != nil {
		return fmt.Errorf("cannot look for a %s that is in the way: %w", destinationRule, err)
	}
	rules := make([]*networkingv1.DestinationRule, len(list))
	for i, item := range list {
		if rules[i], err = decode[networkingv1.DestinationRule](&item, fmt.Sprintf("%s %q", destinationRule, item.GetName())); err != nil {
			return err
		}
	}
	for _, pair := range target.Pairs {
		if slices.ContainsFunc(rules, func(r *networkingv1.DestinationRule) bool { return isFor(r, pair.Canary) }) {
			if err := checkSubsets(rules, pair, routedSubsets(target, routes, pair.Stable)); err != nil {
				return err
			}
			continue
		}
		for _, rule := range rules {
			if isFor(rule, pair.Stable) && hasPolicy(rule) {
				return &providers.UnsupportedError{
					Object: destinationRule + "/" + rule.Name, Field: "spec.host",
					Problem: fmt.Sprintf("has a traffic policy for Service %q that does not apply to the canary", pair.Stable),
					Remedy:  fmt.Sprintf("add a DestinationRule with the same policy for host %q; you can create it before the Service exists", hostOf(rule.Spec.GetHost(), pair.Canary)),
				}
			}
		}
	}
	return nil
}

// decode parses one of Istio's objects, ignoring unknown fields. An error calls the object by name.
func decode[T any](object *unstructured.Unstructured, name string) (*T, error) {
	typed := new(T)
	text, err := object.MarshalJSON()
	if err == nil {
		err = json.Unmarshal(text, typed)
	}
	if err != nil {
		return nil, fmt.Errorf("cannot read %s: %w", name, err)
	}
	return typed, nil
}

// isFor reports whether the rule's host is exactly the given Service in the rule's namespace.
func isFor(rule *networkingv1.DestinationRule, service string) bool {
	return serviceOf(rule.Spec.GetHost(), rule.Namespace) == service
}

// hasPolicy reports whether a DestinationRule has a traffic policy, for the host or
// for a subset.
func hasPolicy(rule *networkingv1.DestinationRule) bool {
	return rule.Spec.GetTrafficPolicy() != nil ||
		slices.ContainsFunc(rule.Spec.GetSubsets(), func(s *networkingapi.Subset) bool { return s.GetTrafficPolicy() != nil })
}
