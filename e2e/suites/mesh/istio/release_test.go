package istio

import (
	"context"
	"testing"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/util/intstr"
	"k8s.io/utils/ptr"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/e2e/framework"
	"github.com/weir-dev/weir/e2e/sandbox/load"
)

// TestVirtualService aborts one release and promotes the next. HTTP requests and gRPC calls on
// long-lived connections follow the weights, and the VirtualService ends as the user wrote it.
func TestVirtualService(t *testing.T) {
	t.Parallel()
	m := open(t, "virtual", virtualService)
	written := m.Live(m.object(virtualService))
	m.call("http")
	m.callGRPC("grpc")
	m.Manage(v1alpha1.RolloutSpec{Traffic: byVirtualService(), Steps: framework.HeldSteps(25, 100)})
	start := map[string]string{"START_DELAY": "2s"} // As with real pods, Envoy has time to learn the canary's Service.
	m.Push("v2", start)
	m.measure(0, "v2", 0.25)
	m.Abort()
	m.RouteRestored(written)

	m.EndStep(0)
	m.Push("v3", start)
	m.measure(1, "v3", 1)
	m.EndStep(1)
	m.Await("the promotion", framework.Promoted(2))
	m.RouteRestored(written)
	m.NoneFailed()
}

// measure checks a version's share of the HTTP and gRPC loads during a step.
func (m *mesh) measure(step int32, version string, weight float64) {
	m.T.Helper()
	m.awaitWeight(m.sidecar, step, weight, 80, 9000)
	from, to := m.During(step, sample)
	m.ShareIs("http", version, weight, from, to)
	m.ShareIs("grpc", version, weight, from, to)
}

// cohort returns matches for a header or a cookie.
func cohort() []v1alpha1.Match {
	return []v1alpha1.Match{
		{Headers: []v1alpha1.ValueMatch{{Name: "X-Cohort", Value: "b"}}},
		{Cookies: []v1alpha1.ValueMatch{{Name: "cohort", Value: "b"}}},
	}
}

// TestExperiment checks that only requests with a matching header or cookie reach the canary and, in the
// next step, get the injected fault.
func TestExperiment(t *testing.T) {
	t.Parallel()
	m := open(t, "experiment", virtualService)
	written := m.Live(m.object(virtualService))
	m.call("others")
	m.call("header", "X-Cohort=b")
	m.call("cookie", "Cookie=session=1; cohort=b; x=y")
	fault := &v1alpha1.Fault{Type: v1alpha1.FaultAbort, Abort: &v1alpha1.FaultAborted{HTTPStatus: 503}, Weight: 30}
	m.Manage(v1alpha1.RolloutSpec{
		Traffic: byVirtualService(),
		Steps: []v1alpha1.Step{
			{Name: "experiment", Replicas: ptr.To(intstr.FromInt(2)), Extras: v1alpha1.Extras{Matches: cohort()}, Gates: &v1alpha1.Gates{Hold: framework.UntilEnded}},
			{Name: "fault", Replicas: ptr.To(intstr.FromInt(2)), Extras: v1alpha1.Extras{Matches: cohort(), Fault: fault}, Gates: &v1alpha1.Gates{Hold: framework.UntilEnded}},
			framework.Hold(100, "1s"),
		},
	})
	m.Push("v2", nil)
	m.awaitWeight(m.sidecar, 0, 1, 80)
	from, to := m.During(0, sample)
	m.ShareIs("others", "v2", 0, from, to)
	m.ShareIs("header", "v2", 1, from, to)
	m.ShareIs("cookie", "v2", 1, from, to)
	m.EndStep(0)
	m.Await("the second step", framework.AtStep(1))
	m.Eventually("Envoy to inject the fault", func(context.Context) error {
		return framework.Expect(m.Log("header").All().Bad().Total() > 0, "no request has failed")
	})
	from, to = m.During(1, sample)
	m.ShareIs("others", "v1", 1, from, to)
	for _, name := range []string{"header", "cookie"} {
		counts := m.Log(name).DueBetween(from, to)
		failed, of := counts.Bad().Total(), counts.Total()
		low, high := load.ShareBounds(0.3, of, framework.Deviations)
		if share := float64(failed) / float64(of); share < low || share > high {
			framework.Unsafe(t, "%s: %d of %d requests met the fault, not %.3f to %.3f of them", name, failed, of, low, high)
		}
		delete(m.Loads, name) // Its failures are intended.
	}
	m.EndStep(1)
	m.Await("the promotion", framework.Promoted(1))
	m.RouteRestored(written)
	m.NoneFailed()
}

