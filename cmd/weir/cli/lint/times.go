package lint

import (
	"strings"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/util/validation/field"
)

// explainTimes gives the schema's errors for the times of a Freeze an example. Those of the keyword "not"
// name their field only in the text.
func explainTimes(object *unstructured.Unstructured, errs field.ErrorList) {
	for _, name := range []string{"startTime", "endTime"} {
		value, ok, _ := unstructured.NestedString(object.Object, "spec", name)
		for _, e := range errs {
			if path := "spec." + name; ok && strings.Contains(e.Detail, path) {
				e.Field, e.BadValue, e.Detail = path, value, "write a time such as 2026-11-30T08:00:00Z or 2026-11-30T09:00:00+01:00"
			}
		}
	}
}
