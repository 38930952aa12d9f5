package served

import (
	"context"
	"net"
	"strings"
	"sync"
	"testing"

	"github.com/linkerd/linkerd2-proxy-api/go/grpc_route"
	"github.com/linkerd/linkerd2-proxy-api/go/http_route"
	"github.com/linkerd/linkerd2-proxy-api/go/meta"
	"github.com/linkerd/linkerd2-proxy-api/go/outbound"
	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"sigs.k8s.io/controller-runtime/pkg/client/fake"
	"sigs.k8s.io/yaml"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/providers"
	"github.com/weir-dev/weir/providers/gatewayapi"
	"github.com/weir-dev/weir/providers/linkerd"
	"github.com/weir-dev/weir/providers/split"
)

// policyController answers like Linkerd's for the Service web, whose port 6379 is opaque.
type policyController struct {
	outbound.UnimplementedOutboundPoliciesServer
	mu       sync.Mutex
	protocol *outbound.ProxyProtocol
}

func (c *policyController) serve(protocol *outbound.ProxyProtocol) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.protocol = protocol
}

func (c *policyController) Get(_ context.Context, spec *outbound.TrafficSpec) (*outbound.OutboundPolicy, error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if namespace, pod, _ := strings.Cut(spec.GetSourceWorkload(), ":"); namespace == "" || pod == "" {
		return nil, status.Error(codes.InvalidArgument, "invalid workload")
	}
	switch spec.GetAuthority() {
	case authority + ":8080":
		return &outbound.OutboundPolicy{Protocol: c.protocol}, nil
	case authority + ":6379":
		return &outbound.OutboundPolicy{Protocol: opaque()}, nil
	default:
		return nil, status.Error(codes.NotFound, "no such policy")
	}
}

func resource(group, kind, name string) *meta.Metadata {
	return &meta.Metadata{Kind: &meta.Metadata_Resource{Resource: &meta.Resource{Group: group, Kind: kind, Namespace: "shop", Name: name}}}
}

func opaque() *outbound.ProxyProtocol {
	return &outbound.ProxyProtocol{Kind: &outbound.ProxyProtocol_Opaque_{Opaque: &outbound.ProxyProtocol_Opaque{}}}
}

// backend is a Service in a rule. A missing Service keeps its weight, and its requests fail.
type backend struct {
	name    string
	weight  uint32
	missing bool
}

// httpRoutes returns an unrelated route followed by the route "web", whose second rule has no backendRefs.
func httpRoutes(backends []backend) []*outbound.HttpRoute {
	random := &outbound.HttpRoute_Distribution_RandomAvailable{}
	for _, b := range backends {
		to := &outbound.HttpRoute_RouteBackend{Backend: &outbound.Backend{Metadata: resource("core", "Service", b.name)}}
		if b.missing {
			to.Filters = []*outbound.HttpRoute_Filter{{Kind: &outbound.HttpRoute_Filter_FailureInjector{
				FailureInjector: &http_route.HttpFailureInjector{Status: 500, Message: "Service not found " + b.name},
			}}}
		}
		random.Backends = append(random.Backends, &outbound.HttpRoute_WeightedRouteBackend{Backend: to, Weight: b.weight})
	}
	first := &outbound.HttpRoute_Distribution_FirstAvailable{
		Backends: []*outbound.HttpRoute_RouteBackend{{Backend: &outbound.Backend{Metadata: resource("core", "Service", "web")}}},
	}
	rules := []*outbound.HttpRoute_Rule{
		{Backends: &outbound.HttpRoute_Distribution{Kind: &outbound.HttpRoute_Distribution_RandomAvailable_{RandomAvailable: random}}},
		{Backends: &outbound.HttpRoute_Distribution{Kind: &outbound.HttpRoute_Distribution_FirstAvailable_{FirstAvailable: first}}},
	}
	admin := []*http_route.HttpRouteMatch{{Path: &http_route.PathMatch{Kind: &http_route.PathMatch_Prefix{Prefix: "/admin"}}}}
	return []*outbound.HttpRoute{
		{Metadata: resource("policy.linkerd.io", "HTTPRoute", "web"), Rules: []*outbound.HttpRoute_Rule{{Matches: admin, Backends: rules[1].GetBackends()}}},
		{Metadata: resource("gateway.networking.k8s.io", "HTTPRoute", "web"), Rules: rules},
	}
}

func detected(backends ...backend) *outbound.ProxyProtocol {
	return &outbound.ProxyProtocol{Kind: &outbound.ProxyProtocol_Detect_{Detect: &outbound.ProxyProtocol_Detect{
		Http1: &outbound.ProxyProtocol_Http1{Routes: httpRoutes(backends)}, Http2: &outbound.ProxyProtocol_Http2{Routes: httpRoutes(backends)},
	}}}
}

func http1(backends ...backend) *outbound.ProxyProtocol {
	return &outbound.ProxyProtocol{Kind: &outbound.ProxyProtocol_Http1_{Http1: &outbound.ProxyProtocol_Http1{Routes: httpRoutes(backends)}}}
}

func http2(backends ...backend) *outbound.ProxyProtocol {
	return &outbound.ProxyProtocol{Kind: &outbound.ProxyProtocol_Http2_{Http2: &outbound.ProxyProtocol_Http2{Routes: httpRoutes(backends)}}}
}

