package predecessor

import (
	"slices"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/weir-dev/weir/apis/v1alpha1"
)

// FollowsRevert reports whether the version goes back, and a predecessor in its cluster has reverted what it ran
// when the stable version was promoted. The stable version may need that.
func (v *Version) FollowsRevert(entries []Entry) bool {
	stable := slices.IndexFunc(v.Earlier, isPromoted)
	if stable < 0 || isPromoted(v.Push) {
		return false
	}

	return slices.ContainsFunc(entries, func(e Entry) bool { return v.follows(&e, v.Earlier[stable:]) })
}

// follows is FollowsRevert for one entry. stable has the pushes from that of the stable version on.
func (v *Version) follows(e *Entry, stable []v1alpha1.Push) bool {
	needed := e.stableAt(stable[0].PromotionTime)
	if needed <= 0 || e.ClusterRef.Name != "" {
		return false
	}

	revert, isReverted := e.revertOf(needed)

	switch {
	case v.Push.Revert:
		isWithdrawn := e.Pushes[needed].Withdrawn && e.Pushes[needed].VersionHash != e.Pushes[0].VersionHash
		return isReverted || isWithdrawn
	case !isReverted:
		return false
	case goesBackFrom(v.Push, stable):
		// This version may never have run. If the stable one has outlived the revert for long, there is time to test it.
		return v.firstPush().Time.Sub(revert.Time.Time) <= overdueAfter
	default:
		return v.undoesSettings(stable, e.Pushes[oldestOfVersion(e.Pushes, needed)], revert)
	}
}

// undoesSettings reports whether the stable version has changed only settings, together with a predecessor's change,
// and the version does so together with the revert of that change. Nothing else shows that a template which carries
// its commit has its old settings back.
func (v *Version) undoesSettings(stable []v1alpha1.Push, change, revert v1alpha1.Push) bool {
	first := oldestOfVersion(stable, 0)
	if first+1 == len(stable) {
		return false
	}

	keepsImages := hasSameImages(v.Push, stable[first]) && hasSameImages(v.Push, stable[first+1])
	if !keepsImages {
		return false
	}

	if change.ChangeRef != revert.ChangeRef && v.Push.ChangeRef != "" {
		return stable[first].ChangeRef == change.ChangeRef && v.firstPush().ChangeRef == revert.ChangeRef
	}

	return isWithin(QuietTime, stable[first], change) && isWithin(QuietTime, v.firstPush(), revert)
}

// LeavesWithRevert reports whether the version goes back from another one that has yet to be promoted, while a
// predecessor in its cluster goes back too. The stable version is not at risk then, but the other one's pods are.
func (v *Version) LeavesWithRevert(other string, entries []Entry) bool {
	i := slices.IndexFunc(v.Earlier, func(p v1alpha1.Push) bool { return p.VersionHash == other })
	if i < 0 || !goesBackFrom(v.Push, v.Earlier[i:]) {
		return false
	}

	return slices.ContainsFunc(entries, func(e Entry) bool {
		if e.ClusterRef.Name != "" || len(e.Pushes) == 0 {
			return false
		}

		needed := slices.IndexFunc(e.Pushes, func(p v1alpha1.Push) bool { return isPromoted(p) && p.VersionHash != e.Pushes[0].VersionHash })
		if needed < 0 {
			return false
		}

		revert, isReverted := e.revertOf(needed)

		return isReverted && !revert.Time.Before(&v.Earlier[i].Time)
	})
}

// stableAt returns the index of the push that was stable at a time, or -1.
func (s *Status) stableAt(t *metav1.Time) int {
	return slices.IndexFunc(s.Pushes, func(p v1alpha1.Push) bool { return isPromoted(p) && !t.Before(p.PromotionTime) })
}

// revertOf returns the push with which the predecessor goes back from Pushes[i], or has gone back.
func (s *Status) revertOf(i int) (revert v1alpha1.Push, ok bool) {
	at := 0
	if s.State == v1alpha1.PredecessorRolledBack || !goesBackFrom(s.Pushes[0], s.Pushes[i:]) {
		at = slices.IndexFunc(s.Pushes, isPromoted)
	}

	if at >= i || !goesBackFrom(s.Pushes[at], s.Pushes[i:]) {
		return v1alpha1.Push{}, false
	}

	for isAlike(s.Pushes[at+1], s.Pushes[at]) && goesBackFrom(s.Pushes[at+1], s.Pushes[i:]) {
		at++
	}

	return s.Pushes[at], true
}
