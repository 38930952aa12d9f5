package gatewayapi

import (
	"strings"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	gatewayv1 "sigs.k8s.io/gateway-api/apis/v1"
	"sigs.k8s.io/gateway-api/pkg/features"

	"github.com/weir-dev/weir/providers/policy"
	"github.com/weir-dev/weir/providers/split"
)

const (
	// backendFilters stands for response filters on backends, which have no feature name. It is the nearest one.
	backendFilters = features.SupportHTTPRouteBackendRequestHeaderModification
	requestMirror  = features.SupportHTTPRouteRequestMirror
)

// implementation is what the source or manual of a gateway says beyond the supportedFeatures of its class.
type implementation struct {
	name string
	// has lists features that it serves although a class may omit them.
	has []features.FeatureName
	// lacks lists features that it does not serve, unless the class of a later version declares them.
	lacks []features.FeatureName
	// failsFilteredBackends is true if it answers 500 for a backend with a filter, rather than ignore the filter.
	failsFilteredBackends bool
	// lacksPatterns is true if it rejects Weir's patterns. That ends with the version patternsSince, if any.
	// A class has no version, but that one is the first to declare patternsWith.
	lacksPatterns bool
	patternsSince string
	patternsWith  features.FeatureName
	// totalWeight is the result of split.Kind.TotalWeight.
	totalWeight int64
}

// implementations is keyed by the domain of the controller's name, because installations may choose its path.
var implementations = map[string]implementation{
	"application-networking.k8s.aws": {
		name: "AWS VPC Lattice", lacksPatterns: true,
		has:   []features.FeatureName{features.SupportGRPCRoute},
		lacks: []features.FeatureName{requestMirror, backendFilters, features.SupportHTTPRouteQueryParamMatching},
	},
	"gateway.k8s.aws": {
		name:  "AWS ALB",
		has:   []features.FeatureName{features.SupportGRPCRoute, features.SupportHTTPRouteQueryParamMatching},
		lacks: []features.FeatureName{requestMirror, backendFilters},
	},
	"gateway.nginx.org": {
		name: "NGINX Gateway Fabric", lacks: []features.FeatureName{backendFilters}, failsFilteredBackends: true,
		lacksPatterns: true, patternsSince: "2.6", patternsWith: features.SupportListenerSet,
	},
	"istio.io": {name: "Istio", has: []features.FeatureName{backendFilters}},
	// Kong divides a backend's weight by its pods, rounds down, and gives each at least 1. A pod's weights from
	// all backends may add up to 65,535. This total is below that, and divides evenly by most small numbers.
	"konghq.com":        {name: "Kong", lacks: []features.FeatureName{requestMirror, backendFilters}, totalWeight: 60_000},
	"projectcontour.io": {name: "Contour", has: []features.FeatureName{backendFilters}},
	"traefik.io":        {name: "Traefik", lacks: []features.FeatureName{requestMirror}},
}

// implementationOf returns what is known of a controller, which may be nothing.
func implementationOf(controller gatewayv1.GatewayController) implementation {
	domain, _, _ := strings.Cut(policy.UpstreamController(string(controller)), "/")
	return implementations[domain]
}

// totalWeight implements split.Kind.TotalWeight.
func totalWeight(route *unstructured.Unstructured) int64 {
	var total int64
	for _, name := range split.Controllers(route) {
		controller := gatewayv1.GatewayController(name)
		if _, ok := clouds[controller]; ok { // A load balancer may allow only small weights.
			return 0
		}
		total = max(total, implementationOf(controller).totalWeight)
	}
	return total
}
