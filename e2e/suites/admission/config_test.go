package admission

import (
	"context"
	"fmt"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/types"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/yaml"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/e2e/framework"
)

const configHash = "0123456789"

// withCopies is the patch with which Weir makes a workload use copies, and marks it as rolled back.
const withCopies = `{
"metadata": {"labels": {"weir.dev/rollout": "shop", "weir.dev/config-seen": "seen"},
  "annotations": {"weir.dev/changed-by": "author", "weir.dev/paused-by": "weir-rollback"}},
"spec": {%s, "template": {"metadata": {"labels": {"weir.dev/config": "` + configHash + `"}, "annotations": {"weir.dev/config-maps": "web"}}}}}`

// parse returns a manifest as an object of the namespace.
func (c cluster) parse(t *testing.T, manifest string) *unstructured.Unstructured {
	t.Helper()
	o := &unstructured.Unstructured{}
	framework.Must(t, yaml.Unmarshal([]byte(manifest), o))
	o.SetNamespace(c.namespace)
	return o
}

func mergePatch(text string) client.Patch { return client.RawPatch(types.MergePatchType, []byte(text)) }

// configOf returns the three fields that tie a workload to copies, separated by slashes.
func configOf(w *unstructured.Unstructured) string {
	hash, _, _ := unstructured.NestedString(w.Object, "spec", "template", "metadata", "labels", v1alpha1.ConfigLabel)
	names, _, _ := unstructured.NestedString(w.Object, "spec", "template", "metadata", "annotations", v1alpha1.ConfigMapsAnnotation)
	return w.GetLabels()[v1alpha1.ConfigSeenLabel] + "/" + hash + "/" + names
}

func TestConfigOfWorkloads(t *testing.T) {
	c := newNamespace(t)
	t.Run("Deployment", func(t *testing.T) { checkConfigOfWorkload(t, c, manifest("v1"), `"paused": true`) })
	t.Run("StatefulSet", func(t *testing.T) {
		checkConfigOfWorkload(t, c, ring("v1"), `"updateStrategy": {"rollingUpdate": {"partition": 2}}`)
	})
}

// checkConfigOfWorkload makes dry runs of users' writes to a workload that uses copies and has the
// field hold in its spec.
func checkConfigOfWorkload(t *testing.T, c cluster, inGit, hold string) {
	t.Helper()
	ctx, weir, user := t.Context(), c.client(t, framework.Weir), client.NewDryRunClient(c.client(t, framework.GitOps))
	c.kubectl(t, framework.GitOps, inGit, "apply", "--server-side", "-f", "-")
	live := c.parse(t, inGit)
	framework.Must(t, weir.Patch(ctx, live, mergePatch(fmt.Sprintf(withCopies, hold))))

	type write func(*unstructured.Unstructured) error
	patchTemplate := func(metadata string) write {
		return func(w *unstructured.Unstructured) error {
			return user.Patch(ctx, w, mergePatch(`{"spec": {"template": {"metadata": `+metadata+`}}}`))
		}
	}
	replace := func(w *unstructured.Unstructured) error { return user.Update(ctx, w) }
	apply := func(w *unstructured.Unstructured) error {
		return user.Apply(ctx, client.ApplyConfigurationFromUnstructured(w), client.FieldOwner("kubectl"))
	}
	const kept = "seen/" + configHash + "/web"
	cases := map[string]struct {
		write   write
		version string
		// changed is true if the write counts as a new template.
		changed bool
		// held and left are the results of configOf with a Rollout, and after its deletion.
		held, left string
	}{
		"Apply":           {apply, "v1", false, kept, kept},
		"ApplyNewImage":   {apply, "v2", true, kept, "seen//"},
		"Replace":         {replace, "v1", false, kept, "seen//"},
		"ReplaceNewImage": {replace, "v2", true, kept, "seen//"},
		"NoAnnotations":   {patchTemplate(`{"annotations": null}`), "v1", false, kept, "seen//"},
		"NoLabel":         {patchTemplate(`{"labels": {"weir.dev/config": null}}`), "v1", false, kept, "seen//"},
		"UndoToSources":   {patchTemplate(`{"labels": {"weir.dev/config": null}, "annotations": null}`), "v1", true, "seen//", "seen//"},
		"UndoToCopies":    {patchTemplate(`{"labels": {"weir.dev/config": "older"}}`), "v1", true, "seen/older/web", "seen/older/web"},
	}
	for name, tc := range cases {
		w := c.parse(t, strings.Replace(inGit, ":v1", ":"+tc.version, 1))
		framework.Must(t, tc.write(w))
		if got := configOf(w); got != tc.held {
			t.Errorf("%s: got %s, want %s", name, got, tc.held)
		}
		if diff := cmp.Diff(live.Object["spec"], w.Object["spec"]); (diff != "") != tc.changed {
			t.Errorf("%s: want a change of the spec: %t, got:\n%s", name, tc.changed, diff)
		}
		if got := w.GetAnnotations()[v1alpha1.ChangedByAnnotation]; (got != "author") != tc.changed {
			t.Errorf("%s: the author is %q", name, got)
		}
		if got := w.GetAnnotations()[v1alpha1.PausedByAnnotation]; w.GetKind() == "Deployment" && (got != "weir-rollback") != tc.changed {
			t.Errorf("%s: paused by %q", name, got)
		}
	}

	for _, label := range []string{`"off"`, "null"} {
		framework.Must(t, weir.Patch(ctx, live, mergePatch(`{"metadata": {"labels": {"weir.dev/rollout": `+label+`}}}`)))
		for name, tc := range cases {
			w := c.parse(t, strings.Replace(inGit, ":v1", ":"+tc.version, 1))
			w.SetLabels(nil)
			framework.Must(t, tc.write(w))
			if got := configOf(w); got != tc.left {
				t.Errorf("%s with the label %s: got %s, want %s", name, label, got, tc.left)
			}
		}
	}
}

