package chain

import (
	"cmp"
	"slices"
	"strings"
	"time"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/rollout/decide"
	"github.com/weir-dev/weir/rollout/internal/predecessor"
)

const (
	// tolerance allows for the clocks of two processes, and for times that are stored in seconds.
	tolerance = 5100 * time.Millisecond
	// remembered is the number of pushes that a Rollout remembers.
	remembered = 10
)

// checkUpdate checks a status update that begins a release, or lets one go further.
func (v *View) checkUpdate(m *Member, old, now *v1alpha1.RolloutStatus, isExpedited bool) {
	if w := now.Wait.Predecessor; w != nil {
		m.chain.result.Counts[countWait+string(w.State)] = 1
	}
	version, begins := m.workload.VersionOf(now.Canary.Revision), now.Release.Number != old.Release.Number
	grows := old.Release.Stage == v1alpha1.StageProgressing && (now.Record.DesiredWeight > old.Record.DesiredWeight || now.Release.Stage != old.Release.Stage)
	isUnblocked := (old.Record.Early || now.Record.Early) && isExpedited && now.Release.ExpeditedBy != ""
	if begins && now.Release.Stage.GoesUp() {
		m.released = append(m.released, v.manifest)
	}
	switch stage := now.Release.Stage; {
	case !stage.GoesUp() && stage != v1alpha1.StageAdopting, now.Record.Bypassed, !begins && !grows && !isUnblocked:
	case isExpedited && now.Release.ExpeditedBy != "", m.mayGoBack(version), now.Release.Revert: // H32 checks the last.
		m.unordered[version] = true
	case begins && now.Record.Early: // Decided checks its first pods.
		m.chain.result.Counts[countEarly] = 1
	case begins:
		v.checkStart(m)
	default:
		v.checkGrowth(m, version)
	}
}

// mayGoBack reports whether a version may count as a revert or a restart.
func (m *Member) mayGoBack(v Version) bool {
	return m.latest().indexOf(v) >= 0 || m.pushedBack[v] || m.mayMisjudge(v)
}

// mayMisjudge reports whether Weir may have missed or forgotten that a formerly stable version was reverted.
func (m *Member) mayMisjudge(v Version) bool {
	return (len(m.pushes) > remembered || m.wasBypassed) && m.wasStable(v)
}

// hasFullMemory reports whether the status can account for every push.
func (m *Member) hasFullMemory() bool { return m.chain.IsOrderly && len(m.pushes) < remembered }

// keeps reports whether no other version has been pushed since the first push of v.
func (m *Member) keeps(v Version) bool {
	first := m.firstPush(v)
	return first >= 0 && !slices.ContainsFunc(m.pushes[first:], func(p push) bool { return p.Version != v })
}

// goesBack reports whether a version must count as a revert or a restart. A version that users have once
// tried to revert may count as either.
func (m *Member) goesBack(v Version) bool {
	r := m.latest()
	i := r.indexOf(v)
	if i < 0 || v == r.stable().Version {
		return i >= 0
	}
	first := m.firstPush(v)
	isOlder := func(p push) bool { return r.indexOf(p.Version) >= 0 && r.indexOf(p.Version) < i }
	return len(m.pushes) <= remembered && !slices.ContainsFunc(m.pushes[first+1:], isOlder)
}

// followsBack reports whether users have taken a predecessor back from the member's stable images to those of v.
// That is a revert for the member too, even if it has skipped v.
func (m *Member) followsBack(l *link, v Version) bool {
	images, pushes := m.chain.images, l.to.pushes
	from := slices.IndexFunc(pushes, func(p push) bool { return images(p.Version) == images(v) })
	if from < 0 || images(v) == images(m.latest().stable().Version) {
		return false
	}
	away := slices.IndexFunc(pushes[from:], func(p push) bool {
		return images(p.Version) == images(m.latest().stable().Version) && l.to.isStableAfter(p)
	})
	return away >= 0 && slices.ContainsFunc(pushes[from+away:], func(p push) bool {
		return images(p.Version) == images(v) && (l.to.everPushedBack[p.Version] || l.to.mayMisjudge(p.Version))
	})
}

