package conformance

import (
	"context"
	"fmt"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/e2e/framework"
	"github.com/weir-dev/weir/providers"
	"github.com/weir-dev/weir/providers/conformance"
	"github.com/weir-dev/weir/providers/gatewayapi"
	"github.com/weir-dev/weir/providers/split"
)

// shop creates a route with one rule for "web" and splits it at 5%.
func shop(t *testing.T, ns string) (*unstructured.Unstructured, *split.Splitter, providers.Target) {
	t.Helper()
	route := gatewayRoutes{}.Manifest(conformance.Route{
		Kind: "HTTPRoute", Namespace: ns, Name: "shop",
		Rules: []conformance.Rule{{Name: "web", Backends: []conformance.Backend{{Service: "web", Weight: 1}}}},
	})
	framework.Must(t, user(t, sandbox).Create(t.Context(), route))
	c := weir(t, sandbox)
	p := split.New(c, c, gatewayapi.Part(c))
	target := providers.Target{
		Namespace: ns, Owner: "web",
		Routes: []v1alpha1.RouteReference{{Kind: "HTTPRoute", Name: "shop"}},
		Pairs:  []providers.Pair{{Stable: "web", Canary: "web-canary"}},
	}
	framework.Must(t, p.Raise(t.Context(), target, 500, 1, nil))
	return route, p, target
}

// backends returns a rule's backends as "service weight".
func backends(u *unstructured.Unstructured, rule int) []string {
	var out []string
	for _, b := range (gatewayRoutes{}).Rules(u)[rule].Backends {
		out = append(out, fmt.Sprintf("%s %d", b.Service, b.Weight))
	}
	return out
}

// TestSplitPolicy checks how the policy mutates individual edits of an HTTPRoute.
func TestSplitPolicy(t *testing.T) {
	refs := func(u *unstructured.Unstructured) []any {
		spec, _ := u.Object["spec"].(map[string]any)
		rules, _ := spec["rules"].([]any)
		list, _ := rules[0].(map[string]any)["backendRefs"].([]any)
		return list
	}
	setRefs := func(u *unstructured.Unstructured, list []any) {
		spec, _ := u.Object["spec"].(map[string]any)
		rules, _ := spec["rules"].([]any)
		rules[0].(map[string]any)["backendRefs"] = list
	}
	cases := map[string]struct {
		reason string
		edit   func(u *unstructured.Unstructured)
		want   []string
	}{
		"CanaryByHand": {
			reason: "a weight that somebody gives the canary by hand is not the release's",
			edit: func(u *unstructured.Unstructured) {
				refs(u)[0].(map[string]any)["weight"], refs(u)[1].(map[string]any)["weight"] = int64(50), int64(50)
			},
			want: []string{"web 95", "web-canary 5"},
		},
		"CanaryTakenOut": {
			reason: "an entry that somebody takes out comes back, with what the other has now as the whole",
			edit:   func(u *unstructured.Unstructured) { setRefs(u, refs(u)[:1]) },
			want:   []string{"web 9025", "web-canary 475"},
		},
		"MoreBackends": {
			reason: "another backend gets its part of the user's weights, not of the canary's",
			edit: func(u *unstructured.Unstructured) {
				setRefs(u, []any{map[string]any{"name": "web", "port": int64(80), "weight": int64(3)}, map[string]any{"name": "new", "port": int64(80), "weight": int64(1)}})
			},
			want: []string{"web 285", "new 100", "web-canary 15"},
		},
		"SameNameElsewhere": {
			reason: "a Service of the same name in another namespace is another Service",
			edit: func(u *unstructured.Unstructured) {
				setRefs(u, []any{map[string]any{"name": "web", "namespace": "elsewhere", "port": int64(80), "weight": int64(3)}})
			},
			want: []string{"web 3"},
		},
		"Off": {
			reason: "the label set to off lets every write through",
			edit: func(u *unstructured.Unstructured) {
				u.SetLabels(map[string]string{v1alpha1.SplitAnnotation: "off"})
				setRefs(u, refs(u)[:1])
			},
			want: []string{"web 95"},
		},
		"NoRoom": {
			reason: "a rule as long as the API admits is not made invalid",
			edit: func(u *unstructured.Unstructured) {
				var list []any
				for range 16 {
					list = append(list, map[string]any{"name": "web", "port": int64(80), "weight": int64(1)})
				}
				setRefs(u, list)
			},
			want: strings.Split(strings.Repeat("web 1,", 15)+"web 1", ","),
		},
	}
	for name, tc := range cases {
		t.Run(name, func(t *testing.T) {
			route, _, _ := shop(t, newNamespace(t, sandbox))
			c := user(t, sandbox)
			framework.Must(t, framework.Edit(t.Context(), c, route, tc.edit))
			if diff := cmp.Diff(tc.want, backends(route, 0)); diff != "" {
				t.Errorf("\n%s\n-want +got:\n%s", tc.reason, diff)
			}
		})
	}
}

