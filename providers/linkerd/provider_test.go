package linkerd

import (
	"context"
	"errors"
	"testing"

	"github.com/google/go-cmp/cmp"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/client/fake"
	"sigs.k8s.io/yaml"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/providers"
	"github.com/weir-dev/weir/providers/split"
)

func newSplitter(c client.Client) *split.Splitter { return split.New(c, c, Part(c, nil)) }

// name of the profile in the tests.
const name = "web.shop.svc.cluster.local"

// oneRoute makes proxies use a profile.
const oneRoute = "routes: [{name: buy, condition: {pathRegex: /buy}, timeout: 2s}]"

// target returns the workload "web" with its ServiceProfile.
func target() providers.Target {
	return providers.Target{
		Namespace: "shop", Owner: "web",
		Routes: []v1alpha1.RouteReference{{Kind: "ServiceProfile", Name: name}},
		Pairs:  []providers.Pair{{Stable: "web", Canary: "web-canary"}},
	}
}

// object parses YAML as a client would.
func object(t *testing.T, text string) *unstructured.Unstructured {
	t.Helper()
	raw, err := yaml.YAMLToJSON([]byte(text))
	if err != nil {
		t.Fatal(err)
	}
	u := &unstructured.Unstructured{}
	if err := u.UnmarshalJSON(raw); err != nil {
		t.Fatal(err)
	}
	return u
}

func profileWith(t *testing.T, spec string) *unstructured.Unstructured {
	t.Helper()
	return object(t, "{apiVersion: linkerd.io/v1alpha2, kind: ServiceProfile, metadata: {name: "+name+", namespace: shop}, spec: "+spec+"}")
}

// spec reads the profile's current spec.
func spec(t *testing.T, c client.Client) any {
	t.Helper()
	u := &unstructured.Unstructured{}
	u.SetGroupVersionKind(profileKind())
	if err := c.Get(t.Context(), client.ObjectKey{Namespace: "shop", Name: name}, u); err != nil {
		t.Fatal(err)
	}
	return u.Object["spec"]
}

// TestLifecycle checks a profile's overrides at each weight, and that it is restored exactly.
func TestLifecycle(t *testing.T) {
	const stable, canary = "{authority: " + name + ", weight: ", "{authority: web-canary.shop.svc.cluster.local, weight: "
	cases := map[string]struct {
		reason, spec string
		// five and all are the overrides at 5 and at 100 percent.
		five, all string
	}{
		"Plain": {
			"without overrides the Service stands for itself", "{" + oneRoute + "}",
			stable + "95m}, " + canary + "5m}", stable + "'0'}, " + canary + "1m}",
		},
		"Mixed": {
			"a user's weights keep their ratio", "{" + oneRoute + ", dstOverrides: [" + stable + "900m}, {authority: other.shop.svc.cluster.local, weight: 100m}]}",
			stable + "855m}, {authority: other.shop.svc.cluster.local, weight: 100m}, " + canary + "45m}",
			stable + "'0'}, {authority: other.shop.svc.cluster.local, weight: 100m}, " + canary + "900m}",
		},
		"WithPort": {
			"the port of an authority is kept", "{dstOverrides: [{authority: '" + name + ":8080', weight: '1'}]}",
			"{authority: '" + name + ":8080', weight: 950m}, {authority: 'web-canary.shop.svc.cluster.local:8080', weight: 50m}",
			"{authority: '" + name + ":8080', weight: '0'}, {authority: 'web-canary.shop.svc.cluster.local:8080', weight: '1'}",
		},
	}
	for reason, tc := range cases {
		t.Run(reason, func(t *testing.T) {
			start := profileWith(t, tc.spec)
			c := fake.NewClientBuilder().WithObjects(start.DeepCopy()).Build()
			p := newSplitter(c)
			step := func(call string, err error, overrides string) {
				t.Helper()
				if err != nil {
					t.Fatalf("%s: %v", call, err)
				}
				want := start.DeepCopy()
				if overrides != "" {
					list, _ := object(t, "{apiVersion: v1, kind: List, items: ["+overrides+"]}").Object["items"].([]any)
					if err := unstructured.SetNestedSlice(want.Object, list, "spec", "dstOverrides"); err != nil {
						t.Fatal(err)
					}
				}
				if diff := cmp.Diff(want.Object["spec"], spec(t, c)); diff != "" {
					t.Errorf("%s: %s (-want +got):\n%s", tc.reason, call, diff)
				}
			}
			step("increase to 5 %", p.Raise(t.Context(), target(), 500, 1, nil), tc.five)
			step("increase to 100 %", p.Raise(t.Context(), target(), 10000, 2, nil), tc.all)
			step("decrease to 5 %", p.Lower(t.Context(), target(), 500, 3), tc.five)
			seen, err := p.Observe(t.Context(), target(), true)
			if err != nil || seen.Weight != 500 || seen.LowestWeight != 500 || !seen.Split || seen.Stamp != 3 {
				t.Errorf("observation: %+v, error %v", seen, err)
			}
			step("restore", p.Restore(t.Context(), target(), 4, nil), "")
		})
	}
}