// isStableAfter reports whether the version of a push has been reported as stable since.
func (m *Member) isStableAfter(p push) bool { return !m.stableAt[p.Version].Before(p.at) }

// checkStart checks N1 and N2.
func (v *View) checkStart(m *Member) {
	for i := range v.links {
		l := &v.links[i]
		if m.followsBack(l, v.manifest.Version) {
			continue
		}
		m.chain.result.Counts[countStarts]++
		if why := v.whyNotBegin(m, l); why != "" {
			m.env.Violate("N1", "%v begins, although %s %s", v.manifest, l.Name, why)
		}
		if _, isExact := m.sameChange(l, v.manifest); !isExact && v.manifest.Ref == "" && m.sawOnlyRevert(l.report(), v.manifest.Version) ||
			m.isLeftOver(l, v.manifest.Version) {
			m.env.Violate("N2", "%v begins because %s has taken back a version that failed", v.manifest, l.Name)
		}
	}
}

// sawOnlyRevert reports whether a predecessor has taken back a failed version while v waited, and has promoted none.
func (m *Member) sawOnlyRevert(r *report, v Version) bool {
	before, first := m.reports[len(m.reports)-2].rollout, m.firstPush(v)
	if before == nil || first < 0 || m.workload.VersionOf(before.Status.Next.Revision) != v {
		return false
	}
	return r.revertedAt.After(before.Status.Next.Since.Time) && r.revertedAt.After(m.pushes[len(m.pushes)-1].at) &&
		r.stable().at.Before(m.pushes[first].at.Add(-tolerance)) && m.chain.images(r.stable().Version) != m.chain.images(v)
}

// isLeftOver reports whether v came with a commit that a predecessor has rolled back, and that it has promoted nothing since.
func (m *Member) isLeftOver(l *link, v Version) bool {
	if !m.keeps(v) || !m.hasFullMemory() || !l.to.hasFullMemory() {
		return false
	}
	first, stable := m.pushes[m.firstPush(v)], l.report().stable()
	if i := slices.IndexFunc(l.to.pushes, func(p push) bool { return p.Manifest == first.Manifest }); i > 0 {
		isSeen := func(r report) bool { return r.template == l.to.pushes[i-1].Version }
		if i > 1 && l.to.pushes[i-1].Version != v && !slices.ContainsFunc(l.to.reports, isSeen) {
			i-- // Weir never saw the push in between.
		}
		if before := l.to.pushes[i-1]; before.Version == v && !l.to.sharesRef(before.Manifest) {
			return false // What has failed came with an earlier commit.
		}
	}
	return first.Ref != "" && slices.Contains(m.waited, first.Manifest) && slices.Contains(l.to.failed, first.Manifest) &&
		!l.to.has(Manifest{stable.Version, first.Ref}) && stable.at.Before(l.to.pushes[l.to.firstPush(v)].at)
}

// firstPush returns the index of a version's first push, or -1.
func (m *Member) firstPush(v Version) int {
	return slices.IndexFunc(m.pushes, func(p push) bool { return p.Version == v })
}

// whyNotBegin returns "" if a predecessor has settled any commit that has the member's version.
func (v *View) whyNotBegin(m *Member, l *link) string {
	for _, p := range m.pushes {
		if p.Version == v.manifest.Version && p.Ref != "" && v.whyUnsettled(m, l, p.Manifest) == "" {
			return ""
		}
	}
	return v.whyUnsettled(m, l, v.manifest)
}

// hasLaterPromotion reports whether a predecessor's stable version was promoted well after the push of v.
func (m *Member) hasLaterPromotion(l *link, v Version) bool {
	first, stable := m.firstPush(v), l.report().stable()
	return first >= 0 && stable.at.After(m.pushes[first].at.Add(predecessor.QuietTime-tolerance))
}

