package split

import (
	"fmt"
	"math/rand/v2"
	"testing"

	"github.com/google/go-cmp/cmp"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/providers"
)

// TestRandomCalls runs random calls on random routes. Each patch must change at most one rule, keep the ratio of
// the user's backends, and leave other workloads' rules alone. A decrease must never add weight.
func TestRandomCalls(t *testing.T) {
	random := newRandom(t)
	for life := range 100 {
		start := randomRoute(random)
		u := start
		token := int64(0)
		for range 1 + random.IntN(8) {
			token++
			weight := []int32{0, 1, 10, 500, 3333, 5000, 10000}[random.IntN(7)]
			p, decreases := increasing(weight, token), random.IntN(3) == 0
			if decreases {
				p = decreasing(weight, token)
			}
			_, versions := run(t, u, cart, p)
			for i, next := range versions[1:] {
				if problem := broken(start, versions[i], next, decreases); problem != "" {
					t.Fatalf("life %d: %s\nbefore: %v\nafter: %v", life, problem, versions[i].Object, next.Object)
				}
			}
			u = last(versions)
			checkReached(t, u, weight, decreases)
		}
		_, versions := run(t, u, cart, restoring(token))
		if diff := cmp.Diff(start.Object, last(versions).Object); diff != "" {
			t.Fatalf("life %d: not restored (-want +got):\n%s", life, diff)
		}
	}
}

// checkReached checks that every selected rule has weight, or at most weight after a decrease.
func checkReached(t *testing.T, u *unstructured.Unstructured, weight int32, decreases bool) {
	t.Helper()
	r := newRoute(plain("HTTPRoute"), u, cart.Routes[0], cart)
	for _, v := range r.views {
		lowest, highest := v.exposure(r.hint())
		switch {
		case highest > weight:
			t.Fatalf("rule %d has %d, more than %d: %v", v.index, highest, weight, v.Raw)
		case !decreases && r.selected(v) && lowest != weight && v.hasWeight():
			t.Fatalf("rule %d has %d, not %d: %v", v.index, lowest, weight, v.Raw)
		}
	}
}

// broken describes how the change from before to after violates the contract. start is the original route.
func broken(start, before, after *unstructured.Unstructured, decreases bool) string {
	old, next, origin := newRoute(plain("HTTPRoute"), before, cart.Routes[0], cart), newRoute(plain("HTTPRoute"), after, cart.Routes[0], cart), newRoute(plain("HTTPRoute"), start, cart.Routes[0], cart)
	changed := 0
	for i, v := range next.views {
		if !cmp.Equal(v.Raw, old.views[i].Raw) {
			changed++
		}
		totals, _ := v.totals()
		base, _ := origin.views[i].totals()
		if !fits(base, totals) {
			return fmt.Sprintf("rule %d: %v is not in the ratio of %v", i, totals, base)
		}
		_, had := old.views[i].exposure(old.hint())
		if _, has := v.exposure(next.hint()); decreases && has > had {
			return fmt.Sprintf("rule %d: decreasing increased %d to %d", i, had, has)
		}
		if !v.ours() && !cmp.Equal(v.Raw, origin.views[i].Raw) {
			return fmt.Sprintf("rule %d is not ours and was changed", i)
		}
	}
	if changed > 1 {
		return fmt.Sprintf("%d rules changed in one patch", changed)
	}
	return ""
}

// randomRoute returns a random route with the API's defaults set.
func randomRoute(random *rand.Rand) *unstructured.Unstructured {
	var rules []any
	for i := range 1 + random.IntN(4) {
		var refs []any
		for j := range 1 + random.IntN(4) {
			name := []string{"cart", "web", "legacy"}[random.IntN(3)]
			refs = append(refs, map[string]any{
				"group": "", "kind": "Service", "name": name, "port": int64(80 + j),
				"weight": random.Int64N([]int64{2, 10, 101}[random.IntN(3)]),
			})
		}
		rule := map[string]any{"backendRefs": refs}
		if random.IntN(2) == 0 {
			rule["name"] = fmt.Sprintf("rule-%d", i)
		}
		rules = append(rules, rule)
	}
	u := object(plain("HTTPRoute"))
	u.SetName("shop")
	u.SetNamespace("shop")
	u.SetResourceVersion("1")
	u.Object["spec"] = map[string]any{
		"parentRefs": []any{map[string]any{"name": "edge"}},
		"rules":      rules,
	}
	return u
}

