// Package routetest loads routes and compares golden files for the tests of providers.
package routetest

import (
	"encoding/json"
	"flag"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
	"gomodules.xyz/jsonpatch/v2"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/yaml"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/providers"
)

var update = flag.Bool("update", false, "write the golden files anew")

// Object loads testdata/NAME.yaml as a client would, with numbers as int64.
func Object(t *testing.T, name string) *unstructured.Unstructured {
	t.Helper()
	text, err := os.ReadFile(filepath.Join("testdata", name+".yaml"))
	must(t, err)
	raw, err := yaml.YAMLToJSON(text)
	must(t, err)
	u := &unstructured.Unstructured{}
	must(t, u.UnmarshalJSON(raw))
	return u
}

// Golden compares patches, headed by reason, with testdata/NAME.golden.
func Golden(t *testing.T, name, reason string, patches [][]jsonpatch.Operation) {
	t.Helper()
	compare(t, name+".golden", "# "+reason+"\n\n"+Render(t, patches))
}

// Lifecycle takes object through the weights, in parts per 10,000, and restores it. It compares all
// stages with testdata/NAME.golden.yaml. The object must be the target's only route.
func Lifecycle(t *testing.T, name string, object *unstructured.Unstructured, c client.Client, router providers.Router, target providers.Target, weights ...int32) {
	t.Helper()
	var b strings.Builder
	note := func(stage string) {
		t.Helper()
		u := &unstructured.Unstructured{}
		u.SetGroupVersionKind(object.GroupVersionKind())
		must(t, c.Get(t.Context(), client.ObjectKeyFromObject(object), u))
		u.SetResourceVersion("") // The fake client's value is meaningless.
		delete(u.Object, "status")
		text, err := yaml.Marshal(u.Object)
		must(t, err)
		fmt.Fprintf(&b, "---\n# %s\n%s", stage, text)
	}
	note("as its user wrote it")
	token := int64(1)
	for _, weight := range weights {
		must(t, router.Raise(t.Context(), target, weight, token, nil))
		note("at " + v1alpha1.FormatWeight(weight))
		token++
	}
	must(t, router.Restore(t.Context(), target, token, nil))
	note("given back")
	compare(t, name+".golden.yaml", b.String())
}

// compare checks got against a golden file, or rewrites the file with -update.
func compare(t *testing.T, file, got string) {
	t.Helper()
	path := filepath.Join("testdata", file)
	if *update {
		must(t, os.WriteFile(path, []byte(got), 0o600))
	}
	want, err := os.ReadFile(path)
	must(t, err)
	if diff := cmp.Diff(string(want), got); diff != "" {
		t.Errorf("%s (-want +got; -update writes it anew):\n%s", path, diff)
	}
}

// Render formats patches with one operation per line and a blank line between patches.
func Render(t *testing.T, patches [][]jsonpatch.Operation) string {
	t.Helper()
	var b strings.Builder
	for i, ops := range patches {
		if i > 0 {
			b.WriteString("\n")
		}
		for _, op := range ops {
			line, err := json.Marshal(&op)
			must(t, err)
			fmt.Fprintf(&b, "%s\n", line)
		}
	}
	return b.String()
}

// must ends the test if err is not nil.
func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}