func (v *View) whyUnsettled(m *Member, l *link, change Manifest) string {
	r := l.report()
	promotion, isExact := m.sameChange(l, change)
	if promotion.IsZero() && m.isUnmarked(l, change) && m.hasLaterPromotion(l, change.Version) {
		promotion, m.unordered[change.Version] = r.stable().at, true // The predecessor may have skipped the version.
	}
	first := m.firstPush(v.manifest.Version)
	hasRef := func(p push) bool { return change.Ref != "" && l.to.has(Manifest{p.Version, change.Ref}) }
	switch {
	case l.fault != "", r.rollout == nil:
		return "cannot be read"
	case r.isDegraded():
		return "is degraded"
	case r.stayedDegraded[v.manifest.Version] && l.to.keeps(v.manifest.Version) && isExact && !m.chain.sharesImages:
		return "has not recovered from the change"
	case r.hasNewVersion() && !isExact && !slices.ContainsFunc(r.promoted, hasRef) && !m.hasLaterPromotion(l, change.Version):
		return "has a version that is not promoted"
	case promotion.IsZero():
		return "has not promoted the change"
	case v.now.Sub(promotion) < l.Hold.Or(0)-tolerance && promotion.After(r.promoted[0].at): // The first version had no promotion.
		return "has not soaked the change"
	case !isExact && v.manifest.Ref == "" && first >= 0 && v.now.Sub(m.pushes[first].at) < predecessor.QuietTime-tolerance:
		return "may still get its push"
	}
	return ""
}

// sameChange returns when a predecessor promoted the change of a manifest, or zero if it has not or has reverted it.
// isExact is false if nothing identifies the change.
func (m *Member) sameChange(l *link, change Manifest) (promotion time.Time, isExact bool) {
	c, r := m.chain, l.report()
	fits := func(p push) bool { return p.Version == r.stable().Version }
	switch {
	case change.Ref != "" && l.to.hasRef:
		isExact = !slices.ContainsFunc(l.to.pushes, func(p push) bool { return p.Ref == "" })
		fits = func(p push) bool { return !isExact || l.to.has(Manifest{p.Version, change.Ref}) }
	case l.isRemote() && c.images(change.Version) != c.images(m.latest().stable().Version):
		fits, isExact = func(p push) bool { return c.images(p.Version) == c.images(change.Version) }, true
	}
	if i := slices.IndexFunc(r.promoted, fits); i >= 0 {
		promotion = r.promoted[i].at
	}
	return promotion, isExact
}

// isUnmarked reports whether neither the annotation nor the images tell a predecessor's push of a change from a later one.
func (m *Member) isUnmarked(l *link, change Manifest) bool {
	return m.sharesRef(change) && (!l.isRemote() || m.chain.images(change.Version) == m.chain.images(m.latest().stable().Version))
}

// sharesRef reports whether another version was pushed with the annotation of a manifest.
func (m *Member) sharesRef(change Manifest) bool {
	return slices.ContainsFunc(m.pushes, func(p push) bool { return p.Ref == change.Ref && p.Version != change.Version })
}

// has reports whether a manifest was ever pushed.
func (m *Member) has(change Manifest) bool {
	return slices.ContainsFunc(m.pushes, func(p push) bool { return p.Manifest == change })
}

