package istio

import (
	"testing"
	"time"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/e2e/framework"
	"github.com/weir-dev/weir/e2e/sandbox/load"
	"github.com/weir-dev/weir/providers/conformance"
)

// TestGitOpsWriters checks that the weights persist and no request fails while three tools keep
// reapplying the VirtualService and the Service.
func TestGitOpsWriters(t *testing.T) {
	t.Parallel()
	m := open(t, "gitops", virtualService)
	written, service := m.Live(m.object(virtualService)), m.service()
	m.call("http")
	conformance.StartGitOps(t, m.Admin, m.object(virtualService))
	tools := conformance.StartGitOps(t, m.Admin, service)
	m.Manage(v1alpha1.RolloutSpec{
		Traffic: byVirtualService(),
		Steps:   append(framework.HeldSteps(10, 50), framework.Hold(100, "1s")),
	})
	m.Push("v2", nil)
	for i, weight := range []float64{0.1, 0.5} {
		m.awaitWeight(m.sidecar, int32(i), weight, 80)
		from, to := m.During(int32(i), sample)
		m.ShareIs("http", "v2", weight, from, to)
		m.EndStep(i)
	}
	r := m.Await("the promotion", framework.Promoted(1))
	if n := r.Status.Record.Rewrites.Count; n > 0 {
		framework.Unsafe(t, "the tools have taken the exposure away %d times", n)
	}
	tools.Round(t)
	m.RouteRestored(written)
	m.NoneFailed()
}

// service returns the shop's Service as a user keeps it in Git.
func (m *mesh) service() *unstructured.Unstructured {
	m.T.Helper()
	live := &unstructured.Unstructured{}
	live.SetAPIVersion("v1")
	live.SetKind("Service")
	live.SetName(framework.Name)
	live = m.Live(live)
	manifest := m.object("{apiVersion: v1, kind: Service, metadata: {name: shop}, spec: {}}")
	for _, field := range []string{"ports", "selector"} {
		value, _, err := unstructured.NestedFieldCopy(live.Object, "spec", field)
		m.Must(err)
		m.Must(unstructured.SetNestedField(manifest.Object, value, "spec", field))
	}
	return manifest
}

// TestUndone checks that, if a tool removes the split once, an event names the tool and the route, Weir
// restores it, and the release completes.
func TestUndone(t *testing.T) {
	t.Parallel()
	m := open(t, "undone", virtualService)
	written := m.Live(m.object(virtualService))
	m.call("http")
	m.Manage(v1alpha1.RolloutSpec{Traffic: byVirtualService(), Steps: framework.HeldSteps(50)})
	m.Push("v2", nil)
	m.During(0, 5*time.Second) // An earlier write belongs to the sync that has pushed the version.

	manifest := m.object(virtualService)
	manifest.SetLabels(map[string]string{"weir.dev/split": "off"}) // Exempt the write from the split policy.
	manifest.SetResourceVersion(m.Live(manifest).GetResourceVersion())
	m.Must(m.Admin.Update(t.Context(), manifest, client.FieldOwner("argocd-controller")))
	m.AwaitEvent("RouteRewritten", "argocd-controller has rewritten the split of VirtualService/shop, so Weir restores it")
	m.awaitWeight(m.sidecar, 0, 0.5, 80)
	from, to := m.During(0, sample)
	m.ShareIs("http", "v2", 0.5, from, to)
	m.EndStep(0)
	m.Await("the promotion", framework.Promoted(1))
	m.RouteRestored(written)
	m.NoneFailed()
}

// An Istio ingress gateway, and a VirtualService that is bound only to it.
const (
	gateway = `
apiVersion: networking.istio.io/v1
kind: Gateway
metadata: {name: edge}
spec:
  selector: {app: edge}
  servers:
  - port: {number: 80, name: http, protocol: HTTP}
    hosts: [shop.example.com]
`
	edgeService = `
apiVersion: networking.istio.io/v1
kind: VirtualService
metadata: {name: shop}
spec:
  hosts: [shop.example.com]
  gateways: [edge]
  http:
  - retries: {attempts: 0}
    route: [{destination: {host: shop, port: {number: 80}}}]
`
)

// TestGateway checks that a gateway follows the weights of a VirtualService bound to it.
func TestGateway(t *testing.T) {
	t.Parallel()
	m := open(t, "edge", gateway, edgeService)
	written := m.Live(m.object(edgeService))
	edge := m.RunProxy(framework.Proxy{
		Name: "edge", Image: "weir.dev/envoy", Args: []string{"--role=gateway"}, Labels: map[string]string{"app": "edge"},
		ReadyPath: "/ready", ReadyPort: 15000,
	})
	m.LoadProxy("edge", edge+":80", "shop.example.com", load.HTTP, rate)
	m.Manage(v1alpha1.RolloutSpec{
		Traffic: byVirtualService(),
		Steps:   append(framework.HeldSteps(10, 50), framework.Hold(100, "1s")),
	})
	m.Push("v2", nil)
	for i, weight := range []float64{0.1, 0.5} {
		m.awaitWeight(edge, int32(i), weight, 80)
		from, to := m.During(int32(i), sample)
		m.ShareIs("edge", "v2", weight, from, to)
		m.EndStep(i)
	}
	m.Await("the promotion", framework.Promoted(1))
	m.RouteRestored(written)
	m.NoneFailed()
}

// destinationRule applies only to the user's Service.
const destinationRule = `
apiVersion: networking.istio.io/v1
kind: DestinationRule
metadata: {name: shop}
spec:
  host: shop
  trafficPolicy: {connectionPool: {http: {http1MaxPendingRequests: 100}}}
`

// TestDestinationRule checks that a Rollout is refused until the canary has its own DestinationRule.
func TestDestinationRule(t *testing.T) {
	t.Parallel()
	m := open(t, "policy", virtualService, destinationRule)
	m.call("http")
	m.Must(m.CreateRolloutOnly(t.Context(), v1alpha1.RolloutSpec{Traffic: byVirtualService(), Steps: []v1alpha1.Step{framework.Hold(50, "2s")}}))
	r := m.Await("the refusal", framework.InState(v1alpha1.ReasonUnsupported))
	const want = `DestinationRule/shop: spec.host: has a traffic policy for Service "shop" that does not apply to the canary: ` +
		`add a DestinationRule with the same policy for host "shop-canary"; you can create it before the Service exists`
	if got := framework.Message(r); got != want {
		t.Errorf("the refusal says\n%s\nand not\n%s", got, want)
	}
	forCanary := m.object(destinationRule)
	forCanary.SetName("shop-canary")
	forCanary.Object["spec"].(map[string]any)["host"] = "shop-canary"
	m.Create(forCanary)
	m.Timeout = 2 * time.Minute // Weir does not watch DestinationRules.
	m.Await("the Rollout to be stable", framework.InState(v1alpha1.ReasonStable))
	m.Push("v2", nil)
	m.Await("the promotion", framework.Promoted(1))
	m.NoneFailed()
}

// TestIstiodKilled checks that a release waits while istiod is down, and then resumes.
func TestIstiodKilled(t *testing.T) {
	m := open(t, "outage", virtualService)
	written := m.Live(m.object(virtualService))
	m.call("http")
	m.ThroughOutage(byVirtualService(), "istiod", "http")
	m.RouteRestored(written)
}