// TestUserEdits checks that Restore removes only Weir's changes and keeps the user's edits.
func TestUserEdits(t *testing.T) {
	rules := func(u *unstructured.Unstructured) []any {
		return u.Object["spec"].(map[string]any)["rules"].([]any)
	}
	refs := func(u *unstructured.Unstructured, rule int) []any {
		return rules(u)[rule].(map[string]any)["backendRefs"].([]any)
	}
	cases := map[string]struct {
		reason string
		edit   func(u *unstructured.Unstructured)
		want   func(u *unstructured.Unstructured)
	}{
		"OtherRule": {
			reason: "an edit of another rule stays",
			edit:   func(u *unstructured.Unstructured) { rules(u)[2].(map[string]any)["timeouts"] = "3s" },
			want:   func(u *unstructured.Unstructured) { rules(u)[2].(map[string]any)["timeouts"] = "3s" },
		},
		"OurRule": {
			reason: "an edit of a split rule is kept",
			edit:   func(u *unstructured.Unstructured) { rules(u)[0].(map[string]any)["timeouts"] = "3s" },
			want:   func(u *unstructured.Unstructured) { rules(u)[0].(map[string]any)["timeouts"] = "3s" },
		},
		"RuleInFront": {
			reason: "after a prepended rule shifts the indexes, the recorded weights are found by name or by fit",
			edit: func(u *unstructured.Unstructured) {
				spec := u.Object["spec"].(map[string]any)
				spec["rules"] = append([]any{map[string]any{"name": "new"}}, rules(u)...)
			},
			want: func(u *unstructured.Unstructured) {
				spec := u.Object["spec"].(map[string]any)
				spec["rules"] = append([]any{map[string]any{"name": "new"}}, rules(u)...)
			},
		},
		"RuleGone": {
			reason: "a deleted rule stays deleted",
			edit:   func(u *unstructured.Unstructured) { u.Object["spec"].(map[string]any)["rules"] = rules(u)[1:] },
			want:   func(u *unstructured.Unstructured) { u.Object["spec"].(map[string]any)["rules"] = rules(u)[1:] },
		},
		"WrittenAnew": {
			reason: "a rule that the user has restored needs no change",
			edit:   func(u *unstructured.Unstructured) { u.Object["spec"] = shop(t).Object["spec"] },
			want:   func(*unstructured.Unstructured) {},
		},
		"StableEntryGone": {
			reason: "if only the canary's entry is left, its traffic returns to the user's Service",
			edit: func(u *unstructured.Unstructured) {
				rules(u)[0].(map[string]any)["backendRefs"] = refs(u, 0)[1:]
			},
			want: func(*unstructured.Unstructured) {},
		},
		"WeightByHand": {
			reason: "weights changed by hand are the user's new weights",
			edit:   func(u *unstructured.Unstructured) { refs(u, 1)[0].(map[string]any)["weight"] = int64(500) },
			want: func(u *unstructured.Unstructured) {
				refs(u, 1)[0].(map[string]any)["weight"] = int64(5)
			},
		},
		"RecordGone": {
			reason: "without the annotation the weights are inferred",
			edit:   func(u *unstructured.Unstructured) { u.SetAnnotations(nil) },
			want:   func(*unstructured.Unstructured) {},
		},
	}
	for name, tc := range cases {
		t.Run(name, func(t *testing.T) {
			_, versions := run(t, shop(t), cart, increasing(500, 1))
			u := last(versions).DeepCopy()
			tc.edit(u)
			_, versions = run(t, u, cart, restoring(2))
			want := shop(t)
			tc.want(want)
			if diff := cmp.Diff(want.Object["spec"], last(versions).Object["spec"]); diff != "" {
				t.Errorf("\n%s\n-want +got:\n%s", tc.reason, diff)
			}
		})
	}
}

// TestTwoPairs checks that two Services of one workload in the same rule get the same share.
func TestTwoPairs(t *testing.T) {
	both := providers.Target{
		Namespace: "shop", Owner: "cart", Routes: []v1alpha1.RouteReference{{Kind: "HTTPRoute", Name: "shop"}},
		Pairs: []providers.Pair{{Stable: "cart", Canary: "cart-canary"}, {Stable: "legacy", Canary: "legacy-canary"}},
	}
	_, versions := run(t, shop(t), both, increasing(500, 1))
	r := newRoute(plain("HTTPRoute"), last(versions), both.Routes[0], both)
	got := map[string]int64{}
	for _, b := range r.views[1].Backends {
		got[b.Service] = b.Weight
	}
	want := map[string]int64{"legacy": 950, "legacy-canary": 50, "cart": 8550, "cart-canary": 450}
	if diff := cmp.Diff(want, got); diff != "" {
		t.Errorf("each entry must be split proportionally (-want +got):\n%s", diff)
	}
}

// TestCoarseRule checks that small weights such as 1/1 are not mistaken for a nearby share that rounds to them.
func TestCoarseRule(t *testing.T) {
	u := simpleRoute("HTTPRoute", "shop", "cart")
	rules := u.Object["spec"].(map[string]any)["rules"].([]any)
	rules[0].(map[string]any)["backendRefs"].([]any)[0].(map[string]any)["weight"] = int64(2)
	_, versions := run(t, u, cart, increasing(5000, 1))
	_, versions = run(t, last(versions), cart, decreasing(3333, 2))
	if diff := cmp.Diff("13334/6666", weights(last(versions))); diff != "" {
		t.Errorf("weights after a decrease to a third (-want +got):\n%s", diff)
	}
}
