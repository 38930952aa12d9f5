package outbound

import (
	"fmt"
	"net/http"
	"net/netip"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	"github.com/prometheus/client_golang/prometheus"

	"github.com/weir-dev/weir/e2e/sandbox/internal/proxy"
	"github.com/weir-dev/weir/e2e/sandbox/outbound/destination"
)

// counts returns a counter by direction, Service and classification.
func counts(t *testing.T, registry *prometheus.Registry, name string) map[string]float64 {
	t.Helper()
	families, err := registry.Gather()
	if err != nil {
		t.Fatal(err)
	}
	found := map[string]float64{}
	for _, f := range families {
		if f.GetName() != name {
			continue
		}
		for _, m := range f.GetMetric() {
			labels := map[string]string{}
			for _, l := range m.GetLabel() {
				labels[l.GetName()] = l.GetValue()
			}
			found[fmt.Sprintf("%s %s/%s %s", labels["direction"], labels["dst_namespace"], labels["dst_service"], labels["classification"])] += m.GetCounter().GetValue()
		}
	}
	return found
}

// timed returns the count and sum of response_latency_ms.
func timed(t *testing.T, registry *prometheus.Registry) (number uint64, sum float64) {
	t.Helper()
	families, err := registry.Gather()
	if err != nil {
		t.Fatal(err)
	}
	for _, f := range families {
		for _, m := range f.GetMetric() {
			if f.GetName() == "response_latency_ms" {
				number += m.GetHistogram().GetSampleCount()
				sum += m.GetHistogram().GetSampleSum()
			}
		}
	}
	return number, sum
}

func TestClassification(t *testing.T) {
	sent := proxy.Endpoint{Address: netip.MustParseAddrPort("10.0.0.9:80")}
	const success, failure = "outbound shop/web success", "outbound shop/web failure"
	cases := map[string]struct {
		reason  string
		outcome proxy.Outcome
		want    string
	}{
		"Answer":       {"an answer", proxy.Outcome{Endpoint: sent, Code: 200}, success},
		"NotFound":     {"a client error is not a failure", proxy.Outcome{Endpoint: sent, Code: 404}, success},
		"Error":        {"5xx is a failure", proxy.Outcome{Endpoint: sent, Code: 500}, failure},
		"Cut":          {"a truncated response is a failure", proxy.Outcome{Endpoint: sent}, failure},
		"GRPC":         {"a gRPC call is classified by its status", proxy.Outcome{Endpoint: sent, Code: 200, GRPC: true, GRPCStatus: "13"}, failure},
		"GRPCNotFound": {"a gRPC client error is not a failure", proxy.Outcome{Endpoint: sent, Code: 200, GRPC: true, GRPCStatus: "5"}, success},
		"CallerLeft":   {"a canceled request is not counted", proxy.Outcome{Endpoint: sent, Code: 499}, ""},
		"NoEndpoint":   {"a request without an endpoint is not counted", proxy.Outcome{Code: 503}, ""},
	}
	for name, tc := range cases {
		t.Run(name, func(t *testing.T) {
			registry := prometheus.NewRegistry()
			tc.outcome.Service, tc.outcome.Took = web, 2500*time.Microsecond
			newResponses(registry).count(tc.outcome)
			want := map[string]float64{}
			if tc.want != "" {
				want[tc.want] = 1
			}
			if diff := cmp.Diff(want, counts(t, registry, "response_total")); diff != "" {
				t.Errorf("%s (-want +got):\n%s", tc.reason, diff)
			}
			if number, sum := timed(t, registry); number != uint64(len(want)) || sum != 2.5*float64(len(want)) {
				t.Errorf("%s: %d answers took %v ms, want 2.5 ms of each that counts", tc.reason, number, sum)
			}
		})
	}
}

// TestResponses checks that responses are counted by target, and that connection failures are not counted.
func TestResponses(t *testing.T) {
	r := newFixture(t, 50*time.Millisecond)
	r.setEndpoints(canary, serveHTTP(t, http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) { w.WriteHeader(http.StatusBadGateway) })))
	r.split(0, 10000)
	for range 3 {
		if code, _ := r.ask(t, web, false); code != http.StatusBadGateway {
			t.Fatalf("answer %d, want that of the canary", code)
		}
	}
	closed := namedServer(t, "stable")
	closed.Close()
	channel(r.source, r.endpoints, stable) <- []destination.Endpoint{{Address: netip.MustParseAddrPort(closed.Listener.Addr().String())}}
	r.split(10000, 0)
	for end := time.Now().Add(10 * time.Second); ; {
		code, body := r.ask(t, web, false)
		if code == http.StatusBadGateway && body != "" {
			break // Only the proxy's own 502 has a body.
		}
		if time.Now().After(end) {
			t.Fatalf("answer %d, want one of the proxy", code)
		}
	}
	got := counts(t, r.registry, "response_total")
	if len(got) != 1 || got["outbound shop/canary failure"] < 3 {
		t.Errorf("got %v, want the failures of the canary alone", got)
	}
}

// TestStarted checks that a request counts while it is unanswered, and only once.
func TestStarted(t *testing.T) {
	r := newFixture(t, 10*time.Second)
	check := func(when string) {
		if diff := cmp.Diff(map[string]float64{"outbound shop/canary ": 1}, counts(t, r.registry, "request_total")); diff != "" {
			t.Errorf("%s the response (-want +got):\n%s", when, diff)
		}
	}
	r.setEndpoints(canary, serveHTTP(t, http.HandlerFunc(func(http.ResponseWriter, *http.Request) { check("before") })))
	r.split(0, 10000)
	r.ask(t, web, false)
	check("after")
}
