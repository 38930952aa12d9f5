// Package policy replays outages of Linkerd's policy controller, with a fake that serves its recorded answers.
package policy

import (
	"context"
	"encoding/json"
	"os"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/linkerd/linkerd2-proxy-api/go/outbound"
	"google.golang.org/grpc"
	"google.golang.org/protobuf/encoding/protojson"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	gatewayv1 "sigs.k8s.io/gateway-api/apis/v1"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/e2e/framework"
	"github.com/weir-dev/weir/e2e/sandbox/control"
)

// address is that of the fake, inside the sandbox. The tests share it, so they run one at a time.
const address = "127.0.0.1:8090"

var environment *framework.Environment

func TestMain(m *testing.M) {
	os.Exit(framework.MainWithWeir(m, &environment, "policy", framework.Options{GoldenSignals: true, ControllerArgs: []string{"--linkerd-policy", address}}))
}

// mesh is a shop with a fake policy controller.
type mesh struct {
	*framework.Fixture
	server *grpc.Server
	fake   controller
}

// controller serves a recorded policy with the route's current weights.
type controller struct {
	outbound.UnimplementedOutboundPoliciesServer
	shop            *framework.Shop
	ready, starting []byte
	isStarting      atomic.Bool
}

func (c *controller) Get(ctx context.Context, _ *outbound.TrafficSpec) (*outbound.OutboundPolicy, error) {
	policy, route := &outbound.OutboundPolicy{}, &gatewayv1.HTTPRoute{}
	if c.isStarting.Load() {
		return policy, protojson.Unmarshal(c.starting, policy)
	}
	if err := protojson.Unmarshal(c.ready, policy); err != nil {
		return nil, err
	}
	if err := c.shop.Admin.Get(ctx, c.shop.Key(framework.Name), route); err != nil {
		return nil, err
	}
	detect, refs := policy.GetProtocol().GetDetect(), route.Spec.Rules[0].BackendRefs
	for _, served := range append(detect.GetHttp1().GetRoutes(), detect.GetHttp2().GetRoutes()...) {
		random := served.GetRules()[0].GetBackends().GetRandomAvailable()
		random.Backends = random.Backends[:len(refs)]
		for i, ref := range refs {
			random.Backends[i].Weight = uint32(*ref.Weight)
		}
	}
	return policy, nil
}

// recorded returns a recording, with the names of the shop.
func (m *mesh) recorded(name string) []byte {
	text, err := os.ReadFile("../../../../providers/linkerd/served/testdata/" + name + ".json")
	m.Must(err)
	return []byte(strings.NewReplacer("web", framework.Name, "shop", m.Namespace).Replace(string(text)))
}

func (m *mesh) start() {
	listener, err := control.NewClient(m.Dir).Listen(m.T.Context(), "tcp", address)
	m.Must(err)
	server := grpc.NewServer()
	outbound.RegisterOutboundPoliciesServer(server, &m.fake)
	go func() { _ = server.Serve(listener) }()
	m.T.Cleanup(server.Stop)
	m.server = server
}

// setStarting switches the answers and the route's status between those of a starting and a ready controller.
func (m *mesh) setStarting(starting bool) {
	m.fake.isStarting.Store(starting)
	m.Eventually("the status to be written", func(ctx context.Context) error {
		route := m.route()
		m.Must(json.Unmarshal(m.recorded("route-status"), &route.Status))
		if accepted := &route.Status.Parents[0].Conditions[0]; starting {
			accepted.Status, accepted.Reason = metav1.ConditionFalse, "NoMatchingParent"
		}
		return m.Admin.Status().Update(ctx, route)
	})
}

func (m *mesh) route() *gatewayv1.HTTPRoute {
	route := &gatewayv1.HTTPRoute{}
	m.Get(framework.Name, route)
	return route
}

// open deploys a shop without a route.
func open(t *testing.T, namespace string) *mesh {
	t.Helper()
	m := &mesh{Fixture: environment.NewFixture(t, namespace)}
	m.fake.shop, m.fake.ready, m.fake.starting = m.Shop, m.recorded("policy-http-25"), m.recorded("policy-while-starting")
	m.Deploy(framework.ShopOptions{Replicas: 2, Native: true})
	return m
}

