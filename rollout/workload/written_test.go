package workload

import (
	"testing"
	"time"

	appsv1 "k8s.io/api/apps/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/weir-dev/weir/rollout/decide"
)

// TestWritten checks that cached observations include writes that the cache has not seen yet.
func TestWritten(t *testing.T) {
	v2 := revisionOf(podTemplate("v2"))
	objs := func() []client.Object {
		return []client.Object{rollout(), deployment(), owned(stableHash, "v1", 4), canarySet(1)}
	}
	_, cache := newTestClient(t, objs()...)
	_, live := newTestClient(t, objs()...)
	c := New(cache, live, live)
	c.now = func() time.Time { return epoch }
	observed := func() (canary int32, paused bool) {
		t.Helper()
		facts, err := c.Observe(t.Context(), rollout(), nil, false)
		if err != nil {
			t.Fatal(err)
		}
		for _, set := range facts.Sets {
			if set.Hash == v2 {
				canary = set.Size
			}
		}
		return canary, facts.Target.Paused
	}
	facts, err := c.Observe(t.Context(), rollout(), nil, true)
	if err != nil {
		t.Fatal(err)
	}
	r := rollout()
	if err := live.Get(t.Context(), client.ObjectKeyFromObject(r), r); err != nil {
		t.Fatal(err)
	}
	for _, effect := range []decide.Effect{
		{Kind: decide.EffectScaleCanary, Name: "web-" + v2, Revision: v2, Size: 3, Raise: true},
		{Kind: decide.EffectUnpause, Revision: v2, Size: -1},
	} {
		if err := c.Apply(t.Context(), Basis{Rollout: r, Facts: &facts}, effect); err != nil {
			t.Fatal(err)
		}
	}
	if canary, paused := observed(); canary != 3 || paused {
		t.Errorf("with a stale cache the canary has size %d and the workload is paused: %t; want what was written, 3 and false", canary, paused)
	}
	for _, size := range []int32{3, 2} { // The cache sees Weir's write, then another writer's.
		echo := &appsv1.ReplicaSet{}
		if err := cache.Get(t.Context(), client.ObjectKeyFromObject(canarySet(1)), echo); err != nil {
			t.Fatal(err)
		}
		echo.Spec.Replicas = &size
		if err := cache.Update(t.Context(), echo); err != nil {
			t.Fatal(err)
		}
		if canary, _ := observed(); canary != size {
			t.Errorf("the canary has size %d, want %d as in the cache", canary, size)
		}
	}
}