// checkGrowth checks N3. The predecessor's next change does not stop one that it has promoted.
func (v *View) checkGrowth(m *Member, version Version) {
	for i := range v.links {
		l := &v.links[i]
		if m.followsBack(l, version) {
			continue
		}
		isPromoted := slices.ContainsFunc(m.pushes, func(p push) bool {
			promotion, _ := m.sameChange(l, p.Manifest)
			return p.Version == version && p.Ref != "" && l.to.hasRef && !promotion.IsZero()
		})
		hasImages := func(p push) bool { return m.chain.images(p.Version) == m.chain.images(version) }
		isPromoted = isPromoted || l.isRemote() && slices.ContainsFunc(l.report().promoted, hasImages)
		isReverted := !isPromoted && m.hasFullMemory() && l.to.hasFullMemory() && !m.unordered[version] && m.keeps(version) && m != m.chain.Members[0] &&
			l.report().indexOf(version) < 0 && l.to.pushedBack[l.report().stable().Version]
		if r := l.report(); isReverted || l.fault != "" || r.rollout == nil || r.isDegraded() || r.hasNewVersion() && !isPromoted && !m.hasLaterPromotion(l, version) {
			m.env.Violate("N3", "the release of version %d goes further, although %s is not done", version, l.Name)
		}
	}
}

// checkPods checks N2 by the pods alone.
func (m *Member) checkPods() {
	for v := Version(1); v <= m.chain.Versions; v++ {
		n, isAlone := m.workload.Pods(v)
		m.ranAlone[v] = m.ranAlone[v] || n > 0 && isAlone
		if n == 0 || v == 1 || m.unordered[v] || !m.chain.IsOrderly || m == m.chain.Members[0] {
			continue
		}
		for _, l := range m.links {
			if !l.to.ranAlone[v] && !l.to.wasStable(v) {
				m.env.Violate("N2", "version %d has a pod before %s has promoted it", v, l.Name)
			}
		}
	}
}

// Decided checks N4 for a decision, and N1 for a version that becomes stable at zero replicas.
func (v *View) Decided(m *Member, in *decide.Input, d *decide.Decision) {
	if m == nil {
		return
	}
	if m.chain.writes += len(d.Effects); len(v.links) == 0 || d.ReadLive {
		return
	}
	st := &in.Rollout.Status
	if r := m.latest().rollout; r == nil || r.UID != in.Rollout.UID || r.Status.Record.Seq != st.Record.Seq {
		return
	}
	promotesAtZero := slices.ContainsFunc(d.Effects, func(e decide.Effect) bool { return e.Kind == decide.EffectUnpause && e.Size == 0 })
	if promotesAtZero && !m.mayGoBack(v.manifest.Version) && !decide.IsExempt(in.Rollout, in.Target.Core, in.Now) &&
		expedite(in, st.Release.Number+1, in.Target.Revision) == nil {
		v.checkStart(m)
	}
	v.checkFirstPods(m, in, d)
	// A new process shows the recorded wait until it has fenced the pods.
	isFencing := slices.ContainsFunc(d.Effects, func(e decide.Effect) bool { return e.Kind == decide.EffectFencePod })
	if d.Waiting.Reason != decide.WaitPredecessor || isFencing || d.Status != nil && d.Status.Stable.Revision != st.Stable.Revision {
		return
	}
	if d.Status != nil {
		st = d.Status
	}
	version, release, revision := v.manifest.Version, st.Release.Number+1, in.Target.Revision
	if st.Release.Stage.GoesUp() {
		version, release, revision = m.workload.VersionOf(st.Canary.Revision), st.Release.Number, st.Canary.Revision
		alone := *in
		alone.Fleet.Predecessors = nil
		other := &cmp.Or(decide.Decide(alone).Status, st).Release
		hasFailed := other.Cause == v1alpha1.CauseFailed && other.StepIndex == st.Release.StepIndex // The gates of a later step are not due.
		hasEnded := hasFailed || other.Cause == v1alpha1.CauseUserAbort || other.Cause == v1alpha1.CauseReverted
		if hasEnded && other.Number == st.Release.Number { // Otherwise this one begins early, and that is about the last.
			m.env.Violate("N4", "a predecessor delays a rollback: %s", other.Message)
		}
	}
	if a := expedite(in, release, revision); m.goesBack(version) || a != nil && len(a.Status.Conditions) == 0 {
		m.env.Violate("N4", "version %d waits for %s, expedited: %t", version, d.Waiting.Message, a != nil)
	}
}