// TestConfigUndo checks that kubectl can return to the last version without copies.
func TestConfigUndo(t *testing.T) {
	c := newDeployment(t)
	want := c.deployment(t).Spec.Template
	framework.Must(t, c.client(t, framework.Weir).Patch(t.Context(), c.deployment(t), mergePatch(fmt.Sprintf(withCopies, `"paused": false`))))
	c.kubectl(t, framework.GitOps, "", "rollout", "undo", "deployment/web", "--to-revision=1")
	d := c.deployment(t)
	if diff := cmp.Diff(want, d.Spec.Template); diff != "" || !d.Spec.Paused {
		t.Errorf("paused: %t, template (-want +got):\n%s", d.Spec.Paused, diff)
	}
}

func TestConfigOrphanWarning(t *testing.T) {
	c := newDeployment(t)
	check := func(cascade string, want bool) {
		t.Helper()
		_, stderr := c.kubectl(t, framework.GitOps, "", "delete", "deployment/web", "--dry-run=server", "--cascade="+cascade)
		if strings.Contains(stderr, "these pods use copies") != want {
			t.Errorf("--cascade=%s: got %q, want a warning: %t", cascade, stderr, want)
		}
	}
	check("orphan", false)
	framework.Must(t, c.client(t, framework.Weir).Patch(t.Context(), c.deployment(t), mergePatch(fmt.Sprintf(withCopies, `"paused": false`))))
	check("background", false)
	check("orphan", true)
}

// configPod is the format of a pod that refers to ConfigMaps and Secrets in every way. It takes the
// suffix of the listed ConfigMaps.
const configPod = `
metadata:
  name: web
  labels: {weir.dev/config: "` + configHash + `"}
  annotations: {weir.dev/config-maps: "web,web.env"}
spec:
  automountServiceAccountToken: false
  volumes:
  - {name: a, secret: {secretName: web}}
  - {name: b, configMap: {name: web%[1]s}}
  - {name: c, configMap: {name: web-ca}}
  - {name: d, projected: {sources: [{secret: {name: web}}, {configMap: {name: web-ca}}, {configMap: {name: web%[1]s}}]}}
  initContainers:
  - {name: init, image: web, envFrom: [{secretRef: {name: web}}, {configMapRef: {name: web.env%[1]s}}]}
  containers:
  - {name: proxy, image: proxy}
  - name: app
    image: web
    envFrom: [{configMapRef: {name: web-ca}}, {configMapRef: {name: web.env%[1]s, optional: true}}]
    env:
    - {name: A, value: web}
    - {name: B, valueFrom: {secretKeyRef: {name: web, key: web}}}
    - {name: C, valueFrom: {configMapKeyRef: {name: web%[1]s, key: web}}}
`

// TestConfigOfPods compares a redirected pod with one that names the copies itself. Its many variables
// must fit into CEL's cost limit.
func TestConfigOfPods(t *testing.T) {
	c := newNamespace(t)
	var got, want corev1.Pod
	framework.Must(t, yaml.Unmarshal(fmt.Appendf(nil, configPod, ""), &got))
	framework.Must(t, yaml.Unmarshal(fmt.Appendf(nil, configPod, "-"+configHash), &want))
	want.Labels = nil
	for _, pod := range []*corev1.Pod{&want, &got} {
		pod.Namespace = c.namespace
		app := &pod.Spec.Containers[1]
		for i := range 1000 {
			app.Env = append(app.Env, corev1.EnvVar{Name: fmt.Sprint("V", i), ValueFrom: app.Env[2].ValueFrom.DeepCopy()})
		}
		// The namespace's ServiceAccount may not exist yet.
		framework.Eventually(t, waitTimeout, "the pod to be accepted", func(ctx context.Context) error {
			return c.client(t, framework.GitOps).Create(ctx, pod, client.DryRunAll)
		})
	}
	if diff := cmp.Diff(want.Spec, got.Spec); diff != "" {
		t.Errorf("-want, +got:\n%s", diff)
	}
}

