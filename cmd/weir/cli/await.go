package cli

import (
	"context"
	"fmt"
	"strings"
	"time"

	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/cmd/weir/internal/inspect"
	"github.com/weir-dev/weir/cmd/weir/internal/render"
	"github.com/weir-dev/weir/rollout/explain"
	"github.com/weir-dev/weir/rollout/words"
)

const (
	// answerInterval is how often a command checks whether the controller has acted.
	answerInterval = 250 * time.Millisecond
	// answerWait is how long a command waits for the controller. If it cannot tell by then whether the
	// controller is running, it waits until answerLimit, because another replica may take over.
	answerWait, answerLimit = 8 * time.Second, 30 * time.Second
	// deferralWait is how long a command waits before it trusts a status that defers it.
	deferralWait = time.Second
)

// awaitAnswer waits for the controller to act on an Approval for subject, and prints the result. It
// returns an error if the decision does not count or the controller is down.
func (s *session) awaitAnswer(ctx context.Context, c client.Reader, subject *explain.Subject, a *v1alpha1.Approval) error {
	if tag := subject.Tag(a.Spec.Revision); tag != "" { // Scripts read the standard output.
		_ = render.Printf(s.errOut, "Revision %s is %s.\n", a.Spec.Revision, words.Line(tag))
	}
	if subject.IsPaused && (a.Spec.Action == v1alpha1.ActionPromote || a.Spec.Action == v1alpha1.ActionRetry) && !isRedundant(subject, a) {
		return s.printf("%s is paused. The command takes effect after %s.\n", subject.Title, words.Command("resume", subject.Reference()))
	}
	// Bound the reads in case the API server stops responding.
	reads, cancel := context.WithTimeout(ctx, answerLimit+answerWait)
	defer cancel()
	// Aborting a failed CassandraRollout still rolls back its updated nodes, so wait for the controller
	// even if the decision looks redundant from the start.
	began, first, wasRedundant := time.Now(), inspect.ReadLease(reads, c), isRedundant(subject, a)
	kind, _ := explain.KindNamed(subject.Kind)
	ticker := time.Tick(answerInterval)
	for {
		// The controller updates the Approval after the target's status, so read them in the opposite order.
		accepted := readAccepted(reads, c, a)
		if newest := kind.New(); c.Get(reads, client.ObjectKeyFromObject(subject.Object), newest) == nil && newest.GetUID() == subject.UID {
			subject = explain.SubjectIn(newest, subject.Class)
		}
		switch {
		case subject.Release.Command.Approval == a.Name, accepted != nil && accepted.Status == metav1.ConditionTrue:
			return s.printf("The controller has accepted it.\n")
		case accepted != nil && (accepted.Reason == v1alpha1.ReasonSameUser || isRedundant(subject, a)):
			return s.printf("It changes nothing: %s.\n", accepted.Message)
		case accepted != nil:
			return fmt.Errorf("the decision does not count: %s", words.Line(accepted.Message))
		case !wasRedundant && isRedundant(subject, a) && a.Spec.Action == v1alpha1.ActionExpedite:
			return s.printf("Release %d of %s is expedited.\n", a.Spec.Release, subject.Title)
		case !wasRedundant && isRedundant(subject, a):
			return s.printf("%s is now %s.\n", subject.Title, subject.State)
		}
		if text := deferral(subject, a); text != "" && time.Since(began) >= deferralWait {
			return s.printf("%s\n", text)
		}
		if waited := time.Since(began); waited >= answerWait {
			if done, err := s.explainDelay(subject, a, first, inspect.ReadLease(reads, c), waited); done {
				return err
			}
		}
		select {
		case <-ctx.Done():
			return fmt.Errorf("stopped waiting for the controller, but Approval %s stays in effect: %w", a.Name, ctx.Err())
		case <-ticker:
		}
	}
}

