package served

import (
	"context"
	"net"
	"os"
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
			controller, server := &replay{}, grpc.NewServer()
			check(t, protojson.Unmarshal(recorded(t, "policy-"+tc.file), &controller.policy))
			outbound.RegisterOutboundPoliciesServer(server, controller)
			listener, err := net.Listen("tcp", "127.0.0.1:0")
			check(t, err)
			go func() { _ = server.Serve(listener) }()
			t.Cleanup(server.Stop)
			policies := NewPolicyClient(Options{Address: listener.Addr().String()})
			go func() { _ = policies.Start(t.Context()) }()

			status := strings.Join(strings.Fields(string(recorded(t, "route-status"))), " ")
			if tc.refusal != "" {
				status = strings.Replace(status, `"reason": "Accepted", "status": "True"`, `"reason": "`+tc.refusal+`", "status": "False"`, 1)
			}
			rules := strings.NewReplacer("; ", "}]}, {backendRefs: [{name: ", " ", "}, {name: ", "=", ", port: 80, weight: ").Replace(tc.rules)
			route := &unstructured.Unstructured{}
			check(t, yaml.Unmarshal([]byte(`
apiVersion: gateway.networking.k8s.io/v1
kind: `+tc.kind+`
metadata: {name: web, namespace: shop}
spec:
  parentRefs: [{group: "", kind: Service, name: web, port: 80}]
  rules: [{backendRefs: [{name: `+rules+`}]}]
status: `+status), route))
			c := fake.NewClientBuilder().WithObjects(route).Build()
			router := split.New(c, c, gatewayapi.Part(c), linkerd.Part(c, nil), linkerd.PolicyPart(c, policies, "cluster.local"))
			seen, err := router.Observe(t.Context(), providers.Target{Namespace: "shop", Owner: "web", Routes: []v1alpha1.RouteReference{{Kind: tc.kind, Name: "web"}}}, true)
			check(t, err)
			if got := (state{seen.Accepted, seen.Processed, seen.Rejected}); got != tc.want || seen.Unconfirmed != "" || !strings.Contains(seen.Message, tc.message) {
				t.Errorf("got %+v, want %+v and the message %q", seen, tc.want, tc.message)
			}
		})
	}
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