// checkFirstPods checks N1 and N2 for a release that has begun without pods.
func (v *View) checkFirstPods(m *Member, in *decide.Input, d *decide.Decision) {
	st := cmp.Or(d.Status, &in.Rollout.Status)
	isFirst := !slices.ContainsFunc(in.Sets, func(s decide.Set) bool { return s.Owner == decide.OwnerWeir && s.Size > 0 })
	addsPods := slices.ContainsFunc(d.Effects, func(e decide.Effect) bool {
		return (e.Kind == decide.EffectCreateCanary || e.Kind == decide.EffectScaleCanary) && e.Size > 0
	})
	if st.Record.Early && st.Release.ExpeditedBy == "" && isFirst && addsPods {
		released := *v
		if d.Status == nil || d.Status.Release.Number == in.Rollout.Status.Release.Number {
			released.manifest = m.released[len(m.released)-1]
		}
		released.checkStart(m)
	}
}

// expedite returns the Approval that expedites a release, or nil.
func expedite(in *decide.Input, release int64, revision string) *v1alpha1.Approval {
	for i := range in.Approvals {
		if s := &in.Approvals[i].Spec; s.Action == v1alpha1.ActionExpedite && s.TargetRef.UID == in.Rollout.UID && s.Release == release && s.Revision == revision {
			return &in.Approvals[i]
		}
	}
	return nil
}

// awaited returns the entry that the status waits for, or nil.
func (m *Member) awaited() *link {
	if r := m.latest().rollout; r != nil && r.Status.Wait.Predecessor != nil {
		for _, l := range m.links {
			if l.PredecessorReference == r.Status.Wait.Predecessor.PredecessorReference {
				return l
			}
		}
	}
	return nil
}

// checkWaitIsTrue checks N6.
func (m *Member) checkWaitIsTrue() {
	own, l := m.latest(), m.awaited()
	if own.rollout == nil || own.rollout.Status.Wait.Reason != v1alpha1.WaitPredecessor {
		return
	}
	w := &own.rollout.Status.Wait
	if l == nil || !strings.Contains(own.rollout.Status.WaitingFor, l.Title()) {
		m.env.Violate("N6", "the wait %q names no predecessor", w.Summary)
		return
	}
	r, isTrue, needsPerson := l.report(), false, true
	switch state := w.Predecessor.State; {
	case m.isSettled(l) && l.fault == "" && state != v1alpha1.PredecessorCycle && state != v1alpha1.PredecessorDegraded:
	case l.fault != "":
		isTrue = state == l.fault
	case r.rollout == nil:
		isTrue = state == v1alpha1.PredecessorNotFound
	case state == v1alpha1.PredecessorCycle:
		isTrue = m.chain.hasCycle()
	case state == v1alpha1.PredecessorOverdue, state == v1alpha1.PredecessorAbandoned:
		isTrue = !m.isInStep(l)
	case state == v1alpha1.PredecessorDegraded:
		isTrue, needsPerson = r.isDegraded(), false
	case state == v1alpha1.PredecessorRolledBack, state == v1alpha1.PredecessorWaiting, state == v1alpha1.PredecessorReleasing:
		isTrue, needsPerson = r.state() != v1alpha1.ReasonStable || r.hasNewVersion(), m.waitsForItself()
	}
	if !isTrue || needsPerson && own.state() != v1alpha1.ReasonHeld && own.state() != v1alpha1.ReasonServiceDown {
		m.env.Violate("N6", "rests as %s, because %s is %s, which is %t", own.state(), l.Name, w.Predecessor.State, isTrue)
	}
}