// deferral explains why a class, a Freeze or a predecessor keeps the controller from acting on a, or returns "".
func deferral(s *explain.Subject, a *v1alpha1.Approval) string {
	promotes := a.Spec.Action == v1alpha1.ActionPromote
	switch gates := s.MissingClassApprovals(); {
	case promotes && a.Spec.Release > s.Release.Number && s.HasWaitingVersion() && !s.WaitsForSource():
		return fmt.Sprintf("The command takes effect when the release begins. That waits for %s.", s.WaitingFor(time.Now()))
	case promotes && isQueued(s, a.Spec) && s.EndsIncident(): // An abort would bring the failing version back.
		return fmt.Sprintf("The command takes effect when release %d has ended. To end it now, run '%s'.", s.Release.Number, s.DecisionCommand("promote"))
	case promotes && isQueued(s, a.Spec):
		return fmt.Sprintf("The command takes effect when release %d has ended (onNewVersion is Queue). To end it now, run '%s'.", s.Release.Number, s.DecisionCommand("abort"))
	case a.Spec.Release != s.Release.Number:
	case promotes && len(gates) > 0:
		return fmt.Sprintf("The command takes effect after the approval %s, which class %s requires. To approve, run '%s'.",
			words.List(gates, len(gates)), s.Class.Name, s.DecisionCommand("approve", gates[0]))
	case promotes && s.WaitsForTurn(), a.Spec.Action == v1alpha1.ActionRetry && s.HasWaitingVersion():
		return fmt.Sprintf("The command waits for %s. If it is urgent, someone with the verb expedite can run '%s'.", s.WaitingFor(time.Now()), s.DecisionCommand("expedite"))
	case promotes && s.Class == nil && explain.ClassName(s.Object) != "" && len(s.Release.PendingApprovals) > 0:
		return fmt.Sprintf("The command takes effect after any approval that class %s requires. To see what it waits for, run %s.",
			explain.ClassName(s.Object), words.Command("why", s.Reference()))
	}
	return ""
}

// readAccepted returns the controller's answer to an Approval, or nil if there is none or it cannot be read.
func readAccepted(ctx context.Context, c client.Reader, a *v1alpha1.Approval) *metav1.Condition {
	var newest v1alpha1.Approval
	if c.Get(ctx, client.ObjectKeyFromObject(a), &newest) != nil {
		return nil
	}
	return meta.FindStatusCondition(newest.Status.Conditions, v1alpha1.ConditionAccepted)
}

// isRedundant reports whether the release is already in the state that the decision asks for.
func isRedundant(s *explain.Subject, a *v1alpha1.Approval) bool {
	if a.Spec.Action == v1alpha1.ActionRetry {
		return s.Release.Number > a.Spec.Release && s.Release.Command.Action == v1alpha1.ActionRetry
	}
	if a.Spec.Action == v1alpha1.ActionExpedite {
		return s.Release.Number == a.Spec.Release && s.Release.ExpeditedBy != ""
	}
	stops := a.Spec.Action == v1alpha1.ActionAbort || a.Spec.Action == v1alpha1.ActionReject
	if s.Release.Number == a.Spec.Release {
		switch s.Release.Stage {
		case v1alpha1.StageRollingBack, v1alpha1.StageAborted:
			return stops && !s.KeepsUpdatedPods
		case v1alpha1.StagePromoting, v1alpha1.StageAdopting:
			return !stops
		default:
		}
	}
	for i := range s.History {
		if h := &s.History[i]; h.Number == a.Spec.Release && !s.Release.Stage.UnderWay() {
			return stops != (h.Result == v1alpha1.ResultPromoted)
		}
	}
	return false
}

// explainDelay explains why the controller has not acted, given the Lease at the start of the wait and
// now. It returns false if the caller should keep waiting.
func (s *session) explainDelay(subject *explain.Subject, a *v1alpha1.Approval, first, last inspect.Lease, waited time.Duration) (bool, error) {
	verb := strings.ToLower(string(a.Spec.Action))
	outage := last.Outage(time.Now())
	// A renewal proves that the controller is running, whatever the local clock says.
	renewed := last.RenewedSince(first)
	stops := a.Spec.Action == v1alpha1.ActionAbort || a.Spec.Action == v1alpha1.ActionReject
	switch {
	case !renewed && outage != "":
		return true, fmt.Errorf("%s is recorded, but has not been carried out. %s", verb, outage)
	case stops && last.IsKnown() && waited >= answerLimit: // A script must not go on as if the version were out.
		return true, fmt.Errorf("%s is recorded, but the running controller has not carried it out within %s. To see why, run %s. %s",
			verb, words.Span(answerLimit), words.Command("why", subject.Reference()), inspect.BreakGlass)
	case !stops && (renewed || last.IsKnown() && waited >= answerLimit):
		return true, s.printf("The controller is running, but has not acted on it yet. To follow it, run %s.\n", words.Command("why", subject.Reference()))
	case !last.IsKnown() && !stops:
		// Other decisions may wait for pods, nodes or metrics, so a delay does not imply an outage.
		return true, s.printf("The controller has not acted on it yet. It may be down: Lease %s/%s cannot be read. %s\n", inspect.DefaultNamespace, inspect.LeaseName, inspect.BreakGlass)
	case waited >= answerLimit:
		return true, fmt.Errorf("%s is recorded, but has not been carried out within %s. The controller may be down: Lease %s/%s cannot be read. %s",
			verb, words.Span(answerLimit), inspect.DefaultNamespace, inspect.LeaseName, inspect.BreakGlass)
	}
	return false, nil
}
