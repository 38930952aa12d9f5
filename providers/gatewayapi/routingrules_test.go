package gatewayapi

import (
	"bytes"
	"testing"

	"github.com/google/go-cmp/cmp"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/weir-dev/weir/apis/v1alpha1"
)

// TestAnchors checks that patterns are anchored, and that a rule from before that keeps its traffic.
func TestAnchors(t *testing.T) {
	values := []v1alpha1.ValueMatch{{Type: v1alpha1.MatchRegularExpression, Name: "user", Value: "12|34"}, {Name: "team", Value: "qa"}}
	target := planning(&v1alpha1.Extras{Matches: []v1alpha1.Match{{Headers: values, QueryParams: values}}})
	target.Extras = target.Planned[0]
	route := simpleRoute("HTTPRoute", "ledger-http", "ledger")
	c := newCluster(t, route)
	raise := func() {
		t.Helper()
		must(t, newSplitter(c).Raise(t.Context(), target, 0, 1, nil))
		list := []any{
			map[string]any{"type": "RegularExpression", "name": "user", "value": "^(?:12|34)$"},
			map[string]any{"type": "Exact", "name": "team", "value": "qa"},
		}
		want := []any{map[string]any{"headers": list, "queryParams": list}}
		if diff := cmp.Diff(want, rulesOf(t, c, "HTTPRoute", "ledger-http")["weir-0-ledger"]["matches"]); diff != "" {
			t.Errorf("-want +got:\n%s", diff)
		}
	}
	raise()

	must(t, c.Get(t.Context(), client.ObjectKeyFromObject(route), route))
	text, err := route.MarshalJSON()
	must(t, err)
	must(t, route.UnmarshalJSON(bytes.ReplaceAll(text, []byte("^(?:12|34)$"), []byte("12|34"))))
	must(t, c.Update(t.Context(), route))
	if seen, err := newSplitter(c).Observe(t.Context(), target, true); err != nil || !seen.Extras || seen.Stray || seen.Whole {
		t.Errorf("got %+v, %v, want a rule that is applied but outdated", seen, err)
	}
	raise()
}
