package workload

import (
	"errors"
	"testing"

	"github.com/google/go-cmp/cmp"
	appsv1 "k8s.io/api/apps/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/rollout/decide"
)

func TestCheckExposure(t *testing.T) {
	v2 := revisionOf(podTemplate("v2"))
	stable, canary := owned(stableHash, "v1", 4), canarySet(2)
	pods := append(podsOf(stable, 4), podsOf(canary, 2)...)
	objects := func(objs ...client.Object) []client.Object {
		return append(append([]client.Object{deployment()}, pods...), objs...)
	}
	pinnedWeb, seenWeb := service(pinned(stableHash)), slice("web", stableHash)
	ready := slice("web-canary", v2, podsOf(canary, 2)...)
	cases := map[string]struct {
		reason string
		edit   func(*v1alpha1.Rollout)
		objs   []client.Object
		size   int32
		err    error
	}{
		"Ready": {
			reason: "Enough pods, each Service pinned, and the canary Service has endpoints.",
			objs:   objects(stable, canary, pinnedWeb, seenWeb, canaryService(), ready), size: 2,
		},
		"StableDown": {
			reason: "A version may be released because stable is broken.",
			objs: append([]client.Object{deployment(), canary, pinnedWeb, seenWeb, canaryService(), ready,
				owned(stableHash, "v1", 4, func(rs *appsv1.ReplicaSet) { rs.Status.AvailableReplicas = 0 })}, podsOf(canary, 2)...),
			size: 2,
		},
		"TooFewPods": {
			reason: "The weight needs more pods than are available.",
			objs:   objects(stable, canary, pinnedWeb, seenWeb, canaryService(), ready), size: 3, err: ErrPrecondition,
		},
		"NoPods": {
			reason: "A canary without pods gets no weight, however few pods the weight requires.",
			objs:   objects(stable, canarySet(0), pinnedWeb, seenWeb, canaryService(), ready), size: 0, err: ErrPrecondition,
		},
		"NoEndpoints": {
			reason: "The canary Service has no endpoint yet: requests would fail.",
			objs:   objects(stable, canary, pinnedWeb, seenWeb, canaryService(), slice("web-canary", v2)), size: 2, err: ErrPrecondition,
		},
		"NoCanaryService": {
			reason: "The canary Service is not there.",
			objs:   objects(stable, canary, pinnedWeb, seenWeb), size: 2, err: ErrPrecondition,
		},
		"NotPinned": {
			reason: "An unpinned Service has the canary's pods already.",
			objs:   objects(stable, canary, service(), slice("web", ""), canaryService(), ready), size: 2, err: ErrPrecondition,
		},
		"ServiceGone": {
			reason: "The user's Service was deleted.",
			objs:   objects(stable, canary, canaryService(), ready), size: 2, err: ErrPrecondition,
		},
		"NoCanary": {
			reason: "The canary was deleted.",
			objs:   objects(stable, pinnedWeb, seenWeb, canaryService(), ready), size: 2, err: ErrPrecondition,
		},
		"BeingDeleted": {
			reason: "The canary is being deleted, and its pods are gone.",
			objs: objects(stable, pinnedWeb, seenWeb, canaryService(), ready, canarySet(2, func(rs *appsv1.ReplicaSet) {
				now := metav1.Now()
				rs.DeletionTimestamp, rs.Finalizers, rs.Status.Replicas = &now, []string{metav1.FinalizerDeleteDependents}, 0
			})),
			size: 2, err: ErrPrecondition,
		},
		"EarlierTerm": {
			reason: "This controller has not fenced the canary yet.",
			edit:   func(r *v1alpha1.Rollout) { r.Status.Record.TermSeq = 9 },
			objs:   objects(stable, canary, pinnedWeb, seenWeb, canaryService(), ready), size: 2, err: ErrPrecondition,
		},
	}
	for name, tc := range cases {
		t.Run(name, func(t *testing.T) {
			r := rollout()
			if tc.edit != nil {
				tc.edit(r)
			}
			c, _ := newTestClient(t, append(tc.objs, r)...)
			basis := Basis{Rollout: r, Services: []string{"web"}, Routes: routesAre(split)}
			err := c.CheckExposure(t.Context(), basis, decide.Effect{Kind: decide.EffectSetWeight, Size: tc.size, Weight: 500, Raise: true})
			if !errors.Is(err, tc.err) {
				t.Errorf("%s\nerror = %v, want %v", tc.reason, err, tc.err)
			}
		})
	}
}

// TestCheckExposureReads checks that CheckExposure reads only the canary, its pods, and the Services and
// their endpoints, and less while the facts of the decision are current.
func TestCheckExposureReads(t *testing.T) {
	v2, canary := revisionOf(podTemplate("v2")), canarySet(2)
	objs := append(podsOf(canary, 2), rollout(), deployment(), canary, owned(stableHash, "v1", 4),
		service(pinned(stableHash)), slice("web", stableHash), canaryService(), slice("web-canary", v2, podsOf(canary, 2)...))
	c, api := newTestClient(t, objs...)
	reads := map[string]int{}
	c.live = counting{c.live, reads}
	basis := Basis{Rollout: rollout(), Services: []string{"web"}, Routes: routesAre(split)}
	increase := decide.Effect{Kind: decide.EffectSetWeight, Size: 2, Weight: 500, Raise: true}
	if err := c.CheckExposure(t.Context(), basis, increase); err != nil {
		t.Fatal(err)
	}
	if diff := cmp.Diff(map[string]int{"ReplicaSet": 1, "Service": 1, "list": 3}, reads); diff != "" {
		t.Errorf("reads (-want +got):\n%s", diff)
	}

	facts, err := c.Observe(t.Context(), rollout(), basis.Services, true)
	if err != nil {
		t.Fatal(err)
	}
	basis.Facts = &facts
	clear(reads)
	if err := c.CheckExposure(t.Context(), basis, increase); err != nil || !cmp.Equal(reads, map[string]int{"ReplicaSet": 1}) {
		t.Errorf("with current facts: got error %v and reads %v, want only the ReplicaSet", err, reads)
	}
	unpinned := facts.snapshot.services["web"].Service.DeepCopy()
	delete(unpinned.Spec.Selector, HashLabel)
	if err := api.Update(t.Context(), unpinned); err != nil {
		t.Fatal(err)
	}
	if err := c.CheckExposure(t.Context(), basis, increase); !errors.Is(err, ErrPrecondition) {
		t.Errorf("after the Service has lost its pin: got error %v", err)
	}
}
