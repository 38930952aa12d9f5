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
	wording "github.com/weir-dev/weir/rollout/explain"
	"github.com/weir-dev/weir/rollout/words"
)

const (
	// answerInterval is how often a command looks whether the controller has acted.
	answerInterval = 250 * time.Millisecond
	// answerWait is how long a command waits for that. answerLimit is how long it waits if it cannot
	// tell by then whether the controller is running: another replica may take over.
	answerWait, answerLimit = 8 * time.Second, 30 * time.Second
)

// awaitAnswer waits for the controller to act on an Approval about target, and says what became
// of it. It returns an error if the decision does not count or the controller is down.
func (s *session) awaitAnswer(ctx context.Context, c client.Reader, target client.Object, a *v1alpha1.Approval) error {
	subject := wording.SubjectOf(target)
	if subject.IsPaused && (a.Spec.Action == v1alpha1.ActionPromote || a.Spec.Action == v1alpha1.ActionRetry) && !isMoot(subject, a) {
		return s.say("%s is paused. The command takes effect after %s.\n", subject.Title, words.Command("resume", subject.Reference()))
	}
	// The reads end, too, if the API server stops answering.
	reads, cancel := context.WithTimeout(ctx, answerLimit+answerWait)
	defer cancel()
	// Aborting a CassandraRollout that has failed still rolls its updated nodes back, so what was
	// moot from the start needs an answer.
	began, first, wasMoot := time.Now(), readLease(reads, c), isMoot(subject, a)
	kind, _ := wording.KindNamed(subject.Kind)
	ticker := time.NewTicker(answerInterval)
	defer ticker.Stop()
	for {
		// The answer is written after the status, so it is read before it.
		accepted := readAccepted(reads, c, a)
		if newest := kind.New(); c.Get(reads, client.ObjectKeyFromObject(target), newest) == nil && newest.GetUID() == subject.UID {
			subject = wording.SubjectOf(newest)
		}
		switch {
		case subject.Release.Command.Approval == a.Name, accepted != nil && accepted.Status == metav1.ConditionTrue:
			return s.say("The controller has accepted it.\n")
		case accepted != nil && (accepted.Reason == v1alpha1.ReasonSameUser || isMoot(subject, a)):
			return s.say("It changes nothing: %s.\n", accepted.Message)
		case accepted != nil:
			return fmt.Errorf("the decision does not count: %s", words.Line(accepted.Message))
		case !wasMoot && isMoot(subject, a):
			return s.say("%s is now %s.\n", subject.Title, subject.State)
		}
		if waited := time.Since(began); waited >= answerWait {
			if done, err := s.explainSilence(subject, a, first, readLease(reads, c), waited); done {
				return err
			}
		}
		select {
		case <-ctx.Done():
			return fmt.Errorf("stopped waiting for the controller, but Approval %s stays in effect: %w", a.Name, ctx.Err())
		case <-ticker.C:
		}
	}
}

// readAccepted returns the controller's answer to an Approval, or nil if there is none or it cannot be read.
func readAccepted(ctx context.Context, c client.Reader, a *v1alpha1.Approval) *metav1.Condition {
	var newest v1alpha1.Approval
	if c.Get(ctx, client.ObjectKeyFromObject(a), &newest) != nil {
		return nil
	}
	return meta.FindStatusCondition(newest.Status.Conditions, v1alpha1.ConditionAccepted)
}

// isMoot reports whether the release already is where a decision would take it.
func isMoot(s *wording.Subject, a *v1alpha1.Approval) bool {
	if a.Spec.Action == v1alpha1.ActionRetry {
		return s.Release.Number > a.Spec.Release && s.Release.Command.Action == v1alpha1.ActionRetry
	}
	stops := a.Spec.Action == v1alpha1.ActionAbort || a.Spec.Action == v1alpha1.ActionReject
	if s.Release.Number == a.Spec.Release {
		switch s.Release.Stage {
		case v1alpha1.StageRollingBack, v1alpha1.StageAborted:
			return stops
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

// explainSilence says why a decision has no answer, given the Lease at the start of the wait and
// now. It reports false if waiting longer may tell.
func (s *session) explainSilence(subject *wording.Subject, a *v1alpha1.Approval, first, last lease, waited time.Duration) (bool, error) {
	verb := strings.ToLower(string(a.Spec.Action))
	outage := last.outage(time.Now())
	// A renewal proves that the controller is running, whatever the local clock says.
	renewed := first.isKnown() && last.isHeld && last.renewed.After(first.renewed)
	switch {
	case !renewed && outage != "":
		return true, fmt.Errorf("%s is recorded, but has not been carried out. %s", verb, outage)
	case renewed, last.isKnown() && waited >= answerLimit:
		return true, s.say("The controller is running, but has not acted on it yet. To follow it, run %s.\n", words.Command("why", subject.Reference()))
	case !last.isKnown() && a.Spec.Action != v1alpha1.ActionAbort && a.Spec.Action != v1alpha1.ActionReject:
		// These may wait for pods, nodes or metrics, so silence proves nothing.
		return true, s.say("The controller has not acted on it yet. It may be down: Lease %s/%s cannot be read. %s\n", usualNamespace, leaseName, breakGlass)
	case waited >= answerLimit:
		return true, fmt.Errorf("%s is recorded, but has not been carried out within %s. The controller may be down: Lease %s/%s cannot be read. %s",
			verb, words.Span(answerLimit), usualNamespace, leaseName, breakGlass)
	}
	return false, nil
}
