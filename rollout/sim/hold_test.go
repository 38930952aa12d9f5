package sim

import (
	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/rollout/decide"
)

// This file checks that the workload runs only versions that were promoted: H14, H24, I14 and I15, and
// the beginning of the handover.

// isPausedByUser reports whether a user, rather than Weir, has paused the workload.
func (env *environment) isPausedByUser(t *target) bool {
	return t.paused && env.ledger.wantsPause
}

// overlookPause waives H24 for a user's pause that Weir cannot tell from its own.
func (env *environment) overlookPause() {
	env.exemptIf(env.ledger.wantsPause, pauseOverlooked)
	env.ledger.wantsPause = false
}

// noteRejection remembers the version of a rollback if deleting the Rollout must not ship it.
func (env *environment) noteRejection(old, now *v1alpha1.RolloutStatus) {
	l := &env.ledger
	switch now.Release.Cause {
	case v1alpha1.CauseFailed, v1alpha1.CauseUserAbort, v1alpha1.CauseDeadlineExceeded:
	case v1alpha1.CauseDeleted:
		if !l.verified && stageOf(old) == v1alpha1.StageProgressing && old.Release.StepIndex == 0 {
			env.exemptIf((l.served || l.podsUp) && now.Release.FailedRevision == "", servedUnconfirmed)
			return
		}
	default:
		return
	}
	l.rejected, l.changesAtRejection = hashNamed(old.Canary.Revision).template, env.target.live().changes
	if env.target.live().template != l.rejected {
		l.changesAtRejection--
	}
}

// checkNewStable checks H14 for a status update that changes the stable version. Forgetting the stable
// version is unsafe, because any template may then be resumed.
func (env *environment) checkNewStable(p *process, old, now *v1alpha1.RolloutStatus) {
	l, stable := &env.ledger, hashNamed(now.Stable.Revision)
	was, s := p.kept.sets.find(hashNamed(old.Stable.Revision)), p.kept.sets.find(stable)
	if l.displaced && !l.bypassed && was != nil && s != nil && s.size > 0 && s.available == 0 && s.created < was.created && p.kept.target.mark == byWeir {
		env.violate("U5", "a scale-up from zero makes %s stable before it has served", stable)
	}
	l.mayRun[stable.template], l.cleaned = true, hash{}
	l.restoredHeld = l.restoredHeld && stable.template == 0
	if stable.template == l.rejected {
		l.rejected = 0
	}
	if now.Stable.Revision == "" && string(old.Workload.UID) == uids[p.kept.target.uid] && !env.exemptIf(was == nil, stableForgotten) {
		env.violate("H14", "stable %s is forgotten", old.Stable.Revision)
	}
}

// checkUnmanaged checks H14 and H24 for a workload whose Rollout is gone.
func (env *environment) checkUnmanaged(before, t *target) {
	l := &env.ledger
	l.leftPaused, l.restoredHeld = t.paused, l.restoredHeld && t.paused
	if !before.paused || t.paused {
		return
	}
	if env.isPausedByUser(before) {
		env.violate("H24", "the workload is resumed, and it was not Weir that had paused it")
	}
	// With the status gone, only the annotation shows that a version was rolled back.
	switch unmarked := before.mark != byRollback; {
	case t.template != l.rejected:
	case unmarked && t.changes != l.changesAtRejection && env.exempt(rejectedPushedAgain):
	case unmarked && (l.forced || l.unguarded) && env.exempt(rejectedUnmarked):
	default:
		env.violate("H14", "template %s is resumed, although it was rolled back", t.template)
	}
	env.resumed(t.template)
}

// checkUnpause checks H14 and H24.
func (env *environment) checkUnpause(p *process) {
	t, ro := env.target.live(), env.rollout.live()
	env.checkGateKept(p)
	if env.isPausedByUser(t) {
		env.violate("H24", "the workload is resumed, and it was not Weir that had paused it")
	}
	switch {
	case ro.exists && env.mayResume(p, &ro.Rollout):
	case env.rollout.Head() != p.rv && env.mayResume(p, &p.rollout) && env.exempt(staleResume):
	default:
		env.violate("H14", "the workload is resumed at template %s, and stable is %s", t.template, ro.Status.Stable.Revision)
	}
	env.resumed(t.template)
}