// release brings a new version to a step with the given weight.
func release(t *testing.T, namespace string, weight int) *mesh {
	t.Helper()
	m := open(t, namespace)
	m.ApplyYAML(`
apiVersion: gateway.networking.k8s.io/v1
kind: HTTPRoute
metadata: {name: shop}
spec:
  parentRefs: [{group: "", kind: Service, name: shop, port: 80}]
  rules: [{backendRefs: [{name: shop, port: 80}]}]
`)
	m.setStarting(false)
	m.start()
	m.Manage(v1alpha1.RolloutSpec{Traffic: framework.RouteRefs(), Steps: framework.HeldSteps(weight)})
	m.Push("v2", nil)
	m.Await("the step", framework.AtStep(0))
	return m
}

func says(text string) framework.Condition {
	return func(r *v1alpha1.Rollout) bool { return strings.Contains(framework.Message(r), text) }
}

// TestRestart checks that a promotion keeps its weight through a restart, and goes on by itself.
func TestRestart(t *testing.T) {
	m := release(t, "restart", 100)
	generation := m.route().Generation
	m.server.Stop()
	m.Weir(0, framework.Admin, "promote", framework.Name)
	m.Await("the outage", says("policy controller"))
	m.setStarting(true)
	m.start()
	m.Consistently("the promotion to wait", 13*time.Second, func(r *v1alpha1.Rollout) bool {
		return r.Status.Release.Stage.UnderWay() && r.Status.Exposure.Rejection == ""
	})
	if route := m.route(); route.Generation != generation {
		framework.Unsafe(t, "the route has changed to %+v", route.Spec.Rules)
	}
	m.setStarting(false)
	m.Await("the promotion", framework.Promoted(1))
}

// TestAbortInOutage checks that proxies that keep the old weights reach only the stable pods after an abort.
func TestAbortInOutage(t *testing.T) {
	m := release(t, "abort", 50)
	m.server.Stop()
	m.Weir(0, framework.Admin, "abort", framework.Name)
	stable := m.Await("the outage", says("policy controller")).Status.Stable.Revision
	canary := &corev1.Service{}
	m.Eventually("the canary's Service to select the stable pods", func(context.Context) error {
		m.Get(framework.Name+"-canary", canary)
		return framework.Expect(canary.Spec.Selector["pod-template-hash"] == stable, "it selects %v", canary.Spec.Selector)
	})
	m.Await("the status to say so", says("may still get traffic"))
	if why := m.Weir(0, framework.Admin, "why", framework.Name); strings.Contains(why, "Weir removes the canary") || !strings.Contains(why, "linkerd.policy") {
		t.Errorf("why does not point to the policy controller:\n%s", why)
	}
	m.start()
	m.Await("the rollback", framework.InState(v1alpha1.ReasonRolledBack))
	m.AwaitGone(canary)
}

// TestManualSetup checks that the manual's setup splits the route as the page shows. No proxy runs, so
// the analysis has no data, and the test promotes by hand.
func TestManualSetup(t *testing.T) {
	const page = "traffic/linkerd.md"
	m := open(t, "manual")
	m.ApplySetup(page)
	m.setStarting(false)
	m.start()
	m.Await("the Rollout", framework.InState(v1alpha1.ReasonStable))
	m.Push("v2", nil)
	m.Await("the step", framework.AtStep(0))
	block, err := framework.ManualBlock(page, "$ kubectl get httproute")
	m.Must(err)
	command, want, _ := strings.Cut(block, "\n")
	got := m.MustKubectl(framework.Admin, "", "get", "httproute", framework.Name, "-o", "jsonpath="+strings.Split(command, "'")[1])
	if strings.TrimSpace(got) != strings.TrimSpace(want) {
		t.Errorf("the route has the backends\n%s\nbut the manual shows\n%s", got, want)
	}
	m.Weir(0, framework.Admin, "promote", framework.Name)
	m.Await("the promotion", framework.Promoted(1))
}
