package release

import (
	"fmt"
	"testing"
	"time"

	"k8s.io/utils/ptr"
	"sigs.k8s.io/controller-runtime/pkg/client"
	gatewayv1 "sigs.k8s.io/gateway-api/apis/v1"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/e2e/framework"
	"github.com/weir-dev/weir/e2e/sandbox/load"
)

// secondRoute returns an HTTPRoute to the shop's Service for another host. The Rollout names one of its
// two rules.
func secondRoute(f *framework.Fixture) *gatewayv1.HTTPRoute {
	return &gatewayv1.HTTPRoute{
		ObjectMeta: f.Meta("partners"),
		Spec: gatewayv1.HTTPRouteSpec{
			CommonRouteSpec: parents(),
			Hostnames:       []gatewayv1.Hostname{gatewayv1.Hostname("partners." + f.Host())},
			Rules: []gatewayv1.HTTPRouteRule{
				{
					Name:        ptr.To[gatewayv1.SectionName]("status"),
					Matches:     []gatewayv1.HTTPRouteMatch{{Path: &gatewayv1.HTTPPathMatch{Value: ptr.To("/healthz")}}},
					BackendRefs: []gatewayv1.HTTPBackendRef{{BackendRef: backend()}},
				},
				{
					Name:        ptr.To[gatewayv1.SectionName]("shop"),
					BackendRefs: []gatewayv1.HTTPBackendRef{{BackendRef: backend()}},
				},
			},
		},
	}
}

// grpcRoute returns a GRPCRoute to the shop's Service.
func grpcRoute(f *framework.Fixture) *gatewayv1.GRPCRoute {
	return &gatewayv1.GRPCRoute{
		ObjectMeta: f.Meta("grpc"),
		Spec: gatewayv1.GRPCRouteSpec{
			CommonRouteSpec: parents(),
			Hostnames:       []gatewayv1.Hostname{gatewayv1.Hostname("grpc." + f.Host())},
			Rules: []gatewayv1.GRPCRouteRule{{
				BackendRefs: []gatewayv1.GRPCBackendRef{{BackendRef: backend()}},
			}},
		},
	}
}

func parents() gatewayv1.CommonRouteSpec {
	return gatewayv1.CommonRouteSpec{
		ParentRefs: []gatewayv1.ParentReference{{Namespace: ptr.To(gatewayv1.Namespace("default")), Name: "sandbox"}},
	}
}

func backend() gatewayv1.BackendRef {
	return gatewayv1.BackendRef{BackendObjectReference: gatewayv1.BackendObjectReference{Name: framework.Name, Port: ptr.To[gatewayv1.PortNumber](80)}}
}

// TestSeveralRoutes checks that a release shifts two HTTPRoutes and a GRPCRoute together, and that an
// abort restores all three.
func TestSeveralRoutes(t *testing.T) {
	t.Parallel()
	f := openWithoutRollout(t, "routes", framework.ShopOptions{})
	routes := []client.Object{secondRoute(f), grpcRoute(f)}
	for _, route := range routes {
		f.Create(route)
	}
	written := rulesOf(f, routes)
	f.Manage(v1alpha1.RolloutSpec{
		Traffic: &v1alpha1.Traffic{RouteRefs: []v1alpha1.RouteReference{
			{Kind: "HTTPRoute", Name: framework.Name},
			{Kind: "HTTPRoute", Name: "partners", RuleNames: []string{"shop"}},
			{Kind: "GRPCRoute", Name: "grpc"},
		}},
		Steps: append(framework.HeldSteps(20, 60), framework.Hold(100, "1s")),
	})
	f.LoadHost("partners", "partners."+f.Host(), load.HTTP, framework.GatewayRate)
	f.LoadHost("grpc", "grpc."+f.Host(), load.GRPC, framework.GatewayRate)
	loads := []string{framework.ViaGateway, "partners", "grpc"}

	f.Push("v2", nil)
	for i, weight := range []float64{0.2, 0.6} {
		from, to := f.During(int32(i), 4*time.Second)
		for _, name := range loads {
			f.ShareIs(name, "v2", weight, from, to)
		}
		if out := backendsOf(f, "partners", "status"); out != framework.Name {
			framework.Unsafe(t, "the rule that the Rollout does not name has the backends %q, not %q alone", out, framework.Name)
		}
		f.EndStep(i)
	}
	f.Await("the promotion", framework.Promoted(1))
	f.AtRest()

	f.HoldStep(0)
	f.Push("v3", nil)
	f.Await("v3 at its first step", framework.ReleaseAtStep(2, 0))
	for _, name := range loads {
		f.AwaitAnswer(name, "v3", time.Time{})
	}
	f.Abort()
	f.TrafficRestored()
	if now := rulesOf(f, routes); now != written {
		t.Errorf("the routes are not as they were written:\n%s\nbut\n%s", written, now)
	}
	f.NoneFailed()
}

// backendsOf returns the backend names of an HTTPRoute rule.
func backendsOf(f *framework.Fixture, route, rule string) string {
	f.T.Helper()
	out := f.MustKubectl(framework.Admin, "", "get", "httproute", route,
		"-o", fmt.Sprintf("jsonpath={.spec.rules[?(@.name==%q)].backendRefs[*].name}", rule))
	return out
}

// rulesOf returns the routes' rules and Weir's metadata on them, as text.
func rulesOf(f *framework.Fixture, routes []client.Object) string {
	f.T.Helper()
	var all string
	for _, route := range routes {
		kind := "httproute"
		if _, ok := route.(*gatewayv1.GRPCRoute); ok {
			kind = "grpcroute"
		}
		out := f.MustKubectl(framework.Admin, "", "get", kind, route.GetName(),
			"-o", `jsonpath={.metadata.labels}{.metadata.annotations}{.spec.rules}`)
		all += route.GetName() + " " + out + "\n"
	}
	return all
}
