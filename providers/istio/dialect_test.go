package istio

import (
	"errors"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/weir-dev/weir/providers"
	"github.com/weir-dev/weir/providers/internal/routetest"
)

// TestRules checks that the routes of all protocols are parsed with Istio's defaults.
func TestRules(t *testing.T) {
	type rule struct {
		Name, List string
		Place      int
		Services   []string
		Weights    []int64
		Unset      []bool
	}
	want := []rule{
		{Name: "cart", List: "spec.http", Place: 0, Services: []string{"cart"}, Weights: []int64{1}, Unset: []bool{true}},
		{Name: "mixed", List: "spec.http", Place: 1, Services: []string{"legacy", "cart"}, Weights: []int64{10, 90}, Unset: []bool{false, false}},
		{List: "spec.http", Place: 2},
		{List: "spec.http", Place: 3, Services: []string{"web", ""}, Weights: []int64{1, 1}, Unset: []bool{false, false}},
		{List: "spec.tls", Place: 0, Services: []string{"cart"}, Weights: []int64{1}, Unset: []bool{false}},
		{List: "spec.tcp", Place: 0, Services: []string{"web", "cart", "legacy"}, Weights: []int64{3, 1, 0}, Unset: []bool{false, false, true}},
	}
	var got []rule
	for _, r := range (dialect{}).Rules(routetest.Object(t, "shop")) {
		out := rule{Name: r.Name, List: r.List, Place: r.Place}
		for _, b := range r.Backends {
			out.Services, out.Weights, out.Unset = append(out.Services, b.Service), append(out.Weights, b.Weight), append(out.Unset, b.Unset)
		}
		got = append(got, out)
	}
	if diff := cmp.Diff(want, got); diff != "" {
		t.Errorf("rules of all protocols, with Istio's defaults (-want +got):\n%s", diff)
	}
}

// refusal returns the text of an *UnsupportedError, or "" for nil.
func refusal(t *testing.T, err error) string {
	t.Helper()
	var unsupported *providers.UnsupportedError
	refused := errors.As(err, &unsupported)
	switch {
	case err == nil:
		return ""
	case !refused:
		t.Fatalf("error is %v, want an *UnsupportedError", err)
	}
	return unsupported.Error()
}

