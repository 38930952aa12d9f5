package decide

import (
	"cmp"
	"slices"
	"time"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/rollout/internal/predecessor"
)

// A version identifies a template in the history. Without a hash, informational labels and annotations count.
type version struct{ core, hash string }

// versionOf returns the version of a release.
func versionOf(h *v1alpha1.HistoryEntry) version {
	return version{h.Core, cmp.Or(h.VersionHash, h.Core)}
}

// templateVersion returns the version of the workload's template. If that is stable, only its labels can go back.
func (o *observation) templateVersion() version {
	if t := &o.in.Target; t.version() != o.stableVersion() {
		return version{t.Core, t.version()}.asPromoted(o.old.History)
	}
	return version{core: o.in.Target.Core}
}

// recordedVersion returns the version of the latest release.
func recordedVersion(st *v1alpha1.RolloutStatus) version {
	return version{st.Record.Core, releaseVersion(&st.Record)}
}

// asPromoted returns v with the labels of its last promotion, if the history has only the core hash of what a later
// one has replaced.
func (v version) asPromoted(history []v1alpha1.HistoryEntry) version {
	h := find(history, func(h v1alpha1.HistoryEntry) bool { return h.Result == v1alpha1.ResultPromoted && v.is(versionOf(&h)) })
	if v.replacement(history) == nil {
		v.core = cmp.Or(h.Core, v.core)
	}
	return v
}

func (v version) is(other version) bool {
	return v.core != "" && (v.core == other.core || v.hash != "" && v.hash == other.hash)
}

// replacedBy returns the version that was stable until a release, or the zero value if that was not promoted.
func replacedBy(h *v1alpha1.HistoryEntry) version {
	return version{h.ReplacedCore, cmp.Or(h.ReplacedVersionHash, h.ReplacedCore)}
}

func (v version) isReplacedBy(h *v1alpha1.HistoryEntry) bool {
	return v.is(replacedBy(h)) && !v.is(versionOf(h)) || v.core != "" && v.core == h.ReplacedCore && v.core != h.Core
}

// Replacement returns the latest promotion that replaced the version with the given core hash, or nil.
func Replacement(history []v1alpha1.HistoryEntry, core string) *v1alpha1.HistoryEntry {
	return version{core: core}.replacement(history)
}

func (v version) replacement(history []v1alpha1.HistoryEntry) *v1alpha1.HistoryEntry {
	for i := range history {
		if v.isReplacedBy(&history[i]) {
			return &history[i]
		}
	}
	return nil
}

// goesBack reports whether v was stable, and was not left by going back.
func (v version) goesBack(history []v1alpha1.HistoryEntry) (isBack bool) {
	for i := range history {
		if h := &history[i]; v.isReplacedBy(h) && changesVersion(*h) {
			isBack, v = !isBack, versionOf(h) // If its successor went back in turn, this one goes forward.
		}
	}
	return isBack
}

// changesVersion reports whether a release has promoted more than a restart or informational labels.
func changesVersion(h v1alpha1.HistoryEntry) bool {
	return h.ReplacedCore != "" && !replacedBy(&h).is(versionOf(&h))
}

// IsReturn reports whether the version with the given core hash is the previous stable version, which waits
// for no Freeze or window. A version that users have left in an emergency does not count, because an
// outdated sync may push it again.
func IsReturn(rollout *v1alpha1.Rollout, core string) bool {
	return version{core: core}.isReturn(rollout.Status.History)
}

func (v version) isReturn(history []v1alpha1.HistoryEntry) bool {
	h := find(history, func(h v1alpha1.HistoryEntry) bool {
		hasReturned := h.ReplacedCore != "" && h.Core == v.core
		return hasReturned || v.isReplacedBy(&h) || changesVersion(h)
	})
	return v.isReplacedBy(&h) && !h.Revert && !h.ReturnedInFreeze
}

