package ingress

import (
	"slices"

	networkingv1 "k8s.io/api/networking/v1"
	"k8s.io/utils/ptr"

	"github.com/weir-dev/weir/providers"
)

// path is one path of an Ingress that leads to a Service.
type path struct {
	host, path string
	pathType   networkingv1.PathType
	// backend keeps the port as it was written: to the controllers, a port's name and its
	// number are different backends.
	backend networkingv1.IngressServiceBackend
}

// pathsOf returns the paths of an Ingress that lead to a Service, in order.
func pathsOf(ingress *networkingv1.Ingress) []path {
	var paths []path
	for _, rule := range ingress.Spec.Rules {
		if rule.HTTP == nil {
			continue
		}
		for _, p := range rule.HTTP.Paths {
			if p.Backend.Service != nil {
				paths = append(paths, path{rule.Host, p.Path, ptr.Deref(p.PathType, networkingv1.PathTypeImplementationSpecific), *p.Backend.Service})
			}
		}
	}
	return paths
}

// rulesOf is the inverse of pathsOf.
func rulesOf(paths []path) []networkingv1.IngressRule {
	var rules []networkingv1.IngressRule
	for i, p := range paths {
		if i == 0 || p.host != paths[i-1].host {
			rules = append(rules, networkingv1.IngressRule{Host: p.host, IngressRuleValue: networkingv1.IngressRuleValue{HTTP: &networkingv1.HTTPIngressRuleValue{}}})
		}
		http := rules[len(rules)-1].HTTP
		http.Paths = append(http.Paths, networkingv1.HTTPIngressPath{Path: p.path, PathType: &p.pathType, Backend: networkingv1.IngressBackend{Service: &p.backend}})
	}
	return rules
}

// servicesOf lists the Services behind an Ingress, including its default backend.
func servicesOf(ingress *networkingv1.Ingress) []string {
	var names []string
	for _, p := range pathsOf(ingress) {
		names = append(names, p.backend.Name)
	}
	if b := ingress.Spec.DefaultBackend; b != nil && b.Service != nil {
		names = append(names, b.Service.Name)
	}
	return names
}

// canaryServiceOf returns the canary Service paired with service, or "" if there is none.
func canaryServiceOf(service string, pairs []providers.Pair) string {
	for _, pair := range pairs {
		if pair.Stable == service {
			return pair.Canary
		}
	}
	return ""
}

// stablePaths returns the paths of the user's Ingress that lead to the workload.
func stablePaths(user *networkingv1.Ingress, pairs []providers.Pair) []path {
	return slices.DeleteFunc(pathsOf(user), func(p path) bool { return canaryServiceOf(p.backend.Name, pairs) == "" })
}

// canaryPaths returns the stablePaths with their backends replaced by the canary Services.
func canaryPaths(user *networkingv1.Ingress, pairs []providers.Pair) []path {
	paths := stablePaths(user, pairs)
	for i := range paths {
		paths[i].backend.Name = canaryServiceOf(paths[i].backend.Name, pairs)
	}
	return paths
}

// hasAll reports whether every wanted path is among the paths.
func hasAll(paths, wanted []path) bool {
	return !slices.ContainsFunc(wanted, func(p path) bool { return !slices.Contains(paths, p) })
}
