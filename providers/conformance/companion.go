package conformance

import (
	"math"
	"strings"
	"testing"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/weir-dev/weir/apis/v1alpha1"
)

// companionField holds the newest resource version of a route's companions, the separate objects in
// which a provider keeps the split. A write to a companion thus counts as a write to the route, and a
// leftover companion counts as a change. The API server drops the field.
const companionField = "versionBeside"

// belongsTo reports whether object names the route or one of its companions.
func belongsTo(object, route string) bool {
	return object == route || strings.HasSuffix(object, "-"+route)
}

// noteCompanions sets companionField if the route has companions.
func (f *fixture) noteCompanions(t *testing.T, route *unstructured.Unstructured) {
	t.Helper()
	list := &unstructured.UnstructuredList{}
	list.SetGroupVersionKind(route.GroupVersionKind())
	if err := f.User.List(t.Context(), list, client.InNamespace(f.namespace), client.HasLabels{v1alpha1.ManagedLabel}); err != nil {
		t.Fatalf("cannot list the companions of %s: %v", route.GetName(), err)
	}
	for i := range list.Items {
		if own := &list.Items[i]; belongsTo(own.GetName(), route.GetName()) {
			route.Object[companionField] = int64(max(number(route), number(own)))
		}
	}
}

// unsplitToken returns the token to expect on a route that was fenced but never split.
func (f *fixture) unsplitToken(token int64) int64 {
	if f.Capabilities.Beside {
		return math.MaxInt64
	}
	return token
}

// weights rounds weights up to the provider's resolution.
func (f *fixture) weights(weights ...int32) []int32 {
	if f.Capabilities.WholePercent {
		for i, w := range weights {
			weights[i] = (w + 99) / 100 * 100
		}
	}
	return weights
}
