package decide

import (
	"slices"
	"time"

	"github.com/weir-dev/weir/apis/v1alpha1"
)

// Replacement returns the latest promotion that replaced the version with the given core hash, or nil.
func Replacement(history []v1alpha1.HistoryEntry, core string) *v1alpha1.HistoryEntry {
	for i := range history {
		if h := &history[i]; core != "" && h.ReplacedCore == core && h.Core != core {
			return h
		}
	}
	return nil
}

// IsReturn reports whether the version with the given core hash is the previous stable version, which waits
// for no Freeze or window. A version that users have left in an emergency does not count, because an
// outdated sync may push it again.
func IsReturn(rollout *v1alpha1.Rollout, core string) bool {
	h := lastPromotion(rollout.Status.History)
	return core != "" && h.ReplacedCore == core && !h.Revert && !h.ReturnedInFreeze
}

// lastPromotion returns the latest promotion that was more than a restart, or the zero value.
func lastPromotion(history []v1alpha1.HistoryEntry) v1alpha1.HistoryEntry {
	return find(history, func(h v1alpha1.HistoryEntry) bool { return h.ReplacedCore != "" && h.ReplacedCore != h.Core })
}

// returnsInFreeze reports whether the release goes back during a Freeze, from a version that nobody expedited.
func (o *observation) returnsInFreeze() bool {
	return o.in.Fleet.NoStart != nil && IsReturn(o.in.Rollout, o.st.Record.Core) && lastPromotion(o.old.History).ExpeditedBy == ""
}

// IsRevert reports whether the version with the given core hash is a revert, which skips the steps.
func IsRevert(rollout *v1alpha1.Rollout, core string, now time.Time) bool {
	history := rollout.Status.History
	h := Replacement(history, core)
	if h == nil || h.Revert || h.EndTime == nil || max(now.Sub(h.EndTime.Time), 0) >= rollout.Spec.RevertsWithin() || core == rollout.Status.Record.StableCore {
		return false
	}
	return !slices.ContainsFunc(history, func(later v1alpha1.HistoryEntry) bool {
		return later.Number > h.Number && later.Core == core && isFailure(later.Cause)
	})
}

func (o *observation) isRevert() bool {
	return IsRevert(o.in.Rollout, o.in.Target.Core, o.in.Now) && o.pastFailure() == nil
}
