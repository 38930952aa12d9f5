package linkerd

import (
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	gatewayv1 "sigs.k8s.io/gateway-api/apis/v1"

	"github.com/weir-dev/weir/apis/objects"
)

// lacksOnlyParent reports whether all that is wrong with a route is that Linkerd does not know its parent.
// A policy controller that is starting says so until it has read the Services, and no weight can cause it.
func lacksOnlyParent(route *unstructured.Unstructured) bool {
	lacks := false
	for _, parent := range objects.Children(route.Object, "status", "parents") {
		unknown, refused := false, false
		for _, c := range objects.Children(parent, "conditions") {
			unknown = unknown || parent["controllerName"] == controllerName && c["reason"] == string(gatewayv1.RouteReasonNoMatchingParent)
			refused = refused || (c["status"] == "False") != (c["type"] == string(gatewayv1.RouteConditionPartiallyInvalid))
		}
		if refused && !unknown {
			return false
		}
		lacks = lacks || unknown
	}
	return lacks
}
