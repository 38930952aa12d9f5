package gatewayapi

import (
	"testing"
	"time"
)

// TestReports checks that the status entries of various implementations are matched to the right parent.
func TestReports(t *testing.T) {
	type ref = map[string]any
	report := func(generation int64, parent ref) any {
		status := parentStatus("", generation, "True", "True")
		status["parentRef"] = parent
		return status
	}
	gateway := func(more ref) ref {
		out := ref{"group": "gateway.networking.k8s.io", "kind": "Gateway", "namespace": "shop", "name": "edge"}
		for key, value := range more {
			out[key] = value
		}
		return out
	}
	const silent = "HTTPRoute/ledger-http: Gateway/edge: has not reported on the route yet"
	const behind = "HTTPRoute/ledger-http: Gateway/edge: has reported on generation 1, not yet on 2"
	cases := map[string]struct {
		reason  string
		parents []any
		reports []any
		message string // empty where the route is accepted
	}{
		"NGINXOneListener": {
			reason:  "NGINX Gateway Fabric names the only listener, and neither group nor kind",
			parents: []any{ref{"name": "edge"}}, reports: []any{report(2, ref{"namespace": "shop", "name": "edge", "sectionName": "http"})},
		},
		"NGINXPort": {
			reason:  "NGINX Gateway Fabric never names a port",
			parents: []any{ref{"name": "edge", "port": int64(80)}}, reports: []any{report(2, ref{"namespace": "shop", "name": "edge", "sectionName": "http"})},
		},
		"KongPort": {
			reason:  "Kong leaves the port out",
			parents: []any{ref{"name": "edge", "sectionName": "http", "port": int64(80)}}, reports: []any{report(2, gateway(ref{"sectionName": "http"}))},
		},
		"AsWritten": {
			reason:  "Envoy Gateway, Contour and others repeat what the route says",
			parents: []any{ref{"name": "edge", "sectionName": "http", "port": int64(80)}}, reports: []any{report(2, ref{"name": "edge", "sectionName": "http", "port": int64(80)})},
		},
		"TwoListeners": {
			reason:  "each of two listeners has to answer",
			parents: []any{ref{"name": "edge", "sectionName": "http"}, ref{"name": "edge", "sectionName": "https"}},
			reports: []any{report(2, gateway(ref{"sectionName": "http"})), report(1, gateway(ref{"sectionName": "https"}))},
			message: behind,
		},
		"OneOfTwoListeners": {
			reason:  "the status of one listener does not count for the other",
			parents: []any{ref{"name": "edge", "sectionName": "http"}, ref{"name": "edge", "sectionName": "https"}},
			reports: []any{report(2, gateway(ref{"sectionName": "http"}))},
			message: silent,
		},
		"WholeAndListener": {
			reason:  "the status of the whole Gateway does not count for a listener if the route names both",
			parents: []any{ref{"name": "edge"}, ref{"name": "edge", "sectionName": "https"}},
			reports: []any{report(2, gateway(nil))},
			message: silent,
		},
		"TwoPortsWithoutPorts": {
			reason:  "status entries that omit the port count for both ports",
			parents: []any{ref{"name": "edge", "port": int64(80)}, ref{"name": "edge", "port": int64(443)}},
			reports: []any{report(2, gateway(ref{"sectionName": "http"})), report(1, gateway(ref{"sectionName": "https"}))},
			message: behind,
		},
		"OtherGateway": {
			reason:  "a Gateway with the same name in another namespace does not count",
			parents: []any{ref{"name": "edge"}}, reports: []any{report(2, gateway(ref{"namespace": "infra"}))},
			message: silent,
		},
		"Delegated": {
			reason:  "kgateway reports on a route without parentRefs for the route that delegates to it",
			reports: []any{report(2, ref{"group": "gateway.networking.k8s.io", "kind": "HTTPRoute", "namespace": "infra", "name": "all"})},
		},
		"DelegatedBehind": {
			reason:  "the status of a delegated route must also be for the current generation",
			reports: []any{report(1, ref{"group": "gateway.networking.k8s.io", "kind": "HTTPRoute", "namespace": "shop", "name": "all"})},
			message: "HTTPRoute/ledger-http: HTTPRoute/all: has reported on generation 1, not yet on 2",
		},
		"LinkerdServer": {
			reason:  "a Server splits nothing, so it is not waited for",
			parents: []any{ref{"name": "edge"}, ref{"group": "policy.linkerd.io", "kind": "Server", "name": "ledger"}},
			reports: []any{report(2, gateway(nil))},
		},
		"Nobody": {
			reason:  "a route without parentRefs or status is not served",
			message: "HTTPRoute/ledger-http: has no parentRefs, and nobody has reported on it",
		},
	}
	for name, tc := range cases {
		t.Run(name, func(t *testing.T) {
			route := withGeneration(simpleRoute("HTTPRoute", "ledger-http", "ledger"), 2)
			route.Object["spec"].(map[string]any)["parentRefs"] = tc.parents
			route.Object["status"] = map[string]any{"parents": tc.reports}
			got := dialect{kind: "HTTPRoute", parents: parents{live: newCluster(t), silence: newSilence()}}.Status(t.Context(), route, false)
			if got.Accepted != (tc.message == "") || got.Message != tc.message {
				t.Errorf("%s: accepted %t, message %q, want %q", tc.reason, got.Accepted, got.Message, tc.message)
			}
		})
	}
}

// TestSilence checks that the wait for a status times out only if no controller has ever reported, and
// restarts when the route changes.
func TestSilence(t *testing.T) {
	now := time.Date(2026, 1, 1, 0, 0, 0, 0, time.UTC)
	quiet := newSilence()
	quiet.now = func() time.Time { return now }
	route := withGeneration(simpleRoute("HTTPRoute", "ledger-http", "ledger"), 2)
	route.SetUID("route")
	behind := route.Object["status"]
	processed := func() bool {
		status := dialect{kind: "HTTPRoute", parents: parents{live: newCluster(t, edgeOf("example.com/gateway")...), silence: quiet}}.Status(t.Context(), route, true)
		if status.Accepted {
			t.Error("a route without a report on this generation is never accepted")
		}
		return status.Processed
	}
	delete(route.Object, "status")
	if processed() {
		t.Error("the first check ends the wait")
	}
	if now = now.Add(statusTimeout - time.Second); processed() {
		t.Error("the wait is too short")
	}
	if now = now.Add(time.Second); !processed() {
		t.Error("the wait does not end")
	}
	if withGeneration(route, 3); processed() {
		t.Error("a change of the route does not begin a new wait")
	}
	now = now.Add(time.Hour)
	if route.Object["status"] = behind; processed() {
		t.Error("a controller that has reported before is not waited for")
	}
}
