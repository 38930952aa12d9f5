package workload

import (
	"testing"

	"github.com/google/go-cmp/cmp"
	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/providers"
	"github.com/weir-dev/weir/rollout/decide"
	"github.com/weir-dev/weir/rollout/workload/template"
)

func TestCreateCanary(t *testing.T) {
	v2 := revisionOf(podTemplate("v2"))
	create := decide.Effect{Kind: decide.EffectCreateCanary, Revision: v2, Size: 1}
	ready := []client.Object{owned(stableHash, "v1", 4), service(pinned(stableHash)), slice("web", stableHash)}
	cases := map[string]effectCase{
		"Create": {
			reason: "The canary is created once callers that bypass the routes cannot reach it.",
			objs:   append(ready, deployment()), routes: &unsplit, effect: create,
			want: []string{"create web-" + v2},
		},
		"Again": {
			reason: "An existing canary was created by an earlier attempt.",
			objs:   append(ready, deployment(), canarySet(1)), routes: &unsplit, effect: create,
			want: []string{"create web-" + v2},
		},
		"Taken": {
			reason: "An unrelated ReplicaSet with the same name is not the canary.",
			objs: append(ready, deployment(), canarySet(1, func(rs *appsv1.ReplicaSet) {
				rs.Labels = map[string]string{"app": "cart"}
			})),
			routes: &unsplit, effect: create,
			want: []string{"create web-" + v2}, err: ErrPrecondition,
		},
		"Unpinned": {
			reason: "An unpinned Service would select the canary's pods.",
			objs:   []client.Object{deployment(), owned(stableHash, "v1", 4), service(), slice("web", "")},
			routes: &unsplit, effect: create, err: ErrPrecondition,
		},
		"Duplicate": {
			reason: "The workload's controller would prefer an older set with the same template.",
			objs:   append(ready, deployment(), owned("6b5c4d8f9", "v2", 0)),
			routes: &unsplit, effect: create, err: ErrPrecondition,
		},
		"OtherTemplate": {
			reason: "The template has changed since the decision.",
			objs:   append(ready, deployment(func(d *appsv1.Deployment) { d.Spec.Template = podTemplate("v3") })),
			routes: &unsplit, effect: create, err: ErrPrecondition,
		},
		"Adopter": {
			reason: "A Deployment whose selector only excludes would adopt the canary at once.",
			objs: append(ready, deployment(), deployment(func(d *appsv1.Deployment) {
				d.Name, d.UID = "odd", "odd"
				d.Spec.Selector = &metav1.LabelSelector{MatchExpressions: []metav1.LabelSelectorRequirement{
					{Key: "app", Operator: metav1.LabelSelectorOpDoesNotExist},
				}}
			})),
			routes: &unsplit, effect: create, err: ErrPrecondition,
		},
	}
	for name, tc := range cases {
		t.Run(name, tc.run)
	}
}

// TestCanaryObject checks every field of a new canary ReplicaSet.
func TestCanaryObject(t *testing.T) {
	v2 := revisionOf(podTemplate("v2"))
	d := deployment(func(d *appsv1.Deployment) {
		d.Spec.MinReadySeconds = 7
		d.Annotations = map[string]string{template.RevisionAnnotation: "7"} // The ReplicaSet with this number is gone.
		d.Spec.Selector.MatchExpressions = []metav1.LabelSelectorRequirement{{Key: "app", Operator: metav1.LabelSelectorOpExists}}
	})
	old := owned("6b5c4d8f9", "v0", 0, func(rs *appsv1.ReplicaSet) { rs.Annotations = map[string]string{template.RevisionAnnotation: "4"} })
	c, api := newTestClient(t, rollout(), d, owned(stableHash, "v1", 4), old, service(pinned(stableHash)), slice("web", stableHash))
	r := &v1alpha1.Rollout{}
	if err := api.Get(t.Context(), client.ObjectKey{Namespace: namespace, Name: "web"}, r); err != nil {
		t.Fatal(err)
	}
	basis := Basis{Rollout: r, Services: []string{"web"}, Routes: routesAre(unsplit)}
	if err := c.Apply(t.Context(), basis, decide.Effect{Kind: decide.EffectCreateCanary, Revision: v2, Size: 2}); err != nil {
		t.Fatal(err)
	}
	got := &appsv1.ReplicaSet{}
	if err := api.Get(t.Context(), client.ObjectKey{Namespace: namespace, Name: "web-" + v2}, got); err != nil {
		t.Fatal(err)
	}
	n := int32(2)
	labels := map[string]string{"app": "web", HashLabel: v2}
	tmpl := podTemplate("v2")
	tmpl.Labels = labels
	want := &appsv1.ReplicaSet{
		ObjectMeta: metav1.ObjectMeta{
			Namespace: namespace, Name: "web-" + v2, ResourceVersion: "1",
			Labels:          map[string]string{v1alpha1.ManagedLabel: "web", HashLabel: v2},
			Annotations:     map[string]string{template.RevisionAnnotation: "5", v1alpha1.SeqAnnotation: "10"},
			OwnerReferences: []metav1.OwnerReference{{APIVersion: "apps/v1", Kind: "Deployment", Name: "web", UID: "target-uid"}},
		},
		Spec: appsv1.ReplicaSetSpec{
			Replicas: &n, MinReadySeconds: 7, Template: tmpl,
			Selector: &metav1.LabelSelector{MatchLabels: labels, MatchExpressions: d.Spec.Selector.MatchExpressions},
		},
	}
	if diff := cmp.Diff(want, got); diff != "" {
		t.Errorf("the canary's set (-want +got):\n%s", diff)
	}
}

