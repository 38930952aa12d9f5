package chain

import (
	"slices"
	"time"

	"github.com/weir-dev/weir/apis/v1alpha1"
)

// followWindow is how long after a predecessor's revert a push still belongs to it.
const followWindow = 30 * time.Minute

// A trail has the first push of each version in a row, oldest first. The checks of this file demand something only
// of trails that leave no doubt about what users meant.
type trail struct {
	// forward are the pushes of images that the workload had never had. rest begins with the first other one.
	forward, rest []push
	// origin is the index in forward of the images that rest begins with.
	origin int
}

// trail returns the zero value unless users have gone back to images that the status has shown.
func (m *Member) trail() trail {
	if !m.hasFullMemory() || m.wasBypassed {
		return trail{}
	}

	pushes := slices.CompactFunc(slices.Clone(m.pushes), func(a, b push) bool { return a.Version == b.Version })
	for i, p := range pushes {
		origin := slices.IndexFunc(pushes[:i], m.chain.hasImagesOf(p.Version))
		if origin < 0 {
			continue
		}

		if origin == i-1 || !m.hasShown(pushes[origin], pushes[origin+1].at) {
			return trail{}
		}

		return trail{forward: pushes[:i], rest: pushes[i:], origin: origin}
	}

	return trail{}
}

// undoes reports whether the trail goes back from a version.
func (t *trail) undoes(v Version) bool {
	return slices.IndexFunc(t.forward, func(p push) bool { return p.Version == v }) > t.origin
}

// hasShown reports whether a status from between a push and a time has named its version.
func (m *Member) hasShown(p push, before time.Time) bool {
	return slices.ContainsFunc(m.reports, func(r report) bool { return r.at.Before(before) && m.shows(&r, p) })
}

// shows reports whether a report names the version of a push as its latest one.
func (m *Member) shows(r *report, p push) bool {
	if r.rollout == nil || r.at.Before(p.at) || r.template != p.Version {
		return false
	}

	st := &r.rollout.Status
	waits := st.Wait.Predecessor != nil && m.workload.VersionOf(st.Next.Revision) == p.Version
	runs := st.Release.Stage.GoesUp() && m.workload.VersionOf(st.Canary.Revision) == p.Version

	return waits || runs || r.stable().Version == p.Version
}

// mustFollow reports whether users have just taken the member back to v, and a predecessor in its cluster back from
// what it ran when the member's stable version was promoted.
func (v *View) mustFollow(m *Member, version Version) bool {
	own, stable := m.trail(), m.latest().stable()
	if len(own.rest) != 1 || own.rest[0].Version != version || v.manifest.Version != version || !own.undoes(stable.Version) {
		return false
	}

	return slices.ContainsFunc(v.links, func(l link) bool {
		theirs, r := l.to.trail(), l.report()
		if l.isRemote() || l.fault != "" || m.chain.hasCycle() || len(theirs.rest) != 1 {
			return false
		}

		revert := theirs.rest[0]
		wasNeeded := slices.ContainsFunc(l.to.reports, func(r report) bool {
			return r.at.Before(stable.at.Add(-tolerance)) && theirs.undoes(r.stable().Version)
		})
		isRecent := revert.at.After(stable.at.Add(tolerance)) && v.now.Sub(revert.at) < followWindow-tolerance

		return wasNeeded && isRecent && l.to.shows(r, revert) && r.status.State != v1alpha1.PredecessorRolledBack
	})
}

// mayFollow reports whether users have taken the member back from its stable version to the images of v, and a
// workload in its cluster back too, but not long before.
func (m *Member) mayFollow(v, stable Version) bool {
	back := m.lastReturn(func(from, to Version) bool { return from == stable && to == v })
	if back < 0 || !m.IsFollower() {
		return false
	}

	first := back
	for i := back; i >= 0 && m.pushes[i].Version != stable; i-- {
		first = i
	}

	return slices.ContainsFunc(m.chain.Members, func(to *Member) bool {
		isRecent := m.pushes[first].at.Sub(to.changedAt) < followWindow+tolerance

		return to != m && to.cluster == m.cluster && to.hasReturned() && isRecent
	})
}

// hasReturned reports whether users have ever gone back to earlier images from a version that was stable.
func (m *Member) hasReturned() bool {
	return m.lastReturn(func(from, _ Version) bool { return m.wasStable(from) }) >= 0
}

// HasOlderImages reports whether the stable version has images that were pushed before those of the canary in st. To
// leave it is then to go forward. The receiver may be nil.
func (m *Member) HasOlderImages(st *v1alpha1.RolloutStatus) bool {
	return m != nil && m.predates(m.workload.VersionOf(st.Stable.Revision), m.workload.VersionOf(st.Canary.Revision))
}

// predates reports whether another version has images that were pushed before the first push of v that Weir has seen.
func (m *Member) predates(other, v Version) bool {
	for i, p := range m.pushes {
		if p.Version == v && (i+1 == len(m.pushes) || m.hasShown(p, m.pushes[i+1].at)) {
			return other != v && slices.ContainsFunc(m.pushes[:i], m.chain.hasImagesOf(other))
		}
	}

	return false
}

