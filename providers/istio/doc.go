// Package istio splits traffic by the weights of VirtualService.
//
// Package split writes the weights into the http, tls and tcp routes. The user's destination keeps its
// subset. The canary's destination needs none, because the canary Service selects only canary pods.
//
// A DestinationRule configures TLS, outlier detection and connection pools by host. The user's Service
// keeps its host, and thus those settings. If the canary would lose them, Weir reports the
// DestinationRule and does not increase the weight.
//
// # Confirming weights
//
// Without PILOT_ENABLE_STATUS, Istio does not report whether proxies have a VirtualService. Weir instead queries
// istiod through [Proxies], and accepts the object once the served routes match it. It compares names, order,
// weight ratios, mirrors, and exact and regex matches of headers and query parameters. Faults need no
// comparison, because each comes with its own rule and istiod serves an object atomically.
//
// Only http routes for Services in the object's namespace are confirmed, and only if istiod is
// configured. Anything else counts as accepted once written, and the measured share is the only proof.
// That covers tls and tcp routes, which are part of listeners; objects bound only to gateways, whose
// routes have other names; objects exported to only some namespaces; both sides of a delegation; other
// hosts; and rules for callers with certain labels.
package istio
