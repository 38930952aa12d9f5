package cli

import (
	"strings"
	"testing"

	"github.com/spf13/cobra"
	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/client/fake"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/cmd/weir/internal/daemon"
	"github.com/weir-dev/weir/cmd/weir/internal/fixture"
	"github.com/weir-dev/weir/cmd/weir/internal/inspect"
)

func TestRevertNamesEditedConfig(t *testing.T) {
	web := &appsv1.Deployment{ObjectMeta: metav1.ObjectMeta{Name: "web", UID: "web"}}
	web.Spec.Template.Spec.Volumes = []corev1.Volume{{Name: "keys", VolumeSource: corev1.VolumeSource{Secret: &corev1.SecretVolumeSource{SecretName: "keys"}}}}
	old := &appsv1.ReplicaSet{ObjectMeta: metav1.ObjectMeta{Name: "web-old", Labels: map[string]string{revisionLabel: "old"}, OwnerReferences: []metav1.OwnerReference{{UID: "web"}}}}
	old.Spec.Template = web.Spec.Template
	web.Spec.Template.Annotations = map[string]string{"checksum/keys": "two"}
	api := fake.NewClientBuilder().WithScheme(daemon.NewScheme()).WithObjects(web, old).Build()
	r := &v1alpha1.Rollout{}
	r.Spec.WorkloadRef.Name, r.Status.Stable.Revision, r.Status.Release.Stage = "web", "old", v1alpha1.StageAborted
	r.Status.Record.ConfigSharedSince = new(metav1.Now())
	var out, warnings strings.Builder
	s := rolloutOperations{session: &session{out: &out, errOut: &warnings}, api: api, Resolved: inspect.WithClass(t.Context(), api, r)}
	d := &decision{action: v1alpha1.ActionAbort, reverts: true}
	d.bind(&cobra.Command{}, "")
	if err := s.abortAndRevert(t.Context(), d); err != nil {
		t.Fatal(err)
	}
	fixture.WantTexts(t, warnings.String(), "does not restore Secret keys", "kubectl weir restart", "Weir replaces")
}

// TestRevertThenApply checks that a server-side apply after a revert has no conflicts and removes the
// fields that it omits.
func TestRevertThenApply(t *testing.T) {
	api := fake.NewClientBuilder().WithScheme(daemon.NewScheme()).WithReturnManagedFields().Build()
	template := func(container map[string]any) map[string]any {
		container["name"] = "web"
		return map[string]any{
			"metadata": map[string]any{"labels": map[string]any{"app": "web"}},
			"spec":     map[string]any{"containers": []any{container}},
		}
	}
	object := func(kind string, template map[string]any) *unstructured.Unstructured {
		return &unstructured.Unstructured{Object: map[string]any{
			"apiVersion": "apps/v1", "kind": kind, "metadata": map[string]any{"namespace": "shop", "name": "web"},
			"spec": map[string]any{"selector": map[string]any{"matchLabels": map[string]any{"app": "web"}}, "template": template},
		}}
	}
	apply := func(container map[string]any) *unstructured.Unstructured {
		t.Helper()
		u := object("Deployment", template(container))
		if err := api.Apply(t.Context(), client.ApplyConfigurationFromUnstructured(u), client.FieldOwner("helm")); err != nil {
			t.Fatal(err)
		}
		return u
	}
	apply(map[string]any{"image": "web:1", "args": []any{"--quick"}})
	failed := apply(map[string]any{"image": "web:2", "args": []any{"--quicker"}})

	set := object("ReplicaSet", template(map[string]any{"image": "web:1", "args": []any{"--quick"}}))
	set.SetLabels(map[string]string{appsv1.DefaultDeploymentUniqueLabelKey: "abc"})
	set.SetOwnerReferences([]metav1.OwnerReference{{APIVersion: "apps/v1", Kind: "Deployment", Name: "web", UID: failed.GetUID()}})
	if err := api.Create(t.Context(), set); err != nil {
		t.Fatal(err)
	}
	rollout := &v1alpha1.Rollout{ObjectMeta: metav1.ObjectMeta{Namespace: "shop", Name: "web"}}
	rollout.Spec.WorkloadRef.Name, rollout.Status.Stable.Revision = "web", "abc"
	if _, err := revertTemplate(t.Context(), api, rollout); err != nil {
		t.Fatal(err)
	}

	fixed := apply(map[string]any{"image": "web:3"})
	containers, _, err := unstructured.NestedSlice(fixed.Object, "spec", "template", "spec", "containers")
	if err != nil || len(containers) != 1 {
		t.Fatalf("containers are %v, error %v", containers, err)
	}
	if c, _ := containers[0].(map[string]any); c["image"] != "web:3" || c["args"] != nil {
		t.Errorf("the container is %v, and the manifest has image web:3 and no args", c)
	}
}