// TestRefused checks that a profile is refused if it cannot be split or restored.
func TestRefused(t *testing.T) {
	mirrored, matched := &v1alpha1.Extras{Mirror: &v1alpha1.Mirror{Weight: 10}},
		&v1alpha1.Extras{Matches: []v1alpha1.Match{{Headers: []v1alpha1.ValueMatch{{Name: "x", Value: "b"}}}}}
	cases := map[string]struct {
		reason, spec string
		planned      *v1alpha1.Extras
		want         string
	}{
		"Other":    {"nothing goes to the workload", "{dstOverrides: [{authority: pay.shop.svc.cluster.local, weight: '1'}]}", nil, "spec.dstOverrides"},
		"Empty":    {"an empty list would come back as none", "{dstOverrides: []}", nil, "spec.dstOverrides"},
		"Number":   {"a number would come back as a text", "{dstOverrides: [{authority: " + name + ", weight: 1}]}", nil, "spec.dstOverrides[].weight"},
		"Decimal":  {"so would a fraction in another form", "{dstOverrides: [{authority: " + name + ", weight: '0.5'}]}", nil, "spec.dstOverrides[].weight"},
		"Mirror":   {"Linkerd mirrors nothing", "{" + oneRoute + "}", mirrored, "spec.dstOverrides"},
		"Matches":  {"a profile is for all requests", "{" + oneRoute + "}", matched, "spec.dstOverrides"},
		"NoRoutes": {"busy proxies never look at it again", "{}", nil, "spec.routes"},
	}
	for reason, tc := range cases {
		t.Run(reason, func(t *testing.T) {
			c := fake.NewClientBuilder().WithObjects(profileWith(t, tc.spec)).Build()
			to := target()
			if tc.planned != nil {
				to.Planned = []*v1alpha1.Extras{tc.planned}
			}
			_, err := newSplitter(c).Observe(t.Context(), to, true)
			var unsupported *providers.UnsupportedError
			if !errors.As(err, &unsupported) || unsupported.Field != tc.want || unsupported.Remedy == "" {
				t.Errorf("%s: error is %v, want one about %s", tc.reason, err, tc.want)
			}
		})
	}
}

func TestServiceOf(t *testing.T) {
	for authority, want := range map[string]string{
		name: "web", name + ":80": "web", "web.shop.svc.example.org": "web",
		"web": "", "web.other.svc.cluster.local": "", "www.example.com": "", "": "",
	} {
		if got := serviceOf(authority, "shop"); got != want {
			t.Errorf("%q: got %q, want %q", authority, got, want)
		}
	}
}

// onPort streams weights for one port of a Service, and an empty profile for any other.
type onPort string

func (p onPort) Weights(_ context.Context, authority string) (map[string]uint32, error) {
	if authority != name+":"+string(p) {
		return nil, nil
	}
	return map[string]uint32{name: 10000}, nil
}

// TestProfileStatus checks that the query uses a TCP port of the Service, and that weights are
// unconfirmed without a controller.
func TestProfileStatus(t *testing.T) {
	c := fake.NewClientBuilder().WithObjects(
		profileWith(t, "{dstOverrides: [{authority: "+name+", weight: '1'}]}"),
		object(t, "{apiVersion: v1, kind: Service, metadata: {name: web, namespace: shop}, spec: {ports: [{port: 53, protocol: UDP}, {port: 8080}]}}"),
	).Build()
	seen, err := split.New(c, c, Part(c, onPort("8080"))).Observe(t.Context(), target(), true)
	if err != nil || !seen.Accepted || seen.Unconfirmed != "" {
		t.Errorf("with a controller: %+v, error %v", seen, err)
	}
	if seen, err = newSplitter(c).Observe(t.Context(), target(), true); err != nil || seen.Unconfirmed == "" {
		t.Errorf("without a controller: %+v, error %v", seen, err)
	}
}
