package gatewayapi

import (
	"testing"

	"github.com/google/go-cmp/cmp"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
)

// edgeOf returns the Gateway "edge" and, unless controller is empty, its GatewayClass.
func edgeOf(controller string) []*unstructured.Unstructured {
	edge := object("Gateway")
	edge.SetNamespace("shop")
	edge.SetName("edge")
	edge.Object["spec"] = map[string]any{"gatewayClassName": "public"}
	if controller == "" {
		return []*unstructured.Unstructured{edge}
	}
	class := object("GatewayClass")
	class.SetName("public")
	class.Object["spec"] = map[string]any{"controllerName": controller}
	return []*unstructured.Unstructured{edge, class}
}

// TestControllers checks whose status counts if several controllers disagree about one parent.
func TestControllers(t *testing.T) {
	const remedy = " (others answer for it, too: if this controller is gone, take its entry out of status.parents)"
	target := ledger()
	target.Routes = target.Routes[:1]
	by := func(controller string, status map[string]any) map[string]any {
		status["controllerName"] = controller
		return status
	}
	mesh := func(controller string, generation int64) map[string]any {
		status := by(controller, parentStatus("ledger", generation, "True", "True"))
		status["parentRef"] = map[string]any{"group": "", "kind": "Service", "name": "ledger"}
		return status
	}
	former, present := "example.com/former", "example.com/present"
	cases := map[string]struct {
		reason  string
		service bool // The parent is a Service of a mesh.
		class   string
		reports []any
		// message is empty where the route is accepted.
		message   string
		processed bool
	}{
		"Former": {
			reason:    "status left by a Gateway's former controller is ignored",
			class:     present,
			reports:   []any{by(former, parentStatus("edge", 1, "True", "True")), by(present, parentStatus("edge", 2, "True", "True"))},
			processed: true,
		},
		"FormerRefuses": {
			reason:    "a former controller's rejection is ignored",
			class:     present,
			reports:   []any{by(former, parentStatus("edge", 2, "False", "True")), by(present, parentStatus("edge", 2, "True", "True"))},
			processed: true,
		},
		"PresentIsSlow": {
			reason:  "the responsible controller is behind, whatever others report",
			class:   present,
			reports: []any{by(former, parentStatus("edge", 2, "True", "True")), by(present, parentStatus("edge", 1, "True", "True"))},
			message: "HTTPRoute/ledger-http: Gateway/edge: has reported on generation 1, not yet on 2",
		},
		"PresentIsSilent": {
			reason:  "other controllers cannot answer for the responsible one",
			class:   "example.com/next",
			reports: []any{by(former, parentStatus("edge", 1, "True", "True")), by(present, parentStatus("edge", 2, "True", "True"))},
			message: "HTTPRoute/ledger-http: Gateway/edge: has not reported on the route yet",
		},
		"NoClass": {
			reason:  "without a readable GatewayClass, any controller that is behind is reported",
			reports: []any{by(former, parentStatus("edge", 1, "True", "True")), by(present, parentStatus("edge", 2, "True", "True"))},
			message: "HTTPRoute/ledger-http: Gateway/edge: example.com/former: has reported on generation 1, not yet on 2" + remedy,
		},
		"Meshes": {
			reason:  "a Service may have two meshes, one of which is slow",
			service: true, class: present,
			reports: []any{mesh(former, 1), mesh(present, 2)},
			message: "HTTPRoute/ledger-http: Service/ledger: example.com/former: has reported on generation 1, not yet on 2" + remedy,
		},
		"One": {
			reason:  "a single controller needs no lookup",
			class:   present,
			reports: []any{by(former, parentStatus("edge", 1, "True", "True"))},
			message: "HTTPRoute/ledger-http: Gateway/edge: has reported on generation 1, not yet on 2",
		},
	}
	for name, tc := range cases {
		t.Run(name, func(t *testing.T) {
			route := withGeneration(simpleRoute("HTTPRoute", "ledger-http", "ledger"), 2)
			route.Object["status"] = map[string]any{"parents": tc.reports}
			if tc.service {
				route.Object["spec"].(map[string]any)["parentRefs"] = []any{map[string]any{"group": "", "kind": "Service", "name": "ledger"}}
			}
			c := newCluster(t, append(edgeOf(tc.class), route)...)
			for _, live := range []bool{false, true} {
				seen, err := newSplitter(c).Observe(t.Context(), target, live)
				if err != nil {
					t.Fatal(err)
				}
				if diff := cmp.Diff(tc.message, seen.Message); diff != "" || seen.Accepted != (tc.message == "") || seen.Processed != tc.processed {
					t.Errorf("%s: live %t: accepted %t, processed %t, message (-want +got):\n%s", tc.reason, live, seen.Accepted, seen.Processed, diff)
				}
			}
		})
	}
}

// TestCarriers checks that Carriers lists the controllers of the route's current parents.
func TestCarriers(t *testing.T) {
	report := func(parent, controller string) any {
		status := parentStatus(parent, 1, "True", "True")
		status["controllerName"] = controller
		return status
	}
	cases := map[string]struct {
		reason  string
		reports []any
		class   string
		want    []string
	}{
		"Former": {
			reason:  "a former controller's entry is ignored, even for the current generation",
			reports: []any{report("edge", "a"), report("edge", "b"), report("inner", "b")}, class: "b", want: []string{"b"},
		},
		"None":       {reason: "no controller has accepted the route"},
		"Part":       {reason: "the controllers are unknown until every parent has reported", reports: []any{report("edge", "b")}},
		"All":        {reason: "each controller is listed once", reports: []any{report("edge", "b"), report("inner", "a"), report("inner", "b")}, want: []string{"a", "b"}},
		"Unexpected": {reason: "entries for removed parents are ignored", reports: []any{report("edge", "b"), report("inner", "b"), report("former", "a")}, want: []string{"b"}},
	}
	for name, tc := range cases {
		t.Run(name, func(t *testing.T) {
			route := simpleRoute("HTTPRoute", "ledger-http", "ledger")
			route.Object["spec"].(map[string]any)["parentRefs"] = []any{map[string]any{"name": "edge"}, map[string]any{"name": "inner"}}
			route.Object["status"] = map[string]any{"parents": tc.reports}
			status := dialect{kind: "HTTPRoute", parents: parents{live: newCluster(t, edgeOf(tc.class)...), silence: newSilence()}}.Status(t.Context(), route, false)
			if diff := cmp.Diff(tc.want, status.Carriers); diff != "" {
				t.Errorf("%s (-want +got):\n%s", tc.reason, diff)
			}
		})
	}
}
