package split

import (
	"encoding/json"
	"math/rand/v2"
	"testing"

	jsonpatchapply "github.com/evanphx/json-patch/v5"
	"gomodules.xyz/jsonpatch/v2"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/providers"
	"github.com/weir-dev/weir/providers/internal/routetest"
	"github.com/weir-dev/weir/providers/internal/testseed"
)

// newRandom returns a random source and logs its seed.
func newRandom(t *testing.T) *rand.Rand {
	t.Helper()
	return rand.New(rand.NewPCG(testseed.Get(t), 0))
}

// cart and web are two Rollouts that share testdata/shop.yaml.
var (
	cart = providers.Target{
		Namespace: "shop", Owner: "cart",
		Routes: []v1alpha1.RouteReference{{Kind: "HTTPRoute", Name: "shop"}},
		Pairs:  []providers.Pair{{Stable: "cart", Canary: "cart-canary"}},
	}
	web = providers.Target{
		Namespace: "shop", Owner: "web",
		Routes: []v1alpha1.RouteReference{{Kind: "HTTPRoute", Name: "shop"}},
		Pairs:  []providers.Pair{{Stable: "web", Canary: "web-canary"}},
	}
)

// shop loads testdata/shop.yaml.
func shop(t *testing.T) *unstructured.Unstructured {
	t.Helper()
	return routetest.Object(t, "shop")
}

// patched returns a copy of u with ops applied.
func patched(t *testing.T, u *unstructured.Unstructured, ops []jsonpatch.Operation) *unstructured.Unstructured {
	t.Helper()
	body, err := json.Marshal(ops)
	if err != nil {
		t.Fatal(err)
	}
	patch, err := jsonpatchapply.DecodePatch(body)
	if err != nil {
		t.Fatal(err)
	}
	before, err := u.MarshalJSON()
	if err != nil {
		t.Fatal(err)
	}
	after, err := patch.Apply(before)
	if err != nil {
		t.Fatalf("cannot apply %s: %v", body, err)
	}
	out := &unstructured.Unstructured{}
	if err := out.UnmarshalJSON(after); err != nil {
		t.Fatal(err)
	}
	// The API server drops empty maps.
	if len(out.GetAnnotations()) == 0 {
		out.SetAnnotations(nil)
	}
	if len(out.GetLabels()) == 0 {
		out.SetLabels(nil)
	}
	return out
}

// object returns an empty object of the dialect's kind.
func object(d Dialect) *unstructured.Unstructured {
	u := &unstructured.Unstructured{}
	u.SetGroupVersionKind(d.Kind().GroupVersionKind)
	return u
}

// plan returns the next patch for a route, or nil when it is done.
type plan func(*route) ([]jsonpatch.Operation, error)

func decreasing(weight int32, token int64) plan {
	return func(r *route) ([]jsonpatch.Operation, error) { return r.decrease(weight, atMost(weight), token), nil }
}

func increasing(weight int32, token int64) plan {
	return func(r *route) ([]jsonpatch.Operation, error) { return r.increase(weight, token), nil }
}

func restoring(token int64) plan {
	return func(r *route) ([]jsonpatch.Operation, error) { return r.restore(token), nil }
}

// run applies p until it is done, and returns the patches and every version of the object.
func run(t *testing.T, u *unstructured.Unstructured, target providers.Target, p plan) ([][]jsonpatch.Operation, []*unstructured.Unstructured) {
	t.Helper()
	var patches [][]jsonpatch.Operation
	versions := []*unstructured.Unstructured{u}
	for range minWrites {
		ops, err := p(newRoute(plain("HTTPRoute"), u, target.Routes[0], target))
		if err != nil {
			t.Fatal(err)
		}
		if len(ops) == 0 {
			return patches, versions
		}
		u = patched(t, u, ops)
		patches = append(patches, ops)
		versions = append(versions, u)
	}
	t.Fatal("the plan does not come to an end")
	return nil, nil
}

func last(versions []*unstructured.Unstructured) *unstructured.Unstructured {
	return versions[len(versions)-1]
}
