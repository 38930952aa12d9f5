package predecessor

import (
	"slices"
	"time"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/rollout/gate"
)

// maxPushes is the maximum length of status.pushes.
const maxPushes = 10

// Record returns the pushes with push in front, unless the latest has the same version and change-ref. stable is the
// hash of the stable version. push.Revert counts only if the list is too short to tell. Record does not modify pushes.
func Record(pushes []v1alpha1.Push, push v1alpha1.Push, stable string, now time.Time) []v1alpha1.Push {
	pushes = Promote(pushes, stable, now)
	isSameVersion := len(pushes) > 0 && pushes[0].VersionHash == push.VersionHash
	if isSameVersion && pushes[0].ChangeRef == push.ChangeRef {
		return pushes
	}
	push.Time = *gate.Second(now)
	// A version can also become stable before its push is recorded, for example if the workload is installed again.
	last := slices.IndexFunc(pushes, isPromoted)
	wasStable := last < 0 || pushes[last].VersionHash == push.VersionHash
	newer, isStable := len(pushes), push.VersionHash == stable
	if i := slices.IndexFunc(pushes, func(p v1alpha1.Push) bool { return isPromoted(p) && p.VersionHash == push.VersionHash }); i >= 0 {
		// To push a reverted version again is to go forward, unless that revert never took effect.
		wasLeft := pushes[i].Withdrawn && revertsPast(pushes[:i]) || wasTakenBack(pushes, i)
		newer, push.Revert = i, !wasLeft
		if isStable && (push.Revert || wasStable) {
			push.PromotionTime, push.Degraded = pushes[i].PromotionTime, pushes[i].Degraded
		}
	}
	switch {
	case isStable:
		push.Revert = len(pushes) > 0 && !isSameVersion && (push.Revert || wasStable)
	case isSameVersion:
		push.Revert = pushes[0].Revert
	}
	pushes = append([]v1alpha1.Push{push}, pushes...)
	if push.Revert && !isSameVersion {
		for i := range pushes[1:] {
			p := &pushes[1+i]
			hasStayed := p.VersionHash == stable && isPromoted(push) && push.PromotionTime.Equal(p.PromotionTime)
			p.Withdrawn = i < newer || p.Withdrawn && !hasStayed
		}
	}
	return Promote(pushes, stable, now)
}

// Trim limits the pushes to the length of status.pushes. However many follow, it keeps those that have brought the
// latest version, the given ones, and the last two sets of images.
func Trim(pushes []v1alpha1.Push, versions ...string) []v1alpha1.Push {
	for i := len(pushes) - 1; len(pushes) > maxPushes; i-- {
		if bringsRecentImages(pushes, i) {
			continue
		}
		hash := pushes[i].VersionHash
		latest := slices.IndexFunc(pushes, func(p v1alpha1.Push) bool { return p.VersionHash == hash })
		first := latest
		for first+1 < len(pushes) && pushes[first+1].VersionHash == hash {
			first++
		}
		if i != first || latest > 0 && !slices.Contains(versions, hash) {
			pushes = slices.Delete(slices.Clone(pushes), i, i+1)
		}
	}
	return pushes
}

// bringsRecentImages reports whether pushes[i] is the oldest one with the latest images, or with those before them.
// Their order tells a revert from the push that lands the change again.
func bringsRecentImages(pushes []v1alpha1.Push, i int) bool {
	hasThem := func(p v1alpha1.Push) bool { return hasSameImages(p, pushes[i]) }
	if slices.ContainsFunc(pushes[i+1:], hasThem) {
		return false
	}

	previous := slices.IndexFunc(pushes, func(p v1alpha1.Push) bool { return !hasSameImages(p, pushes[0]) })

	return previous >= 0 && (hasThem(pushes[0]) || hasThem(pushes[previous]))
}

// WasReverted reports whether users have gone back from a version since its last promotion, even if only by its images.
func WasReverted(pushes []v1alpha1.Push, versionHash string) bool {
	i := slices.IndexFunc(pushes, func(p v1alpha1.Push) bool { return isPromoted(p) && p.VersionHash == versionHash })

	return i >= 0 && wasTakenBack(pushes, i)
}

// wasTakenBack reports whether a push that goes back from pushes[i] has been promoted.
func wasTakenBack(pushes []v1alpha1.Push, i int) bool {
	return slices.ContainsFunc(pushes[:i], func(p v1alpha1.Push) bool { return isPromoted(p) && goesBackFrom(p, pushes[i:]) })
}

// revertsPast reports whether one of the pushes has brought back a version that was stable before all of them.
func revertsPast(pushes []v1alpha1.Push) bool {
	for i, p := range pushes {
		isItsPromotion := func(older v1alpha1.Push) bool { return isPromoted(older) && older.VersionHash == p.VersionHash }
		if p.Revert && isPromoted(p) && !slices.ContainsFunc(pushes[i+1:], isItsPromotion) {
			return true
		}
	}
	return false
}

// Lacks reports whether the push that made a version stable was never recorded.
func Lacks(pushes []v1alpha1.Push, stable string) bool {
	i := slices.IndexFunc(pushes, func(p v1alpha1.Push) bool { return isPromoted(p) || p.VersionHash == stable })
	return stable != "" && (len(pushes) == 0 || i >= 0 && pushes[i].VersionHash != stable)
}

// Promote returns the pushes with those of the stable version marked as promoted.
func Promote(pushes []v1alpha1.Push, stable string, now time.Time) []v1alpha1.Push {
	if Lacks(pushes, stable) {
		return pushes
	}
	return update(pushes, func(p v1alpha1.Push) v1alpha1.Push {
		if p.VersionHash == stable && !isPromoted(p) && !p.Withdrawn {
			p.PromotionTime = gate.Second(now)
		}
		return p
	})
}

// Degrade returns the pushes with those of the stable version marked as degraded for good.
func Degrade(pushes []v1alpha1.Push, stable string) []v1alpha1.Push {
	return update(pushes, func(p v1alpha1.Push) v1alpha1.Push {
		p.Degraded = p.Degraded || p.VersionHash == stable
		return p
	})
}

// update applies f to each push. It copies the list only if that changes it.
func update(pushes []v1alpha1.Push, f func(v1alpha1.Push) v1alpha1.Push) []v1alpha1.Push {
	for i, old := range pushes {
		if p := f(old); p != old {
			pushes = slices.Clone(pushes)
			pushes[i] = p
		}
	}
	return pushes
}

func isPromoted(p v1alpha1.Push) bool { return p.PromotionTime != nil }

// isReleased reports whether a promotion has followed a push. Otherwise its version may have been stable already.
func isReleased(p v1alpha1.Push) bool { return p.Time.Before(p.PromotionTime) }
