// Package outbound is a test double for the client side of Linkerd's proxy, a Rust program that is
// distributed only in container images. It routes requests as directed by the real destination
// controller, so it sees a ServiceProfile as a real mesh does.
//
// # What it does
//
// Each request for NAME.NAMESPACE.svc.cluster.local (port 80 by default) goes to one of the profile's
// dstOverrides, picked at random by weight, so a measured share has only binomial error. As in Linkerd,
// overrides with weight 0 are dropped, and the authority itself is the target if none remain. A target's
// ready endpoints are used round-robin. The Host header and the protocol (HTTP/1.1, or HTTP/2 without
// TLS, including gRPC) are preserved.
//
// New weights are applied once the endpoints of all targets are known, or after three seconds. Routing
// is unchanged while a broken stream is reopened. As in Linkerd's balancer, a request skips endpoints
// that refuse connections and waits up to three seconds for a reachable one, then fails with 503 or 502.
// A request is never sent twice.
//
// /metrics serves Linkerd's outbound response_total and response_latency_ms by destination Service and
// pod. response_total also classifies success and failure. As in Linkerd, requests that reach no
// endpoint are not counted. request_total counts a request when it is sent, and is the only trace of
// one that the caller gives up on.
//
// With APP, it also forwards HTTP/1 requests from port 4143 to the pod's app, and counts them as inbound.
//
// # What it does not do
//
// It does not intercept connections, so clients must send requests to the proxy with the authority as
// Host. It has no TLS, identities or policies, and does not prefer fast endpoints. It
// ignores a profile's routes (timeouts, retries and response classes) and profiles in the client's
// namespace. It never stops watching an authority once requested.
package outbound
