package gatewayapi

import (
	"fmt"
	"math"
	"testing"

	"github.com/google/go-cmp/cmp"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/weir-dev/weir/providers/split"
)

const kong = "konghq.com/kic-gateway-controller"

// addStatus adds the report of another controller on the route's Gateway.
func addStatus(route *unstructured.Unstructured, controller string, generation int64) {
	entry, status := parentStatus("edge", generation, "True", "True"), route.Object["status"].(map[string]any)
	entry["controllerName"] = controller
	status["parents"] = append(status["parents"].([]any), entry)
}

// readWeights reads a route again, and returns the weights of each rule.
func readWeights(t *testing.T, c client.Client, route *unstructured.Unstructured) (out [][]int64) {
	t.Helper()
	must(t, c.Get(t.Context(), client.ObjectKeyFromObject(route), route))
	for _, rule := range (dialect{}).Rules(route) {
		var weights []int64
		for _, b := range rule.Backends {
			weights = append(weights, b.Weight)
		}
		out = append(out, weights)
	}
	return out
}

// kongWeight returns the weight that Kong gives to all pods of a backend together.
func kongWeight(weight, pods int64) float64 {
	if weight == 0 {
		return 0
	}
	return float64(max(1, weight/pods) * pods)
}

// TestKongShares goes up and down through the steps, without the right to read a class.
func TestKongShares(t *testing.T) {
	route, target, ctx := servedBy(kong, 1), planning(), t.Context()
	spec := route.Object["spec"].(map[string]any)
	for _, weight := range []int64{7, 100, 999, 59_999} {
		spec["rules"] = append(spec["rules"].([]any), dialect{}.Rules(servedBy(kong, weight))[0].Raw)
	}
	c := newCluster(t, route.DeepCopy())
	g := &gateways{Reader: c, forbidden: true}
	p, last := split.New(c, c, Part(g)), int32(0)
	for _, share := range []int32{1, 10, 100, 3333, 9900, 10000, 5000, 3333, 100, 1, 0} {
		if share > last {
			must(t, p.Raise(ctx, target, share, 1, nil))
		} else {
			must(t, p.Lower(ctx, target, share, 1))
		}
		last = share
		if seen, err := p.Observe(ctx, target, false); err != nil || seen.Weight != share || seen.LowestWeight != share {
			t.Errorf("%d is observed as %d to %d, error %v", share, seen.LowestWeight, seen.Weight, err)
		}
		for _, w := range readWeights(t, c, route) {
			if w[0]+w[1] > math.MaxUint16 {
				t.Errorf("at %d, Kong rejects the weights %v for one pod", share, w)
			}
			for _, pods := range [][2]int64{{1, 1}, {10, 2}, {20, 20}, {97, 7}} {
				stable, canary := kongWeight(w[0], pods[0]), kongWeight(w[1], pods[1])
				if got := canary / (stable + canary); math.Abs(got-float64(share)/10_000) > float64(pods[0]+pods[1])/60_000 {
					t.Errorf("at %d, the weights %v give the pods %v a share of %.4f", share, w, pods, got)
				}
			}
		}
	}
	must(t, p.Restore(ctx, target, 1, nil))
	readWeights(t, c, route)
	if diff := cmp.Diff(spec, route.Object["spec"]); diff != "" || len(route.GetAnnotations()) > 0 || g.reads > 0 {
		t.Errorf("got the annotations %v, %d reads of classes, and (-want +got):\n%s", route.GetAnnotations(), g.reads, diff)
	}
}

// TestKongDuringRelease continues from the small weights that an older Weir wrote, and then adds a load balancer.
func TestKongDuringRelease(t *testing.T) {
	route, target, ctx := servedBy("example.com/gateway", 1), planning(), t.Context()
	c := newCluster(t, route)
	must(t, newSplitter(c).Raise(ctx, target, 100, 1, nil))
	readWeights(t, c, route)
	for i, next := range []struct{ controller, want string }{{kong, "[[58800 1200]]"}, {awsController, "[[97 3]]"}} {
		addStatus(route, next.controller, 1)
		c, share := newCluster(t, route), int32(100*(i+1))
		p := newSplitter(c)
		if seen, err := p.Observe(ctx, target, false); err != nil || seen.Weight != share || seen.LowestWeight != share {
			t.Errorf("%s: got %+v, %v, want the weight %d", next.controller, seen, err, share)
		}
		must(t, p.Raise(ctx, target, share+100, 1, nil))
		if got := fmt.Sprint(readWeights(t, c, route)); got != next.want {
			t.Errorf("%s: got %s, want %s", next.controller, got, next.want)
		}
	}
}