// TestShadow checks that mirrored requests detect a bad version before it answers any user.
func TestShadow(t *testing.T) {
	t.Parallel()
	m := open(t, "shadow", virtualService)
	written := m.Live(m.object(virtualService))
	m.call("users")
	m.Manage(v1alpha1.RolloutSpec{
		Traffic: byVirtualService(), Analysis: m.ErrorAnalysis(),
		Steps: []v1alpha1.Step{
			{Name: "shadow", Extras: v1alpha1.Extras{Mirror: &v1alpha1.Mirror{Weight: 50}}, Gates: &v1alpha1.Gates{Analysis: &v1alpha1.AnalysisGate{Require: v1alpha1.RequirePass}}},
			framework.Hold(100, "1s"),
		},
	})
	m.Push("v2", map[string]string{"ERROR_RATE": "0.2"})
	r := m.Await("the rollback", framework.RolledBack(1))
	if r.Status.Release.StepName != "shadow" || r.Status.Analysis.Verdict != v1alpha1.VerdictFail {
		t.Errorf("rolled back at step %q with the verdict %s", r.Status.Release.StepName, r.Status.Analysis.Verdict)
	}
	m.RouteRestored(written)
	m.Push("v3", nil)
	m.Await("the promotion of the fix", framework.Promoted(2))
	m.NeverServed("users", "v2")
	m.NoneFailed()
}

// httpRoute and grpcRoute have the Service as their parent, as in a mesh.
const (
	httpRoute = `
apiVersion: gateway.networking.k8s.io/v1
kind: HTTPRoute
metadata: {name: shop-http}
spec:
  parentRefs: [{group: "", kind: Service, name: shop, port: 80}]
  rules:
  - backendRefs: [{name: shop, port: 80}]
`
	grpcRoute = `
apiVersion: gateway.networking.k8s.io/v1
kind: GRPCRoute
metadata: {name: shop-grpc}
spec:
  parentRefs: [{group: "", kind: Service, name: shop, port: 9000}]
  rules:
  - backendRefs: [{name: shop, port: 9000}]
`
)

func byRoutesOfService() *v1alpha1.Traffic {
	return &v1alpha1.Traffic{RouteRefs: []v1alpha1.RouteReference{{Kind: "HTTPRoute", Name: "shop-http"}, {Kind: "GRPCRoute", Name: "shop-grpc"}}}
}

// TestRoutesOfAService checks that Istio follows the weights of an HTTPRoute and a GRPCRoute whose
// parent is the Service.
func TestRoutesOfAService(t *testing.T) {
	t.Parallel()
	m := open(t, "gamma", httpRoute, grpcRoute)
	written := []*unstructured.Unstructured{m.Live(m.object(httpRoute)), m.Live(m.object(grpcRoute))}
	m.call("http")
	m.callGRPC("grpc")
	m.Manage(v1alpha1.RolloutSpec{
		Traffic: byRoutesOfService(),
		Steps:   framework.HeldSteps(10, 50, 100),
	})
	m.Push("v2", nil)
	for i, weight := range []float64{0.1, 0.5, 1} {
		m.measure(int32(i), "v2", weight)
		m.EndStep(i)
	}
	m.Await("the promotion", framework.Promoted(1))
	for _, route := range written {
		m.RouteRestored(route)
	}
	m.NoneFailed()
}
