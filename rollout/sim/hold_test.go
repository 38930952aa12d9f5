package sim

import (
	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/rollout/decide"
)

// This file checks that the workload runs only versions that were promoted: H14, H24, I14 and I15, and
// the beginning of the handover.

// isPausedByUser reports whether the pause of the workload is not Weir's.
func (w *World) isPausedByUser(t *target) bool {
	return t.paused && w.ledger.wantsPause
}

// overlookPause waives H24 for a user's pause that Weir cannot tell from its own.
func (w *World) overlookPause() {
	w.exemptIf(w.ledger.wantsPause, pauseOverlooked)
	w.ledger.wantsPause = false
}

// noteRejection remembers the version of a rollback if deleting the Rollout must not ship it.
func (w *World) noteRejection(old, now *v1alpha1.RolloutStatus) {
	l := &w.ledger
	switch now.Release.Cause {
	case v1alpha1.CauseFailed, v1alpha1.CauseUserAbort, v1alpha1.CauseDeadlineExceeded:
	case v1alpha1.CauseDeleted:
		if !l.verified && stageOf(old) == v1alpha1.StageProgressing && old.Release.StepIndex == 0 {
			w.exemptIf((l.served || l.podsUp) && now.Release.FailedRevision == "", servedUnconfirmed)
			return
		}
	default:
		return
	}
	l.rejected, l.changesAtRejection = hashNamed(old.Canary.Revision).template, w.target.live().changes
	if w.target.live().template != l.rejected {
		l.changesAtRejection--
	}
}

// checkNewStable checks H14 for a record that changes the stable version. Without one, any template
// may be resumed.
func (w *World) checkNewStable(p *process, old, now *v1alpha1.RolloutStatus) {
	l, stable := &w.ledger, hashNamed(now.Stable.Revision)
	l.blessed[stable.template], l.cleaned = true, hash{}
	l.restoredHeld = l.restoredHeld && stable.template == 0
	if stable.template == l.rejected {
		l.rejected = 0
	}
	if now.Stable.Revision != "" || string(old.Workload.UID) != uids[p.kept.target.uid] {
		return
	}
	switch seen := &p.kept.sets; {
	case seen.find(hashNamed(old.Stable.Revision)) == nil && w.exempt(stableForgottenGone):
	default:
		w.violate("H14", "stable %s is forgotten, and its set is there", old.Stable.Revision)
	}
}

// checkLetGo checks H14 and H24 for a workload whose Rollout is gone.
func (w *World) checkLetGo(before, t *target) {
	l := &w.ledger
	l.leftPaused, l.restoredHeld = t.paused, l.restoredHeld && t.paused
	if !before.paused || t.paused {
		return
	}
	if w.isPausedByUser(before) {
		w.violate("H24", "the workload is resumed, and it was not Weir that had paused it")
	}
	// Only the annotation can tell that a version was rolled back, now that the status is gone.
	switch unmarked := before.mark != byRollback; {
	case t.template != l.rejected:
	case unmarked && t.changes != l.changesAtRejection && w.exempt(rejectedPushedAgain):
	case unmarked && (l.forced || l.unguarded) && w.exempt(rejectedUnmarked):
	default:
		w.violate("H14", "template %s is let go, which was rolled back", t.template)
	}
	w.resumed(t.template)
}

// checkUnpause checks H14 and H24.
func (w *World) checkUnpause(p *process) {
	t, ro := w.target.live(), w.rollout.live()
	if w.isPausedByUser(t) {
		w.violate("H24", "the workload is resumed, and it was not Weir that had paused it")
	}
	switch {
	case ro.exists && w.mayResume(p, &ro.Rollout):
	case w.rollout.Head() != p.rv && w.mayResume(p, &p.rollout) && w.exempt(staleResume):
	default:
		w.violate("H14", "the workload is resumed at template %s, and stable is %s", t.template, ro.Status.Stable.Revision)
	}
	w.resumed(t.template)
}

// resumed remembers that Weir has let the workload roll to a template.
func (w *World) resumed(t template) {
	st := w.status()
	w.ledger.blessed[t] = true
	if t != hashNamed(st.Stable.Revision).template && (stageOf(st) != v1alpha1.StageAdopting || t != hashNamed(st.Canary.Revision).template) {
		w.ledger.bypassed = true
	}
}

// mayResume reports whether a Rollout allows the workload to roll to its template.
func (w *World) mayResume(p *process, ro *v1alpha1.Rollout) bool {
	t, st := w.target.live(), &ro.Status
	stable, canary := hashNamed(st.Stable.Revision), hashNamed(st.Canary.Revision)
	deleting, rejected := ro.DeletionTimestamp != nil, t.template == w.ledger.rejected
	switch {
	case t.template == stable.template:
		return true
	case stable.template == 0:
		return deleting || !w.hasOlderVersion(p)
	case stageOf(st) == v1alpha1.StageAdopting:
		return t.template == canary.template && (follows(w.sets.live(), st) || follows(&p.kept.sets, st))
	case !deleting && t.replicas == 0:
		return ro.Spec.OnScaledToZero == v1alpha1.ZeroPromote || p.on.sets.find(stable) == nil && w.exempt(nothingToReturnTo)
	case !deleting:
		return false
	case st.Record.StandIn != "": // A fix that is pushed during an outage is rolled out.
		return t.template != canary.template && !rejected
	case stageOf(st).UnderWay(), ro.Spec.DeletionPolicy == v1alpha1.DeletionKeepPaused:
		return false
	default:
		return !rejected || ro.Spec.DeletionPolicy == v1alpha1.DeletionRelease || !p.sawStable(stable) && w.exempt(nothingToReturnTo)
	}
}

