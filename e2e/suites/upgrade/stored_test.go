package upgrade

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/e2e/framework"
)

// fields maps the name of an object and a path in it to a value.
type fields map[string]any

// storedObjects returns the fields of all objects of Weir's kinds. It does not use the Go types, which
// would hide a field that they have lost.
func storedObjects(t *testing.T) fields {
	t.Helper()
	crds := &unstructured.UnstructuredList{}
	crds.SetAPIVersion("apiextensions.k8s.io/v1")
	crds.SetKind("CustomResourceDefinitionList")
	framework.Must(t, environment.Admin.List(t.Context(), crds))
	all := fields{}
	for _, crd := range crds.Items {
		if !strings.HasSuffix(crd.GetName(), "."+v1alpha1.GroupVersion.Group) {
			continue
		}
		kind, _, err := unstructured.NestedString(crd.Object, "spec", "names", "listKind")
		framework.Must(t, err)
		list := &unstructured.UnstructuredList{}
		list.SetGroupVersionKind(v1alpha1.GroupVersion.WithKind(kind))
		framework.Must(t, environment.Admin.List(t.Context(), list))
		for _, o := range list.Items {
			name := fmt.Sprintf("%s %s/%s: ", o.GetKind(), o.GetNamespace(), o.GetName())
			o.SetManagedFields(nil)
			all.add(name+"spec", o.Object["spec"], true)
			all.add(name+"metadata", o.Object["metadata"], false)
			all.add(name+"status", o.Object["status"], false)
		}
	}
	if len(all) == 0 {
		t.Fatal("found no stored objects")
	}
	return all
}

// add adds the leaves of a value. Unless exact is true, it keeps only their paths and leaves out the
// indexes of lists, because the controller goes on changing those values.
func (f fields) add(path string, value any, exact bool) {
	switch value := value.(type) {
	case nil:
	case map[string]any:
		for key, child := range value {
			f.add(path+"."+key, child, exact)
		}
	case []any:
		for i, child := range value {
			index := "[]"
			if exact {
				index = fmt.Sprintf("[%d]", i)
			}
			f.add(path+index, child, exact)
		}
	default:
		if f[path] = "set"; exact {
			f[path] = value
		}
	}
}

// lostFields describes the fields that are gone or have changed. New fields do not count.
func lostFields(before, after fields) (lost []string) {
	for _, path := range slices.Sorted(maps.Keys(before)) {
		if after[path] != before[path] {
			lost = append(lost, fmt.Sprintf("%s was %v before the upgrade, and is %v now", path, before[path], after[path]))
		}
	}
	return lost
}
