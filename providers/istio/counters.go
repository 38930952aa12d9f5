package istio

import (
	"github.com/weir-dev/weir/apis/evidence"
	"github.com/weir-dev/weir/apis/v1alpha1"
)

// controllerName identifies Istio in the status of Gateway API routes, for gateways, sidecars and
// waypoints alike. The same proxies serve VirtualServices.
const controllerName = "istio.io/gateway-controller"

// Counters returns Istio's request series. Totals come from the proxy that splits the traffic: the
// caller's sidecar, a gateway or a waypoint. That proxy knows the chosen Service, counts each request
// once, and sees failures that never reach a pod, such as refused connections. The pods' own sidecars
// report the Service that the caller addressed, so they only serve to compare pods.
//
// The series exclude mirrored requests, and requests that an injected fault aborted before the canary saw them.
func Counters() evidence.RequestCounters {
	const callers = `reporter=~"source|waypoint"`
	return evidence.RequestCounters{
		Total: series(requestsMetric, callers, ""),
		// Code 0 means that the caller gave up before the response began.
		Failed: append(failedRequests(callers), series(requestsMetric, callers, `,response_code="0"`)...),
		Refused: series(requestsMetric, callers, `,response_code=~"4.."`,
			// Invalid argument, not found, already exists, permission denied, failed precondition,
			// aborted, out of range, unauthenticated.
			`,request_protocol="grpc",grpc_response_status=~"3|5|6|7|9|10|11|16"`),
		Durations:    series(durationMetric, callers, ""),
		PodTotal:     series(requestsMetric, inbound, ""),
		PodFailed:    series(requestsMetric, inbound, `,response_code=~"5..|0"`),
		PodDurations: series(durationMetric, inbound, ""),
		ServiceLabel: serviceLabel, NamespaceLabel: namespaceLabel,
	}
}

// CallCounters returns the series of a pod's own sidecar. They omit the kubelet's probes, which Istio
// redirects to its agent, and the sidecar's retries.
//
// All hosts outside the mesh share the Service name PassthroughCluster or BlackHoleCluster, in the
// namespace "unknown". Only destination_service distinguishes them.
func CallCounters() evidence.CallCounters {
	of := func(reporter string) evidence.Counters {
		return evidence.Counters{
			Total: series(requestsMetric, reporter, ""), Failed: failedRequests(reporter), Time: series(durationMetric+"_sum", reporter, ""),
		}
	}
	return evidence.CallCounters{
		Calls: of(outbound), Served: of(inbound),
		Refused: series(requestsMetric, outbound, `,response_code=~"4.."`),
		By:      []string{serviceLabel}, NamespaceLabel: namespaceLabel, HostLabel: "destination_service",
	}
}

// Names, labels and matchers of Istio's standard metrics.
const (
	requestsMetric, durationMetric = "istio_requests_total", "istio_request_duration_milliseconds"
	serviceLabel, namespaceLabel   = "destination_service_name", "destination_service_namespace"
	inbound, outbound              = `reporter="destination"`, `reporter="source"`
)

// series returns a selector for each of the conditions. It leaves out injected faults.
func series(metric, reporter string, conditions ...string) []v1alpha1.Selector {
	selectors := make([]v1alpha1.Selector, len(conditions))
	for i, c := range conditions {
		selectors[i] = v1alpha1.Selector(metric + "{" + reporter + `,response_flags!~"(.+,)?FI(,.+)?"` + c + `}`)
	}
	return selectors
}

func failedRequests(reporter string) []v1alpha1.Selector {
	return series(requestsMetric, reporter,
		`,response_code=~"5.."`,
		// Server errors: unknown, deadline exceeded, resource exhausted, unimplemented, internal,
		// unavailable, data loss.
		`,request_protocol="grpc",grpc_response_status=~"2|4|8|12|13|14|15"`,
		// Not connected, no healthy endpoint, overflow, retries exceeded, no cluster, no route.
		// These can have any response code, including 0.
		`,response_flags=~"(.+,)?(UF|UH|UO|URX|NC|NR)(,.+)?"`,
	)
}
