// Package objects answers common questions about Kubernetes objects.
package objects

import (
	"cmp"
	"reflect"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/util/resourceversion"
)

// IsOlder reports whether a has an older resourceVersion than b. It returns false if they cannot be compared.
func IsOlder(a, b metav1.Object) bool {
	order, err := resourceversion.CompareResourceVersion(a.GetResourceVersion(), b.GetResourceVersion())
	return err == nil && order < 0
}

// KindOf returns the kind of an object, or of the items of a list. A typed one needs no TypeMeta.
func KindOf(o runtime.Object) string {
	return strings.TrimSuffix(cmp.Or(o.GetObjectKind().GroupVersionKind().Kind, reflect.TypeOf(o).Elem().Name()), "List")
}

// Selects reports whether a Service selects the pods with the given labels, apart from the ignored keys of
// its selector. Without other keys, it selects none.
func Selects(service *corev1.Service, podLabels map[string]string, ignored ...string) (selects bool) {
	for key, want := range service.Spec.Selector {
		if slices.Contains(ignored, key) {
			continue
		}
		if value, ok := podLabels[key]; !ok || value != want {
			return false
		}
		selects = true
	}
	return selects
}
