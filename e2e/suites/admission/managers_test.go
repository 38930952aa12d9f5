package admission

import (
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/weir-dev/weir/e2e/framework"
)

// managersOf an object but for its status.
func managersOf(o client.Object) []metav1.ManagedFieldsEntry {
	return slices.DeleteFunc(o.GetManagedFields(), func(m metav1.ManagedFieldsEntry) bool { return m.Subresource != "" })
}

// TestManagersAreKept: what Weir writes into a Service or a Deployment stays the user's to
// manage in the very write, so that an apply without force meets no conflict.
func TestManagersAreKept(t *testing.T) {
	c := newNamespace(t)
	apply := func(manifest string) {
		t.Helper()
		c.kubectl(t, framework.GitOps, manifest, "apply", "--server-side", "-f", "-")
	}
	apply(service)
	apply(manifest("v1"))
	s, d := managersOf(c.service(t)), managersOf(c.deployment(t))
	c.patchService(t, `{"metadata":{"labels":{"weir.dev/pin":"abc","weir.dev/rollout":"web"}},"spec":{"selector":{"pod-template-hash":"abc"}}}`)
	hold := client.RawPatch(types.MergePatchType, []byte(`{"metadata":{"labels":{"weir.dev/rollout":"web"}},"spec":{"paused":true}}`))
	must(t, c.client(t, framework.Weir).Patch(t.Context(), c.deployment(t), hold))
	if diff := cmp.Diff(s, managersOf(c.service(t))); diff != "" {
		t.Errorf("managers of the Service (-before +after):\n%s", diff)
	}
	if diff := cmp.Diff(d, managersOf(c.deployment(t))); diff != "" {
		t.Errorf("managers of the Deployment (-before +after):\n%s", diff)
	}
	apply(service)
	apply(manifest("v2"))
	// The way out of Weir's hands may stand in Git, too.
	apply(strings.Replace(manifest("v2"), "  name: web\n", "  name: web\n  labels: {weir.dev/rollout: \"off\"}\n", 1))
}