// isSettled reports whether a predecessor runs what it got with the commit that has changed the member's template.
// It leaves out histories with reverts, lost annotations or trouble.
func (m *Member) isSettled(l *link) bool {
	own, r := m.latest(), l.report()
	if !m.hasFullMemory() || !l.to.hasFullMemory() || !m.keeps(own.template) || own.rollout.Status.Release.QueuedRevision != "" {
		return false
	}
	i, stable := m.firstPush(own.template), r.stable().Version
	ref := m.pushes[i].Ref
	isOnly := func(of *Member, v Version) bool { return of.has(Manifest{v, ref}) && !of.sharesRef(Manifest{v, ref}) }
	isForward := slices.IsSortedFunc(l.to.pushes, func(a, b push) int { return cmp.Compare(a.Version, b.Version) })
	isSeen := slices.Contains(m.waited, m.pushes[i].Manifest) && slices.Contains(l.to.released, Manifest{stable, ref})
	return ref != "" && isSeen && isForward && isOnly(m, own.template) && isOnly(l.to, stable) && r.hasNewVersion() && !l.to.wasDegraded[stable]
}

// waitsForItself reports whether the waits lead back to m, and none of them has an alert.
func (m *Member) waitsForItself() bool {
	at := m
	for range m.chain.Members {
		l := at.awaited()
		if l == nil || at.latest().state() != v1alpha1.ReasonWaitingForPredecessor {
			return false
		}
		if at = l.to; at == m {
			return true
		}
	}
	return false
}

// MayWait reports whether any predecessor could justify a wait at rest. The receiver may be nil.
func (m *Member) MayWait() bool {
	return m != nil && slices.ContainsFunc(m.links, func(l *link) bool {
		r := l.report()
		return m.chain.hasCycle() || l.fault != "" || r.rollout == nil || r.state() != v1alpha1.ReasonStable || !m.isInStep(l)
	})
}

// MayStop is like MayWait, but for the running release.
func (m *Member) MayStop() bool {
	if !m.MayWait() {
		return false
	}
	st := &m.latest().rollout.Status
	return st.Release.ExpeditedBy == "" && !st.Release.Revert && !m.goesBack(m.workload.VersionOf(st.Canary.Revision))
}

// MayFollowRevert reports whether users have taken back both the member and a predecessor in its cluster, so that the
// release in st may skip its soak times. The receiver may be nil.
func (m *Member) MayFollowRevert(st *v1alpha1.RolloutStatus) bool {
	return m != nil && m.mayGoBack(m.workload.VersionOf(st.Canary.Revision)) && slices.ContainsFunc(m.chain.Members, func(to *Member) bool {
		return m.IsFollower() && to.cluster == m.cluster && to != m && slices.Contains(to.everPushedBack[:], true)
	})
}

// IsFollower reports whether the member's Rollout has had spec.releaseAfter at any time.
func (m *Member) IsFollower() bool { return m.wasFollower || len(m.links) > 0 }

// isInStep reports whether a predecessor has the same manifest, and has gone forward to it without trouble.
func (m *Member) isInStep(l *link) bool {
	rollout, own := m.workload.Live()
	isAboutOlder := rollout.Status.Release.QueuedRevision != "" && rollout.Status.Wait.Reason != v1alpha1.WaitTemplate
	_, other := l.to.workload.Live()
	if own.Ref == "" || other.Ref == "" {
		own.Ref, other.Ref = "", ""
	}
	return own == other && !isAboutOlder && !l.report().hasNewVersion() && !l.to.wasDegraded[own.Version] &&
		l.to.keeps(own.Version)
}

// checkLastChange checks N5.
func (m *Member) checkLastChange() {
	last := m.chain.Versions
	isBehind := func(l *link) bool {
		r := l.report()
		return r.stable().Version != last || r.state() != v1alpha1.ReasonStable || l.to.wasDegraded[last]
	}
	if r := m.latest(); m.awaited() != nil && r.template == last && !slices.ContainsFunc(m.links, isBehind) {
		m.env.Violate("N5", "all predecessors run the last change, and it waits for %s", r.rollout.Status.WaitingFor)
	}
}

func (m *Member) wasStable(v Version) bool { return !m.stableAt[v].IsZero() }
