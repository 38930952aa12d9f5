// Package round implements the parts of a reconcile that all release controllers share: reading the
// owner, retrying after conflicts, updating the status and answering Approvals.
package round

import (
	"context"
	"errors"
	"slices"
	"time"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"sigs.k8s.io/controller-runtime/pkg/log"
	"sigs.k8s.io/controller-runtime/pkg/reconcile"

	"github.com/weir-dev/weir/metrics/safe"
	"github.com/weir-dev/weir/rollout/fence"
)

const (
	// MaxAttempts limits the immediate attempts after conflicts. Then the work queue's backoff takes over.
	MaxAttempts = 5
	// MinWake is the shortest requeue delay. It keeps an expired timer from causing a busy loop.
	MinWake = 10 * time.Millisecond
	// MaxAge is how old a decision may be when it is recorded.
	MaxAge = 10 * time.Second
)

// Repeat calls reconcileOnce, and retries at once after a conflict. again is true on a retry, when the
// caches may be stale. A panic is an error.
func Repeat(ctx context.Context, reconcileOnce func(again bool) error) error {
	for attempt := 1; ; attempt++ {
		err := safe.Call(func() error { return reconcileOnce(attempt > 1) })
		if !IsRace(err) || attempt == MaxAttempts {
			return err
		}
		log.FromContext(ctx).V(1).Info("Somebody else wrote first, reading again", "cause", err.Error())
	}
}

// Retry returns the result of a reconcile that has ended with err. A conflict gets the backoff of an error,
// but is neither logged nor counted as one.
func Retry(err error) (reconcile.Result, error) {
	if isOnlyConflict(err) {
		return reconcile.Result{Requeue: true}, nil //nolint:staticcheck // RequeueAfter has no backoff.
	}
	return reconcile.Result{}, err
}

// isOnlyConflict reports whether err is a conflict that is not joined with any other kind of error.
func isOnlyConflict(err error) bool {
	var joined interface{ Unwrap() []error }
	if errors.As(err, &joined) {
		return !slices.ContainsFunc(joined.Unwrap(), func(err error) bool { return !isOnlyConflict(err) })
	}
	return apierrors.IsConflict(err)
}

// IsRace reports whether err means that an object changed after it was read. The caller should read and
// decide again.
func IsRace(err error) bool {
	return apierrors.IsConflict(err) || apierrors.IsAlreadyExists(err) || apierrors.IsNotFound(err) ||
		errors.Is(err, fence.ErrPrecondition) || errors.Is(err, fence.ErrFenced)
}

// CheckAge rejects a decision that is older than MaxAge, because it would put stale times in the status.
func CheckAge(decided, now time.Time) error {
	if age := now.Sub(decided); age > MaxAge {
		return fence.Unmet("the decision is %s old", age)
	}
	return nil
}

// Next returns a result that requeues at wake, or does not requeue if wake is zero.
func Next(wake, now time.Time) reconcile.Result {
	if wake.IsZero() {
		return reconcile.Result{}
	}
	return reconcile.Result{RequeueAfter: max(wake.Sub(now), MinWake)}
}
