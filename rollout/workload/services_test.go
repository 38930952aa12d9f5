package workload

import (
	"testing"

	corev1 "k8s.io/api/core/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/rollout/decide"
)

func TestServiceEffects(t *testing.T) {
	v2 := revisionOf(podTemplate("v2"))
	pin := decide.Effect{Kind: decide.EffectPin, Name: "web", Revision: stableHash}
	unpin := decide.Effect{Kind: decide.EffectUnpin, Name: "web"}
	ensure := decide.Effect{Kind: decide.EffectEnsureBackend, Name: "web-canary", Revision: v2}
	remove := decide.Effect{Kind: decide.EffectDeleteBackend, Name: "web-canary"}
	withToken := func(seq string) func(*corev1.Service) {
		return func(s *corev1.Service) { s.Annotations = map[string]string{v1alpha1.SeqAnnotation: seq} }
	}
	changed := func(s *corev1.Service) {
		s.Labels = map[string]string{"team": "shop"}
		s.Annotations = map[string]string{"prometheus.io/port": "9090"}
	}
	digest := described().NewCanary(service(changed), "web-canary", v2).Annotations["weir.dev/copied"]
	pinPatch := `{"metadata":{"annotations":{"weir.dev/seq":"10"},"labels":{"weir.dev/pin":"7d9f8c5b4","weir.dev/rollout":"web"},` +
		`"resourceVersion":"999"},"spec":{"selector":{"pod-template-hash":"7d9f8c5b4"}}}`
	cases := map[string]effectCase{
		"MovedBeforeFence": {
			reason: "A write of the token must not undo the last switch of a former leader.",
			objs:   []client.Object{deployment(), owned(stableHash, "v1", 4), service(pinned("other"))},
			effect: decide.Effect{Kind: decide.EffectPin, Name: "web", Revision: stableHash, TokenOnly: true}, err: ErrPrecondition,
		},
		"Pin": {
			reason: "Stable is the only active ReplicaSet, so pinning keeps all endpoints.",
			objs:   []client.Object{deployment(), owned(stableHash, "v1", 4), service()}, effect: pin,
			want: []string{"patch web " + pinPatch},
		},
		"PinAgain": {
			reason: "A pinned Service needs no write.",
			objs:   []client.Object{deployment(), owned(stableHash, "v1", 4), service(pinned(stableHash))}, effect: pin,
		},
		"PinLost": {
			reason: "Where no policy keeps the pin, a plain apply takes it out of the selector.",
			objs: []client.Object{deployment(), owned(stableHash, "v1", 4), canarySet(1), service(pinned(stableHash), withToken("9"), func(s *corev1.Service) {
				delete(s.Spec.Selector, HashLabel)
			})},
			effect: pin,
			want: []string{
				`patch web {"metadata":{"annotations":{"weir.dev/seq":"10"},"resourceVersion":"999"},"spec":{"selector":{"pod-template-hash":"7d9f8c5b4"}}}`,
			},
		},
		"PinTwoActive": {
			reason: "With two active sets a pin would take endpoints away.",
			objs:   []client.Object{deployment(), owned(stableHash, "v1", 3), owned("6b5c4d8f9", "v0", 1), service()}, effect: pin, err: ErrPrecondition,
		},
		"PinNotActive": {
			reason: "The active ReplicaSet does not have the revision to pin.",
			objs:   []client.Object{deployment(), owned("6b5c4d8f9", "v0", 4), service()}, effect: pin, err: ErrPrecondition,
		},
		"PinOther": {
			reason: "A Service that does not select the workload is left alone.",
			objs: []client.Object{deployment(), owned(stableHash, "v1", 4), service(func(s *corev1.Service) {
				s.Spec.Selector = map[string]string{"app": "cart"}
			})},
			effect: pin, err: ErrPrecondition,
		},
		"Unpin": {
			reason:  "During adoption, the Service selects both versions and keeps none of Weir's metadata.",
			rollout: rollout(func(r *v1alpha1.Rollout) { r.Status.Release.Stage = v1alpha1.StageAdopting }),
			objs:    []client.Object{deployment(), canarySet(4), service(pinned(stableHash), withToken("9"))}, effect: unpin,
			want: []string{`patch web {"metadata":{"annotations":null,"labels":null,"resourceVersion":"999"},"spec":{"selector":{"pod-template-hash":null}}}`},
		},
		"UnpinFromLeftover": {
			reason: "A Service that a former Rollout has left on its canary needs other pods before that can go.",
			objs:   []client.Object{deployment(), owned(stableHash, "v1", 4), canarySet(4), service(pinned(v2), withToken("9"))}, effect: unpin,
			want: []string{`patch web {"metadata":{"annotations":null,"labels":null,"resourceVersion":"999"},"spec":{"selector":{"pod-template-hash":null}}}`},
		},
		"UnpinUnpinned": {
			reason: "A Service that is unpinned is not written.",
			objs:   []client.Object{deployment(), service()}, effect: unpin,
		},
		"UnpinWithCanary": {
			reason: "An unpinned Service would select the pods of a canary that has not passed yet.",
			objs:   []client.Object{deployment(), canarySet(1), service(pinned(stableHash))}, effect: unpin, err: ErrPrecondition,
		},
		"Ensure": {
			reason: "The canary Service is made with a selector that matches nothing until the canary is there.",
			objs:   []client.Object{service()}, routes: &unsplit, effect: ensure,
			want: []string{"create web-canary"},
		},
		"EnsureSetsToken": {
			reason: "An existing canary Service is fenced, so that a late deletion fails.",
			objs:   []client.Object{service(), canaryService()}, routes: &split, effect: ensure,
			want: []string{`patch web-canary {"metadata":{"annotations":{"weir.dev/seq":"10"},"resourceVersion":"999"}}`},
		},
		"EnsureFollows": {
			reason: "Metadata changes are copied to the canary Service, which keeps its own annotations.",
			objs: []client.Object{
				service(changed),
				canaryService(func(s *corev1.Service) {
					s.Annotations["prometheus.io/scrape"] = "true"
					s.Annotations["cloud.google.com/neg-status"] = "{}"
				}),
			},
			routes: &split, effect: ensure,
			want: []string{`patch web-canary {"metadata":{"annotations":{"prometheus.io/port":"9090","prometheus.io/scrape":null,` +
				`"weir.dev/copied":"` + digest + `","weir.dev/seq":"10"},"labels":{"team":"shop"},"resourceVersion":"999"}}`},
		},
		"EnsureMoves": {
			reason: "The canary Service of an earlier canary moves to this one while no traffic goes to it.",
			objs:   []client.Object{service(), canaryService(func(s *corev1.Service) { s.Spec.Selector[HashLabel] = "w000000000" })},
			routes: &unsplit, effect: ensure,
			want: []string{`patch web-canary {"metadata":{"annotations":{"weir.dev/seq":"10"},"resourceVersion":"999"},"spec":{"selector":{"pod-template-hash":"` + v2 + `"}}}`},
		},
		"EnsureServing": {
			reason: "The canary Service does not switch ReplicaSets while it gets traffic.",
			objs:   []client.Object{service(), canaryService(func(s *corev1.Service) { s.Spec.Selector[HashLabel] = "w000000000" })},
			routes: &split, effect: ensure, err: ErrPrecondition,
		},
		"EnsureTaken": {
			reason: "A Service with another owner is not taken over.",
			objs:   []client.Object{service(), service(func(s *corev1.Service) { s.Name = "web-canary" })},
			routes: &unsplit, effect: ensure, err: ErrPrecondition,
		},
		"EnsureFenced": {
			reason: "A newer fencing token stays.",
			objs:   []client.Object{service(), canaryService(withToken("11"))}, routes: &unsplit, effect: ensure, err: ErrFenced,
		},
		"Delete": {
			reason: "The canary Service goes when no route refers to it.",
			objs:   []client.Object{canaryService()}, routes: &unsplit, effect: remove,
			want: []string{"delete web-canary Background"},
		},
		"DeleteReferred": {
			reason: "A route with a backend that is missing fails requests.",
			objs:   []client.Object{canaryService()}, routes: &zero, effect: remove, err: ErrPrecondition,
		},
		"DeleteGone": {
			reason: "Deleting a missing canary Service succeeds.",
			routes: &unsplit, effect: remove,
		},
		"DeleteTaken": {
			reason: "A Service with another owner is not deleted.",
			objs:   []client.Object{service(func(s *corev1.Service) { s.Name = "web-canary" })}, routes: &unsplit, effect: remove, err: ErrPrecondition,
		},
	}
	for name, tc := range cases {
		t.Run(name, tc.run)
	}
}