// lastReturn returns the index of the last push of images that the workload had before some other version, or -1.
func (m *Member) lastReturn(counts func(from, to Version) bool) int {
	for i, to := range slices.Backward(m.pushes) {
		for j, from := range m.pushes[:i] {
			isOrigin := func(p push) bool { return p.Version != from.Version && m.chain.hasImagesOf(to.Version)(p) }
			if from.Version != to.Version && counts(from.Version, to.Version) && slices.ContainsFunc(m.pushes[:j], isOrigin) {
				return i
			}
		}
	}

	return -1
}

// landsAgain reports whether v has the images that users have reverted, and that revert has been promoted.
func (m *Member) landsAgain(v Version) bool {
	t := m.trail()
	if len(t.rest) != 2 || t.rest[1].Version != v || !m.chain.hasImagesOf(v)(t.forward[len(t.forward)-1]) {
		return false
	}

	wasLeft := func(r report) bool { return t.undoes(r.stable().Version) }
	wasPromoted := func(r report) bool {
		return r.at.After(t.rest[0].at) && r.at.Before(t.rest[1].at) && r.stable().Version == t.rest[0].Version
	}
	left := slices.IndexFunc(m.reports, wasLeft)

	return left >= 0 && m.latest().stable().Version == t.rest[0].Version && slices.ContainsFunc(m.reports[left:], wasPromoted)
}

// checkWayBack checks N8 and N9 for a status update.
func (v *View) checkWayBack(m *Member, old, now *v1alpha1.RolloutStatus) {
	if now.Release.Stage != v1alpha1.StageProgressing {
		return
	}

	version := m.workload.VersionOf(now.Canary.Revision)
	begins := now.Release.Number != old.Release.Number
	isRetry := slices.ContainsFunc(now.History, func(h v1alpha1.HistoryEntry) bool {
		return h.Result != v1alpha1.ResultPromoted && h.Cause != v1alpha1.CauseSuperseded && m.workload.VersionOf(h.Revision) == version
	})
	if begins && !isRetry && v.mustFollow(m, version) {
		if m.chain.result.Counts[countFollows] = 1; !now.Release.GoesBack && !now.Release.Revert {
			m.env.Violate("N8", "version %d takes its steps, although a predecessor goes back", version)
		}
	}

	if !now.Release.GoesBack || old.Release.GoesBack && !begins {
		return
	}

	wentBack := len(now.History) > 0 && now.History[0].GoesBack && now.History[0].Result == v1alpha1.ResultPromoted
	if wentBack && m.landsAgain(version) {
		m.env.Violate("N9", "version %d skips its steps, although users had reverted it", version)
	}
}

// isStillReverted reports whether v came with a change that a predecessor has reverted, and the predecessor has had
// neither other images nor another annotation since.
func (m *Member) isStillReverted(l *link, v Version) bool {
	theirs := l.to.trail()
	if len(theirs.rest) == 0 || !m.hasFullMemory() || !m.keeps(v) || theirs.origin != len(theirs.forward)-2 {
		return false
	}

	own, change, revert := m.pushes[m.firstPush(v)], theirs.forward[theirs.origin+1], theirs.rest[0]
	cameTogether := change.Version == v && slices.Contains(l.to.released, change.Manifest) && slices.Contains(m.waited, own.Manifest) &&
		(own.Ref == change.Ref || own.Ref == "" || change.Ref == "")
	wasStableBefore := slices.ContainsFunc(l.to.reports, func(r report) bool {
		return r.at.Before(own.at.Add(-tolerance)) && r.stable().Version == theirs.forward[theirs.origin].Version
	})
	if !cameTogether || !wasStableBefore || !m.hasShown(own, revert.at) {
		return false
	}

	isFix := func(p push) bool { return p.Ref != revert.Ref || !m.chain.hasImagesOf(revert.Version)(p) }
	since := l.to.pushes[slices.Index(l.to.pushes, revert):]
	wasSeen := slices.ContainsFunc(l.to.reports[:l.cached+1], func(r report) bool { return l.to.shows(&r, revert) })

	return wasSeen && !slices.ContainsFunc(since, isFix)
}

// TakesBack reports whether users have taken the member back to v from the stable or the running version in st, and
// another workload in its cluster back too. The receiver may be nil.
func (m *Member) TakesBack(v Version, st *v1alpha1.RolloutStatus) bool {
	if m == nil {
		return false
	}

	running := m.workload.VersionOf(st.Canary.Revision)
	leavesRunning := m.lastReturn(func(from, to Version) bool { return from == running && to == v }) >= 0
	goesBackToo := func(to *Member) bool { return to != m && to.cluster == m.cluster && to.hasReturned() }

	return m.mayFollow(v, m.workload.VersionOf(st.Stable.Revision)) || leavesRunning && slices.ContainsFunc(m.chain.Members, goesBackToo)
}

// looksLeftOver reports whether v is a predecessor's revert, and Weir has missed the push that makes it one here too.
func (m *Member) looksLeftOver(l *link, v Version) bool {
	first := m.firstPush(v)
	if first <= 0 || l.to.lastReturn(func(_, to Version) bool { return to == v }) < 0 {
		return false
	}

	before := m.pushes[first-1]

	return m.chain.hasImagesOf(v)(before) || !m.hasShown(before, m.pushes[first].at)
}
