package cli

import (
	"context"
	"fmt"
	"time"

	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/cmd/weir/internal/inspect"
	"github.com/weir-dev/weir/cmd/weir/internal/render"
	"github.com/weir-dev/weir/rollout/explain"
	"github.com/weir-dev/weir/rollout/words"
)

const (
	// recentPush is how long after a push a command counts as being meant for it.
	recentPush = time.Minute
	// pushWait is how long a command waits for the status to name an older template. It cannot insist, because a
	// template that only restarts the pods, for example, gets no release.
	pushWait = 3 * time.Second
	// busyWait is how long a busy controller may take to see a push, or to begin the next release.
	busyWait = 30 * time.Second
	// configWait covers the time for which the controller waits for the rest of a push after an edit of a ConfigMap.
	configWait = 15 * time.Second
	// endWait is how long a command waits for the end of the release that comes before the pushed version.
	endWait = 5 * time.Minute
	// pushInterval is how often a command compares the status with the workload.
	pushInterval = 500 * time.Millisecond
)

// awaitPush returns the subject once its status describes the newest version. Right after a push, it still
// describes the version before, to which the decision must not go.
func (s *session) awaitPush(ctx context.Context, c client.Client, subject *explain.Subject, d *decision) (*explain.Subject, error) {
	r, ok := subject.Object.(*v1alpha1.Rollout)
	if !ok || d.namesLatest(subject) {
		return subject, nil
	}

	before, first := subject, inspect.ReadPush(ctx, c, r)
	w := &pushWaiter{session: s, decision: d, began: time.Now(), busyUntil: first.At.Add(busyWait)}

	for push := first; ; {
		d.isAfterPush = d.isAfterPush || time.Since(push.At) < recentPush
		isWaiting, err := w.isWaiting(subject, push.State)
		if err != nil {
			return nil, err
		}
		if !isWaiting {
			return subject, d.checkSeen(ctx, c, before, subject)
		}

		select {
		case <-ctx.Done():
			return nil, fmt.Errorf("stopped waiting for the pushed version, and nothing was changed: %w", ctx.Err())
		case <-time.After(pushInterval):
		}

		newest := &v1alpha1.Rollout{}
		if err := c.Get(ctx, client.ObjectKeyFromObject(r), newest); err != nil {
			return nil, explain.Cannot("read rollout "+subject.Title, err)
		}
		subject = explain.SubjectIn(newest, subject.Class)

		// The workload is read last, so that the status cannot be about a later push than this one.
		push = inspect.ReadPush(ctx, c, subject.Object.(*v1alpha1.Rollout))
		if push.ID != first.ID && !d.stops() {
			return nil, fmt.Errorf("%s got another push while the command waited. Nothing was changed: run %s and decide again",
				subject.Title, words.Command("why", subject.Reference()))
		}
	}
}

// A pushWaiter limits the wait of one decision for a push.
type pushWaiter struct {
	*session
	*decision
	began time.Time
	// busyUntil is when even a busy controller should have named the version.
	busyUntil time.Time
	// hasExplained is true once the user knows that the command waits for the end of a release.
	hasExplained bool
}

// isWaiting reports whether the decision goes on waiting. It returns an error if it has to give up.
func (w *pushWaiter) isWaiting(subject *explain.Subject, state inspect.PushState) (bool, error) {
	isRolledBack := subject.Release.Stage == v1alpha1.StageRollingBack || subject.Release.Stage == v1alpha1.StageAborted
	if w.reverts && isRolledBack { // The revert withdraws the version before it begins.
		return false, nil
	}

	waited := time.Since(w.began)
	switch state {
	case inspect.PushAfterRelease:
		return w.isWaitingForEnd(subject)
	case inspect.PushOfConfig: // The running release keeps its traffic meanwhile, so an abort cannot wait.
		w.busyUntil = time.Now().Add(busyWait)
		return waited < configWait && !w.stops(), nil
	case inspect.PushUnseen:
		if waited < pushWait || time.Now().Before(w.busyUntil) {
			return true, nil
		}
		if w.isAfterPush {
			return false, w.warn("the controller has begun no release for the latest push, so the command applies to " + subject.VersionName(subject.Revision))
		}
	case inspect.PushKnown:
	}
	return false, nil
}

