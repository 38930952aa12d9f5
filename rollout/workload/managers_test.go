package workload

import (
	"context"
	"testing"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/apimachinery/pkg/types"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/client/fake"
	"sigs.k8s.io/controller-runtime/pkg/client/interceptor"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/providers/ownership"
	"github.com/weir-dev/weir/rollout/decide"
)

// TestApplyWithoutForce checks that effects cause no conflicts for a later server-side apply without
// force, as Helm uses.
func TestApplyWithoutForce(t *testing.T) {
	unpaused := func(d *appsv1.Deployment) { d.Spec.Paused = false }
	leaving := func(r *v1alpha1.Rollout) {
		r.DeletionTimestamp, r.Finalizers = &metav1.Time{Time: epoch}, []string{v1alpha1.Finalizer}
	}
	cases := map[string]struct {
		rollout *v1alpha1.Rollout
		// target is the Deployment as the user applies it.
		target  *appsv1.Deployment
		effects []decide.Effect
	}{
		"Pin": {rollout(), deployment(unpaused), []decide.Effect{{Kind: decide.EffectPin, Name: "web", Revision: stableHash}}},
		"Unpin": {rollout(), deployment(unpaused), []decide.Effect{
			{Kind: decide.EffectPin, Name: "web", Revision: stableHash}, {Kind: decide.EffectUnpin, Name: "web"},
		}},
		"Pause":  {rollout(), deployment(unpaused), []decide.Effect{{Kind: decide.EffectPause, Revision: revisionOf(podTemplate("v2"))}}},
		"Revert": {rollout(leaving), deployment(), []decide.Effect{{Kind: decide.EffectRevertTemplate, Revision: stableHash}}},
	}
	for name, tc := range cases {
		t.Run(name, func(t *testing.T) {
			api := interceptor.NewClient(fake.NewClientBuilder().WithScheme(testScheme()).WithReturnManagedFields().
				WithObjects(tc.rollout, owned(stableHash, "v1", 4)).Build(), interceptor.Funcs{Update: updateAndRead})
			c := New(api, api, api)
			manifests := []*unstructured.Unstructured{
				manifest(t, service(), corev1.SchemeGroupVersion.WithKind("Service")), manifest(t, tc.target, deploymentKind),
			}
			for _, m := range manifests {
				uid := m.GetUID()
				m.SetUID("") // The fake API server assigns no UIDs, so the patch below sets one.
				apply(t, api, m, "before Weir came")
				patch := client.RawPatch(types.MergePatchType, []byte(`{"metadata":{"uid":"`+uid+`"}}`))
				if err := api.Patch(t.Context(), m.DeepCopy(), patch); err != nil {
					t.Fatal(err)
				}
			}
			for _, effect := range tc.effects {
				if err := c.Apply(t.Context(), Basis{Rollout: tc.rollout, Services: []string{"web"}}, effect); err != nil {
					t.Fatal(err)
				}
			}
			for _, m := range manifests {
				apply(t, api, m, "after the last effect")
			}
		})
	}
}

// updateAndRead updates an object and reads it back with managedFields, which the real API server returns.
func updateAndRead(ctx context.Context, c client.WithWatch, o client.Object, opts ...client.UpdateOption) error {
	if err := c.Update(ctx, o, opts...); err != nil {
		return err
	}
	return c.Get(ctx, client.ObjectKeyFromObject(o), o)
}

// manifest returns an object without status, resourceVersion and generation.
func manifest(t *testing.T, object client.Object, kind schema.GroupVersionKind) *unstructured.Unstructured {
	t.Helper()
	u := raw(t, object)
	u.SetGroupVersionKind(kind)
	u.SetResourceVersion("")
	u.SetGeneration(0)
	unstructured.RemoveNestedField(u.Object, "status")
	return u
}

// apply applies a manifest as Helm does. It fails the test on a conflict, or if Weir still owns any of
// the user's fields.
func apply(t *testing.T, api client.Client, manifest *unstructured.Unstructured, when string) {
	t.Helper()
	applied := manifest.DeepCopy()
	if err := api.Apply(t.Context(), client.ApplyConfigurationFromUnstructured(applied), client.FieldOwner("helm")); err != nil {
		t.Fatalf("%s %s: %v", manifest.GetKind(), when, err)
	}
	if ownership.Taken(applied) {
		t.Errorf("%s %s: Weir owns fields of users: %v", manifest.GetKind(), when, applied.GetManagedFields())
	}
}
