package istio

import (
	"encoding/json"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/e2e/framework"
)

// example of a Rollout that shares a VirtualService.
const example = "../../../../docs/examples/02-shared-virtualservice.yaml"

// sharedService is a VirtualService that several teams share. The rules cart and cart-admin belong to one
// workload, and shop to another. Weir does not manage legacy and search. Loads select a rule by header.
const sharedService = `
apiVersion: networking.istio.io/v1
kind: VirtualService
metadata: {name: shop, annotations: {team: platform}}
spec:
  hosts: [shop]
  http:
  - name: legacy
    match: [{uri: {prefix: /legacy}, ignoreUriCase: true}]
    rewrite: {uri: /}
    route:
    - {destination: {host: legacy-blue}, weight: 70}
    - {destination: {host: legacy-green}, weight: 30, headers: {response: {set: {x-colour: green}}}}
  - name: cart-admin
    match: [{headers: {x-area: {exact: cart-admin}}}]
    retries: {attempts: 0}
    route: [{destination: {host: cart}}]
  - name: search
    match: [{uri: {prefix: /search}}]
    fault: {delay: {percentage: {value: 1}, fixedDelay: 1s}}
    route: [{destination: {host: search, port: {number: 80}}}]
  - name: cart
    match: [{headers: {x-area: {exact: cart}}}]
    retries: {attempts: 0}
    timeout: 5s
    route: [{destination: {host: cart}}]
  - name: shop
    retries: {attempts: 0}
    route: [{destination: {host: shop}}]
`

var (
	cartRules = []string{"cart-admin", "cart"}
	shopRules = []string{"shop"}
)

// TestSharedVirtualService releases two workloads through one VirtualService at the same time, one with
// the example from the docs. The other teams' rules must be identical in every version of the object.
func TestSharedVirtualService(t *testing.T) {
	t.Parallel()
	m := open(t, "shared", sharedService)
	written := m.Live(m.object(sharedService))
	m.ApplyYAML(m.cart("v1"))
	m.AwaitDeploymentNamed("cart")
	m.call("shop")
	m.call("cart", "x-area=cart")
	m.call("cart-admin", "x-area=cart-admin")
	m.Manage(v1alpha1.RolloutSpec{
		Traffic: &v1alpha1.Traffic{RouteRefs: []v1alpha1.RouteReference{{Kind: "VirtualService", Name: framework.Name, RuleNames: shopRules}}},
		Steps:   append(framework.HeldSteps(20), framework.Hold(100, "1s")),
	})
	text, err := os.ReadFile(filepath.Clean(example))
	m.Must(err)
	m.ApplyYAML(strings.ReplaceAll(string(text), "hold: 10m", "hold: 2s"))
	m.Weir(0, framework.Admin, "status", "cart", "--wait", "--timeout="+m.Timeout.String())
	list := &unstructured.UnstructuredList{}
	list.SetGroupVersionKind(written.GroupVersionKind().GroupVersion().WithKind("VirtualServiceList"))
	versions, err := framework.Watch[*unstructured.Unstructured](t.Context(), m.Admin, list, client.InNamespace(m.Namespace))
	m.Must(err)

	// The shop stays at its step for the whole release of cart.
	m.Push("v2", nil)
	m.awaitWeight(m.sidecar, 0, 0.2, 80)
	m.ApplyYAML(m.cart("v2"))
	from, to := m.During(0, sample)
	m.ShareIs("shop", "v2", 0.2, from, to)
	m.AwaitNamed("cart", "the promotion of cart", framework.Promoted(1))
	m.EndStep(0)
	m.Await("the promotion", framework.Promoted(1))
	m.RouteRestored(written)
	m.NoneFailed()
	m.keptOthers(written, versions.Stop())
	for _, name := range []string{"cart", "cart-admin"} {
		if all := m.Log(name).All(); all.Of("v1").Total() == 0 || all.Of("v2").Total() == 0 {
			t.Errorf("%s did not go from v1 to v2: %+v", name, all)
		}
	}
}

// keptOthers checks that only the backends of managed rules ever changed, and that the releases overlapped.
func (m *mesh) keptOthers(written *unstructured.Unstructured, versions []*unstructured.Unstructured) {
	m.T.Helper()
	before := rulesByName(m.T, written)
	both := 0
	for _, version := range versions {
		now := rulesByName(m.T, version)
		split := func(names []string) bool {
			return slices.ContainsFunc(names, func(name string) bool { return now[name] != before[name] })
		}
		for _, name := range []string{"legacy", "search"} {
			if now[name] != before[name] {
				m.T.Errorf("at resourceVersion %s rule %s is\n%s\nand was written as\n%s", version.GetResourceVersion(), name, now[name], before[name])
			}
		}
		if split(cartRules) && split(shopRules) {
			both++
		}
		if diff := cmp.Diff(withoutBackends(m.T, written), withoutBackends(m.T, version)); diff != "" {
			m.T.Errorf("at resourceVersion %s something other than backends was changed:\n%s", version.GetResourceVersion(), diff)
		}
	}
	if both == 0 {
		m.T.Errorf("in none of %d versions both releases were under way", len(versions))
	}
	m.T.Logf("%d versions of the VirtualService, in %d of them both releases were under way", len(versions), both)
}

// rulesByName returns the http rules of a VirtualService as JSON.
func rulesByName(t testing.TB, of *unstructured.Unstructured) map[string]string {
	t.Helper()
	rules, _, err := unstructured.NestedSlice(of.Object, "spec", "http")
	if err != nil {
		t.Fatal(err)
	}
	out := map[string]string{}
	for _, rule := range rules {
		fields, ok := rule.(map[string]any)
		if !ok {
			t.Fatalf("a rule is %v", rule)
		}
		name, _ := fields["name"].(string)
		text, err := json.Marshal(rule)
		if err != nil {
			t.Fatal(err)
		}
		out[name] = string(text)
	}
	return out
}

// withoutBackends returns the spec of a VirtualService with the backends removed.
func withoutBackends(t testing.TB, of *unstructured.Unstructured) any {
	t.Helper()
	of = of.DeepCopy()
	rules, _, err := unstructured.NestedSlice(of.Object, "spec", "http")
	if err != nil {
		t.Fatal(err)
	}
	for _, rule := range rules {
		if fields, ok := rule.(map[string]any); ok {
			delete(fields, "route")
		}
	}
	if err := unstructured.SetNestedSlice(of.Object, rules, "spec", "http"); err != nil {
		t.Fatal(err)
	}
	return of.Object["spec"]
}

// cart returns the manifests of a second workload that runs the shop's program.
func (m *mesh) cart(version string) string {
	m.T.Helper()
	text, err := m.Manifests(version, false)
	m.Must(err)
	return strings.NewReplacer(": "+framework.Name+"\n", ": cart\n", "replicas: 4\n", "replicas: 2\n").Replace(text)
}
