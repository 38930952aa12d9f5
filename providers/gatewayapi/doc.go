// Package gatewayapi splits traffic by the weights of HTTPRoute and GRPCRoute.
//
// Package split writes the weights. The route's status is the first evidence that the Gateway or mesh
// has applied a weight, and the measured share of requests is the second.
package gatewayapi
