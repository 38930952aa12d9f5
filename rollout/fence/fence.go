// Package fence keeps a process that has stalled and lost its lease from acting on an outdated decision.
//
// Each write is made for an owner: an object whose status contains the latest decision and its sequence
// number. That number is the fencing token. To write an object, the caller
//
//  1. reads it,
//  2. checks that the object has no newer token ([Check]),
//  3. sets the token ([SetToken]), and
//  4. passes it to a [Client], which confirms that the owner is unchanged and writes by compare-and-swap.
//
// In any other order, a change between the reads and the write could go unnoticed. Writing only the
// token fences an object: older writes that are still in flight then fail.
package fence

import (
	"errors"
	"fmt"
	"strconv"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/providers"
)

// ErrPrecondition means that the live objects do not meet a precondition. Nothing was written, and the
// caller must read and decide again.
var ErrPrecondition = errors.New("precondition does not hold")

// ErrFenced means that the object has a newer fencing token than the writer. Nothing was written.
var ErrFenced = providers.ErrFenced

// Unmet returns an ErrPrecondition with a formatted explanation.
func Unmet(format string, args ...any) error {
	return fmt.Errorf("%w: %s", ErrPrecondition, fmt.Sprintf(format, args...))
}

// Missing wraps a NotFound error in ErrPrecondition. It returns other errors unchanged.
func Missing(err error) error {
	if apierrors.IsNotFound(err) {
		return fmt.Errorf("%w: %w", ErrPrecondition, err)
	}
	return err
}

// Check returns ErrFenced if the object's fencing token is newer than seq.
func Check(obj metav1.Object, seq int64) error {
	if token := TokenOf(obj); token > seq {
		return fmt.Errorf("%w: %q has fencing token %d, newer than %d", ErrFenced, obj.GetName(), token, seq)
	}
	return nil
}

// SetToken sets the object's fencing token to seq.
func SetToken(obj metav1.Object, seq int64) {
	annotations := obj.GetAnnotations()
	if annotations == nil {
		annotations = map[string]string{}
	}
	annotations[v1alpha1.SeqAnnotation] = strconv.FormatInt(seq, 10)
	obj.SetAnnotations(annotations)
}

// TokenOf returns the object's fencing token, or 0 if it has none.
func TokenOf(obj metav1.Object) int64 {
	seq, err := strconv.ParseInt(obj.GetAnnotations()[v1alpha1.SeqAnnotation], 10, 64)
	if err != nil {
		return 0
	}
	return seq
}
