package linkerd

import (
	"os"
	"slices"
	"testing"

	"github.com/weir-dev/weir/apis/evidence"
	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/metrics/promql"
	"github.com/weir-dev/weir/metrics/promql/promqltest"
	"github.com/weir-dev/weir/providers/internal/counterstest"
)

// TestCountersOfRoutes checks how the series of Gateway API routes are classified.
func TestCountersOfRoutes(t *testing.T) {
	counterstest.Run(t, counters()[controllerName], map[string]string{
		"__name__": "outbound_http_route_backend_response_statuses_total", "http_status": "200",
		"backend_kind": "Service", "backend_name": "web-canary", "backend_namespace": "shop",
	}, map[string]counterstest.Case{
		"Answered":    {Reason: "an answer is no failure", Counted: true},
		"NotFound":    {Reason: "nor is a mistake of the caller", Labels: "http_status=404", Counted: true, Refused: true},
		"ServerError": {Reason: "5xx is the server's", Labels: "http_status=500", Counted: true, Failed: true},
		"FailFast":    {Reason: "without an endpoint there is no status", Labels: "http_status= error=FAIL_FAST", Counted: true, Failed: true},
		"CallerLeft":  {Reason: "a caller that gave up was not served", Labels: "http_status= error=CANCEL", Counted: true, Failed: true},
		"StreamEnded": {Reason: "a caller may end a stream", Labels: "error=CANCEL", Counted: true},
		"GRPC":        {Reason: "calls by a GRPCRoute", Labels: "__name__=outbound_grpc_route_backend_response_statuses_total grpc_status=UNAVAILABLE", Counted: true, Failed: true},
		"GRPCOK":      {Reason: "a call that went well", Labels: "__name__=outbound_grpc_route_backend_response_statuses_total grpc_status=OK", Counted: true},
		"GRPCCaller":  {Reason: "NOT_FOUND is the caller's mistake", Labels: "__name__=outbound_grpc_route_backend_response_statuses_total grpc_status=NOT_FOUND", Counted: true, Refused: true},
		"GRPCTimeout": {Reason: "what had no answer is UNKNOWN, with an error", Labels: "__name__=outbound_grpc_route_backend_response_statuses_total grpc_status=UNKNOWN error=REQUEST_TIMEOUT", Counted: true, Failed: true},
		"GRPCLeft":    {Reason: "so is a call that the caller canceled", Labels: "__name__=outbound_grpc_route_backend_response_statuses_total grpc_status=UNKNOWN error=CANCEL", Counted: true},
		"Duration":    {Reason: "how long requests took", Labels: "__name__=outbound_http_route_backend_response_duration_seconds", Timed: true},
		"GRPCTime":    {Reason: "and calls", Labels: "__name__=outbound_grpc_route_backend_response_duration_seconds", Timed: true},
		"Route":       {Reason: "series without a backend say nothing of versions", Labels: "__name__=outbound_http_route_request_statuses_total"},
	})
}

// TestCountersOfProfiles checks how the series of ServiceProfiles are classified.
func TestCountersOfProfiles(t *testing.T) {
	counterstest.Run(t, counters()[destinationController], map[string]string{
		"__name__": "response_total", "direction": "outbound", "classification": "success", "dst_service": "web-canary", "dst_namespace": "shop",
	}, map[string]counterstest.Case{
		"Answered": {Reason: "the proxy says what a success is", Counted: true},
		"NotFound": {Reason: "4xx is a refusal", Labels: "status_code=404", Counted: true, Refused: true},
		"NoMethod": {Reason: "so is Unimplemented", Labels: "grpc_status=12", Counted: true, Refused: true},
		"GRPCOK":   {Reason: "but not OK", Labels: "grpc_status=0", Counted: true},
		"Failed":   {Reason: "and what a failure is", Labels: "classification=failure", Counted: true, Failed: true},
		"Duration": {Reason: "how long requests took", Labels: "__name__=response_latency_ms", Timed: true},
		"ByServer": {Reason: "the pods' own proxies do not see the way to them", Labels: "__name__=response_latency_ms direction=inbound"},
		"Inbound":  {Reason: "the pods' own proxies count the same requests once more", Labels: "direction=inbound classification=failure"},
	})
}

func TestCallCounters(t *testing.T) {
	counterstest.RunCalls(t, CallCounters(), map[string]string{
		"__name__": "response_total", "direction": "outbound", "classification": "success", "status_code": "200", "target_port": "8080",
		"authority": "payments.shop.svc.cluster.local:80", "dst_service": "payments", "dst_namespace": "shop",
	}, map[string]string{
		"":                                  "Calls",
		"status_code=429":                   "Calls Refused",
		"classification=failure":            "Calls Calls.Failed",
		"dst_service= dst_namespace=":       "Calls",
		"direction=inbound status_code=404": "Served",
		"direction=inbound classification=failure": "Served Served.Failed",
		"direction=inbound route_name=probe":       "",

		"direction=inbound target_port=4191 classification=failure": "",
		"__name__=response_latency_ms_sum":                          "Calls.Time",
		"__name__=response_latency_ms_sum direction=inbound":        "Served.Time",
	})
}

// TestRecordedCounters runs the selectors on what real proxies have exposed.
func TestRecordedCounters(t *testing.T) {
	route, profile := RouteCounters(), ProfileCounters()
	pod := evidence.RequestCounters{Total: route.PodTotal, Failed: route.PodFailed}
	for _, tc := range []struct {
		file, namespace, service string
		counters                 evidence.RequestCounters
		// want holds the started, answered and failed requests.
		want [3]int
	}{
		{"caller-errors", "rg", "web-canary", route, [3]int{74, 74, 32}},
		{"caller-errors", "rg", "web-canary", profile, [3]int{74, 74, 32}},
		{"caller-hung", "rh", "web-canary", route, [3]int{155, 67, 0}},
		{"caller-profile", "rp", "web", profile, [3]int{695, 566, 0}},
		// The proxy has counted the successes of this namespace under another one.
		{"caller-same-names", "rb", "web", route, [3]int{0, 0, 0}},
		{"caller-same-names", "rb", "web-canary", route, [3]int{0, 47, 47}},
		// The pod has also answered 81 probes and scrapes, and failed 3 of them.
		{"server", "", "", pod, [3]int{0, 277, 0}},
	} {
		text, err := os.ReadFile("testdata/" + tc.file + ".prom")
		if err != nil {
			t.Fatal(err)
		}
		c, got := tc.counters, [3]int{}
		for _, series := range promqltest.Parse(t, string(text)) {
			for i, selectors := range [][]v1alpha1.Selector{c.Started, c.Total, c.Failed} {
				if slices.ContainsFunc(selectors, func(s v1alpha1.Selector) bool {
					parsed, err := promql.ParseSelector(string(s))
					if err != nil {
						t.Fatal(err)
					}
					return parsed.With(c.NamespaceLabel, tc.namespace).With(c.ServiceLabel, tc.service).Matches(series.Labels)
				}) {
					got[i] += int(series.Value)
				}
			}
		}
		if got != tc.want {
			t.Errorf("%s, Service %q: got %v started, answered and failed requests, want %v", tc.file, tc.service, got, tc.want)
		}
	}
}
