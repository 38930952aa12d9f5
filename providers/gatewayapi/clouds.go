package gatewayapi

import (
	"cmp"
	"slices"

	"k8s.io/apimachinery/pkg/api/meta"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	gatewayv1 "sigs.k8s.io/gateway-api/apis/v1"

	"github.com/weir-dev/weir/providers/split"
)

// Controllers of cloud load balancers, by their names in the status of routes.
const (
	awsController     = "gateway.k8s.aws/alb"
	gkeController     = "networking.gke.io/gateway"
	latticeController = "application-networking.k8s.aws/gateway-api-controller"
	azureController   = "alb.networking.azure.io/alb-controller"
)

// cloud describes the controller of a cloud load balancer.
type cloud struct {
	name string
	// applied is the type of the route condition that reports the load balancer's update, if there is one.
	applied string
}

var clouds = map[gatewayv1.GatewayController]cloud{
	awsController:     {name: "AWS ALB"},
	latticeController: {name: "AWS VPC Lattice"},
	gkeController:     {name: "GKE Gateway", applied: reconciled},
	azureController:   {name: "Azure Application Gateway for Containers", applied: "Programmed"},
}

// reconciled is GKE's condition. It counts for any controller that reports it.
const reconciled = "Reconciled"

// loadBalancer returns the name of the first cloud load balancer that serves the route, or "".
func (r *report) loadBalancer() string {
	for _, parent := range r.spec.ParentRefs {
		for _, s := range r.answersOf(parent) {
			if c, ok := clouds[s.ControllerName]; ok {
				return c.name
			}
		}
	}
	return ""
}

// updateProblem returns why a status entry says that its load balancer lacks the current route, or "". That is
// no rejection: the load balancer keeps its former weights, and the controller tries again.
func (r *report) updateProblem(s gatewayv1.RouteParentStatus) string {
	kind := cmp.Or(clouds[s.ControllerName].applied, reconciled)
	if meta.FindStatusCondition(s.Conditions, kind) == nil {
		return ""
	}
	return r.conditionProblem(s.Conditions, kind)
}

// awsMaxWeight is the largest weight of an AWS target group. At a larger one the controller
// still reports Accepted, but stops updating the whole Gateway.
const awsMaxWeight = 999

// isServedBy reports whether a controller has reported on a route.
func isServedBy(route *unstructured.Unstructured, controller string) bool {
	return slices.Contains(split.Controllers(route), controller)
}

// gatewayMaxWeight implements split.Kind.MaxWeight.
func gatewayMaxWeight(route *unstructured.Unstructured) (int64, bool) {
	return awsMaxWeight, isServedBy(route, awsController)
}