// sawStable reports whether the process has seen the stable set as one of the workload's.
func (p *process) sawStable(stable hash) bool {
	s := p.kept.sets.find(stable)
	return s != nil && s.ownerUID == p.kept.target.uid
}

// checkHandover checks H5 at the beginning of the handover. What the process checked must have been
// right. Only what has changed between that check and the write is a race.
func (w *World) checkHandover(p *process, e *decide.Effect, st *v1alpha1.RolloutStatus) {
	h := hashNamed(e.Revision)
	t, c := w.target.live(), w.sets.live().find(h)
	full := func(c *set, t *target) bool { return c != nil && c.size == t.replicas && c.available >= t.replicas }
	switch recorded := &p.rollout.Status; {
	case stageOf(recorded) != v1alpha1.StageAdopting || recorded.Canary.Revision != e.Revision:
		w.violate("H5", "the handover of %s begins in %s", h, stageOf(recorded))
	case !full(p.on.sets.find(h), &p.on.target) || p.on.target.template != h.template && (!p.on.target.paused || !isQueued(recorded, p.on.revision())):
		w.violate("H5", "the handover of %s begins without all of its pods, or at another template", h)
	case stageOf(st) != v1alpha1.StageAdopting && w.stale(p) && w.exempt(staleHandover):
	case stageOf(st) != v1alpha1.StageAdopting:
		w.violate("H5", "the handover of %s begins in %s", h, stageOf(st))
	case !full(c, t) && w.exempt(podsChangedBeforeHandover):
	case w.shielded() && (w.anySplit() || w.services.live().user.pin != hash{} && w.services.live().user.pin != h):
		w.violate("H5", "the handover begins before traffic follows the pods")
	case t.template != p.on.target.template:
		w.exempt(templateChangedBeforeHandover)
	}
	w.ledger.blessed[h.template] = true
}

// dcIsCurrent reports whether the caches of the Deployment controller are up to date.
func (w *World) dcIsCurrent() bool {
	return w.dc.sets == w.sets.Head() && w.dc.target == w.target.Head()
}

// expire takes back what the workload was allowed to run, when it neither does nor can any more.
func (w *World) expire(st *v1alpha1.RolloutStatus) {
	if !w.dcIsCurrent() {
		return
	}
	l, t, all := &w.ledger, w.target.live(), w.sets.live()
	stable := hashNamed(st.Stable.Revision)
	var used [maxTemplates + 1]bool
	used[t.template] = !t.paused
	used[stable.template] = true
	if stageOf(st) == v1alpha1.StageAdopting {
		used[hashNamed(st.Canary.Revision).template] = true
	}
	for i := range all.n {
		if s := &all.list[i]; s.labelled && s.size > 0 {
			used[s.hash.template] = true
		}
	}
	for i := range used {
		l.blessed[i] = l.blessed[i] && used[i]
	}
	if s := all.find(stable); s != nil && s.size == t.replicas && !w.runsOther(s) && (t.paused || t.template == stable.template) {
		l.bypassed, l.displaced, l.revived = false, false, false
	}
}

// checkGrowth checks I14 when the Deployment controller gives a set more pods.
func (w *World) checkGrowth(before, after *set) {
	l, t := &w.ledger, w.target.live()
	// A paused workload gives pods to an empty set only if it sees no set with a size. It then takes the
	// set of its template, or else the newest one.
	starts := w.dc.pass.d.paused && before.size == 0
	second := starts && w.runsOther(after)
	l.revived = l.revived || second
	if starts && !second && after.hash.String() != w.status().Stable.Revision {
		l.displaced = true
	}
	switch {
	case l.blessed[after.hash.template], !w.rollout.live().exists, w.status().Stable.Revision == "":
	case !t.labelled && w.exempt(labelMissing):
	case second && w.exempt(revivedBesideStable):
	case starts && !second && w.exempt(revivedFromZero):
	default:
		w.violate("I14", "the workload gives %s %d pods, which was not promoted", after.hash, after.size)
	}
	l.blessed[after.hash.template] = true
}

// checkAsleep checks I15 at rest: a held workload without replicas would start the stable version.
func (w *World) checkAsleep() {
	t, all, st := w.target.live(), w.sets.live(), w.status()
	stable := all.find(hashNamed(st.Stable.Revision))
	if t.replicas > 0 || !t.paused || stable == nil {
		return
	}
	p := dcPass{w: w, d: *t}
	p.d.vetoed = false // It is to write nothing.
	for i := range all.n {
		if s := all.list[i]; s.owner == decide.OwnerTarget {
			p.all[p.n] = s
			p.n++
		}
	}
	if next := p.activeOrLatest(p.newSet(false)); next != nil && !w.ledger.blessed[next.hash.template] {
		w.violate("I15", "a scale-up would start %s, which was not promoted", next.hash)
	}
}
