package predecessor

import (
	"slices"

	"github.com/weir-dev/weir/apis/v1alpha1"
)

// isLeftOver reports whether a predecessor has reverted the change that the version came with, and has got no fix
// since. pushes begins with the one that matches. Only new images or a new change-ref count as a fix, because other
// edits, such as of resources, rarely have to do with the change.
func (v *Version) isLeftOver(m *match, pushes []v1alpha1.Push) bool {
	for _, i := range lineage(pushes) {
		if !isAlike(pushes[i], pushes[0]) || pushes[i].ChangeRef != pushes[0].ChangeRef {
			return false
		}

		isLandedAgain := i+1 < len(pushes) && pushes[i+1].VersionHash == pushes[0].VersionHash
		if (i == 0 || !isLandedAgain) && v.isRevertedBy(m, pushes[i:]) {
			return true
		}
	}

	return false
}

// isRevertedBy reports whether pushes[0] takes back the change that the version came with, or that its images did.
func (v *Version) isRevertedBy(m *match, pushes []v1alpha1.Push) bool {
	if m.changeRef != "" && takesBack(pushes, v.firstPush().ChangeRef) {
		return true
	}

	if !v.hasNewImages() {
		return !v.takesBackItsHalf(pushes) && v.losesChange(m, pushes, false)
	}

	arrival, hasReturned := v.arrival()

	return !hasReturned && v.losesChange(m, pushes, false) || arrival.losesChange(m, pushes, hasReturned)
}

// takesBackItsHalf reports whether the version goes back from the push that came with what pushes[0] reverts.
func (v *Version) takesBackItsHalf(pushes []v1alpha1.Push) bool {
	left := slices.IndexFunc(v.Earlier, func(p v1alpha1.Push) bool { return p.VersionHash != v.Push.VersionHash })
	if left < 0 || len(pushes) == 1 || !goesBackFrom(v.Push, v.Earlier[left:]) {
		return false
	}

	reverted := pushes[1]
	distance := reverted.Time.Sub(v.firstPush().Time.Time).Abs()

	return isWithin(distance, reverted, v.Earlier[left])
}

// arrival returns the version that has brought the images of v. hasReturned is true if users have gone back to them since.
func (v *Version) arrival() (_ Version, hasReturned bool) {
	pushes, first := append([]v1alpha1.Push{v.Push}, v.Earlier...), 0
	for n, i := range lineage(pushes) {
		if !hasSameImages(pushes[i], v.Push) {
			break
		}

		first = i
		if i > n && !hasSameImages(pushes[i-1], v.Push) {
			hasReturned = true
		}
	}

	return Version{Push: pushes[first], Earlier: pushes[first+1:]}, hasReturned
}

// hasNewImages reports whether the version has images that came after those of the stable version.
func (v *Version) hasNewImages() bool {
	stable := slices.IndexFunc(v.Earlier, isPromoted)
	if stable < 0 || v.Push.ImagesHash == "" {
		return false
	}

	return !hasSameImages(v.Push, v.Earlier[stable]) && !goesBackFrom(v.Push, v.Earlier[stable:])
}

// losesChange reports whether pushes[0] takes back the change that v.Push came with. hasReturned is true if users have
// taken back later pushes of this Rollout, which the revert may be about.
func (v *Version) losesChange(m *match, pushes []v1alpha1.Push, hasReturned bool) bool {
	revert, changeRef := pushes[0], v.firstPush().ChangeRef
	if m.changeRef != "" && takesBack(pushes, changeRef) {
		return true
	}

	byImages := !revert.Revert && restoresImages(pushes)

	switch {
	case len(pushes) == 1, !revert.Revert && !byImages:
		return false
	case byImages && m.changeRef != "" && takesBackImages(pushes, changeRef):
		return true
	case byImages && !v.hasNewImages() && isWithin(QuietTime, v.Push, revert):
		return false // The commit that reverts may have changed nothing here but its own name.
	}

	isRecent := func(p v1alpha1.Push) bool { return !p.Time.Add(QuietTime).Before(v.Push.Time.Time) }
	isLater := hasReturned || pushes[1].Time.After(v.Push.Time.Add(QuietTime))
	isLaterChange := isLater && slices.ContainsFunc(pushes[1:], func(p v1alpha1.Push) bool {
		undoesChange := p.Revert && isRecent(p) && !m.isNewRef
		isRestored := p.VersionHash == revert.VersionHash || byImages && hasSameImages(p, revert)
		return isRestored && m.fits(p) && v.cameWith(m, p) && !undoesChange
	})

	return m.fits(pushes[1]) && (m.isNewRef || isRecent(revert)) && !isLaterChange
}

// restoresImages reports whether pushes[0] goes back to images that were stable with another template.
func restoresImages(pushes []v1alpha1.Push) bool {
	p, earlier := pushes[0], pushes[1:]
	if !goesBackFrom(p, earlier) || hasSameImages(p, earlier[0]) {
		return false
	}

	return slices.ContainsFunc(earlier, func(old v1alpha1.Push) bool {
		return isPromoted(old) && hasSameImages(old, p) && old.VersionHash != p.VersionHash
	})
}

// takesBackImages reports whether pushes[0] goes back from the images that a commit has brought.
func takesBackImages(pushes []v1alpha1.Push, changeRef string) bool {
	i := slices.IndexFunc(pushes, func(p v1alpha1.Push) bool { return p.ChangeRef == changeRef })
	if changeRef == "" || i <= 0 || i+1 == len(pushes) {
		return false
	}

	return !hasSameImages(pushes[i], pushes[i+1]) && goesBackFrom(pushes[0], pushes[i:])
}

// takesBack reports whether the first of the pushes undoes what a commit has changed in the template.
func takesBack(pushes []v1alpha1.Push, changeRef string) bool {
	version := pushes[0].VersionHash
	i := slices.IndexFunc(pushes, func(p v1alpha1.Push) bool { return p.ChangeRef == changeRef })
	if changeRef == "" || i <= 0 || !pushes[i].Withdrawn || pushes[i].VersionHash == version {
		return false
	}
	// The template may also have come just before its annotation, and users may have gone back to that commit.
	isOlder := func(p v1alpha1.Push) bool { return p.VersionHash == pushes[i].VersionHash && hasOwnRef(pushes, p) }
	isSame := func(p v1alpha1.Push) bool { return p.VersionHash == pushes[i].VersionHash && p.ChangeRef == changeRef }
	return (i+1 == len(pushes) || !isOlder(pushes[i+1]) || slices.ContainsFunc(pushes[i+1:], isSame)) &&
		slices.ContainsFunc(pushes[i:], func(p v1alpha1.Push) bool { return p.VersionHash == version && isPromoted(p) && !p.Withdrawn })
}
