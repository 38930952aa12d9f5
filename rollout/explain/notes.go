package explain

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/rollout/gate"
	"github.com/weir-dev/weir/rollout/words"
)

// Bypass returns the newest history entry if its version rolled out without Weir, and otherwise nil.
func (s *Subject) Bypass() *v1alpha1.HistoryEntry {
	if len(s.History) == 0 || !s.History[0].Bypassed {
		return nil
	}
	return &s.History[0]
}

// SkippedApprovals returns the approval gates that were removed or skipped during the latest release.
func (s *Subject) SkippedApprovals() []string {
	if end := s.Ending(); end != nil {
		return end.SkippedApprovals
	}
	return s.Release.SkippedApprovals
}

// Degraded describes how the service has degraded, or returns "" if it has not.
func (s *Subject) Degraded() string {
	if c := meta.FindStatusCondition(s.Conditions, v1alpha1.ConditionDegraded); c != nil && c.Status == metav1.ConditionTrue {
		return words.Sentence(c.Message)
	}
	return ""
}

// IsDown reports whether no stable pod is available, and the newest version was rolled back or has to wait.
func (s *Subject) IsDown() bool {
	return s.State == v1alpha1.ReasonServiceDown && (s.Release.Stage == v1alpha1.StageAborted || s.HasWaitingVersion())
}

// IsScaledToZero reports whether scaling a StatefulSet up would start all its nodes with a
// template that was not released.
func (s *Subject) IsScaledToZero() bool {
	return s.State == v1alpha1.ReasonBlocked && releasedReason(s.Conditions) == v1alpha1.ReasonScaledToZero
}

// warnings describes a release that bypassed Weir, is expedited or is unproven, crashed nodes, and skipped approvals.
func (s *Subject) warnings() []string {
	var lines []string
	if h := s.Bypass(); h != nil {
		lines = append(lines, fmt.Sprintf("Release %d (revision %s) bypassed Weir and reached all users unchecked%s.",
			h.Number, h.Revision, words.Because(strings.TrimSuffix(h.Message, "."))))
	}
	lines = slices.Concat(lines, s.expedited(), s.crashes(), s.unproven())
	if gates := s.SkippedApprovals(); len(gates) > 0 {
		lines = append(lines, fmt.Sprintf("Approvals that were removed or skipped in release %d: %s.", s.Release.Number, strings.Join(gates, ", ")))
	}
	return lines
}

// unproven returns a sentence if failures would not show in the latest release, or if it was promoted without proof.
func (s *Subject) unproven() []string {
	r, end := s.Release, s.Ending()
	isPromoted := end != nil && end.Result == v1alpha1.ResultPromoted

	switch {
	case slices.ContainsFunc(r.Gates, gate.IsHarm):
		return nil // A counter may just have shown failures.
	case r.Blind && (r.Stage.GoesUp() || isPromoted):
		return []string{fmt.Sprintf("Release %d is unproven: %s. Its template needs a Ratio of the failed ones, by the names that this version or a gateway exports.", r.Number, words.Blind)}
	case isPromoted && s.Analysis.Verdict == v1alpha1.VerdictUnproven:
		return []string{fmt.Sprintf("Release %d is unproven: it had too few requests or pods for a verdict.", r.Number)}
	default:
		return nil
	}
}

// expedited returns a sentence if a user has expedited the release under way.
func (s *Subject) expedited() []string {
	if by := s.Release.ExpeditedBy; by != "" && s.Release.Stage.GoesUp() {
		return []string{"Expedited by " + words.Plain(by) + ": " + s.skippedWaits() + " do not apply to this release."}
	}
	return nil
}

// skippedWaits names what an expedited release does not wait for.
func (s *Subject) skippedWaits() string {
	switch {
	case s.ring != nil:
		return "Freezes and the wait for templates"
	case s.WaitsForSource():
		return "the wait for the MetricSource before the first step, Freezes, windows, spec.releaseAfter and the queue"
	case len(s.rollout.Spec.ReleaseAfter) > 0:
		return "Freezes, windows, spec.releaseAfter and the queue"
	}
	return "Freezes, windows and the queue"
}

// podNotes describes canary pod failures and a pending restart of the stable pods.
func podNotes(r *v1alpha1.Rollout) []string {
	var lines []string
	release := &r.Status.Release
	if f := release.PodFailures; f.Count > 0 && release.Stage != v1alpha1.StageIdle && !SubjectOf(r).IsBeforeRelease() {
		lines = append(lines, fmt.Sprintf("The canary's pods failed %s in this release%s.",
			words.Count(f.Count, "time"), words.Because(strings.TrimSuffix(f.Message, "."))))
	}
	if at := release.RestartAt; at != nil {
		line := "The restart that was requested at " + words.Clock(at.Time) + " has not reached all stable pods."
		if since := r.Status.Record.RestartSince; since != nil {
			line = "Weir replaces the stable pods that started after " + words.Clock(since.Time) + ", because they may have read the configuration of the reverted version."
		}
		switch {
		case r.Status.Record.RestartDeferred:
			line += " Pods that still serve stay, because it has not passed the steps. To replace them now, run " + quoted(r, "restart") + "."
		case r.Spec.IsStatefulSet():
			line += " It waits while a pod is not available."
		default:
			line += " It waits while a new pod does not start."
		}
		lines = append(lines, line)
	}
	return lines
}

// queueNotes describes the queued revision, and warns if releases keep being superseded.
func (s *Subject) queueNotes(r *v1alpha1.Rollout, now time.Time) []string {
	const causes = "a Freeze, a window or the limit of its class keeps it from beginning."
	var lines []string
	release := &r.Status.Release
	if release.QueuedRevision != "" {
		name := words.Capitalize(s.queuedName())
		line := fmt.Sprintf("%s is queued, and is released when release %d has ended.", name, release.Number)
		switch {
		case slices.ContainsFunc(r.Status.History, func(h v1alpha1.HistoryEntry) bool {
			return h.Revision == release.QueuedRevision && (h.Result == v1alpha1.ResultRolledBack || h.Result == v1alpha1.ResultAborted)
		}):
			line = fmt.Sprintf("%s is queued. It was rolled back before, so it may need a retry when release %d has ended.", name, release.Number)
		case s.Behind() != "" && s.IsPaused:
			line = fmt.Sprintf("%s waits for the end of the pause, and then replaces release %d.", name, release.Number)
		case s.Behind() != "" && IsRefusal(s.State):
			line = fmt.Sprintf("%s waits until the problem is fixed, and then replaces release %d.", name, release.Number)
		case s.Behind() != "" && s.mayQueueHeldVersion():
			line = fmt.Sprintf("%s waits behind release %d. Either it is the held version with a restart or new labels, or spec.releaseAfter, %s", name, release.Number, causes)
		case s.Behind() != "" && len(r.Spec.ReleaseAfter) > 0:
			line = fmt.Sprintf("%s waits behind release %d, because spec.releaseAfter, %s", name, release.Number, causes)
		case s.Behind() != "":
			line = fmt.Sprintf("%s waits behind release %d, because %s", name, release.Number, causes)
		}
		lines = append(lines, line)
	}
	if behind := words.StableBehind(r, r.Status.History, now); behind != "" && release.Stage.GoesUp() {
		lines = append(lines, behind+".")
	}
	return lines
}
