// Package gateway is a Gateway API implementation for tests. One process watches routes and proxies
// requests, so that releases can run on real HTTP traffic without a mesh or an ingress controller. It is
// not meant for production.
//
// # What it does
//
// It serves all Gateways of its GatewayClasses on one address. For HTTPRoutes it supports hostnames;
// path, header, query and method matches with the standard precedence; weights; RequestHeaderModifier
// and ResponseHeaderModifier on rules and backends; RequestMirror with percent or fraction; and
// timeouts. For GRPCRoutes it supports hostnames, method and header matches, weights and the same
// filters, over HTTP/2 without TLS. Backends are Services, which a ReferenceGrant may expose from other
// namespaces. Each request picks a backend at random by weight, so a measured share has only binomial
// error. The backend's ready endpoints, from its EndpointSlices, are used round-robin.
//
// A route's conditions are written after its configuration is applied. Once observedGeneration is
// current, every new request uses that configuration. Real implementations guarantee less.
//
// An unready endpoint gets no new requests, and its in-flight requests complete normally. A request
// moves to another endpoint only if the first was removed before it received any bytes. There are no
// other retries, so pod failures stay visible.
//
// # Delays
//
// With --route-delay, conditions are written at once and each configuration is applied later. With
// --endpoint-delay, an endpoint gets requests only when it has been ready that long in a Service that a
// route names, at any weight. Each Service counts by itself, and starts over if it leaves all routes.
// Endpoints are always removed at once, and a backend without any answers 503.
//
// # ALB Ingresses
//
// It also serves the Ingresses of the AWS Load Balancer Controller, as package alb reads them, with the
// same delays. An error freezes the rules of the whole IngressGroup, and shows only in an event. Rules take
// precedence as in Gateway API, requests always go straight to pods, and a redirect has only its code.
//
// # What it does not do
//
// It does not support TLS; RequestRedirect, URLRewrite, CORS, external authorization or extensions;
// retries or session persistence; routes attached to Services (mesh) or ListenerSets; TCPRoute, TLSRoute
// or UDPRoute; backends other than Services; or per-Gateway addresses and ports. A route that uses an
// unsupported feature is rejected entirely, with a message that names the field. Listeners are not
// isolated: the most specific hostname among all routes wins.
package gateway
