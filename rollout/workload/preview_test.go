package workload

import (
	"slices"
	"testing"

	"github.com/google/go-cmp/cmp"
	corev1 "k8s.io/api/core/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/rollout/decide"
)

// previewService returns the preview Service, pinned to revision unless that is empty.
func previewService(revision string, edit ...func(*corev1.Service)) *corev1.Service {
	s := described().NewPreview([]*corev1.Service{service()}, "web-preview")
	described().SetPin(s, revision)
	s.Annotations = map[string]string{v1alpha1.SeqAnnotation: "6"}
	for _, e := range edit {
		e(s)
	}
	return s
}

func TestPreviewEffects(t *testing.T) {
	v2 := revisionOf(podTemplate("v2"))
	show := decide.Effect{Kind: decide.EffectShowPreview, Name: "web-preview"}
	canary, stable := show, show
	canary.Revision, stable.Revision = v2, stableHash
	remove := decide.Effect{Kind: decide.EffectDeletePreview, Name: "web-preview"}
	foreign := service(func(s *corev1.Service) { s.Name = "web-preview" })
	newer := func(s *corev1.Service) { s.Annotations[v1alpha1.SeqAnnotation] = "11" }
	cases := map[string]effectCase{
		"Make": {
			reason: "The preview is created from the user's Service.",
			objs:   []client.Object{service()}, effect: show, want: []string{"create web-preview"},
		},
		"MakeWithoutService": {
			reason: "Without the user's Service, the preview's ports are unknown.",
			effect: show, err: ErrPrecondition,
		},
		"Pin": {
			reason: "The pin label lets the policy preserve the selector.",
			objs:   []client.Object{service(), previewService("")}, effect: canary,
			want: []string{`patch web-preview {"metadata":{"annotations":{"weir.dev/seq":"10"},"labels":{"weir.dev/pin":"` + v2 +
				`"},"resourceVersion":"999"},"spec":{"selector":{"pod-template-hash":"` + v2 + `"}}}`},
		},
		"Turn": {
			reason: "The preview switches from canary to stable even if the user's Service is gone.",
			objs:   []client.Object{previewService(v2)}, effect: stable,
			want: []string{`patch web-preview {"metadata":{"annotations":{"weir.dev/seq":"10"},"labels":{"weir.dev/pin":"` + stableHash +
				`"},"resourceVersion":"999"},"spec":{"selector":{"pod-template-hash":"` + stableHash + `"}}}`},
		},
		"Unpin": {
			reason: "Between releases, the preview selects the workload's pods even if the user's Service is pinned.",
			objs:   []client.Object{service(pinned(stableHash)), previewService(v2)}, effect: show,
			want: []string{`patch web-preview {"metadata":{"annotations":{"weir.dev/seq":"10"},"labels":{"weir.dev/pin":null},"resourceVersion":"999"},` +
				`"spec":{"selector":{"pod-template-hash":null}}}`},
		},
		"Taken": {
			reason: "A Service with another owner is not taken over.",
			objs:   []client.Object{service(), foreign}, effect: show, err: ErrPrecondition,
		},
		"Fenced": {
			reason: "A newer fencing token stays.",
			objs:   []client.Object{service(), previewService("", newer)}, effect: canary, err: ErrFenced,
		},
		"Delete":      {reason: "A preview that is no longer requested is deleted.", objs: []client.Object{previewService("")}, effect: remove, want: []string{"delete web-preview Background"}},
		"DeleteGone":  {reason: "Deleting a missing preview succeeds.", effect: remove},
		"DeleteTaken": {reason: "A Service with another owner is not deleted.", objs: []client.Object{foreign}, effect: remove, err: ErrPrecondition},
	}
	for name, tc := range cases {
		t.Run(name, tc.run)
	}
}

