package split

import "k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

// Stamped reports whether object has a fencing token.
//
// Deprecated: Use [HasToken].
func Stamped(object *unstructured.Unstructured) bool { return HasToken(object) }
