// Package atrest checks the status that users see once a simulation has come to rest.
package atrest

import (
	"fmt"
	"slices"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/rollout/decide"
	"github.com/weir-dev/weir/rollout/explain"
	"github.com/weir-dev/weir/rollout/internal/conditions"
)

// Check returns an error unless the stored status of a release that has come to rest says that it is
// finished, waits for a stated time, for users or for a user's own pause, or needs a person. The view must agree.
func Check(s *explain.Subject, now time.Time) error {
	list, w := s.Conditions, s.Wait
	ready := conditions.Find(list, v1alpha1.ConditionReady)
	view, isTimed := s.Standing(now), w.Until != nil && w.Until.After(now)

	// The wait for users ends by itself too: they come, or the service counts as having none after three days.
	lacksUsers := func(g v1alpha1.GateStatus) bool { return g.Reason == v1alpha1.GateNoUsers }
	if w.Reason == v1alpha1.WaitAnalysis && slices.ContainsFunc(s.Gates, lacksUsers) {
		isTimed = true
	}

	switch {
	case w.Reason == "" || w.Summary == "":
		return fmt.Errorf("the state %s has no wait: %s", ready.Reason, ready.Message)
	case view.NothingToDo && (!isTimed || raisesAlert(list)):
		return fmt.Errorf("the view says that there is nothing to do in the state %s: %s", ready.Reason, ready.Message)
	case raisesAlert(list) && !view.NeedsPerson:
		return fmt.Errorf("the view asks for nobody in the state %s: %s", ready.Reason, ready.Message)
	case raisesAlert(list), ready.Reason == v1alpha1.ReasonStable, isTimed:
		return nil
	case w.Reason == v1alpha1.WaitPaused, w.Reason == v1alpha1.WaitFrozen, w.Reason == v1alpha1.WaitQueued, w.Reason == v1alpha1.WaitScaledToZero:
		return nil
	case w.Reason == v1alpha1.WaitPredecessor: // Package chain checks that the predecessor reports the cause.
		return nil
	default:
		return fmt.Errorf("no alert reports the wait %s in the state %s: %s", w.Reason, ready.Reason, ready.Message)
	}
}

// raisesAlert reports whether the conditions lead to an alert and a notification.
func raisesAlert(list []metav1.Condition) bool {
	switch conditions.Find(list, v1alpha1.ConditionReady).Reason {
	case v1alpha1.ReasonWaitingForApproval, v1alpha1.ReasonHeld, v1alpha1.ReasonServiceDown, v1alpha1.ReasonRolledBack, v1alpha1.ReasonKnownBad,
		v1alpha1.ReasonInvalidSpec, v1alpha1.ReasonWorkloadNotFound, v1alpha1.ReasonUnsupported, v1alpha1.ReasonBlocked:
		return true
	default:
		return conditions.Find(list, v1alpha1.ConditionDegraded).Status == metav1.ConditionTrue
	}
}

// CheckCurrent returns an error if a status update at rest would change the state or the wait, or if a
// restart of the controller would end Held. in must come from live reads.
func CheckCurrent(in decide.Input, core func(decide.Input) decide.Decision) error {
	stored, restarted := &in.Rollout.Status, in
	if conditions.Find(stored.Conditions, v1alpha1.ConditionReady).Reason == v1alpha1.ReasonHeld {
		restarted.Term, restarted.Memory, restarted.Verdict = "restarted", decide.Memory{}, nil
		if next := core(restarted).Status; next != nil && !raisesAlert(next.Conditions) {
			return fmt.Errorf("a restart ends Held for %q, and says %q", stored.Wait.Summary, next.Wait.Summary)
		}
	}
	in.Rollout, in.Term = new(*in.Rollout), stored.Record.Term
	in.Rollout.Status.Stable.Trouble = "outdated" // This causes an update.
	next := core(in).Status
	if next == nil {
		return nil
	}
	describe := func(st *v1alpha1.RolloutStatus) string {
		return fmt.Sprintf("%s, %s: %s", conditions.Find(st.Conditions, v1alpha1.ConditionReady).Reason, st.Wait.Reason, st.Wait.Summary)
	}
	if was, is := describe(stored), describe(next); was != is {
		return fmt.Errorf("the status still says %q instead of %q", was, is)
	}
	return nil
}