// TestSplitPolicyOnKong checks that the policy turns a replaced route into the one that Weir has written.
func TestSplitPolicyOnKong(t *testing.T) {
	route, p, target := shop(t, newNamespace(t, sandbox))
	c, ctx, key := user(t, sandbox), t.Context(), client.ObjectKeyFromObject(route)
	framework.Must(t, p.Restore(ctx, target, 1, nil))
	rules := []conformance.Rule{{Name: "empty"}}
	for i, w := range [][2]int64{{1, 0}, {100, 0}, {90, 10}, {3, 4}, {999, 1}, {59_999, 0}, {100_000, 1}} {
		rules = append(rules, conformance.Rule{
			Name: fmt.Sprint("rule-", i), Backends: []conformance.Backend{{Service: "web", Weight: w[0]}, {Service: "other", Weight: w[1]}},
		})
	}
	replace := func(u *unstructured.Unstructured) {
		u.Object["spec"] = gatewayRoutes{}.Manifest(conformance.Route{Kind: "HTTPRoute", Namespace: key.Namespace, Name: key.Name, Rules: rules}).Object["spec"]
		u.SetAnnotations(nil)
	}
	framework.Must(t, framework.Edit(ctx, c, route, replace))
	gatewayRoutes{}.Accept(route)
	route.Object["status"].(map[string]any)["parents"].([]any)[0].(map[string]any)["controllerName"] = "konghq.com/kic-gateway-controller"
	framework.Must(t, c.Status().Update(ctx, route))
	for _, weight := range []int32{0, 1, 10, 100, 3333, 5000, 10000} {
		framework.Must(t, p.Raise(ctx, target, weight, 2, nil))
		framework.Must(t, c.Get(ctx, key, route))
		if got := backends(route, 1)[2]; weight == 100 && got != "web-canary 600" {
			t.Errorf("1%% is written as %q, want 600", got)
		}
		want := route.DeepCopy()
		framework.Must(t, framework.Edit(ctx, c, route, replace))
		if diff := cmp.Diff(want.Object["spec"], route.Object["spec"]) + cmp.Diff(want.GetAnnotations(), route.GetAnnotations()); diff != "" {
			t.Errorf("at %d (-Weir +policy):\n%s", weight, diff)
		}
	}
}

// TestPolicySparesWeir checks that Lower works right after an API server starts, while it cannot yet apply
// policies to CRDs and rejects other writers. It restarts the shared API server, so it must run alone.
func TestPolicySparesWeir(t *testing.T) {
	route, p, target := shop(t, newNamespace(t, sandbox))
	if _, err := sandbox.Run(t.Context(), "restart", "kube-apiserver"); err != nil {
		t.Fatal(err)
	}
	refused := func(err error) bool { return err != nil && strings.Contains(err.Error(), "CustomResourceDefinitions") }
	c := user(t, sandbox)
	dryRun := func(ctx context.Context) error {
		edit := route.DeepCopy()
		if err := c.Get(ctx, client.ObjectKeyFromObject(edit), edit); err != nil {
			return err
		}
		return c.Update(ctx, edit, client.DryRunAll)
	}
	others := false
	framework.Eventually(t, timeout, "decrease to 0", func(ctx context.Context) error {
		others = others || refused(dryRun(ctx))
		err := p.Lower(ctx, target, 0, 2)
		if refused(err) {
			t.Fatalf("Weir's decrease was refused: %v", err)
		}
		return err
	})
	t.Logf("writes of others were refused meanwhile: %t", others)
	framework.Eventually(t, timeout, "the API server, which the next test shares", sandbox.AwaitAPIServer)
	framework.Eventually(t, timeout, "its policies to apply to CRDs again", dryRun)
}
