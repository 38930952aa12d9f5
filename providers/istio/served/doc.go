// Package served connects to istiod over xDS as a sidecar, to learn which routes sidecars get.
//
// # Subscriptions
//
// The first query opens one stream (aggregated discovery, state of the world). It subscribes to route
// configurations by the names that sidecars use with protocol detection, such as web.shop.svc.cluster.local:80.
// For such a name istiod serves only that Service, even on a known HTTP port. The name "80" would return every
// Service with that port: megabytes to decode on each change. Only Services with an active release are
// subscribed. Unused subscriptions expire, and the stream closes with the last one.
//
// istiod pushes to this stream and to the sidecars at about the same time. The client keeps the routes
// that come from VirtualServices, as [istio.ServedRoute], and drops the rest.
//
// # How long a reconcile waits
//
// Cached routes are returned immediately. A query for a new name waits until istiod answers or the context ends.
// While the stream is broken, all queries fail immediately with the cause. New names are batched, so that
// starting with hundreds of releases takes only a few requests. Idle Rollouts cause no queries.
//
// After an outage, Envoy may take half a minute longer to reconnect than this client. Queries keep
// failing during that time, so that Weir does not remove pods that still get requests.
//
// # Identity and limits
//
// The client acts as a sidecar with Weir's namespace and service account, because istiod checks the node
// against the token. It does not see a VirtualService that is exported only to other namespaces, or
// hidden by a Sidecar in Weir's namespace or the root namespace.
//
// Only one replica of istiod answers, and others may lag. If an earlier value is written again, the
// client cannot distinguish a stale answer from a current one.
package served