// resumed remembers that Weir has let the workload roll to a template.
func (env *environment) resumed(t template) {
	st := env.status()
	env.ledger.mayRun[t] = true
	if t != hashNamed(st.Stable.Revision).template && (stageOf(st) != v1alpha1.StageAdopting || t != hashNamed(st.Canary.Revision).template) {
		env.ledger.bypassed = true
	}
}

// mayResume reports whether a Rollout allows the workload to roll to its template.
func (env *environment) mayResume(p *process, ro *v1alpha1.Rollout) bool {
	t, st := env.target.live(), &ro.Status
	stable, canary := hashNamed(st.Stable.Revision), hashNamed(st.Canary.Revision)
	deleting, rejected := ro.DeletionTimestamp != nil, t.template == env.ledger.rejected
	switch {
	case t.template == stable.template:
		return true
	case stable.template == 0:
		return deleting || !env.hasOlderVersion(p)
	case stageOf(st) == v1alpha1.StageAdopting:
		return t.template == canary.template && (follows(env.sets.live(), st) || follows(&p.kept.sets, st))
	case !deleting && t.replicas == 0:
		return ro.Spec.OnScaledToZero == v1alpha1.ZeroPromote || p.on.sets.find(stable) == nil && env.exempt(nothingToReturnTo)
	case !deleting:
		return false
	case st.Record.StandIn != "": // A fix that is pushed during an outage is rolled out.
		return t.template != canary.template && !rejected
	case stageOf(st).UnderWay(), ro.Spec.DeletionPolicy == v1alpha1.DeletionKeepPaused:
		return false
	default:
		return !rejected || ro.Spec.DeletionPolicy == v1alpha1.DeletionRelease || !p.sawStable(stable) && env.exempt(nothingToReturnTo)
	}
}

// sawStable reports whether p has read a stable ReplicaSet that belongs to the current Deployment.
func (p *process) sawStable(stable hash) bool {
	s := p.kept.sets.find(stable)
	return s != nil && s.ownerUID == p.kept.target.uid
}

// checkHandover checks H5 at the start of the handover. The preconditions must have held when p checked
// them. Only a change between the check and the write is exempt as a race.
func (env *environment) checkHandover(p *process, e *decide.Effect, st *v1alpha1.RolloutStatus) {
	h := hashNamed(e.Revision)
	t, c := env.target.live(), env.sets.live().find(h)
	full := func(c *set, t *target) bool { return c != nil && c.size == t.replicas && c.available >= t.replicas }
	switch recorded := &p.rollout.Status; {
	case stageOf(recorded) != v1alpha1.StageAdopting || recorded.Canary.Revision != e.Revision:
		env.violate("H5", "the handover of %s begins in %s", h, stageOf(recorded))
	case !full(p.on.sets.find(h), &p.on.target) || p.on.target.template != h.template && (!p.on.target.paused || !isQueued(recorded, p.on.revision())):
		env.violate("H5", "the handover of %s begins without all of its pods, or at another template", h)
	case stageOf(st) != v1alpha1.StageAdopting && env.stale(p) && env.exempt(staleHandover):
	case stageOf(st) != v1alpha1.StageAdopting:
		env.violate("H5", "the handover of %s begins in %s", h, stageOf(st))
	case !full(c, t) && env.exempt(podsChangedBeforeHandover):
	case env.pinsService() && (env.anySplit() || env.services.live().user.pin != hash{} && env.services.live().user.pin != h):
		if !env.exemptIf(env.stale(p), staleHandover) { // Its successor has moved the traffic back.
			env.violate("H5", "the handover begins before traffic follows the pods")
		}
	case t.uid != 0 && t.template != h.template && !t.paused && !t.locked && !env.ledger.mayRun[t.template]:
		env.violate("H5", "the handover of %s leaves template %s without a hold", h, t.template)
	}
	env.ledger.mayRun[h.template] = true
}