// returnsInFreeze reports whether the release goes back during a Freeze, from a version that nobody expedited.
func (o *observation) returnsInFreeze() bool {
	history := o.old.History
	v := recordedVersion(o.st).asPromoted(history)
	return o.in.Fleet.NoStart != nil && v.isReturn(history) && v.replacement(history).ExpeditedBy == ""
}

// IsRevert reports whether the release of the version with the given core hash would be a revert, which skips the steps.
func IsRevert(rollout *v1alpha1.Rollout, core string) bool {
	return version{core: core}.isRevert(&rollout.Status)
}

// isRevert reports whether v was stable, and has neither failed nor been reverted itself.
func (v version) isRevert(st *v1alpha1.RolloutStatus) bool {
	history := st.History
	i := slices.IndexFunc(history, func(h v1alpha1.HistoryEntry) bool { return v.isReplacedBy(&h) && changesVersion(h) })
	if i < 0 || !v.goesBack(history) {
		return false
	}

	successor := &history[i]
	if successor.IsRevert() || successor.ReplacedFailing || v.hasEndedSince(successor, history, isProvenFailure) {
		return false
	}

	// The history does not show a revert to a version that was skipped, or to a template that carries its commit.
	if predecessor.WasReverted(st.Pushes, replacedBy(successor).hash) {
		return false
	}

	// A revert of several versions has taken back all of them.
	for j := range history[:i] {
		later := &history[j]
		if changesVersion(*later) && later.IsRevert() && v.isNewerThan(versionOf(later), history[j+1:]) {
			return false
		}
	}

	return true
}

// isNewerThan reports whether both versions have been replaced, and v more recently.
func (v version) isNewerThan(other version, history []v1alpha1.HistoryEntry) bool {
	own, others := v.replacement(history), other.replacement(history)

	return own != nil && others != nil && own.Number > others.Number
}

// isExcusable reports whether a version still counts as a revert after such an end. Whoever retries an aborted revert
// is still in an incident.
func isExcusable(cause v1alpha1.Cause) bool { return cause == v1alpha1.CauseUserAbort }

func isProvenFailure(cause v1alpha1.Cause) bool { return isFailure(cause) && !isExcusable(cause) }

// hasEndedSince reports whether a release of v has been rolled back after the release h, for a cause that matches.
func (v version) hasEndedSince(h *v1alpha1.HistoryEntry, history []v1alpha1.HistoryEntry, matches func(v1alpha1.Cause) bool) bool {
	return slices.ContainsFunc(history, func(later v1alpha1.HistoryEntry) bool {
		return later.Number > h.Number && v.is(versionOf(&later)) && matches(later.Cause)
	})
}

// isTemplateRevert reports whether the release of the workload's template would be a revert. It needs live reads.
func (o *observation) isTemplateRevert() bool {
	isEarlier := o.in.Target.version() != o.stableVersion() && o.templateVersion().isRevert(o.st)
	isRevert := isEarlier || o.templateFollowsRevert()
	past := o.pastFailure()
	hasFailed := past != nil && !isExcusable(past.Cause)

	return isRevert && !hasFailed || o.isExempt()
}

// IsExempt reports whether spec.expedite.revertsWithin exempts the version with the given core hash from all gates.
func IsExempt(rollout *v1alpha1.Rollout, core string, now time.Time) bool {
	return version{core: core}.isExempt(rollout, now)
}

func (v version) isExempt(rollout *v1alpha1.Rollout, now time.Time) bool {
	history := rollout.Status.History
	h := v.replacement(history)
	if h == nil || h.IsRevert() || h.EndTime == nil || max(now.Sub(h.EndTime.Time), 0) >= rollout.Spec.RevertsWithin() || v.core == rollout.Status.Record.StableCore {
		return false
	}
	return !v.hasEndedSince(h, history, isFailure)
}

func (o *observation) isExempt() bool {
	return o.templateVersion().isExempt(o.in.Rollout, o.in.Now) && o.pastFailure() == nil
}
