package workload

import (
	"testing"

	"github.com/google/go-cmp/cmp"
	appsv1 "k8s.io/api/apps/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/rollout/decide"
)

func TestTargetEffects(t *testing.T) {
	v2 := revisionOf(podTemplate("v2"))
	labeled := func(name string) func(*appsv1.Deployment) {
		return func(d *appsv1.Deployment) { d.Labels = map[string]string{v1alpha1.RolloutLabel: name} }
	}
	running := func(d *appsv1.Deployment) { d.Spec.Paused = false }
	deleting := func(r *v1alpha1.Rollout) {
		r.DeletionTimestamp = &metav1.Time{Time: epoch}
		r.Finalizers = []string{v1alpha1.Finalizer}
	}
	cases := map[string]effectCase{
		"Label": {
			reason: "The label makes the hold policy apply to the workload.",
			objs:   []client.Object{deployment(running)}, effect: decide.Effect{Kind: decide.EffectLabel},
			want: []string{`patch web {"metadata":{"labels":{"weir.dev/rollout":"web"},"resourceVersion":"999"}}`},
		},
		"LabelPaused": {
			reason: "A workload that was paused before it had a Rollout was not paused by Weir.",
			objs:   []client.Object{deployment()}, effect: decide.Effect{Kind: decide.EffectLabel},
			want: []string{`patch web {"metadata":{"annotations":{"weir.dev/paused-by":"somebody"},"labels":{"weir.dev/rollout":"web"},"resourceVersion":"999"}}`},
		},
		"LabelDropped": {
			reason:  "Without policies, a write may drop the label and the paused-by annotation.",
			rollout: rollout(func(r *v1alpha1.Rollout) { r.Status.Workload.Hold = v1alpha1.HoldPaused }),
			objs:    []client.Object{deployment()}, effect: decide.Effect{Kind: decide.EffectLabel},
			want: []string{`patch web {"metadata":{"annotations":{"weir.dev/paused-by":"weir"},"labels":{"weir.dev/rollout":"web"},"resourceVersion":"999"}}`},
		},
		"LabelThere": {
			reason: "A labeled workload needs no write.",
			objs:   []client.Object{deployment(labeled("web"))}, effect: decide.Effect{Kind: decide.EffectLabel},
		},
		"LabelOfOther": {
			reason: "Another Rollout's workload is not taken over.",
			objs:   []client.Object{deployment(labeled("other"))}, effect: decide.Effect{Kind: decide.EffectLabel}, err: ErrPrecondition,
		},
		"Unlabel": {
			reason: "The label is removed when the Rollout is deleted.",
			objs:   []client.Object{deployment(labeled("web"))}, effect: decide.Effect{Kind: decide.EffectUnlabel, Revision: v2},
			want: []string{`patch web {"metadata":{"labels":null,"resourceVersion":"999"}}`},
		},
		"UnlabelOtherTemplate": {
			reason: "A template pushed after the decision is held, and would stay held forever.",
			objs:   []client.Object{deployment(labeled("web"))}, effect: decide.Effect{Kind: decide.EffectUnlabel, Revision: stableHash}, err: ErrPrecondition,
		},
		"UnlabelHeld": {
			reason: "A user ended their pause after the decision, so Weir now holds the workload.",
			objs: []client.Object{deployment(labeled("web"), func(d *appsv1.Deployment) {
				d.Annotations = map[string]string{v1alpha1.PausedByAnnotation: v1alpha1.PausedByWeir}
			})}, effect: decide.Effect{Kind: decide.EffectUnlabel, Revision: v2}, err: ErrPrecondition,
		},
		"UnlabelOther": {
			reason: "Another Rollout's label stays.",
			objs:   []client.Object{deployment(labeled("other"))}, effect: decide.Effect{Kind: decide.EffectUnlabel},
		},
		"Pause": {
			reason: "Without a hold policy, the workload is paused between releases.",
			objs:   []client.Object{deployment(running)}, effect: decide.Effect{Kind: decide.EffectPause, Revision: v2},
			want: []string{`patch web {"metadata":{"annotations":{"weir.dev/paused-by":"weir"},"resourceVersion":"999"},"spec":{"paused":true}}`},
		},
		"PauseOtherTemplate": {
			reason: "A template changed after the decision is already rolling out, which requires a new decision.",
			objs:   []client.Object{deployment(running)}, effect: decide.Effect{Kind: decide.EffectPause, Revision: stableHash}, err: ErrPrecondition,
		},
		"Unpause": {
			reason: "The workload rolls to the template that was named.",
			objs:   []client.Object{deployment()}, effect: decide.Effect{Kind: decide.EffectUnpause, Revision: v2, Size: -1},
			want: []string{`patch web {"metadata":{"resourceVersion":"999"},"spec":{"paused":null}}`},
		},
		"UnpauseOtherTemplate": {
			reason: "No other template is ever released by an unpause.",
			objs:   []client.Object{deployment()}, effect: decide.Effect{Kind: decide.EffectUnpause, Revision: stableHash, Size: -1}, err: ErrPrecondition,
		},
		"UnpauseOfOthers": {
			reason: "A workload that a user paused after the decision is not resumed.",
			objs: []client.Object{deployment(func(d *appsv1.Deployment) {
				d.Annotations = map[string]string{v1alpha1.PausedByAnnotation: "ann"}
			})},
			effect: decide.Effect{Kind: decide.EffectUnpause, Revision: v2, Size: -1}, err: ErrPrecondition,
		},
		"UnpauseScaled": {
			reason: "A workload scaled up from zero after the decision is not unpaused.",
			objs:   []client.Object{deployment()}, effect: decide.Effect{Kind: decide.EffectUnpause, Revision: v2, Size: 0}, err: ErrPrecondition,
		},
		"UnpauseGone": {
			reason: "A workload that is gone is not unpaused.",
			effect: decide.Effect{Kind: decide.EffectUnpause, Revision: v2, Size: -1}, err: ErrPrecondition,
		},
		"Revert": {
			reason:  "One write restores the stable template and unpauses the workload.",
			rollout: rollout(deleting),
			objs:    []client.Object{deployment(), owned(stableHash, "v1", 4)},
			effect:  decide.Effect{Kind: decide.EffectRevertTemplate, Revision: stableHash},
			want:    []string{"update web"},
		},
		"RevertThere": {
			reason:  "A workload that has the template is only unpaused.",
			rollout: rollout(deleting),
			objs: []client.Object{
				deployment(func(d *appsv1.Deployment) { d.Spec.Template = podTemplate("v1") }), owned(stableHash, "v1", 4),
			},
			effect: decide.Effect{Kind: decide.EffectRevertTemplate, Revision: stableHash},
			want:   []string{`patch web {"metadata":{"resourceVersion":"999"},"spec":{"paused":null}}`},
		},
		"RevertNotDeleting": {
			reason: "Weir changes the user's template only when the Rollout is being deleted.",
			objs:   []client.Object{deployment(), owned(stableHash, "v1", 4)},
			effect: decide.Effect{Kind: decide.EffectRevertTemplate, Revision: stableHash}, err: ErrPrecondition,
		},
		"RevertToNothing": {
			reason:  "Without the stable set its template is not known.",
			rollout: rollout(deleting),
			objs:    []client.Object{deployment()},
			effect:  decide.Effect{Kind: decide.EffectRevertTemplate, Revision: stableHash}, err: ErrPrecondition,
		},
	}
	for name, tc := range cases {
		t.Run(name, tc.run)
	}
}

// TestRevertedTemplate checks that a revert restores the full stable template without the hash label.
func TestRevertedTemplate(t *testing.T) {
	r := rollout(func(r *v1alpha1.Rollout) {
		r.DeletionTimestamp = &metav1.Time{Time: epoch}
		r.Finalizers = []string{v1alpha1.Finalizer}
	})
	c, api := newTestClient(t, r, deployment(), owned(stableHash, "v1", 4))
	if err := c.Apply(t.Context(), Basis{Rollout: r}, decide.Effect{Kind: decide.EffectRevertTemplate, Revision: stableHash}); err != nil {
		t.Fatal(err)
	}
	got := &appsv1.Deployment{}
	if err := api.Get(t.Context(), client.ObjectKey{Namespace: namespace, Name: "web"}, got); err != nil {
		t.Fatal(err)
	}
	if diff := cmp.Diff(podTemplate("v1"), got.Spec.Template); diff != "" || got.Spec.Paused {
		t.Errorf("paused %t, template (-want +got):\n%s", got.Spec.Paused, diff)
	}
}
