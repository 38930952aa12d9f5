package istio

import (
	"testing"

	"github.com/weir-dev/weir/providers/internal/counterstest"
)

// TestCounters checks which series count as requests, failures and durations.
func TestCounters(t *testing.T) {
	counterstest.Run(t, Counters(), map[string]string{
		"__name__": "istio_requests_total", "reporter": "source", "request_protocol": "http", "response_code": "200", "response_flags": "-",
		"destination_service_name": "web-canary", "destination_service_namespace": "shop",
	}, map[string]counterstest.Case{
		"Answered":    {Reason: "an answer is no failure", Counted: true},
		"NotFound":    {Reason: "nor is a mistake of the caller", Labels: "response_code=404", Counted: true, Refused: true},
		"ServerError": {Reason: "5xx is the server's", Labels: "response_code=503", Counted: true, Failed: true},
		"Unconnected": {Reason: "a flag counts whatever the code", Labels: "response_code=0 response_flags=UF", Counted: true, Failed: true},
		"Several":     {Reason: "one of several flags suffices", Labels: "response_code=0 response_flags=URX,UF", Counted: true, Failed: true},
		"CallerLeft":  {Reason: "a caller that gave up was not served", Labels: "response_code=0 response_flags=DC", Counted: true, Failed: true},
		"StreamEnded": {Reason: "a caller may end a stream", Labels: "response_flags=DC", Counted: true},
		"NoSuchFlag":  {Reason: "flags are compared as a whole", Labels: "response_flags=UFX", Counted: true},
		"Injected":    {Reason: "a fault of the route is none of the canary", Labels: "response_code=503 response_flags=FI"},
		"GRPC":        {Reason: "the status is in the trailers, the code is 200", Labels: "request_protocol=grpc grpc_response_status=14", Counted: true, Failed: true},
		"GRPCCaller":  {Reason: "NotFound is the caller's mistake", Labels: "request_protocol=grpc grpc_response_status=5", Counted: true, Refused: true},
		"GRPCOK":      {Reason: "a call that went well", Labels: "request_protocol=grpc grpc_response_status=0", Counted: true},
		"Waypoint":    {Reason: "a waypoint splits in ambient mode", Labels: "reporter=waypoint response_code=500", Counted: true, Failed: true},
		"Server":      {Reason: "the pods' own sidecars count the same requests once more", Labels: "reporter=destination response_code=500"},
		"Duration":    {Reason: "how long requests took, of those that are counted", Labels: "__name__=istio_request_duration_milliseconds", Timed: true},
		"ByWaypoint":  {Reason: "a waypoint says it, too", Labels: "__name__=istio_request_duration_milliseconds reporter=waypoint response_code=500", Timed: true},
		"ByServer":    {Reason: "the pods' own sidecars do not see the way to them", Labels: "__name__=istio_request_duration_milliseconds reporter=destination"},
		"OfInjected":  {Reason: "a fault of the route takes no time", Labels: "__name__=istio_request_duration_milliseconds response_flags=FI"},
		"TCP":         {Reason: "connections are no requests", Labels: "__name__=istio_tcp_connections_opened_total"},
	})
}

func TestCallCounters(t *testing.T) {
	counterstest.RunCalls(t, CallCounters(), map[string]string{
		"__name__": "istio_requests_total", "reporter": "source", "request_protocol": "http", "response_code": "200", "response_flags": "-",
		"destination_service": "payments.shop.svc.cluster.local", "destination_service_name": "payments", "destination_service_namespace": "shop",
	}, map[string]string{
		"":                                    "Calls",
		"response_code=429":                   "Calls Refused",
		"response_code=503":                   "Calls Calls.Failed",
		"response_code=0 response_flags=UF":   "Calls Calls.Failed",
		"response_code=503 response_flags=FI": "",
		"request_protocol=grpc grpc_response_status=14": "Calls Calls.Failed",
		"destination_service_name=PassthroughCluster":   "Calls",
		"reporter=waypoint":                             "",
		"reporter=destination response_code=404":        "Served",
		"reporter=destination response_code=500":        "Served Served.Failed",

		"__name__=istio_request_duration_milliseconds_sum":                      "Calls.Time",
		"__name__=istio_request_duration_milliseconds_sum reporter=destination": "Served.Time",
	})
}
