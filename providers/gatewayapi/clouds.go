package gatewayapi

import (
	"slices"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
)

// Controllers of cloud load balancers, by their names in the status of routes.
const (
	awsController = "gateway.k8s.aws/alb"
	gkeController = "networking.gke.io/gateway"
)

// awsMaxWeight is the largest weight of an AWS target group. At a larger one the controller
// still reports Accepted, but stops updating the whole Gateway.
const awsMaxWeight = 999

// isServedBy reports whether a controller has reported on a route.
func isServedBy(route *unstructured.Unstructured, controller string) bool {
	status, _ := route.Object["status"].(map[string]any)
	parents, _ := status["parents"].([]any)
	return slices.ContainsFunc(parents, func(item any) bool {
		parent, _ := item.(map[string]any)
		return parent["controllerName"] == controller
	})
}

// gatewayMaxWeight implements split.Kind.MaxWeight.
func gatewayMaxWeight(route *unstructured.Unstructured) (int64, bool) {
	return awsMaxWeight, isServedBy(route, awsController)
}