// TestRefuse checks which VirtualServices are refused, before and after the Services are discovered.
func TestRefuse(t *testing.T) {
	delegating := func(delegate map[string]any) func(map[string]any) {
		return func(spec map[string]any) {
			spec["http"] = []any{map[string]any{"redirect": map[string]any{"uri": "/"}}, map[string]any{"delegate": delegate}}
			delete(spec, "tls")
			delete(spec, "tcp")
		}
	}
	const problem = `VirtualService/shop: spec.http[1].delegate: leaves the rules to VirtualService "cart": name that one `
	const here = problem + `in spec.traffic.routeRefs of the Rollout`
	const large = `VirtualService/shop: spec.http[name="mixed"].route[].weight: is 3 next to 2000000, which can be split into 3 parts only: too few for 5% of it: write smaller weights in the same ratio`
	cases := map[string]struct {
		reason string
		edit   func(spec map[string]any)
		// before and after are the expected errors without and with discovered Services.
		before, after string
	}{
		"Plain": {reason: "nothing is wrong", edit: func(map[string]any) {}},
		"Delegate": {
			reason: "the error names the delegate that has the rules",
			edit:   delegating(map[string]any{"name": "cart"}),
			before: here, after: here,
		},
		"SameNamespace": {
			reason: "a delegate may state its namespace explicitly",
			edit:   delegating(map[string]any{"name": "cart", "namespace": "shop"}),
			before: here, after: here,
		},
		"OtherNamespace": {
			reason: "a delegate in another namespace needs a Rollout there",
			edit:   delegating(map[string]any{"name": "cart", "namespace": "checkout"}),
			before: here + `, from a Rollout in its namespace "checkout"`, after: here + `, from a Rollout in its namespace "checkout"`,
		},
		"DelegateBesides": {
			reason: "delegates are irrelevant if the VirtualService has its own rules",
			edit: func(spec map[string]any) {
				http, _ := spec["http"].([]any)
				spec["http"] = append([]any{map[string]any{"delegate": map[string]any{"name": "cart"}}}, http...)
			},
		},
		"NoRules": {
			reason: "a VirtualService without rules cannot be split",
			edit: func(spec map[string]any) {
				delete(spec, "http")
				delete(spec, "tls")
				delete(spec, "tcp")
			},
			after: "VirtualService/shop: spec: no rule has a backend among the Services cart: name one as a backend, or correct spec.traffic.routeRefs of the Rollout",
		},
		"LargeWeights": {
			reason: "very large weights are not scaled, and are rejected if the split would be too coarse",
			edit: func(spec map[string]any) {
				http, _ := spec["http"].([]any)
				http[1].(map[string]any)["route"] = []any{
					map[string]any{"destination": map[string]any{"host": "legacy"}, "weight": int64(2_000_000)},
					map[string]any{"destination": map[string]any{"host": "cart"}, "weight": int64(3)},
				}
			},
			after: large,
		},
	}
	for name, tc := range cases {
		t.Run(name, func(t *testing.T) {
			c := newCluster(t, edited(t, tc.edit))
			p := newSplitter(c)
			undiscovered := targetOf("cart")
			undiscovered.Pairs = nil
			_, err := p.Observe(t.Context(), undiscovered, true)
			if diff := cmp.Diff(tc.before, refusal(t, err)); diff != "" {
				t.Errorf("\n%s\nbefore the Services are known (-want +got):\n%s", tc.reason, diff)
			}
			if diff := cmp.Diff(tc.after, refusal(t, p.Raise(t.Context(), targetOf("cart"), 500, 1, nil))); diff != "" {
				t.Errorf("\n%s\nafter (-want +got):\n%s", tc.reason, diff)
			}
		})
	}
}

// TestLargeWeights checks that weights above a million are split and restored exactly.
func TestLargeWeights(t *testing.T) {
	c := newCluster(t, edited(t, func(spec map[string]any) {
		spec["http"] = []any{map[string]any{"route": []any{
			map[string]any{"destination": map[string]any{"host": "legacy"}, "weight": int64(1_000_000_000)},
			map[string]any{"destination": map[string]any{"host": "cart"}, "weight": int64(2_000_000)},
		}}}
		delete(spec, "tls")
		delete(spec, "tcp")
	}))
	p := newSplitter(c)
	var got [][]int64
	for _, call := range []call{increasing(targetOf("cart"), 500, 1), decreasing(targetOf("cart"), 10, 2), decreasing(targetOf("cart"), 0, 3), restoring(targetOf("cart"), 4)} {
		if err := call(t.Context(), p); err != nil {
			t.Fatal(err)
		}
		var weights []int64
		for _, b := range (dialect{}).Rules(c.shop(t))[0].Backends {
			weights = append(weights, b.Weight)
		}
		got = append(got, weights)
	}
	want := [][]int64{{1_000_000_000, 1_900_000, 100_000}, {1_000_000_000, 1_998_000, 2_000}, {1_000_000_000, 2_000_000, 0}, {1_000_000_000, 2_000_000}}
	if diff := cmp.Diff(want, got); diff != "" {
		t.Errorf("weights after each call (-want +got):\n%s", diff)
	}
}

// TestMissing checks that the error for a missing VirtualService includes a hint.
func TestMissing(t *testing.T) {
	c := newCluster(t)
	target := targetOf("cart")
	_, err := newSplitter(c).Observe(t.Context(), target, false)
	var missing *providers.NotFoundError
	if !errors.As(err, &missing) || missing.Name != "shop" || missing.Hint == "" {
		t.Errorf("want extra advice about VirtualServices in other namespaces: error is %v", err)
	}
	p := newSplitter(c)
	if kinds := p.Kinds(); len(kinds) != 1 || kinds[0].Kind != "VirtualService" {
		t.Errorf("kinds are %v", kinds)
	}
}
