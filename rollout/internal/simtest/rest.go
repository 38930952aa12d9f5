package simtest

import (
	"fmt"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/rollout/internal/conditions"
)

// CheckRest returns an error unless the stored status of a Rollout that has come to rest says that it is
// finished, waits for a stated time or a user's own pause, or needs a person.
func CheckRest(r *v1alpha1.Rollout, now time.Time) error {
	return checkRest(r.Status.Conditions, &r.Status.Wait, now)
}

// CheckRingRest is like [CheckRest] for a CassandraRollout.
func CheckRingRest(r *v1alpha1.CassandraRollout, now time.Time) error {
	return checkRest(r.Status.Conditions, &r.Status.Wait, now)
}

func checkRest(list []metav1.Condition, w *v1alpha1.WaitStatus, now time.Time) error {
	ready := conditions.Find(list, v1alpha1.ConditionReady)
	switch {
	case w.Reason == "" || w.Summary == "":
		return fmt.Errorf("the state %s has no wait: %s", ready.Reason, ready.Message)
	case tellsPerson(list), ready.Reason == v1alpha1.ReasonStable, w.Until != nil && w.Until.After(now):
		return nil
	case w.Reason == v1alpha1.WaitPaused, w.Reason == v1alpha1.WaitFrozen, w.Reason == v1alpha1.WaitQueued, w.Reason == v1alpha1.WaitScaledToZero:
		return nil
	default:
		return fmt.Errorf("nobody is told of the wait %s in the state %s: %s", w.Reason, ready.Reason, ready.Message)
	}
}

// tellsPerson reports whether the conditions lead to an alert and a notification.
func tellsPerson(list []metav1.Condition) bool {
	switch conditions.Find(list, v1alpha1.ConditionReady).Reason {
	case v1alpha1.ReasonWaitingForApproval, v1alpha1.ReasonHeld, v1alpha1.ReasonServiceDown, v1alpha1.ReasonRolledBack, v1alpha1.ReasonKnownBad,
		v1alpha1.ReasonInvalidSpec, v1alpha1.ReasonWorkloadNotFound, v1alpha1.ReasonUnsupported, v1alpha1.ReasonBlocked:
		return true
	default:
		return conditions.Find(list, v1alpha1.ConditionDegraded).Status == metav1.ConditionTrue
	}
}
