package gatewayapi

import (
	"strings"
	"testing"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
)

// servedBy returns a route with one backend and a status from controller.
func servedBy(controller string, weight int64) *unstructured.Unstructured {
	route := simpleRoute("HTTPRoute", "ledger-http", "ledger")
	dialect{}.Rules(route)[0].Backends[0].Raw["weight"] = weight
	route.Object["status"].(map[string]any)["parents"].([]any)[0].(map[string]any)["controllerName"] = controller
	return route
}

// checkRaise checks that Observe and Raise both fail with refusal at share, or succeed if refusal is empty.
func checkRaise(t *testing.T, share int32, refusal string, objects ...*unstructured.Unstructured) {
	t.Helper()
	target := ledger()
	target.Routes, target.PlannedWeights = target.Routes[:1], []int32{share}
	p := newSplitter(newCluster(t, objects...))
	_, beforehand := p.Observe(t.Context(), target, true)
	for _, err := range []error{beforehand, p.Raise(t.Context(), target, share, 1, nil)} {
		if (err == nil) != (refusal == "") || err != nil && !strings.Contains(err.Error(), refusal) {
			t.Errorf("got %v, want %q", err, refusal)
		}
	}
}

// TestAWSWeights checks that weights above 999 are refused on AWS, where they would stall the whole Gateway.
func TestAWSWeights(t *testing.T) {
	const aws = "gateway.k8s.aws/alb"
	checkRaise(t, 10, "", servedBy(aws, 1))
	checkRaise(t, 500, "", servedBy(aws, 100))
	checkRaise(t, 50, "would be 9950 at 0.5%", servedBy(aws, 100))
	checkRaise(t, 25, "would be 9975 at 0.25%", servedBy(aws, 1))
	checkRaise(t, 50, "", servedBy("example.com/gateway", 100))
}

// TestCloudPolicies checks that the canary Service needs its own copy of each per-Service cloud policy.
func TestCloudPolicies(t *testing.T) {
	for kind, tc := range map[string]struct{ controller, version, field string }{
		"HealthCheckPolicy":        {"networking.gke.io/gateway", "networking.gke.io/v1", "targetRef"},
		"GCPBackendPolicy":         {"networking.gke.io/gateway", "networking.gke.io/v1", "targetRef"},
		"TargetGroupConfiguration": {"gateway.k8s.aws/alb", "gateway.k8s.aws/v1", "targetReference"},
	} {
		t.Run(kind, func(t *testing.T) {
			policy := func(targetKind, name string) *unstructured.Unstructured {
				return &unstructured.Unstructured{Object: map[string]any{
					"apiVersion": tc.version, "kind": kind, "metadata": map[string]any{"namespace": "shop", "name": name},
					"spec": map[string]any{tc.field: map[string]any{"group": "", "kind": targetKind, "name": name}},
				}}
			}
			checkRaise(t, 500, kind+"/ledger: spec."+tc.field, servedBy(tc.controller, 1), policy("Service", "ledger"))
			checkRaise(t, 500, "", servedBy(tc.controller, 1), policy("Service", "ledger"), policy("Service", "ledger-canary"))
			checkRaise(t, 500, "", servedBy(tc.controller, 1), policy("Gateway", "ledger"))
			checkRaise(t, 500, "", servedBy("example.com/gateway", 1), policy("Service", "ledger"))
		})
	}
}

// TestLoadBalancers checks which controllers count as clouds, and which of them confirm weights.
func TestLoadBalancers(t *testing.T) {
	for controller, want := range map[string]struct {
		name     string
		confirms bool
	}{
		"gateway.k8s.aws/alb": {"AWS ALB", false},
		"application-networking.k8s.aws/gateway-api-controller": {"AWS VPC Lattice", false},
		"networking.gke.io/gateway":                             {"GKE Gateway", true},
		"alb.networking.azure.io/alb-controller":                {"Azure Application Gateway for Containers", true},
		"example.com/gateway":                                   {"", true},
	} {
		seen, err := newSplitter(newCluster(t, servedBy(controller, 1))).Observe(t.Context(), planning(), false)
		if err != nil || !seen.Accepted || seen.LoadBalancer != want.name || (seen.Unconfirmed == "") != want.confirms {
			t.Errorf("%s: got %+v, %v, want %+v", controller, seen, err, want)
		}
	}
}

// TestPendingUpdate checks that neither a step nor a rollback relies on a load balancer that lacks the route.
func TestPendingUpdate(t *testing.T) {
	for _, tc := range []struct {
		controller, kind, status string
		generation               int64
		want                     bool
	}{
		{gkeController, "Reconciled", "True", 2, true},
		{gkeController, "Reconciled", "True", 1, false},
		{gkeController, "Reconciled", "False", 2, false},
		{azureController, "Programmed", "Unknown", 2, false},
		{"example.com/gateway", "Reconciled", "False", 2, false},
		{"example.com/gateway", "Programmed", "Unknown", 2, true},
	} {
		route, entry := withGeneration(servedBy(tc.controller, 1), 2), parentStatus("edge", 2, "True", "True")
		entry["controllerName"] = tc.controller
		entry["conditions"] = append(entry["conditions"].([]any), map[string]any{"type": tc.kind, "status": tc.status, "observedGeneration": tc.generation})
		route.Object["status"] = map[string]any{"parents": []any{entry}}
		seen, err := newSplitter(newCluster(t, route)).Observe(t.Context(), planning(), false)
		if err != nil || seen.Accepted != tc.want || seen.Processed != tc.want || seen.Rejected {
			t.Errorf("%+v: got %+v, %v", tc, seen, err)
		}
	}
}

// TestNodePorts checks that only AWS load balancers need node ports.
func TestNodePorts(t *testing.T) {
	target := ledger()
	target.Routes = target.Routes[:1]
	for controller, want := range map[string]bool{"gateway.k8s.aws/alb": true, "example.com/gateway": false} {
		seen, err := newSplitter(newCluster(t, servedBy(controller, 1))).Observe(t.Context(), target, true)
		if err != nil || seen.NodePorts != want {
			t.Errorf("%s: NodePorts is %t, error %v", controller, seen.NodePorts, err)
		}
	}
}