// isWaitingForEnd is like isWaiting, while the release before the pushed version ends.
func (w *pushWaiter) isWaitingForEnd(subject *explain.Subject) (bool, error) {
	release := subject.Release
	isMeant := w.isAfterPush || inspect.IsSuperseded(release)
	switch {
	case !isMeant: // The version has been queued for a while, so the user may not know of it.
		return false, nil
	case time.Since(w.began) > endWait:
		return false, fmt.Errorf("release %d of %s has not ended within %s, so the pushed version has not begun. Nothing was changed: see %s, and run the command again",
			release.Number, subject.Title, words.Span(endWait), words.Command("why", subject.Reference()))
	}

	w.busyUntil = time.Now().Add(busyWait)
	if w.hasExplained {
		return true, nil
	}
	w.hasExplained = true
	return true, render.Printf(w.errOut, "waiting for the end of release %d, because the command applies to the version that was pushed after it\n", release.Number)
}

// checkSeen returns an error if an approval would go to a version that someone else has pushed in place of the
// one that the user has reviewed. before and after are the subject before and after the wait for that version.
func (d *decision) checkSeen(ctx context.Context, c client.Client, before, after *explain.Subject) error {
	isReplaced := before.Release.Stage.UnderWay() && after.Release.Number != before.Release.Number
	if d.action != v1alpha1.ActionApprove || !isReplaced || d.namesVersion() {
		return nil
	}

	user, err := currentUser(ctx, c)
	if err != nil || user == after.Release.ChangedBy {
		return err
	}
	return fmt.Errorf("%s has just replaced release %d of %s, and Weir has no record that you pushed it. Nothing was changed: review it with %s, and to approve it, add --release %d",
		after.VersionName(after.Revision), before.Release.Number, after.Title, words.Command("why", after.Reference()), after.Release.Number)
}

// promotesQueued reports whether the decision promotes a version that was just pushed, and waits behind the release
// under way.
func (d *decision) promotesQueued(s *explain.Subject) bool {
	return d.action == v1alpha1.ActionPromote && d.isAfterPush && !d.namesVersion() && s.Release.QueuedRevision != ""
}

// isQueued reports whether a decision is about the version that waits behind the release under way.
func isQueued(s *explain.Subject, a v1alpha1.ApprovalSpec) bool {
	return a.Release > s.Release.Number && a.Revision == s.Release.QueuedRevision
}

// applicable returns an error if the decision would have no effect.
func (d *decision) applicable(s *explain.Subject) error {
	switch {
	case !d.promotesQueued(s):
		return s.Applicable(d.action, d.gate)
	case s.IsPaused, s.Behind() == "":
		return nil
	}

	// As without a release under way, nobody promotes a version in advance that a Freeze may hold for days.
	return fmt.Errorf("%s may not begin yet, and waits behind release %d of %s. Nothing was changed: %s shows why, and how to begin it. To promote %s instead, add --release %[2]d",
		s.VersionName(s.Release.QueuedRevision), s.Release.Number, s.Title, words.Command("why", s.Reference()), s.VersionName(s.Revision))
}

// warnOfQueued says which of two versions a decision applies to, if that is not the newer one.
func (s *session) warnOfQueued(subject *explain.Subject, d *decision) error {
	queued := subject.Release.QueuedRevision
	if queued == "" || d.namesVersion() || d.promotesQueued(subject) || d.reverts {
		return nil
	}
	return s.warn(fmt.Sprintf("the command applies to %s, and not to %s, which waits behind it", subject.VersionName(subject.Revision), subject.VersionName(queued)))
}