// TestCanaryServiceForStable checks that a canary Service is hidden from monitoring while it selects the stable pods.
func TestCanaryServiceForStable(t *testing.T) {
	v2 := revisionOf(podTemplate("v2"))
	r := rollout(func(r *v1alpha1.Rollout) { r.Status.Canary.Revision = v2 })
	user := service(func(s *corev1.Service) {
		s.Labels, s.Annotations = map[string]string{"team": "shop"}, map[string]string{"prometheus.io/port": "9090"}
	})
	c, api := newTestClient(t, r, deployment(), owned(stableHash, "v1", 4), user)
	basis := Basis{Rollout: r, Services: []string{"web"}, Routes: routesAre(unsplit)}
	for _, revision := range []string{v2, stableHash, v2} {
		if err := c.Apply(t.Context(), basis, decide.Effect{Kind: decide.EffectEnsureBackend, Name: "web-canary", Revision: revision}); err != nil {
			t.Fatal(err)
		}
		canaryService := &corev1.Service{}
		if err := api.Get(t.Context(), key(r, "web-canary"), canaryService); err != nil {
			t.Fatal(err)
		}
		if canaryService.Spec.Selector[HashLabel] != revision || canaryService.Labels[v1alpha1.PinLabel] != revision || canaryService.Labels[v1alpha1.ManagedLabel] != r.Name {
			t.Errorf("for revision %s, the selector is %v and the labels are %v", revision, canaryService.Spec.Selector, canaryService.Labels)
		}
		if want := revision == v2; (canaryService.Labels["team"] != "") != want || (canaryService.Annotations["prometheus.io/port"] != "") != want {
			t.Errorf("for revision %s, the labels are %v and the annotations are %v", revision, canaryService.Labels, canaryService.Annotations)
		}
	}
}
