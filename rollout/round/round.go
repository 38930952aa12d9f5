// Package round is what every controller of releases does around a decision: it reads
// the owner, whose status holds the record, repeats a pass while others write at the same
// time, records by compare-and-swap, and answers Approvals.
package round

import (
	"context"
	"errors"
	"time"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"sigs.k8s.io/controller-runtime/pkg/log"
	"sigs.k8s.io/controller-runtime/pkg/reconcile"

	"github.com/weir-dev/weir/rollout/fence"
)

const (
	// MaxAttempts bounds the passes that follow each other at once when somebody else
	// writes at the same time. After that the queue's back-off takes over.
	MaxAttempts = 5
	// MinWake keeps a timer that has just run out from making a busy loop.
	MinWake = 10 * time.Millisecond
	// MaxAge of a decision that is recorded.
	MaxAge = 10 * time.Second
)

// Repeat makes a pass, and further ones at once while others write at the same time.
// again says that the one before came to nothing: what the caches have may be outdated.
func Repeat(ctx context.Context, pass func(again bool) error) error {
	for attempt := 1; ; attempt++ {
		err := pass(attempt > 1)
		if !IsRace(err) || attempt == MaxAttempts {
			return err
		}
		log.FromContext(ctx).V(1).Info("Somebody else wrote first, reading again", "cause", err.Error())
	}
}

// IsRace reports whether an error means that the world moved on since it was read, so that
// reading and deciding again is the answer.
func IsRace(err error) bool {
	return apierrors.IsConflict(err) || apierrors.IsAlreadyExists(err) || apierrors.IsNotFound(err) ||
		errors.Is(err, fence.ErrPrecondition) || errors.Is(err, fence.ErrFenced)
}

// CheckAge refuses to record a decision that is old: the times in a status are those of
// its decision. A process that was stopped since then decides anew.
func CheckAge(decided, now time.Time) error {
	if age := now.Sub(decided); age > MaxAge {
		return fence.Unmet("the decision is %s old", age)
	}
	return nil
}

// Next asks for another pass at the time at which a decision can change by time alone;
// for none if that is zero.
func Next(wake, now time.Time) reconcile.Result {
	if wake.IsZero() {
		return reconcile.Result{}
	}
	return reconcile.Result{RequeueAfter: max(wake.Sub(now), MinWake)}
}
