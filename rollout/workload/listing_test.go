package workload

import (
	"errors"
	"testing"

	appsv1 "k8s.io/api/apps/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/weir-dev/weir/apis/v1alpha1"
)

// TestListSets checks that a second read finds a new ReplicaSet, and how many lists that takes.
func TestListSets(t *testing.T) {
	other, adopted := owned("other", "v3", 1), owned(revisionOf(podTemplate("v2")), "v2", 4)
	leftover := canarySet(1, func(rs *appsv1.ReplicaSet) { rs.Name, rs.Labels[HashLabel] = "web-old", "old" })
	cases := map[string]struct {
		stage v1alpha1.Stage
		// target is the Deployment at the first read. edits counts its later generations.
		target *appsv1.Deployment
		edits  int64
		// created is the new ReplicaSet, and cached is what the cache has of it.
		created, cached *appsv1.ReplicaSet
		lists           int
	}{
		"Canary":             {v1alpha1.StageProgressing, deployment(), 0, canarySet(1), nil, 1},
		"Edited":             {v1alpha1.StageProgressing, deployment(), 2, other, nil, 2},
		"Resumed":            {v1alpha1.StageProgressing, deployment(func(d *appsv1.Deployment) { d.Spec.Paused = false }), 0, other, nil, 2},
		"PauseUnseen":        {v1alpha1.StageProgressing, deployment(func(d *appsv1.Deployment) { d.Generation++ }), 0, other, nil, 2},
		"OtherCached":        {v1alpha1.StageProgressing, deployment(), 0, other, other, 2},
		"Rollback":           {v1alpha1.StageRollingBack, deployment(), 0, leftover, nil, 2},
		"Adopted":            {v1alpha1.StageAdopting, deployment(), 1, adopted, adopted, 1},
		"AdoptedInCacheOnly": {v1alpha1.StageAdopting, deployment(), 1, canarySet(4), adopted, 3},
	}
	for name, tc := range cases {
		t.Run(name, func(t *testing.T) {
			r := rollout(func(r *v1alpha1.Rollout) { r.Status.Release.Stage = tc.stage })
			c, api := newTestClient(t, tc.target, owned(stableHash, "v1", 4))
			s, err := c.readLive(t.Context(), r, noPods)
			if err != nil {
				t.Fatal(err)
			}
			s.target.Generation += tc.edits
			if err := errors.Join(api.Update(t.Context(), s.target), api.Create(t.Context(), tc.created.DeepCopy())); err != nil {
				t.Fatal(err)
			}
			var cached []client.Object
			if tc.cached != nil {
				cached = append(cached, tc.cached.DeepCopy())
			}
			reads := map[string]int{}
			_, c.cached = newTestClient(t, cached...)
			c.live = counting{c.live, reads}
			if s, err = c.readLive(t.Context(), r, noPods); err != nil {
				t.Fatal(err)
			}
			if len(s.sets) != 2 || reads["list"] != tc.lists {
				t.Errorf("got %d ReplicaSets in %d lists, want 2 in %d", len(s.sets), reads["list"], tc.lists)
			}
		})
	}
}

// TestReadsOfWaitingVersion checks that templates are compared, and all ReplicaSets listed, once for each version.
func TestReadsOfWaitingVersion(t *testing.T) {
	v2 := revisionOf(podTemplate("v2"))
	for next, want := range map[string]int{"": 5, "earlier": 4, v2: 3} {
		r := rollout(func(r *v1alpha1.Rollout) {
			r.Status.Release.Stage, r.Status.Canary.Revision, r.Status.Next.Revision = v1alpha1.StageIdle, "", next
		})
		c, _ := newTestClient(t, deployment(), owned(stableHash, "v1", 4))
		reads := map[string]int{}
		c.live = counting{c.live, reads}
		c.digests.Live = c.live
		for range 2 {
			clear(reads)
			if facts, err := c.Observe(t.Context(), r, nil, true); err != nil || facts.Target.Revision != v2 || len(facts.Sets) != 1 {
				t.Fatalf("next %q: got %+v, %v", next, facts, err)
			}
		}
		if reads["list"]+reads["Deployment"] != want {
			t.Errorf("next %q: got reads %v, want %d", next, reads, want)
		}
	}
}
