package template

import (
	"fmt"
	"strings"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/util/json"
)

// keptPrefix and a revision form the key of an annotation on a ReplicaSet. It has the template of an earlier
// version, whose own ReplicaSet had to make way for a canary.
const keptPrefix = "weir.dev/template-"

// Keep stores the template of a revision in an annotation.
func Keep(in *metav1.ObjectMeta, revision string, t Template) error {
	text, err := json.Marshal(t.WithoutHash())
	if err != nil {
		return fmt.Errorf("cannot encode the template of revision %s: %w", revision, err)
	}
	metav1.SetMetaDataAnnotation(in, keptPrefix+revision, string(text))
	return nil
}

// Kept returns the templates that [Keep] has stored, by revision. It omits those that do not decode as T.
func Kept[T any](in metav1.Object) map[string]T {
	found := map[string]T{}
	for key, text := range in.GetAnnotations() {
		var t T
		if revision, ok := strings.CutPrefix(key, keptPrefix); ok && json.Unmarshal([]byte(text), &t) == nil {
			found[revision] = t
		}
	}
	return found
}
