// Package envoy runs a stock Envoy as the proxy of a pod in Istio's mesh: as the
// sidecar of a client, or as a gateway.
//
// It writes a bootstrap configuration that fetches clusters and routes from istiod, runs Envoy, and
// drains it when the pod terminates. It does not use Istio's build of Envoy or Istio's agent, which add
// certificates, metrics and traffic capture. Clients therefore connect to http://POD_IP:15080 and name
// the Service in the Host header.
//
// # Metrics
//
// In Istio, a custom filter produces istio_requests_total and istio_request_duration_milliseconds. This
// package derives them from Envoy's access log, which has the same data: cluster, response code, gRPC
// status, response flags and duration. It uses Istio's names, labels and metrics endpoint. Requests
// to InboundPort are reported by the destination, under the Service named like the pod's app label.
// Proxies exchange no metadata, so their source is unknown. There are no destination workload labels.
package envoy