func grpcOnly(backends ...backend) *outbound.ProxyProtocol {
	random := &outbound.GrpcRoute_Distribution_RandomAvailable{}
	for _, b := range backends {
		to := &outbound.GrpcRoute_RouteBackend{Backend: &outbound.Backend{Metadata: resource("core", "Service", b.name)}}
		if b.missing {
			to.Filters = []*outbound.GrpcRoute_Filter{{Kind: &outbound.GrpcRoute_Filter_FailureInjector{
				FailureInjector: &grpc_route.GrpcFailureInjector{Message: "Service not found " + b.name},
			}}}
		}
		random.Backends = append(random.Backends, &outbound.GrpcRoute_WeightedRouteBackend{Backend: to, Weight: b.weight})
	}
	return &outbound.ProxyProtocol{Kind: &outbound.ProxyProtocol_Grpc_{Grpc: &outbound.ProxyProtocol_Grpc{Routes: []*outbound.GrpcRoute{{
		Metadata: resource("gateway.networking.k8s.io", "GRPCRoute", "web"),
		Rules: []*outbound.GrpcRoute_Rule{
			{Backends: &outbound.GrpcRoute_Distribution{Kind: &outbound.GrpcRoute_Distribution_RandomAvailable_{RandomAvailable: random}}},
			{Backends: &outbound.GrpcRoute_Distribution{Kind: &outbound.GrpcRoute_Distribution_FirstAvailable_{}}},
		},
	}}}}}
}

// meshRoute returns a route with the status that Linkerd writes once, whatever the weights become.
func meshRoute(t *testing.T, kind, port string) *unstructured.Unstructured {
	t.Helper()
	parent := "{group: core, kind: Service, name: web, namespace: shop" + port + "}"
	text, err := yaml.YAMLToJSON([]byte(`
apiVersion: gateway.networking.k8s.io/v1
kind: ` + kind + `
metadata: {name: web, namespace: shop}
spec:
  parentRefs: [` + parent + `]
  rules: [{backendRefs: [{name: web, port: 8080, weight: 1}]}, {}]
status:
  parents:
  - controllerName: linkerd.io/policy-controller
    parentRef: ` + parent + `
    conditions: [{type: Accepted, status: 'True'}, {type: ResolvedRefs, status: 'True'}]
`))
	route := &unstructured.Unstructured{}
	if err == nil {
		err = route.UnmarshalJSON(text)
	}
	if err != nil {
		t.Fatal(err)
	}
	return route
}

// TestPolicies checks that a weight is confirmed only while the policy controller serves it.
func TestPolicies(t *testing.T) {
	for name, tc := range map[string]struct {
		kind, port string
		protocol   func(...backend) *outbound.ProxyProtocol
	}{
		"Detected": {"HTTPRoute", ", port: 8080", detected},
		"AllPorts": {"HTTPRoute", "", detected},
		"HTTP1":    {"HTTPRoute", ", port: 8080", http1},
		"HTTP2":    {"HTTPRoute", ", port: 8080", http2},
		"GRPC":     {"GRPCRoute", ", port: 8080", grpcOnly},
	} {
		t.Run(name, func(t *testing.T) {
			must := func(err error) {
				t.Helper()
				if err != nil {
					t.Fatal(err)
				}
			}
			listener, err := net.Listen("tcp", "127.0.0.1:0")
			must(err)
			controller, server := &policyController{}, grpc.NewServer()
			outbound.RegisterOutboundPoliciesServer(server, controller)
			go func() { _ = server.Serve(listener) }()
			t.Cleanup(server.Stop)
			policies := NewPolicyClient(Options{Address: listener.Addr().String()})
			go func() { _ = policies.Start(t.Context()) }()

			c := fake.NewClientBuilder().WithObjects(meshRoute(t, tc.kind, tc.port), &corev1.Service{
				ObjectMeta: metav1.ObjectMeta{Namespace: "shop", Name: "web"},
				Spec:       corev1.ServiceSpec{Ports: []corev1.ServicePort{{Port: 6379}, {Port: 8080}, {Port: 9090}}},
			}).Build()
			router := split.New(c, c, gatewayapi.Part(c), linkerd.Part(c, nil), linkerd.PolicyPart(c, policies, "cluster.local"))
			target := providers.Target{
				Namespace: "shop", Owner: "web", Routes: []v1alpha1.RouteReference{{Kind: tc.kind, Name: "web"}},
				Pairs: []providers.Pair{{Stable: "web", Canary: "web-canary"}},
			}
			type state struct{ accepted, processed, rejected bool }
			confirmed, pending, rejected := state{true, true, false}, state{}, state{false, true, true}
			expect := func(when string, want state, message string) {
				t.Helper()
				seen, err := router.Observe(t.Context(), target, true)
				must(err)
				got := state{seen.Accepted, seen.Processed, seen.Rejected}
				if got != want || seen.Unannounced == want.accepted || seen.Unconfirmed != "" || !strings.Contains(seen.Message, message) {
					t.Errorf("%s: got %+v, want %+v and the message %q", when, seen, want, message)
				}
			}

			controller.serve(tc.protocol(backend{name: "web", weight: 1}))
			expect("at rest", confirmed, "")
			must(router.Raise(t.Context(), target, 2500, 1, nil))
			expect("before the controller has the weight", pending, "other weights")
			controller.serve(tc.protocol(backend{name: "web", weight: 75}, backend{name: "web-canary", weight: 25}))
			expect("when it has the weight", confirmed, "")
			controller.serve(tc.protocol(backend{name: "web", weight: 75}, backend{name: "web-canary", weight: 25, missing: true}))
			expect("when it lacks the Service", rejected, "Service not found web-canary")
			controller.serve(opaque())
			expect("on an opaque port", rejected, "does not serve it")
			controller.serve(tc.protocol(backend{name: "web", weight: 75}, backend{name: "web-canary", weight: 25}))
			must(router.Restore(t.Context(), target, 2, nil))
			expect("before it has the restored route", pending, "other weights")
			server.Stop()
			expect("when it is down", pending, "cannot confirm")
		})
	}
}
