package linkerd

import (
	"github.com/weir-dev/weir/apis/evidence"
	"github.com/weir-dev/weir/apis/v1alpha1"
)

// destinationController names the controller that serves ServiceProfiles. It writes no status.
const destinationController = "linkerd.io/destination"

// served matches the requests that a pod serves. It omits probes, and scrapes of the proxy's admin port,
// which can outnumber the requests of a small canary.
const served = `direction="inbound",route_name!="probe",target_port!="4191"`

// counters returns the series of the callers' proxies, which split the traffic. Inbound series name only
// the pod, and miss caller timeouts and requests that found no endpoint.
func counters() map[string]evidence.RequestCounters {
	return map[string]evidence.RequestCounters{controllerName: RouteCounters(), destinationController: ProfileCounters()}
}

// RouteCounters returns the per-backend series of Gateway API routes. A request that the caller gives up
// on has no status, and shows only in Started. Both count each attempt of a retried request. Canceling a
// response that has begun is how streams end, and is no failure.
func RouteCounters() evidence.RequestCounters {
	const (
		http = "outbound_http_route_backend_response_statuses_total"
		grpc = "outbound_grpc_route_backend_response_statuses_total"
	)
	return evidence.RequestCounters{
		Total: []v1alpha1.Selector{http, grpc},
		Failed: []v1alpha1.Selector{
			http + `{http_status=~"5.."}`,
			http + `{error!~"|CANCEL"}`,
			http + `{http_status="",error="CANCEL"}`,
			// Server errors. A request without a response has status UNKNOWN, and the cause in the error label.
			grpc + `{grpc_status=~"UNKNOWN|DEADLINE_EXCEEDED|RESOURCE_EXHAUSTED|UNIMPLEMENTED|INTERNAL|UNAVAILABLE|DATA_LOSS",error!="CANCEL"}`,
			grpc + `{error!~"|CANCEL"}`,
		},
		Refused: []v1alpha1.Selector{
			http + `{http_status=~"4.."}`,
			grpc + `{grpc_status=~"INVALID_ARGUMENT|NOT_FOUND|ALREADY_EXISTS|PERMISSION_DENIED|FAILED_PRECONDITION|ABORTED|OUT_OF_RANGE|UNAUTHENTICATED"}`,
		},
		Started: []v1alpha1.Selector{"outbound_http_route_backend_requests_total", "outbound_grpc_route_backend_requests_total"},
		// response_latency_ms is unsuitable, because it names the Service with different labels.
		Durations: []v1alpha1.Selector{
			"outbound_http_route_backend_response_duration_seconds", "outbound_grpc_route_backend_response_duration_seconds",
		},
		// Inbound proxies have no route labels, and use different duration buckets.
		PodTotal: podTotal(), PodFailed: podFailed(),
		ServiceLabel: "backend_name", NamespaceLabel: "backend_namespace",
		Advice: "check that the callers' proxies are scraped; if one calls Services of the same name in several namespaces, Linkerd counts them under the first, so use the pods' own metrics",
	}
}

// ProfileCounters returns the series of ServiceProfiles. Proxies count by the chosen endpoint and
// classify failures themselves.
func ProfileCounters() evidence.RequestCounters {
	return evidence.RequestCounters{
		Total:  []v1alpha1.Selector{`response_total{direction="outbound"}`},
		Failed: []v1alpha1.Selector{`response_total{direction="outbound",classification="failure"}`},
		Refused: []v1alpha1.Selector{
			`response_total{direction="outbound",classification="success",status_code=~"4.."}`,
			// Linkerd takes most gRPC errors for successes, including Unimplemented. Status 1 is Canceled.
			`response_total{direction="outbound",classification="success",grpc_status!~"|0|1"}`,
		},
		Started:      []v1alpha1.Selector{`request_total{direction="outbound"}`},
		Durations:    []v1alpha1.Selector{`response_latency_ms{direction="outbound"}`},
		PodTotal:     podTotal(),
		PodFailed:    podFailed(),
		PodDurations: []v1alpha1.Selector{"response_latency_ms{" + served + "}"},
		ServiceLabel: "dst_service", NamespaceLabel: "dst_namespace",
	}
}

// CallCounters returns the series of a pod's own proxy. They omit calls that found no endpoint. A host
// outside the cluster has only an authority.
func CallCounters() evidence.CallCounters {
	of := func(matchers v1alpha1.Selector) evidence.Counters {
		return evidence.Counters{
			Total:  []v1alpha1.Selector{"response_total{" + matchers + "}"},
			Failed: []v1alpha1.Selector{"response_total{" + matchers + `,classification="failure"}`},
			Time:   []v1alpha1.Selector{"response_latency_ms_sum{" + matchers + "}"},
		}
	}
	return evidence.CallCounters{
		Calls:   of(`direction="outbound"`),
		Served:  of(served),
		Refused: []v1alpha1.Selector{`response_total{direction="outbound",status_code=~"4.."}`},
		By:      []string{"dst_service"}, NamespaceLabel: "dst_namespace", HostLabel: "authority",
	}
}

// podTotal and podFailed return the inbound series, which are used to compare pods.
func podTotal() []v1alpha1.Selector {
	return []v1alpha1.Selector{"response_total{" + served + "}"}
}

func podFailed() []v1alpha1.Selector {
	return []v1alpha1.Selector{"response_total{" + served + `,classification="failure"}`}
}
