package split

import (
	"slices"
	"testing"

	"github.com/google/go-cmp/cmp"
	"gomodules.xyz/jsonpatch/v2"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
)

// defaulted adds the default path to all matches, as an API server would.
func defaulted(u *unstructured.Unstructured) {
	for _, item := range u.Object["spec"].(map[string]any)["rules"].([]any) {
		matches, _ := item.(map[string]any)["matches"].([]any)
		for _, m := range matches {
			if match := m.(map[string]any); match["path"] == nil {
				match["path"] = map[string]any{"type": "PathPrefix", "value": "/"}
			}
		}
	}
}

// TestRemovedFields checks that a field removed from a user's rule is also removed from its generated
// rules, in a bounded number of writes.
func TestRemovedFields(t *testing.T) {
	field := func(key string, value any) func(map[string]any) {
		return func(rule map[string]any) { rule[key] = value }
	}
	without := func(keys ...string) func(map[string]any) {
		return func(rule map[string]any) {
			at := rule
			for _, key := range keys[:len(keys)-1] {
				at = at[key].(map[string]any)
			}
			delete(at, keys[len(keys)-1])
		}
	}
	entry := func(rule map[string]any) map[string]any { return rule["backendRefs"].([]any)[0].(map[string]any) }
	match := func(rule map[string]any) map[string]any { return rule["matches"].([]any)[0].(map[string]any) }
	rewrite := map[string]any{"type": "URLRewrite", "urlRewrite": map[string]any{"hostname": "old.example.com"}}
	other := map[string]any{"type": "RequestHeaderModifier", "requestHeaderModifier": map[string]any{"remove": []any{"x-old"}}}
	cases := map[string]struct {
		reason       string
		start, after func(map[string]any)
		current      bool
	}{
		"Nothing":   {"the rule is as it was", field("retry", map[string]any{"attempts": int64(2)}), func(map[string]any) {}, true},
		"NoMatches": {"defaults of matches that Weir made are no difference", field("matches", []any{}), func(map[string]any) {}, true},
		"Field":     {"all timeouts", func(map[string]any) {}, without("timeouts"), false},
		"Nested": {
			"one timeout of two", field("timeouts", map[string]any{"request": "2s", "backendRequest": "1s"}), without("timeouts", "request"), false,
		},
		"List":      {"all filters", field("filters", []any{rewrite}), without("filters"), false},
		"Item":      {"one filter of two", field("filters", []any{other, rewrite}), field("filters", []any{other}), false},
		"Backend":   {"a filter of a backend", func(map[string]any) {}, func(rule map[string]any) { delete(entry(rule), "filters") }, false},
		"Condition": {"a condition of a match", func(rule map[string]any) { match(rule)["method"] = "GET" }, func(rule map[string]any) { delete(match(rule), "method") }, false},
	}
	for name, tc := range cases {
		t.Run(name, func(t *testing.T) {
			target := with(sticky(cart, 2500, 500), header("x-cohort", "b"))
			rule := func(u *unstructured.Unstructured) map[string]any {
				for _, item := range u.Object["spec"].(map[string]any)["rules"].([]any) {
					if r := item.(map[string]any); r["name"] == "cart" {
						return r
					}
				}
				t.Fatal("the rule is gone")
				return nil
			}
			increase := func(u *unstructured.Unstructured) *unstructured.Unstructured {
				for range minWrites {
					ops := newRoute(plain("HTTPRoute"), u, target.Routes[0], target).increase(2500, 7)
					if len(ops) == 0 {
						return u
					}
					u = patched(t, u, ops)
					defaulted(u)
				}
				t.Fatal("the increase does not come to an end")
				return nil
			}
			seen := func(u *unstructured.Unstructured) ruleState {
				return newRoute(plain("HTTPRoute"), u, target.Routes[0], target).appliedRules()
			}
			u := shop(t)
			tc.start(rule(u))
			u = increase(u)
			allApplied := ruleState{some: true, allApplied: true}
			if diff := cmp.Diff(allApplied, seen(u), cmp.AllowUnexported(ruleState{})); diff != "" {
				t.Fatalf("%s: before the edit (-want +got):\n%s", tc.reason, diff)
			}
			u = u.DeepCopy()
			tc.after(rule(u))
			if got := seen(u); got.affinityMissing == tc.current || got.allApplied != tc.current {
				t.Errorf("%s: after the edit the route carries %+v", tc.reason, got)
			}
			_, versions := run(t, u, target, func(r *route) ([]jsonpatch.Operation, error) { return r.decrease(2500, atMost(2500), 8), nil })
			u = increase(last(versions))
			if diff := cmp.Diff(allApplied, seen(u), cmp.AllowUnexported(ruleState{})); diff != "" {
				t.Errorf("%s: after an increase (-want +got):\n%s", tc.reason, diff)
			}
			fields := func(rule map[string]any) []string {
				var keys []string
				for key := range rule {
					keys = append(keys, key)
				}
				slices.Sort(keys)
				return keys
			}
			for _, generated := range newRoute(plain("HTTPRoute"), u, target.Routes[0], target).generated {
				if generated.Name == assign.name(0, "cart") || generated.Name == matched.name(0, "cart") {
					if diff := cmp.Diff(fields(rule(u)), fields(generated.Raw)); diff != "" {
						t.Errorf("%s: fields of %s (-user's +made):\n%s", tc.reason, generated.Name, diff)
					}
				}
			}
		})
	}
}
