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
	for i+1 < len(pushes) && m.fits(pushes[i+1]) && pushes[i+1].VersionHash == pushes[i].VersionHash {
		i++
	}
	m.isReverted = m.changeRef != "" && takesBack(pushes[i:], v.firstPush().ChangeRef)
	if m.push = &pushes[i]; !m.push.Revert || i+1 == len(pushes) {
		return m
	}
	reverted := pushes[i+1]
	isRecent := !m.push.Time.Add(QuietTime).Before(v.Push.Time.Time)
	isLaterChange := reverted.Time.After(v.Push.Time.Add(QuietTime)) && slices.ContainsFunc(pushes[i+1:], func(p v1alpha1.Push) bool {
		return p.VersionHash == m.push.VersionHash && m.fits(p) && v.cameWith(&m, p)
	})
	m.isReverted = m.isReverted || m.fits(reverted) && (m.isNewRef || isRecent) && !isLaterChange
	left := lastPromoted(pushes[i+1:]).ImagesHash
	m.isWayBack = m.isExact && !m.push.Withdrawn && v.sharesNewImages(*m.push) && left != "" && left == v.stable().ImagesHash
	return m
}

// takesBack reports whether the first of the pushes has a version from before a change that was reverted.
func takesBack(pushes []v1alpha1.Push, changeRef string) bool {
	version := pushes[0].VersionHash
	i := slices.IndexFunc(pushes, func(p v1alpha1.Push) bool { return p.ChangeRef == changeRef })
	return changeRef != "" && i > 0 && pushes[i].Withdrawn && pushes[i].VersionHash != version &&
		slices.ContainsFunc(pushes[i:], func(p v1alpha1.Push) bool { return p.VersionHash == version && isPromoted(p) && !p.Withdrawn })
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
		m.isNewRef = !slices.ContainsFunc(v.Earlier, func(p v1alpha1.Push) bool { return m.fits(p) && p.VersionHash != v.Push.VersionHash })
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
