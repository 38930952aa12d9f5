package fence

import metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

// Stamp sets the object's fencing token.
//
// Deprecated: Use [SetToken].
func Stamp(obj metav1.Object, seq int64) { SetToken(obj, seq) }

// StampOf returns the object's fencing token.
//
// Deprecated: Use [TokenOf].
func StampOf(obj metav1.Object) int64 { return TokenOf(obj) }
