package gitopsreal

import (
	"context"
	"fmt"
	"strings"
	"testing"

	"helm.sh/helm/v4/pkg/chart/v2/loader"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/yaml"

	"github.com/weir-dev/weir/e2e/framework"
)

// merge adds the fields of one YAML document to another.
func merge(t testing.TB, manifest, more string) string {
	t.Helper()
	text, err := yaml.Marshal(loader.MergeMaps(decode(t, manifest).Object, decode(t, more).Object))
	framework.Must(t, err)
	return string(text)
}

// forCluster adds what the manual asks for if the cluster has no MutatingAdmissionPolicy.
func (r *repository) forCluster(manifest, kind string) string {
	if !framework.PausedMode() {
		return manifest
	}
	return merge(r.T, manifest, r.block("operate/older-clusters.md", "spec:  # of the "+kind))
}

// apply creates an object of a tool, and deletes it when the test ends. It also saves it beside the
// repository's other files, where lint finds it.
func (r *repository) apply(manifest string) {
	r.T.Helper()
	obj := decode(r.T, manifest)
	r.write("cluster/"+obj.GetKind()+".yaml", manifest)
	kubectl(r.T, manifest, "apply", "-f", "-")
	r.T.Cleanup(func() {
		if err := r.Admin.Delete(context.WithoutCancel(r.T.Context()), obj); err != nil {
			r.T.Error(err)
		}
	})
}

// awaitObject waits until the object that a manifest names meets a condition.
func (r *repository) awaitObject(manifest, what string, ok func(*unstructured.Unstructured) bool) {
	r.T.Helper()
	obj, list := decode(r.T, manifest), &unstructured.UnstructuredList{}
	list.SetGroupVersionKind(obj.GroupVersionKind())
	if last, err := framework.Await(r.T.Context(), r.Admin, list, client.ObjectKeyFromObject(obj), r.Timeout, ok); err != nil {
		if last != nil {
			last.SetManagedFields(nil)
		}
		r.Must(fmt.Errorf("the %s is not %s: %w: %v", obj.GetKind(), what, err, last))
	}
}

// awaitText waits until the YAML of an object in the repository's namespace has a line that ends with a text.
func (r *repository) awaitText(manifest, text string) {
	r.T.Helper()
	r.awaitObject(merge(r.T, manifest, r.rename("metadata: {namespace: prod}")), "at "+text, func(obj *unstructured.Unstructured) bool {
		live, err := yaml.Marshal(obj)
		return err == nil && strings.Contains(string(live), text+"\n")
	})
}

// patch merges YAML into the object that a manifest names.
func (r *repository) patch(manifest, patch string) {
	r.T.Helper()
	kubectl(r.T, manifest, "patch", "-f", "-", "--type=merge", "--patch", patch)
}
