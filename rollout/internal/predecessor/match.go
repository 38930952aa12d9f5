package predecessor

import (
	"slices"

	"github.com/weir-dev/weir/apis/v1alpha1"
)

// match is the push of a predecessor that belongs to a version.
type match struct {
	// changeRef and images are what that push must have, unless they are empty.
	changeRef, images string
	// isNewRef is true if changeRef came with the version. A command such as kubectl set image leaves the previous one.
	isNewRef bool
	// isExact is true if changeRef or images tell the version from the stable one.
	isExact bool
	// push is nil if the predecessor has none that fits.
	push *v1alpha1.Push
	// isReverted is true if push only takes back the one that belongs to the version.
	isReverted bool
	// isWayBack is true if the predecessor goes back from the stable version's images to those of the version.
	// This Rollout may have skipped them.
	isWayBack bool
}

// match finds the predecessor's latest push of the same change. If nothing identifies the change, every push fits.
func (v *Version) match(e *Entry) match {
	m, pushes := v.identify(e), e.Pushes
	i := slices.IndexFunc(pushes, m.fits)
	if i < 0 {
		return m
	}
	if later := v.laterPromotion(e, &m); later != nil && !isPromoted(pushes[i]) {
		m.push, m.isExact = later, true
		return m
	}
	for i+1 < len(pushes) && m.fits(pushes[i+1]) && pushes[i+1].VersionHash == pushes[i].VersionHash {
		i++
	}
	m.isReverted = m.changeRef != "" && takesBack(pushes[i:], v.firstPush().ChangeRef)
	if m.push = &pushes[i]; !m.push.Revert || i+1 == len(pushes) {
		return m
	}
	reverted := pushes[i+1]
	isRecent := func(p v1alpha1.Push) bool { return !p.Time.Add(QuietTime).Before(v.Push.Time.Time) }
	isLaterChange := reverted.Time.After(v.Push.Time.Add(QuietTime)) && slices.ContainsFunc(pushes[i+1:], func(p v1alpha1.Push) bool {
		undoesChange := p.Revert && isRecent(p) && !m.isNewRef
		return p.VersionHash == m.push.VersionHash && m.fits(p) && v.cameWith(&m, p) && !undoesChange
	})
	m.isReverted = m.isReverted || m.fits(reverted) && (m.isNewRef || isRecent(*m.push)) && !isLaterChange
	left := lastPromoted(pushes[i+1:]).ImagesHash
	m.isWayBack = m.isExact && !m.push.Withdrawn && v.sharesNewImages(*m.push) && left != "" && left == v.stable().ImagesHash
	return m
}

// laterPromotion returns a promoted push that is later than the version, if only the time can tell: nothing
// identifies the change, or the lists no longer have all commits since.
func (v *Version) laterPromotion(e *Entry, m *match) *v1alpha1.Push {
	first, p := v.firstPush(), lastPromoted(e.Pushes)
	isListed := slices.ContainsFunc(v.Earlier, func(own v1alpha1.Push) bool { return own.ChangeRef == p.ChangeRef })
	if m.isExact && (len(v.Earlier) < maxPushes-1 || first == v.Push || isListed) {
		return nil
	}
	if !isReleased(p) || p.Revert || !p.Time.After(first.Time.Add(QuietTime)) {
		return nil
	}
	return &p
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

// hasOwnRef reports whether no other version among the pushes has the change-ref of p.
func hasOwnRef(pushes []v1alpha1.Push, p v1alpha1.Push) bool {
	return !slices.ContainsFunc(pushes, func(other v1alpha1.Push) bool {
		return other.ChangeRef == p.ChangeRef && other.VersionHash != p.VersionHash
	})
}

// firstPush returns the push that has brought the version. Later ones have changed only its annotation.
func (v *Version) firstPush() v1alpha1.Push {
	first := v.Push
	for i := 0; i < len(v.Earlier) && v.Earlier[i].VersionHash == first.VersionHash; i++ {
		first = v.Earlier[i]
	}
	return first
}

// cameWith reports whether the predecessor has promoted the version of a fitting push for this change, and not for an earlier one.
func (v *Version) cameWith(m *match, p v1alpha1.Push) bool {
	first := v.firstPush()
	return isPromoted(p) && (first.Time.Before(p.PromotionTime) || m.isNewRef && isReleased(p) || v.sharesNewImages(p))
}

func (v *Version) sharesNewImages(p v1alpha1.Push) bool {
	return p.ImagesHash == v.Push.ImagesHash && p.ImagesHash != v.stable().ImagesHash
}

// stable returns the latest push of the stable version, or the zero value.
func (v *Version) stable() v1alpha1.Push { return lastPromoted(v.Earlier) }

// lastPromoted returns the latest of the pushes that was promoted, or the zero value.
func lastPromoted(pushes []v1alpha1.Push) v1alpha1.Push {
	if i := slices.IndexFunc(pushes, isPromoted); i >= 0 {
		return pushes[i]
	}
	return v1alpha1.Push{}
}

// identify returns a match without a push.
func (v *Version) identify(e *Entry) (m match) {
	if v.Push.ChangeRef != "" && len(e.Pushes) > 0 && e.Pushes[0].ChangeRef != "" {
		m.changeRef = v.Push.ChangeRef
		m.isNewRef = hasOwnRef(v.Earlier, v.Push)
	}
	if !m.isNewRef && e.ClusterRef.Name != "" && e.KindOrDefault() == v1alpha1.KindRollout && v.Push.ImagesHash != v.stable().ImagesHash {
		m.images = v.Push.ImagesHash
	}
	m.isExact = m.isNewRef || m.images != ""
	return m
}

func (m *match) fits(p v1alpha1.Push) bool {
	return (m.changeRef == "" || p.ChangeRef == m.changeRef) && (m.images == "" || p.ImagesHash == m.images)
}
