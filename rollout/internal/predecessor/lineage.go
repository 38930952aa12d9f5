package predecessor

import (
	"slices"
	"time"

	"github.com/weir-dev/weir/apis/v1alpha1"
)

// Push.Revert knows only templates that were stable. But users also go back to a version that was skipped, and a
// template that carries its commit never comes twice. The order of the pushes and their images shows those reverts.

// lineage returns the indexes of the pushes that no later one has taken back, newest first.
func lineage(pushes []v1alpha1.Push) []int {
	var line []int
	for i, p := range slices.Backward(pushes) {
		origin := slices.IndexFunc(line, func(j int) bool { return pushes[j].VersionHash == p.VersionHash })
		if origin < 0 {
			origin = slices.IndexFunc(line, func(j int) bool { return hasSameImages(pushes[j], p) })
		}

		line = slices.Insert(line[max(origin, 0):], 0, i)
	}

	return line
}

// goesBackFrom reports whether p brings back the version or the images of a push before pushes[0].
// To bring back what has been reverted is to go forward.
func goesBackFrom(p v1alpha1.Push, pushes []v1alpha1.Push) bool {
	if len(pushes) == 0 || p.VersionHash == pushes[0].VersionHash {
		return false
	}

	changesImages := !hasSameImages(p, pushes[0])

	return slices.ContainsFunc(lineage(pushes), func(i int) bool {
		return pushes[i].VersionHash == p.VersionHash || changesImages && hasSameImages(pushes[i], p)
	})
}

// hasSameImages reports whether two pushes are known to have the same images.
func hasSameImages(a, b v1alpha1.Push) bool {
	return a.ImagesHash != "" && a.ImagesHash == b.ImagesHash
}

// isAlike reports whether two pushes have the same version or the same images.
func isAlike(a, b v1alpha1.Push) bool { return a.VersionHash == b.VersionHash || hasSameImages(a, b) }

// oldestOfVersion returns the index of the push that has brought the version of pushes[i].
func oldestOfVersion(pushes []v1alpha1.Push, i int) int {
	for i+1 < len(pushes) && pushes[i+1].VersionHash == pushes[i].VersionHash {
		i++
	}

	return i
}

// isWithin reports whether two pushes were seen at most d apart.
func isWithin(d time.Duration, a, b v1alpha1.Push) bool { return a.Time.Sub(b.Time.Time).Abs() <= d }
