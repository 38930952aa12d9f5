package istio

import (
	"testing"

	"github.com/weir-dev/weir/apis/v1alpha1"
)

// TestSubsetPolicy checks that the canary's host needs the settings of each subset that a split rule leads to.
func TestSubsetPolicy(t *testing.T) {
	const route = `apiVersion: networking.istio.io/v1, kind: VirtualService, metadata: {name: shop, namespace: shop}, spec: {hosts: [cart], http: [
		{name: limited, route: [{destination: {host: cart, subset: v1}}]}, {name: plain, route: [{destination: {host: cart}}]}]}`
	onHost := func(spec map[string]any) { spec["trafficPolicy"] = map[string]any{"connectionPool": map[string]any{}} }
	for name, tc := range map[string]struct {
		rule   string
		canary func(map[string]any)
		want   string
	}{
		"CopiedSubset": {"limited", subset(true), `set connectionPool in spec.trafficPolicy of a DestinationRule for host "cart-canary"`},
		"OnHost":       {"limited", onHost, ""},
		"OtherRule":    {"plain", plain, ""},
	} {
		t.Run(name, func(t *testing.T) {
			target := targetOf("cart")
			target.Routes = []v1alpha1.RouteReference{{Kind: "VirtualService", Name: "shop", RuleNames: []string{tc.rule}}}
			c := newCluster(t, objectf(t, route), ruleFor("cart", subset(true)), ruleFor("cart-canary", tc.canary))
			wantRefusal(t, newSplitter(c).Raise(t.Context(), target, 500, 1, nil), tc.want)
		})
	}
}
