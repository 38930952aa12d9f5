package served

import (
	"slices"
	"strings"

	corev3 "github.com/envoyproxy/go-control-plane/envoy/config/core/v3"
	routev3 "github.com/envoyproxy/go-control-plane/envoy/config/route/v3"
	matcherv3 "github.com/envoyproxy/go-control-plane/envoy/type/matcher/v3"
	typev3 "github.com/envoyproxy/go-control-plane/envoy/type/v3"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/weir-dev/weir/providers/istio"
)

// served groups the routes of a route configuration by their VirtualService.
type served map[client.ObjectKey][]istio.ServedRoute

// read extracts the routes that come from VirtualServices. All virtual hosts in config belong to one Service.
func read(config *routev3.RouteConfiguration) served {
	out := served{}
	for _, host := range config.GetVirtualHosts() {
		for _, r := range host.GetRoutes() {
			if key, ok := origin(r.GetMetadata()); ok {
				out[key] = append(out[key], readRoute(r))
			}
		}
	}
	return out
}

// origin returns the VirtualService that a route comes from. istiod records it as
// /apis/networking.istio.io/VERSION/namespaces/NAMESPACE/virtual-service/NAME.
func origin(m *corev3.Metadata) (client.ObjectKey, bool) {
	path := m.GetFilterMetadata()["istio"].GetFields()["config"].GetStringValue()
	parts := strings.Split(path, "/")
	if len(parts) != 8 || parts[2] != istio.Group || parts[6] != "virtual-service" {
		return client.ObjectKey{}, false
	}
	return client.ObjectKey{Namespace: parts[5], Name: parts[7]}, true
}

// readRoute converts one route. Redirects and direct responses have no weights.
func readRoute(r *routev3.Route) istio.ServedRoute {
	out := istio.ServedRoute{
		Name: r.GetName(), Last: isCatchAll(r.GetMatch()), Conditions: conditions(r.GetMatch()), Weights: map[string]uint32{},
	}
	action := r.GetRoute()
	if cluster := action.GetCluster(); cluster != "" {
		out.Weights[destination(cluster)] = 1
	}
	for _, c := range action.GetWeightedClusters().GetClusters() {
		out.Weights[destination(c.GetName())] += c.GetWeight().GetValue()
	}
	istio.Reduce(out.Weights)
	for _, m := range action.GetRequestMirrorPolicies() {
		out.Mirrors = append(out.Mirrors, istio.ServedMirror{
			Destination: destination(m.GetCluster()), Millionths: millionths(m.GetRuntimeFraction().GetDefaultValue()),
		})
	}
	return out
}

// destination converts an Envoy cluster name of the form outbound|PORT|SUBSET|HOST.
func destination(cluster string) string {
	parts := strings.Split(cluster, "|")
	if len(parts) != 4 {
		return cluster
	}
	return istio.Destination(parts[3], parts[2])
}

// millionths converts p to parts per million.
func millionths(p *typev3.FractionalPercent) uint32 {
	switch p.GetDenominator() {
	case typev3.FractionalPercent_HUNDRED:
		return p.GetNumerator() * 10_000
	case typev3.FractionalPercent_TEN_THOUSAND:
		return p.GetNumerator() * 100
	default:
		return p.GetNumerator()
	}
}

// isCatchAll reports whether istiod considers m to match every request, and so omits later routes.
func isCatchAll(m *routev3.RouteMatch) bool {
	all := m.GetPrefix() == "/" || m.GetPathSeparatedPrefix() == "/" || m.GetSafeRegex().GetRegex() == ".*"
	return all && len(m.GetHeaders()) == 0 && len(m.GetQueryParameters()) == 0 && len(m.GetDynamicMetadata()) == 0
}

// conditions returns the conditions of m that Weir may have written. It skips pseudo-headers and
// inverted matches, which come from other fields of a VirtualService.
func conditions(m *routev3.RouteMatch) []string {
	var out []string
	add := func(place, name string, v *matcherv3.StringMatcher) {
		switch v.GetMatchPattern().(type) {
		case *matcherv3.StringMatcher_Exact:
			out = append(out, istio.Condition(place, name, istio.Exact, v.GetExact()))
		case *matcherv3.StringMatcher_SafeRegex:
			out = append(out, istio.Condition(place, name, istio.Regular, v.GetSafeRegex().GetRegex()))
		}
	}
	for _, h := range m.GetHeaders() {
		if !h.GetInvertMatch() && !strings.HasPrefix(h.GetName(), ":") {
			add(istio.Header, h.GetName(), h.GetStringMatch())
		}
	}
	for _, q := range m.GetQueryParameters() {
		add(istio.Parameter, q.GetName(), q.GetStringMatch())
	}
	slices.Sort(out)
	return out
}
