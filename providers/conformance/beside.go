package conformance

import (
	"math"
	"strings"
	"testing"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/weir-dev/weir/apis/v1alpha1"
)

// besideField holds the newest version of the provider's own objects in a route that a test has
// read. A write of these then counts as a write of the route, and one that is left behind counts
// as a change. The API server drops the field.
const besideField = "versionBeside"

// isOf reports whether an object is a route, or the provider's own object beside it.
func isOf(object, route string) bool { return object == route || strings.HasSuffix(object, "-"+route) }

// noteBeside sets besideField if the provider has objects beside the route.
func (f *fixture) noteBeside(t *testing.T, route *unstructured.Unstructured) {
	t.Helper()
	list := &unstructured.UnstructuredList{}
	list.SetGroupVersionKind(route.GroupVersionKind())
	if err := f.User.List(t.Context(), list, client.InNamespace(f.namespace), client.HasLabels{v1alpha1.ManagedLabel}); err != nil {
		t.Fatalf("cannot list the objects beside %s: %v", route.GetName(), err)
	}
	for i := range list.Items {
		if own := &list.Items[i]; isOf(own.GetName(), route.GetName()) {
			route.Object[besideField] = int64(max(number(route), number(own)))
		}
	}
}

// unsplitStamp is the stamp to expect of a route that was stamped, but never raised.
func (f *fixture) unsplitStamp(stamp int64) int64 {
	if f.Capabilities.Beside {
		return math.MaxInt64
	}
	return stamp
}

// weights rounds weights up to those that the provider can carry.
func (f *fixture) weights(weights ...int32) []int32 {
	if f.Capabilities.WholePercent {
		for i, w := range weights {
			weights[i] = (w + 99) / 100 * 100
		}
	}
	return weights
}
