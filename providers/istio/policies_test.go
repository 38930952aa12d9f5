package istio

import (
	"testing"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/providers"
	"github.com/weir-dev/weir/providers/policy"
)

// TestPatchedRule checks that only plans that copy a patched rule are refused, and that the way back stays open.
func TestPatchedRule(t *testing.T) {
	const route = `apiVersion: networking.istio.io/v1, kind: VirtualService, metadata: {name: shop, namespace: shop}, spec: {hosts: [cart], http: [
		{name: admin, route: [{destination: {host: cart}}]}, {name: public, route: [{destination: {host: cart}}]}]}`
	filter := objectf(t, `apiVersion: networking.istio.io/v1alpha3, kind: EnvoyFilter, metadata: {name: login, namespace: istio-system},
		spec: {configPatches: [{match: {routeConfiguration: {vhost: {route: {name: admin}}}}}]}`)
	kind, _ := policy.KindOf(filter.GroupVersionKind().GroupKind())
	matches := []*v1alpha1.Extras{{Matches: []v1alpha1.Match{{Headers: []v1alpha1.ValueMatch{{Name: "team", Value: "qa"}}}}}}
	for name, tc := range map[string]struct {
		rule    string
		planned []*v1alpha1.Extras
		session *providers.Session
		want    string
	}{
		"Weights":   {rule: "admin"},
		"Mirror":    {rule: "admin", planned: []*v1alpha1.Extras{{Mirror: &v1alpha1.Mirror{Weight: 100}}}},
		"Matches":   {rule: "admin", planned: matches, want: "EnvoyFilter/login in namespace istio-system"},
		"Sessions":  {rule: "admin", session: &providers.Session{Cookie: "version"}, want: `spec.http[name="admin"]`},
		"OtherRule": {rule: "public", planned: matches},
	} {
		t.Run(name, func(t *testing.T) {
			p, target := newSplitter(newCluster(t, objectf(t, route))), targetOf("cart")
			target.Routes = []v1alpha1.RouteReference{{Kind: "VirtualService", Name: "shop", RuleNames: []string{tc.rule}}}
			target.Planned, target.Session, target.Releasing = tc.planned, tc.session, true
			wantRefusal(t, p.Raise(t.Context(), target, 500, 1, nil), "")

			target.Policies = &policy.Set{Namespace: "shop", Lists: []policy.List{policy.NewList(kind, []unstructured.Unstructured{*filter})}}
			_, err := p.Observe(t.Context(), target, false)
			wantRefusal(t, err, tc.want)
			wantRefusal(t, p.Raise(t.Context(), target, v1alpha1.FullWeight, 2, nil), "") // As while stable is down.
			if tc.session != nil {
				tc.session.Weight = 2500
			} else if tc.planned != nil {
				target.Extras = tc.planned[0]
			}
			wantRefusal(t, p.Raise(t.Context(), target, 2500, 2, nil), tc.want)
			wantRefusal(t, p.Lower(t.Context(), target, 0, 3), "")
			wantRefusal(t, p.Restore(t.Context(), target, 4, nil), "")
		})
	}
}