// TestCreateBehindService checks that the canary can be created if the Service is pinned to any other
// revision, not only to stable.
func TestCreateBehindService(t *testing.T) {
	v2 := revisionOf(podTemplate("v2"))
	for revision, want := range map[string]bool{"6b5c4d8f9": true, v2: false} {
		c, api := newTestClient(t, rollout(), deployment(), owned(stableHash, "v1", 0), service(pinned(revision)), slice("web", revision))
		basis := Basis{Rollout: &v1alpha1.Rollout{}, Services: []string{"web"}, Routes: routesAre(unsplit)}
		if err := api.Get(t.Context(), client.ObjectKey{Namespace: namespace, Name: "web"}, basis.Rollout); err != nil {
			t.Fatal(err)
		}
		if err := c.Apply(t.Context(), basis, decide.Effect{Kind: decide.EffectCreateCanary, Revision: v2, Size: 2}); (err == nil) != want {
			t.Errorf("pinned to %s: got %v, want a canary: %t", revision, err, want)
		}
	}
}

func TestDeleteAndFence(t *testing.T) {
	v2 := revisionOf(podTemplate("v2"))
	remove := decide.Effect{Kind: decide.EffectDeleteCanary, Name: "web-" + v2}
	fenceEffect := decide.Effect{Kind: decide.EffectFenceCanary, Name: "web-" + v2}
	deleteDuplicate := decide.Effect{Kind: decide.EffectDeleteDuplicate, Name: "web-6b5c4d8f9"}
	empty := owned("6b5c4d8f9", "v2", 0)
	notAccepted := providers.Observation{Split: true}
	later := revisionOf(podTemplate("v3"))
	release3 := rollout(func(r *v1alpha1.Rollout) { r.Status.Canary.Revision = later })
	pinTo := func(hash string) func(*corev1.Service) {
		return func(s *corev1.Service) { s.Spec.Selector[HashLabel] = hash }
	}
	resized := `patch web-` + v2 + ` {"metadata":{"annotations":{"weir.dev/seq":"10"},"resourceVersion":"999"},"spec":{"replicas":0}}`
	cases := map[string]effectCase{
		"Delete": {
			reason: "The canary's pods are removed once the routes send it no traffic.",
			objs:   []client.Object{canarySet(2)}, routes: &zero, effect: remove,
			want: []string{resized},
		},
		"DeleteEmpty": {
			reason: "The ReplicaSet is deleted as soon as its pods are terminating, however long they take.",
			objs:   []client.Object{canarySet(0)}, routes: &zero, effect: remove,
			want: []string{"delete web-" + v2 + " Background"},
		},
		"DeleteNotYetEmpty": {
			reason: "Pods that are not terminating could get traffic once the Services are unpinned.",
			objs: []client.Object{canarySet(0, func(rs *appsv1.ReplicaSet) {
				rs.Status.Replicas = 2
			})},
			routes: &zero, effect: remove,
		},
		"DeleteNative": {
			reason: "Without routes, traffic follows the pods, so they may be removed.",
			objs:   []client.Object{canarySet(2)}, effect: remove,
			want: []string{resized},
		},
		"DeleteGone": {
			reason: "Deleting a missing ReplicaSet succeeds.",
			routes: &zero, effect: remove,
		},
		"DeleteTwice": {
			reason: "A set that is being deleted is not deleted again.",
			objs: []client.Object{canarySet(2, func(rs *appsv1.ReplicaSet) {
				rs.DeletionTimestamp = &metav1.Time{Time: epoch}
				rs.Finalizers = []string{metav1.FinalizerDeleteDependents}
			})},
			routes: &zero, effect: remove,
		},
		"DeleteServing": {
			reason: "Pods that still get traffic stay.",
			objs:   []client.Object{canarySet(2)}, routes: &split, effect: remove, err: ErrPrecondition,
		},
		"DeleteLeftover": {
			reason: "Traffic of the current release does not protect a leftover ReplicaSet.",
			objs:   []client.Object{canarySet(2), canaryService(pinTo(later))}, routes: &split, effect: remove, rollout: release3,
			want: []string{resized},
		},
		"DeleteLeftoverServing": {
			reason: "The canary Service still selects the leftover ReplicaSet.",
			objs:   []client.Object{canarySet(2), canaryService()}, routes: &split, effect: remove, rollout: release3, err: ErrPrecondition,
		},
		"DeleteNotAccepted": {
			reason: "A weight of 0 does not count until the data plane has applied it.",
			objs:   []client.Object{canarySet(2)}, routes: &notAccepted, effect: remove, err: ErrPrecondition,
		},
		"DeleteAdopted": {
			reason: "Weir does not delete a ReplicaSet that the workload has adopted.",
			objs:   []client.Object{owned(v2, "v2", 4)}, routes: &zero, effect: remove, err: ErrPrecondition,
		},
		"DeleteOfOther": {
			reason: "Another Rollout's canary is not deleted.",
			objs: []client.Object{canarySet(2, func(rs *appsv1.ReplicaSet) {
				rs.Labels[v1alpha1.ManagedLabel] = "other"
			})},
			routes: &zero, effect: remove, err: ErrPrecondition,
		},
		"Fence": {
			reason: "Fencing changes only the token.",
			objs:   []client.Object{canarySet(2)}, effect: fenceEffect,
			want: []string{`patch web-` + v2 + ` {"metadata":{"annotations":{"weir.dev/seq":"10"},"resourceVersion":"999"}}`},
		},
		"FenceFenced": {
			reason: "A newer fencing token stays.",
			objs: []client.Object{canarySet(2, func(rs *appsv1.ReplicaSet) {
				rs.Annotations[v1alpha1.SeqAnnotation] = "11"
			})},
			effect: fenceEffect, err: ErrFenced,
		},
		"Duplicate": {
			reason: "An empty old ReplicaSet is deleted.",
			objs:   []client.Object{deployment(), empty}, effect: deleteDuplicate,
			want: []string{"delete web-6b5c4d8f9 Background"},
		},
		"DuplicateWithPods": {
			reason: "A ReplicaSet is not empty until all of its pods are terminating.",
			objs: []client.Object{deployment(), owned("6b5c4d8f9", "v2", 0, func(rs *appsv1.ReplicaSet) {
				rs.Status.Replicas = 1
			})},
			effect: deleteDuplicate, err: ErrPrecondition,
		},
		"DuplicateNotObserved": {
			reason: "A set whose controller has not acted on its size yet may still have pods.",
			objs: []client.Object{deployment(), owned("6b5c4d8f9", "v2", 0, func(rs *appsv1.ReplicaSet) {
				rs.Generation = 2
			})},
			effect: deleteDuplicate, err: ErrPrecondition,
		},
		"DuplicateInUse": {
			reason: "A ReplicaSet with replicas above zero is in use.",
			objs:   []client.Object{deployment(), owned("6b5c4d8f9", "v2", 1)}, effect: deleteDuplicate, err: ErrPrecondition,
		},
		"DuplicateOfWeir": {
			reason: "An empty canary is not a duplicate ReplicaSet.",
			objs:   []client.Object{deployment(), canarySet(0)},
			effect: decide.Effect{Kind: decide.EffectDeleteDuplicate, Name: "web-" + v2}, err: ErrPrecondition,
		},
	}
	for name, tc := range cases {
		t.Run(name, tc.run)
	}
}
