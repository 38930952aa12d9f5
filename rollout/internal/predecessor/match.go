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
	// isReverted is true if the predecessor has taken back the push that belongs to the version.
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
	isLater := !isPromoted(pushes[i]) && v.hasLaterPromotion(e, &m)
	if isLater {
		i, m.isExact = slices.IndexFunc(pushes, isPromoted), true
	}
	for !isLater && i+1 < len(pushes) && m.fits(pushes[i+1]) && pushes[i+1].VersionHash == pushes[i].VersionHash {
		i++
	}
	m.push = &pushes[i]
	m.isReverted = goesBackFrom(pushes[0], pushes[i:]) || v.isLeftOver(&m, pushes[i:])
	if !m.push.Revert {
		return m
	}
	left := lastPromoted(pushes[i+1:]).ImagesHash
	m.isWayBack = m.isExact && !m.push.Withdrawn && v.sharesNewImages(*m.push) && left != "" && left == v.stable().ImagesHash
	return m
}

// hasLaterPromotion reports whether the last promoted push is later than the version, if only the time can tell:
// nothing identifies the change, or the lists no longer have all commits since.
func (v *Version) hasLaterPromotion(e *Entry, m *match) bool {
	first, p := v.firstPush(), lastPromoted(e.Pushes)
	isListed := slices.ContainsFunc(v.Earlier, func(own v1alpha1.Push) bool { return own.ChangeRef == p.ChangeRef })
	if m.isExact && (len(v.Earlier) < maxPushes-1 || first == v.Push || isListed) {
		return false
	}
	return isReleased(p) && !p.Revert && p.Time.After(first.Time.Add(QuietTime))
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
