package istio

import (
	"context"
	"errors"
	"testing"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/api/meta"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/client/interceptor"

	"github.com/weir-dev/weir/providers/internal/routetest"
)

// ruleFor returns a DestinationRule with a traffic policy for host.
func ruleFor(host string, with ...func(spec map[string]any)) *unstructured.Unstructured {
	u := &unstructured.Unstructured{}
	u.SetGroupVersionKind(istioKind(destinationRule))
	u.SetNamespace("shop")
	u.SetName("rule-" + host)
	spec := map[string]any{"host": host, "trafficPolicy": map[string]any{"tls": map[string]any{"mode": "ISTIO_MUTUAL"}}}
	for _, f := range with {
		f(spec)
	}
	u.Object["spec"] = spec
	return u
}

// plain removes the traffic policy.
func plain(spec map[string]any) { delete(spec, "trafficPolicy") }

// subset adds a subset, optionally with a traffic policy.
func subset(policy bool) func(spec map[string]any) {
	return func(spec map[string]any) {
		s := map[string]any{"name": "v1", "labels": map[string]any{"version": "v1"}}
		if policy {
			s["trafficPolicy"] = map[string]any{"connectionPool": map[string]any{"tcp": map[string]any{"maxConnections": int64(10)}}}
		}
		spec["subsets"] = []any{s}
	}
}

// TestAttachedPolicy checks that a DestinationRule for only the user's Service is refused and named in
// the error.
func TestAttachedPolicy(t *testing.T) {
	const remedy = `has a traffic policy for Service "cart" that does not apply to the canary: add a DestinationRule with the same policy for host `
	const behind = `; you can create it before the Service exists`
	resource := schema.GroupResource{Group: Group, Resource: "destinationrules"}
	elsewhere := ruleFor("cart.shop.svc.cluster.local")
	elsewhere.SetNamespace("elsewhere")
	cases := map[string]struct {
		reason string
		rules  []*unstructured.Unstructured
		list   error
		want   string
	}{
		"None":  {reason: "without a DestinationRule, the canary loses no policy"},
		"Other": {reason: "a DestinationRule for another Service is irrelevant", rules: []*unstructured.Unstructured{ruleFor("web"), ruleFor("www.example.com")}},
		"Both":  {reason: "a DestinationRule for each Service covers the canary", rules: []*unstructured.Unstructured{ruleFor("cart"), ruleFor("cart-canary.shop.svc.cluster.local")}},
		"Deliberate": {
			reason: "the user may give the canary a different DestinationRule",
			rules:  []*unstructured.Unstructured{ruleFor("cart"), ruleFor("cart-canary", plain)},
		},
		"Stable": {
			reason: "a DestinationRule for only the user's Service would not apply to the canary",
			rules:  []*unstructured.Unstructured{ruleFor("cart")},
			want:   `DestinationRule/rule-cart: spec.host: ` + remedy + `"cart-canary"` + behind,
		},
		"FullName": {
			reason: "the suggested host has the same form as the user's host",
			rules:  []*unstructured.Unstructured{ruleFor("cart.shop.svc.cluster.local")},
			want:   `DestinationRule/rule-cart.shop.svc.cluster.local: spec.host: ` + remedy + `"cart-canary.shop.svc.cluster.local"` + behind,
		},
		"Wildcard": {reason: "a wildcard DestinationRule covers the canary", rules: []*unstructured.Unstructured{ruleFor("*.shop.svc.cluster.local"), ruleFor("*")}},
		"WildcardAndStable": {
			reason: "a DestinationRule for a single host overrides a wildcard",
			rules:  []*unstructured.Unstructured{ruleFor("*.shop.svc.cluster.local"), ruleFor("cart")},
			want:   `DestinationRule/rule-cart: spec.host: ` + remedy + `"cart-canary"` + behind,
		},
		"PlainSubsets": {reason: "subsets without a policy do not matter to the canary", rules: []*unstructured.Unstructured{ruleFor("cart", plain, subset(false))}},
		"SubsetPolicy": {
			reason: "the canary would also lose the policy of a subset",
			rules:  []*unstructured.Unstructured{ruleFor("cart", plain, subset(true))},
			want:   `DestinationRule/rule-cart: spec.host: ` + remedy + `"cart-canary"` + behind,
		},
		"Unknown": {
			reason: "an unknown field from a newer Istio does not break parsing",
			rules:  []*unstructured.Unstructured{ruleFor("cart", plain, func(spec map[string]any) { spec["futureField"] = map[string]any{"a": "b"} })},
		},
		"Elsewhere": {reason: "DestinationRules in other namespaces are not checked", rules: []*unstructured.Unstructured{elsewhere}},
		"Forbidden": {
			reason: "without permission to list DestinationRules, none are found", rules: []*unstructured.Unstructured{ruleFor("cart")},
			list: apierrors.NewForbidden(resource, "", errors.New("no right")),
		},
		"NoKind": {
			reason: "a cluster without the kind has no DestinationRules", rules: []*unstructured.Unstructured{ruleFor("cart")},
			list: &meta.NoKindMatchError{GroupKind: schema.GroupKind{Group: Group, Kind: destinationRule}, SearchedVersions: []string{version}},
		},
		"Unserved": {
			reason: "a cluster that no longer serves the kind has no DestinationRules", rules: []*unstructured.Unstructured{ruleFor("cart")},
			list: apierrors.NewNotFound(resource, ""),
		},
		"Broken": {
			reason: "a failed lookup must not count as an empty result", list: errors.New("no route to host"),
			want: "cannot look for a DestinationRule that is in the way: cannot list the kind: no route to host",
		},
	}
	for name, tc := range cases {
		t.Run(name, func(t *testing.T) {
			c := newCluster(t, append(tc.rules, routetest.Object(t, "shop"))...)
			faulty := interceptor.NewClient(c, interceptor.Funcs{
				List: func(ctx context.Context, inner client.WithWatch, list client.ObjectList, opts ...client.ListOption) error {
					if tc.list != nil {
						return tc.list
					}
					return inner.List(ctx, list, opts...)
				},
			})
			p := newSplitter(faulty)
			_, err := p.Observe(t.Context(), targetOf("cart"), true)
			for call, err := range map[string]error{"Observe": err, "Raise": p.Raise(t.Context(), targetOf("cart"), 500, 1, nil)} {
				if (err == nil) != (tc.want == "") || err != nil && err.Error() != tc.want {
					t.Errorf("\n%s\n%s: error is %v, want %q", tc.reason, call, err, tc.want)
				}
			}
		})
	}
	c := newCluster(t, routetest.Object(t, "shop"), ruleFor("cart"))
	undiscovered := targetOf("cart")
	undiscovered.Pairs = nil
	if _, err := newSplitter(c).Observe(t.Context(), undiscovered, true); err != nil {
		t.Errorf("before the Services are known nothing is checked: %v", err)
	}
}
