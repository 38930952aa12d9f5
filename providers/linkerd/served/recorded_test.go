package served

import (
	"context"
	"net"
	"os"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/google/go-cmp/cmp"
	pb "github.com/linkerd/linkerd2-proxy-api/go/destination"
	"github.com/linkerd/linkerd2-proxy-api/go/outbound"
	"google.golang.org/grpc"
	"google.golang.org/protobuf/encoding/protojson"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"sigs.k8s.io/controller-runtime/pkg/client/fake"
	"sigs.k8s.io/yaml"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/providers"
	"github.com/weir-dev/weir/providers/gatewayapi"
	"github.com/weir-dev/weir/providers/linkerd"
	"github.com/weir-dev/weir/providers/split"
)

func check(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func recorded(t *testing.T, name string) []byte {
	t.Helper()
	text, err := os.ReadFile("testdata/" + name + ".json")
	check(t, err)
	return text
}

// replay is a policy controller with one answer.
type replay struct {
	outbound.UnimplementedOutboundPoliciesServer
	policy outbound.OutboundPolicy
}

func (r *replay) Get(context.Context, *outbound.TrafficSpec) (*outbound.OutboundPolicy, error) {
	return &r.policy, nil
}

func TestRecordedPolicies(t *testing.T) {
	type state struct{ accepted, processed, rejected bool }
	confirmed, rejected := state{true, true, false}, state{false, true, true}
	for name, tc := range map[string]struct {
		file, kind string
		// rules has the weights of the route. refusal, if set, is the reason of Accepted: False.
		rules, refusal string
		want           state
		message        string
	}{
		"HTTP":         {"http-25", "HTTPRoute", "web=75 web-canary=25", "", confirmed, ""},
		"GRPC":         {"grpc-25", "GRPCRoute", "web=75 web-canary=25", "", confirmed, ""},
		"OtherWeights": {"http-25", "HTTPRoute", "web=100 web-canary=0", "", state{}, "other weights"},
		"OtherKind":    {"grpc-25", "HTTPRoute", "web=75 web-canary=25", "", rejected, "no GRPCRoute takes precedence"},
		"Sessions":     {"sessions", "HTTPRoute", "web=50 web-canary=50; web=50 web-canary=50; web-canary=1; web=1; web=6667 web-canary=3333", "", confirmed, ""},
		"NoBackend":    {"missing-backend", "HTTPRoute", "web=50 web-canary=50; old=1", "", rejected, "spec.rules[1]: Service not found old"},
		"Starting":     {"while-starting", "HTTPRoute", "web=75 web-canary=25", "NoMatchingParent", state{processed: true}, "NoMatchingParent"},
		"Refused":      {"while-starting", "HTTPRoute", "web=75 web-canary=25", "RouteReasonConflicted", rejected, "RouteReasonConflicted"},
	} {
		t.Run(name, func(t *testing.T) {
			seen := observeReplay(t, recordedPolicy(t, tc.file), tc.kind, tc.rules, tc.refusal, nil)
			if got := (state{seen.Accepted, seen.Processed, seen.Rejected}); got != tc.want || seen.Unconfirmed != "" || !strings.Contains(seen.Message, tc.message) {
				t.Errorf("got %+v, want %+v and the message %q", seen, tc.want, tc.message)
			}
		})
	}
}

func recordedPolicy(t *testing.T, name string) *replay {
	t.Helper()
	controller := &replay{}
	check(t, protojson.Unmarshal(recorded(t, "policy-"+name), &controller.policy))
	return controller
}

// observeReplay observes the route web, for which controller answers.
func observeReplay(t *testing.T, controller *replay, kind, weights, refusal string, pairs []providers.Pair) providers.Observation {
	t.Helper()
	server := grpc.NewServer()
	outbound.RegisterOutboundPoliciesServer(server, controller)
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	check(t, err)
	go func() { _ = server.Serve(listener) }()
	t.Cleanup(server.Stop)
	policies := NewPolicyClient(Options{Address: listener.Addr().String()})
	go func() { _ = policies.Start(t.Context()) }()

	status := strings.Join(strings.Fields(string(recorded(t, "route-status"))), " ")
	if refusal != "" {
		status = strings.Replace(status, `"reason": "Accepted", "status": "True"`, `"reason": "`+refusal+`", "status": "False"`, 1)
	}
	rules := strings.NewReplacer("; ", "}]}, {backendRefs: [{name: ", " ", "}, {name: ", "=", ", port: 80, weight: ").Replace(weights)
	route := &unstructured.Unstructured{}
	check(t, yaml.Unmarshal([]byte(`
apiVersion: gateway.networking.k8s.io/v1
kind: `+kind+`
metadata: {name: web, namespace: shop}
spec:
  parentRefs: [{group: "", kind: Service, name: web, port: 80}]
  rules: [{backendRefs: [{name: `+rules+`}]}]
status: `+status), route))
	c := fake.NewClientBuilder().WithObjects(route).Build()
	router := split.New(c, c, gatewayapi.Part(c), linkerd.Part(c, nil), linkerd.PolicyPart(c, policies, "cluster.local"))
	seen, err := router.Observe(t.Context(), providers.Target{Namespace: "shop", Owner: "web", Pairs: pairs, Routes: []v1alpha1.RouteReference{{Kind: kind, Name: "web"}}}, true)
	check(t, err)
	return seen
}

func TestShadowedRoute(t *testing.T) {
	const weights = "web=75 web-canary=25"
	pairs := []providers.Pair{{Stable: "web", Canary: "web-canary"}}
	for name, tc := range map[string]struct {
		// other is another route, which the answer has at index.
		other      string
		index      int
		pairs      []providers.Pair
		isRejected bool
	}{
		"Older":     {`{"rules": [{"matches": [{"path": {"prefix": "/a"}}, {"path": {"prefix": "/"}}]}]}`, 0, pairs, true},
		"Newer":     {`{"rules": [{"matches": [{"path": {"prefix": "/"}}]}]}`, 1, pairs, false},
		"OtherPath": {`{"rules": [{"matches": [{"path": {"prefix": "/a"}}]}]}`, 0, pairs, false},
		"OtherHost": {`{"hosts": [{"exact": "a"}], "rules": [{"matches": [{"path": {"prefix": "/"}}]}]}`, 0, pairs, false},
		"NoCanary":  {`{"rules": [{"matches": [{"path": {"prefix": "/"}}]}]}`, 0, []providers.Pair{{Stable: "web", Canary: "idle"}}, false},
	} {
		t.Run(name, func(t *testing.T) {
			controller, other := recordedPolicy(t, "http-25"), &outbound.HttpRoute{}
			check(t, protojson.Unmarshal([]byte(tc.other), other))
			other.Metadata = resource("policy.linkerd.io", "HTTPRoute", "web")
			served := controller.policy.GetProtocol().GetDetect().GetHttp1()
			served.Routes = slices.Insert(served.Routes, tc.index, other)
			seen := observeReplay(t, controller, "HTTPRoute", weights, "", tc.pairs)
			if seen.Rejected != tc.isRejected || seen.Accepted == tc.isRejected || strings.Contains(seen.Message, "HTTPRoute.policy.linkerd.io shop/web") != tc.isRejected {
				t.Errorf("got %+v, want rejected: %t", seen, tc.isRejected)
			}
		})
	}
	t.Run("GRPC", func(t *testing.T) {
		controller := recordedPolicy(t, "grpc-25")
		served := controller.policy.GetProtocol().GetGrpc()
		older := &outbound.GrpcRoute{Metadata: resource("gateway.networking.k8s.io", "GRPCRoute", "old"), Rules: []*outbound.GrpcRoute_Rule{{}}}
		served.Routes = slices.Insert(served.Routes, 0, older)
		if seen := observeReplay(t, controller, "GRPCRoute", weights, "", pairs); !seen.Rejected {
			t.Errorf("got %+v, want a rejection", seen)
		}
	})
	t.Run("OwnRoute", func(t *testing.T) {
		controller := recordedPolicy(t, "grpc-25")
		route := controller.policy.GetProtocol().GetGrpc().GetRoutes()[0]
		route.Rules = append(route.Rules, route.Rules[0])
		if seen := observeReplay(t, controller, "GRPCRoute", weights+"; "+weights, "", pairs); !seen.Accepted {
			t.Errorf("got %+v, want it accepted", seen)
		}
	})
}

func TestRecordedProfile(t *testing.T) {
	profile, n := &pb.DestinationProfile{}, &network{}
	check(t, protojson.Unmarshal(recorded(t, "profile"), profile))
	n.start(t, func(_ *pb.GetDestination, s pb.Destination_GetProfileServer) error { return s.Send(profile) })
	got, err := newClient(t, n).Weights(t.Context(), "web.rp.svc.cluster.local:8080")
	check(t, err)
	if diff := cmp.Diff(map[string]uint32{"web.rp.svc.cluster.local": 500, "web-canary.rp.svc.cluster.local": 500}, got); diff != "" {
		t.Errorf("weights (-want +got):\n%s", diff)
	}
}

// TestDroppedPackets checks that only a timeout points to the NetworkPolicy.
func TestDroppedPackets(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		for _, drops := range []bool{true, false} {
			c := newClient(t, &network{})
			if drops {
				c.options.Dial = func(ctx context.Context, _ string) (net.Conn, error) {
					<-ctx.Done()
					return nil, os.ErrDeadlineExceeded
				}
			}
			for _, patience := range []time.Duration{time.Second, time.Minute} {
				ctx, cancel := context.WithTimeout(t.Context(), patience)
				_, err := c.Weights(ctx, authority)
				cancel()
				if err == nil || strings.Contains(err.Error(), "NetworkPolicy") != drops {
					t.Errorf("drops %t, within %s: got %v", drops, patience, err)
				}
			}
		}
	})
}