// dcIsCurrent reports whether the caches of the Deployment controller are up to date.
func (env *environment) dcIsCurrent() bool {
	return env.dc.sets == env.sets.Head() && env.dc.target == env.target.Head()
}

// expire withdraws the permission to run templates that the workload no longer runs and cannot start.
func (env *environment) expire(st *v1alpha1.RolloutStatus) {
	if !env.dcIsCurrent() {
		return
	}
	l, t, all := &env.ledger, env.target.live(), env.sets.live()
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
		l.mayRun[i] = l.mayRun[i] && used[i]
	}
	if s := all.find(stable); s != nil && s.size == t.replicas && !env.runsOther(s) && (t.paused || t.template == stable.template) {
		l.bypassed, l.displaced, l.revived = false, false, false
	}
}

// checkGrowth checks I14 when the Deployment controller scales up a ReplicaSet.
func (env *environment) checkGrowth(before, after *set) {
	l := &env.ledger
	if after.attached { // E3 and E4 limit its size.
		return
	}
	// A paused Deployment scales up an empty ReplicaSet only if it sees no active one. It chooses the
	// ReplicaSet of its template, or else the newest.
	starts := env.dc.current.d.paused && before.size == 0
	second := starts && env.runsOther(after)
	l.revived = l.revived || second
	if starts && !second && after.hash.String() != env.status().Stable.Revision {
		l.displaced = true
	}
	switch {
	case l.mayRun[after.hash.template], !env.rollout.live().exists, env.status().Stable.Revision == "":
	case second && env.exempt(revivedSecondSet):
	case starts && !second && env.exempt(revivedFromZero):
	default:
		env.violate("I14", "the workload gives %s %d pods, which was not promoted", after.hash, after.size)
	}
	l.mayRun[after.hash.template] = true
}

// checkScaledToZero checks I15 at rest: a held workload without replicas would start the stable version.
func (env *environment) checkScaledToZero() {
	t, all, st := env.target.live(), env.sets.live(), env.status()
	stable := all.find(hashNamed(st.Stable.Revision))
	if t.replicas > 0 || !t.paused || stable == nil {
		return
	}
	p := deploymentSync{env: env, d: *t}
	p.d.locked = false // Keep newSet from writing the annotation.
	for i := range all.n {
		if s := all.list[i]; s.owner == decide.OwnerTarget {
			p.all[p.n] = s
			p.n++
		}
	}
	if next := p.activeOrLatest(p.newSet(false)); next != nil && (!next.attached || !isRolling(st)) && !env.ledger.mayRun[next.hash.template] {
		env.violate("I15", "a scale-up would start %s, which was not promoted", next.hash)
	}
}

// followsWorkload reports whether the Deployment itself is rolling out the canary's template.
func (env *environment) followsWorkload(st *v1alpha1.RolloutStatus) bool {
	return follows(env.sets.live(), st)
}

// rollsByItself reports whether the Deployment is rolling out the canary's template without Weir, or was
// when p read it, and counts an exemption. The two can differ, for example after a scale-down, because
// nothing holds the Deployment.
func (env *environment) rollsByItself(p *process, st *v1alpha1.RolloutStatus) bool {
	return (env.followsWorkload(st) || follows(&p.kept.sets, st)) && env.exempt(rollFollowed)
}

func follows(all *sets, st *v1alpha1.RolloutStatus) bool {
	for i := range all.n {
		s := &all.list[i]
		if s.hash.template == hashNamed(st.Canary.Revision).template && (s.owner == decide.OwnerTarget && s.size > 0 && (!s.attached || stageOf(st) == v1alpha1.StageAdopting) || s.labelled && s.owner == decide.OwnerWeir) {
			return true
		}
	}
	return false
}