func TestConfigAuthor(t *testing.T) {
	c := newNamespace(t)
	gitops, carol := c.client(t, framework.GitOps), c.client(t, framework.Carol)
	configMap := func(name, fields string) *unstructured.Unstructured {
		o := c.parse(t, "{apiVersion: v1, kind: ConfigMap, "+fields+"}")
		o.SetName(name)
		return o
	}
	author := func(o client.Object) string { return o.GetAnnotations()[v1alpha1.ChangedByAnnotation] }
	framework.Must(t, gitops.Create(t.Context(), configMap("web", "data: {a: one}")))
	framework.Must(t, c.client(t, framework.Weir).Create(t.Context(), &v1alpha1.ConfigIndex{
		ObjectMeta: metav1.ObjectMeta{Namespace: c.namespace, Name: v1alpha1.ConfigIndexName},
		Versioned:  map[string][]string{"web": {"web", "env-*"}, "other": {"other"}},
	}))
	for _, tc := range [][2]string{{"env-abc", "carol"}, {"web-ca", ""}} {
		framework.Eventually(t, waitTimeout, "the author of "+tc[0], func(ctx context.Context) error {
			o := configMap(tc[0], "data: {}")
			if err := carol.Create(ctx, o, client.DryRunAll); err != nil || author(o) == tc[1] {
				return err
			}
			return fmt.Errorf("got %q, want %q", author(o), tc[1])
		})
	}

	const exported = ", metadata: {annotations: {weir.dev/changed-by: bob}}"
	for _, step := range []struct {
		user         client.Client
		fields, want string
	}{
		{carol, "data: {a: one}" + exported, ""},
		{carol, "data: {a: two}" + exported, "carol"},
		{gitops, "data: {a: two}", "carol"},
		{gitops, "data: {a: two}, binaryData: {b: AA==}", "gitops"},
		{carol, "data: {a: two}, binaryData: {b: AA==}" + exported, "gitops"},
		{carol, "data: {a: two}, binaryData: {b: AQ==}", "carol"},
		{gitops, "data: {}", "gitops"},
		{carol, "data: {}", "gitops"},
	} {
		o := configMap("web", step.fields)
		framework.Must(t, step.user.Update(t.Context(), o))
		if got := author(o); got != step.want {
			t.Errorf("after a write of %s, the author is %q, want %q", step.fields, got, step.want)
		}
	}

	apply := func(u framework.User) string {
		out, _ := c.kubectl(t, u, `{"apiVersion": "v1", "kind": "ConfigMap", "metadata": {"name": "env-abc"}, "data": {"a": "one"}}`,
			"apply", "--server-side", "-o", "yaml", "-f", "-")
		return out
	}
	if diff := cmp.Diff(apply(framework.Carol), apply(framework.GitOps)); diff != "" {
		t.Errorf("a second apply changed the ConfigMap:\n%s", diff)
	}
}

// TestConfigCopies checks that the controller can create and delete only copies.
func TestConfigCopies(t *testing.T) {
	c := newNamespace(t)
	weir, user := c.client(t, framework.Weir), c.client(t, framework.GitOps)
	labels := map[string]string{v1alpha1.ConfigLabel: configHash}
	for name, tc := range map[string]struct {
		labels             map[string]string
		immutable, allowed bool
	}{
		"web-" + configHash:       {labels, true, true},
		"mutable-" + configHash:   {labels, false, false},
		"unlabeled-" + configHash: {nil, true, false},
		"web":                     {labels, true, false},
	} {
		o := &corev1.ConfigMap{ObjectMeta: metav1.ObjectMeta{Namespace: c.namespace, Name: name, Labels: tc.labels}, Immutable: &tc.immutable}
		created := weir.Create(t.Context(), o.DeepCopy(), client.DryRunAll)
		framework.Must(t, user.Create(t.Context(), o))
		for verb, err := range map[string]error{"create": created, "delete": weir.Delete(t.Context(), o)} {
			if (err == nil) != tc.allowed || err != nil && !strings.Contains(err.Error(), "Weir may only create and delete") {
				t.Errorf("%s %s: got %v, want allowed: %t", verb, name, err, tc.allowed)
			}
		}
	}
}
