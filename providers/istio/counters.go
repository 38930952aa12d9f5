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
	const callers, pods = `reporter=~"source|waypoint"`, `reporter="destination"`
	of := func(metric, reporter, conditions string) v1alpha1.Selector {
		return v1alpha1.Selector(metric + "{" + reporter + `,response_flags!~"(.+,)?FI(,.+)?"` + conditions + `}`)
	}
	series := func(conditions string) v1alpha1.Selector { return of("istio_requests_total", callers, conditions) }
	return evidence.RequestCounters{
		Total: []v1alpha1.Selector{series("")},
		Failed: []v1alpha1.Selector{
			series(`,response_code=~"5.."`),
			// Server errors: unknown, deadline exceeded, resource exhausted, unimplemented, internal,
			// unavailable, data loss.
			series(`,request_protocol="grpc",grpc_response_status=~"2|4|8|12|13|14|15"`),
			// Not connected, no healthy endpoint, overflow, retries exceeded, no cluster, no route.
			// These can have any response code, including 0.
			series(`,response_flags=~"(.+,)?(UF|UH|UO|URX|NC|NR)(,.+)?"`),
		},
		Durations:    []v1alpha1.Selector{of("istio_request_duration_milliseconds", callers, "")},
		PodTotal:     []v1alpha1.Selector{of("istio_requests_total", pods, "")},
		PodFailed:    []v1alpha1.Selector{of("istio_requests_total", pods, `,response_code=~"5.."`)},
		PodDurations: []v1alpha1.Selector{of("istio_request_duration_milliseconds", pods, "")},
		ServiceLabel: "destination_service_name", NamespaceLabel: "destination_service_namespace",
	}
}
