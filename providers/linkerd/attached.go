package linkerd

import (
	"context"
	"fmt"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"sigs.k8s.io/controller-runtime/pkg/client"
	gatewayv1 "sigs.k8s.io/gateway-api/apis/v1"

	"github.com/weir-dev/weir/apis/objects"
	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/providers"
	"github.com/weir-dev/weir/providers/split"
)

// controllerName identifies Linkerd's policy controller in the status of routes.
const controllerName = "linkerd.io/policy-controller"

// routes checks Gateway API routes for settings that Linkerd accepts in the status but ignores.
type routes struct{ live client.Reader }

// attached returns an error if Linkerd has reported on one of the routes but would not follow it.
func (r routes) attached(ctx context.Context, target providers.Target, objects []*unstructured.Unstructured) error {
	for _, route := range objects {
		services := slices.DeleteFunc(meshed(route), func(p parent) bool { return p.Namespace != route.GetNamespace() })
		if len(services) == 0 {
			continue
		}
		if err := validateRules(route, target.Planned); err != nil {
			return err
		}
		if err := r.parents(ctx, route, services); err != nil {
			return err
		}
		if err := r.profiles(ctx, route, services); err != nil {
			return err
		}
	}
	return nil
}

func nameOf(route *unstructured.Unstructured) string { return route.GetKind() + "/" + route.GetName() }

func supportsFilter(filter string) bool {
	return slices.Contains([]gatewayv1.HTTPRouteFilterType{
		gatewayv1.HTTPRouteFilterRequestHeaderModifier, gatewayv1.HTTPRouteFilterResponseHeaderModifier,
		gatewayv1.HTTPRouteFilterRequestRedirect,
	}, gatewayv1.HTTPRouteFilterType(filter))
}

// validateRules returns an error for rules that Linkerd accepts but does not follow. An unknown filter
// on a rule makes it keep the old weights. An unknown filter or a missing port on a backend makes it
// fail that backend's requests.
func validateRules(route *unstructured.Unstructured, planned []*v1alpha1.Extras) error {
	refuse := func(field, problem, remedy string) error {
		return &providers.UnsupportedError{Object: nameOf(route), Field: field, Problem: problem, Remedy: remedy}
	}
	if slices.ContainsFunc(planned, func(e *v1alpha1.Extras) bool { return e != nil && e.Mirror != nil }) {
		return refuse("spec.rules[].filters", "is of Linkerd, which mirrors nothing, and a step has a mirror",
			"take the mirror out of the steps, or send the new version real requests by weight or matches")
	}
	for i, rule := range objects.Children(route.Object, "spec", "rules") {
		at := fmt.Sprintf("spec.rules[%d]", i)
		for j, filter := range objects.Children(rule, "filters") {
			if kind, _ := filter["type"].(string); !supportsFilter(kind) {
				return refuse(fmt.Sprintf("%s.filters[%d]", at, j),
					fmt.Sprintf("is a %s, which makes Linkerd accept the route but ignore new weights", kind), "take the filter out of the route")
			}
		}
		for j, backend := range objects.Children(rule, "backendRefs") {
			to := fmt.Sprintf("%s.backendRefs[%d]", at, j)
			if backend["port"] == nil {
				return refuse(to+".port", "is missing, so that Linkerd fails the requests to this backend", "write the port of the Service")
			}
			for k, filter := range objects.Children(backend, "filters") {
				if kind, _ := filter["type"].(string); !supportsFilter(kind) {
					return refuse(fmt.Sprintf("%s.filters[%d]", to, k),
						fmt.Sprintf("is a %s, with which Linkerd fails the requests to this backend", kind), "take the filter out of the route")
				}
			}
		}
	}
	return nil
}

// parents returns an error if Linkerd does not route the requests of a parent Service. Linkerd itself
// reports only "no matching parent" for a missing cluster IP, and nothing for an opaque port.
func (r routes) parents(ctx context.Context, route *unstructured.Unstructured, parents []parent) error {
	for _, p := range parents {
		service, err := readService(ctx, r.live, p.ObjectKey)
		if err != nil {
			return err
		}
		remedy := "name a Service with a cluster IP for the same pods, which callers then use, or release without routes"
		var problem string
		switch {
		case service.Spec.Type == corev1.ServiceTypeExternalName:
			problem = "is of type ExternalName: Linkerd routes requests to Services with a cluster IP alone"
		case strings.EqualFold(service.Spec.ClusterIP, corev1.ClusterIPNone):
			problem = "is headless: Linkerd routes requests to Services with a cluster IP alone"
		default:
			problem, remedy = unrouted(service, p.port, route.GetKind())
		}
		if problem != "" {
			return &providers.UnsupportedError{
				Object: nameOf(route), Field: "spec.parentRefs", Problem: fmt.Sprintf("names Service %q, which %s", p.Name, problem), Remedy: remedy,
			}
		}
	}
	return nil
}

// warnOfImpliedBackends warns of rules without backendRefs. Linkerd sends their requests to the
// parent Service, so they have no weights to split.
func warnOfImpliedBackends(_ context.Context, target providers.Target, route *unstructured.Unstructured, _ bool, status *split.Status) {
	isSplit := func(p parent) bool {
		return p.Namespace == target.Namespace && slices.ContainsFunc(target.Pairs, func(pair providers.Pair) bool { return pair.Stable == p.Name })
	}
	if !slices.ContainsFunc(meshed(route), isSplit) {
		return
	}
	redirects := func(filter map[string]any) bool {
		return filter["type"] == string(gatewayv1.HTTPRouteFilterRequestRedirect)
	}
	for i, rule := range objects.Children(route.Object, "spec", "rules") {
		if len(objects.Children(rule, "backendRefs")) == 0 && !slices.ContainsFunc(objects.Children(rule, "filters"), redirects) {
			status.Warnings = append(status.Warnings, fmt.Sprintf(
				"%s: spec.rules[%d] has no backendRefs, so Linkerd sends its requests to the parent Service and the steps do not test them: name the Service as a backend", nameOf(route), i))
		}
	}
}

// profiles returns an error if one of the Services has a ServiceProfile, which makes proxies ignore the route.
func (r routes) profiles(ctx context.Context, route *unstructured.Unstructured, services []parent) error {
	kind := profileKind()
	list, err := split.Policies(ctx, r.live, route.GetNamespace(), kind.GroupKind(), kind.Version)
	if err != nil {
		return fmt.Errorf("cannot look for a %s that is in the way: %w", kind.Kind, err)
	}
	for _, p := range list {
		service := serviceOf(p.GetName(), route.GetNamespace())
		if slices.ContainsFunc(services, func(s parent) bool { return s.Name == service }) {
			return &providers.UnsupportedError{
				Object: "ServiceProfile/" + p.GetName(), Field: "metadata.name",
				Problem: fmt.Sprintf("is for Service %q, so that proxies pass over %s %q", service, route.GetKind(), route.GetName()),
				Remedy:  "delete the ServiceProfile, or name it in spec.traffic.routeRefs instead of the route",
			}
		}
	}
	return nil
}
