package explain

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/rollout/decide"
	"github.com/weir-dev/weir/rollout/internal/image"
	"github.com/weir-dev/weir/rollout/words"
)

// HasWaitingVersion reports whether a version waits for a Freeze, a window, a slot, a predecessor or a MetricSource before
// its release begins.
func (s *Subject) HasWaitingVersion() bool { return s.Next.Revision != "" }

// WaitsForSource reports whether a version waits for a MetricSource before its release begins.
func (s *Subject) WaitsForSource() bool { return s.Next.Reason == v1alpha1.ReasonWaitingForEvidence }

// mayPrecedeRelease reports whether a decision is about the version that waits, and not about the latest release.
func (s *Subject) mayPrecedeRelease(action v1alpha1.ApprovalAction) bool {
	return action == v1alpha1.ActionExpedite && s.HasWaitingVersion() || action == v1alpha1.ActionPromote && s.WaitsForSource()
}

// isGoingBack reports whether the version that waits was stable before.
func (s *Subject) isGoingBack() bool {
	return s.Next.Revert || slices.ContainsFunc(s.History, func(h v1alpha1.HistoryEntry) bool { return h.Replaced == s.Next.Revision })
}

// Behind returns the revision that waits behind the release under way only because it may not begin,
// or "". It needs the effective spec.
func (s *Subject) Behind() string {
	if s.QueuesPushes() {
		return ""
	}
	return s.Release.QueuedRevision
}

// QueuesPushes reports whether any newer version waits for the release under way. It needs the effective spec.
func (s *Subject) QueuesPushes() bool {
	r, ok := s.Object.(*v1alpha1.Rollout)

	return ok && r.Spec.OnNewVersion == v1alpha1.NewVersionQueue || s.EndsIncident()
}

// EndsIncident reports whether the release is a revert or a fix that a rollback would take all traffic from.
func (s *Subject) EndsIncident() bool {
	r, ok := s.Object.(*v1alpha1.Rollout)

	return ok && decide.EndsIncident(r)
}

// mayQueueHeldVersion reports whether the queued revision may be a restart of the held version, which nobody can expedite.
func (s *Subject) mayQueueHeldVersion() bool {
	return s.looksHarmful() && s.Tag(s.Release.QueuedRevision) == ""
}

// Tag returns the image tag of a revision that waits or is in the latest release, or "" if that does not tell it apart.
func (s *Subject) Tag(revision string) string {
	_, released := image.Names(s.Release.Images)
	switch _, waiting := image.Names(s.Wait.Images); {
	case revision == s.Next.Revision, revision == s.Release.QueuedRevision && waiting != released:
		return waiting
	case revision == s.Revision:
		return released
	}
	return ""
}

// pastTag returns the image tag of a revision in the history, or "".
func (s *Subject) pastTag(revision string) string {
	if i := slices.IndexFunc(s.History, func(h v1alpha1.HistoryEntry) bool { return h.Revision == revision && h.Tag != "" }); i >= 0 {
		return s.History[i].Tag
	}
	return ""
}

// VersionName returns "version v2" or, if the tag is unknown, "revision wb4x".
func (s *Subject) VersionName(revision string) string {
	tag := s.pastTag(revision)
	if revision != s.Revision || s.HasRelease() { // Otherwise the images may be those of a failed release.
		tag = cmp.Or(s.Tag(revision), tag)
	}
	if tag != "" {
		return "version " + words.Line(tag)
	}
	return "revision " + revision
}

// queuedName names the version that waits behind the release.
func (s *Subject) queuedName() string { return s.VersionName(s.Release.QueuedRevision) }

// lacksTemplate reports whether a release is held because a newer version has overwritten its template.
func lacksTemplate(r *v1alpha1.Rollout) bool {
	if reason := r.Status.Wait.Reason; reason != "" {
		return reason == v1alpha1.WaitTemplate
	}
	state, _ := State(r)
	return state == v1alpha1.ReasonHeld && replaces(r) && r.Status.Release.QueuedRevision != "" && r.Status.Release.Stage.GoesUp()
}

// withdrawHint returns advice for a release that gets no further pod while a newer version waits.
func withdrawHint(r *v1alpha1.Rollout) string {
	s := SubjectOf(r)
	return fmt.Sprintf("To let release %d go on, withdraw %s: push the template of %s again, in Git if it comes from there",
		s.Release.Number, s.queuedName(), s.VersionName(r.Status.Canary.Revision))
}

// Target returns the release and the revision that an Approval with action must name.
func (s *Subject) Target(action v1alpha1.ApprovalAction) (release int64, revision string) {
	if s.mayPrecedeRelease(action) {
		return s.Release.Number + 1, s.Next.Revision
	}
	return s.Release.Number, s.Revision
}

// Since returns when the subject entered its current state, or zero if that was not recorded.
func (s *Subject) Since() time.Time {
	for i := range s.Gates {
		if g := &s.Gates[i]; g.State == v1alpha1.GateWaiting && g.AskedAt != nil {
			return g.AskedAt.Time
		}
	}
	switch {
	case s.Next.Since != nil:
		return s.Next.Since.Time
	case !s.Release.Stage.UnderWay() && len(s.History) > 0 && s.History[0].EndTime != nil:
		return s.History[0].EndTime.Time
	case s.Release.Stage.UnderWay() && s.Release.StartTime != nil:
		return s.Release.StartTime.Time
	}
	return time.Time{}
}

// IsBeforeRelease reports whether a version waits and no release is under way. Release then describes an
// earlier attempt.
func (s *Subject) IsBeforeRelease() bool { return s.HasWaitingVersion() && !s.Release.Stage.UnderWay() }

// notBegun returns the error for a decision about a version that still waits.
func (s *Subject) notBegun(action v1alpha1.ApprovalAction) error {
	withdraw := "run '" + s.command("abort", "--revert") + "'"
	if s.gitTool() != "" {
		withdraw = "revert the change in Git"
	}
	state := "is " + s.Next.Reason
	if s.WaitsForSource() {
		state = "waits for its MetricSource"
	}
	return fmt.Errorf("%s of %s %s and its release has not begun, so there is nothing to %s. To begin it now, despite %s, someone with the verb expedite can run '%s'. To withdraw it, %s",
		s.VersionName(s.Next.Revision), s.Title, state, strings.ToLower(string(action)), s.skippedWaits(), s.command("expedite"), withdraw)
}
