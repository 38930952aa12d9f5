package istio

import (
	"fmt"
	"slices"
	"strings"

	"google.golang.org/protobuf/reflect/protoreflect"
	networkingv1 "istio.io/client-go/pkg/apis/networking/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	"github.com/weir-dev/weir/apis/objects"
	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/providers"
)

// routedSubsets returns the subsets of a Service to which the target's rules lead.
func routedSubsets(target providers.Target, routes []*unstructured.Unstructured, service string) []string {
	var subsets []string
	for _, route := range routes {
		for _, rule := range (dialect{}).Rules(route) {
			isSplit := slices.ContainsFunc(target.Routes, func(ref v1alpha1.RouteReference) bool {
				return ref.Name == route.GetName() && (len(ref.RuleNames) == 0 || slices.Contains(ref.RuleNames, rule.Name))
			})
			for _, b := range rule.Backends {
				if name := objects.Text(b.Raw, "destination", "subset"); isSplit && name != "" && b.Service == service {
					subsets = append(subsets, name)
				}
			}
		}
	}
	return subsets
}

// checkSubsets returns an error if one of the named subsets has a setting that the canary's host lacks. The
// canary's destinations name no subset, because its labels may fit only the stable pods. A copy of the subset
// therefore has no effect.
func checkSubsets(rules []*networkingv1.DestinationRule, pair providers.Pair, names []string) error {
	for _, rule := range rules {
		for _, subset := range rule.Spec.GetSubsets() {
			if !isFor(rule, pair.Stable) || !slices.Contains(names, subset.GetName()) {
				continue
			}
			var lost []string
			subset.GetTrafficPolicy().ProtoReflect().Range(func(field protoreflect.FieldDescriptor, _ protoreflect.Value) bool {
				if !slices.ContainsFunc(rules, func(r *networkingv1.DestinationRule) bool {
					return isFor(r, pair.Canary) && r.Spec.GetTrafficPolicy().ProtoReflect().Has(field)
				}) {
					lost = append(lost, field.JSONName())
				}
				return true
			})
			if slices.Sort(lost); len(lost) > 0 {
				return &providers.UnsupportedError{
					Object: destinationRule + "/" + rule.Name, Field: fmt.Sprintf("spec.subsets[name=%q].trafficPolicy", subset.GetName()),
					Problem: "does not apply to the canary, which is in no subset",
					Remedy:  fmt.Sprintf("set %s in spec.trafficPolicy of a DestinationRule for host %q", strings.Join(lost, " and "), hostOf(rule.Spec.GetHost(), pair.Canary)),
				}
			}
		}
	}
	return nil
}