// TestPreviewFacts checks the facts of the preview Service and the detection of name conflicts.
func TestPreviewFacts(t *testing.T) {
	v2 := revisionOf(podTemplate("v2"))
	named := func(recorded, wanted string) *v1alpha1.Rollout {
		return rollout(func(r *v1alpha1.Rollout) {
			r.Status.Traffic.PreviewService, r.Spec.Traffic.PreviewServiceName = recorded, wanted
		})
	}
	canary := canarySet(2)
	pods := podsOf(canary, 2)
	base := append([]client.Object{deployment(), owned(stableHash, "v1", 4), canary, service()}, pods...)
	cases := map[string]struct {
		reason  string
		rollout *v1alpha1.Rollout
		objs    []client.Object
		want    *decide.Backend
		problem bool
		idle    bool
	}{
		"None":    {reason: "No preview is requested.", rollout: named("", "")},
		"Wanted":  {reason: "The preview has not been created yet.", rollout: named("", "web-preview"), want: &decide.Backend{Name: "web-preview"}},
		"Left":    {reason: "A preview left by an earlier Rollout reports its fencing token.", rollout: named("", "web-preview"), objs: []client.Object{previewService("")}, want: &decide.Backend{Name: "web-preview", Exists: true, Stamp: 6}},
		"Renamed": {reason: "The preview with the old name must still be deleted.", rollout: named("web-preview", "web-look"), objs: []client.Object{previewService("")}, want: &decide.Backend{Name: "web-preview", Exists: true, Stamp: 6}},
		"Leftover": {
			reason: "A late write created a preview that is no longer requested.", rollout: named("", ""), objs: []client.Object{previewService("")},
			want: &decide.Backend{Name: "web-preview", Exists: true, Stamp: 6}, idle: true,
		},
		"Canary": {
			reason: "The preview has canary endpoints.", rollout: named("web-preview", "web-preview"),
			objs: []client.Object{previewService(v2), slice("web-preview", v2, pods...)},
			want: &decide.Backend{Name: "web-preview", Exists: true, Revision: v2, Seen: v2, ReadyCanary: 2, Stamp: 6},
		},
		"Taken": {
			reason: "A Service with another owner has the preview's name.", rollout: named("", "theirs"), problem: true,
			objs: []client.Object{service(func(s *corev1.Service) { s.Name = "theirs" })}, want: &decide.Backend{Name: "theirs"},
		},
		"Replaced": {
			reason: "A user has replaced the preview with another Service.", rollout: named("web-preview", "web-preview"), problem: true,
			objs: []client.Object{service(func(s *corev1.Service) { s.Name = "web-preview" })}, want: &decide.Backend{Name: "web-preview"},
		},
		"StableName": {reason: "The preview's name collides with the user's Service.", rollout: named("", "web"), problem: true, want: &decide.Backend{Name: "web"}},
		"CanaryName": {reason: "The preview's name would collide with the canary Service.", rollout: named("", "web-canary"), problem: true, want: &decide.Backend{Name: "web-canary"}},
	}
	for name, tc := range cases {
		t.Run(name, func(t *testing.T) {
			c, _ := newTestClient(t, append(slices.Clone(base), tc.objs...)...)
			if tc.idle {
				tc.rollout.Status.Release.Stage = v1alpha1.StageIdle
			}
			facts, err := c.Observe(t.Context(), tc.rollout, []string{"web"}, true)
			if err != nil {
				t.Fatal(err)
			}
			if diff := cmp.Diff(tc.want, facts.Preview); diff != "" {
				t.Errorf("%s: the preview (-want +got):\n%s", tc.reason, diff)
			}
			problem := slices.ContainsFunc(facts.Problems, func(p decide.Problem) bool {
				return p.Field == "spec.traffic.previewServiceName" && p.Reason == v1alpha1.ReasonInvalidSpec
			})
			if problem != tc.problem {
				t.Errorf("%s: the problems are %+v", tc.reason, facts.Problems)
			}
		})
	}
}
