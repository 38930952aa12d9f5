package sim

import (
	"slices"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/rollout/decide"
)

// served returns the actual share of requests that reach an available pod, in parts per 10,000. Pods
// that are being scaled away do not count.
func (env *environment) served() int32 {
	sv, rs := env.services.live(), env.routes.live()
	user := env.hasPods(sv.user.pin)
	if !env.routed() {
		return share(user, v1alpha1.FullWeight)
	}
	least := v1alpha1.FullWeight
	for i := range rs.n {
		r := &rs.list[i]
		canary := sv.canary.exists && sv.canary.pin != hash{} && env.hasPods(sv.canary.pin)
		least = min(least, share(canary, r.weight)+share(user, v1alpha1.FullWeight-r.weight))
	}
	return least
}

// canaryShare returns the canary's highest share of requests on any route, in parts per 10,000.
func (env *environment) canaryShare() int32 {
	sv, rs, c := env.services.live(), env.routes.live(), hashNamed(env.status().Canary.Revision)
	user := share(sv.user.pin == c, v1alpha1.FullWeight)
	if sv.user.pin.selectsAll() {
		user = env.podShare(c)
	}
	most := user
	for i := range rs.n {
		weight := rs.list[i].weight
		most = max(most, share(sv.canary.pin == c, weight)+user*(v1alpha1.FullWeight-weight)/v1alpha1.FullWeight)
	}
	return most
}

// podShare returns a version's share of the available pods.
func (env *environment) podShare(h hash) int32 {
	own, all, list := int32(0), int32(0), env.sets.live()
	for i := range list.n {
		s := &list.list[i]
		if s.size == 0 {
			continue
		}
		if all += s.available; s.hash == h || s.hash.template == h.template && s.ownerUID == env.target.live().uid {
			own += s.available
		}
	}
	return own * v1alpha1.FullWeight / max(all, 1)
}

// checkCanaryShare checks O2: a rollback never increases the canary's share while stable has a pod, or that of a
// fallback while stable has half of its pods.
func (env *environment) checkCanaryShare(p *process, e *decide.Effect, before int32) {
	st := env.status()
	switch after := env.canaryShare(); {
	case stageOf(st) != v1alpha1.StageRollingBack || after <= before || !env.hasPods(hashNamed(st.Stable.Revision)):
	case st.Record.StandIn != "" && !env.canTakeOver(hashNamed(st.Stable.Revision)):
	case env.stale(p) && env.exempt(staleShare):
	case (env.havePodsChanged(p, e) || st.Record.StandIn != "" && env.hasCapacityChanged(p)) && env.exempt(podsChangedBeforeRollback):
	case env.evictsAfterLostPin(p, e) && env.exempt(pinStripped):
	default:
		env.violate("O2", "%s brings %s of the requests to %s, which is rolled back, it was %s", effectName(e.Kind), percent(after), st.Canary.Revision, percent(before))
	}
}

// evictsAfterLostPin reports whether e is an eviction, and the user's Service has changed its pin since p read it.
func (env *environment) evictsAfterLostPin(p *process, e *decide.Effect) bool {
	return e.Kind == decide.EffectEvict && env.services.at(p.View[kindServices]).user.pin != env.services.live().user.pin
}

// followsLostPin reports whether e is of the given kind, for a canary that the user's Service did not select when p
// read it, and the Service has lost its pin since.
func (env *environment) followsLostPin(p *process, e *decide.Effect, kind decide.EffectKind) bool {
	read := env.services.at(p.View[kindServices]).user.pin
	return e.Kind == kind && !read.selectsAll() && read != hashNamed(e.Revision) && env.services.live().user.pin == hash{}
}

func share(serves bool, of int32) int32 {
	if serves {
		return of
	}
	return 0
}

// hasPods reports whether pin selects an available pod of an active ReplicaSet.
func (env *environment) hasPods(pin hash) bool {
	all := env.sets.live()
	for i := range all.n {
		if s := &all.list[i]; s.size > 0 && (s.available > 0 || env.hasSurge(s.hash)) && s.ownerUID == env.target.live().uid && (pin.selectsAll() || pin == s.hash) {
			return true
		}
	}
	return false
}

// checkServed checks O1: Weir never moves requests from available pods to a backend without pods.
func (env *environment) checkServed(p *process, e *decide.Effect, before int32) {
	l, st := &env.ledger, env.status()
	decreases := (e.Kind == decide.EffectSetWeight || e.Kind == decide.EffectPin) && !e.Raise
	isPastGates := isProgressing(st) || st.Release.DrainUntil != nil || stageOf(st) == v1alpha1.StageAborted
	switch after := env.served(); {
	case after >= before || env.target.live().replicas == 0:
	case e.Kind == decide.EffectDetachCanary && e.Size > 0 && env.servesByPods(): // Its pods still serve; see checkAbandoned.
	case e.Kind == decide.EffectEvict && env.config.surge == e.Revision: // The surge pod serves, even if no other could start by now.
	case e.Kind == decide.EffectEvict && env.cfg.Replace && env.target.live().replicas == 1 && env.exempt(onlyPodRestarts):
	case env.replaced(st) && env.exempt(workloadReplaced):
	case env.followsLostPin(p, e, decide.EffectDeleteCanary) && env.exempt(pinLostBeforeDelete):
	case env.stale(p) && e.Kind == decide.EffectEvict && env.exempt(lateEviction):
	case (env.stale(p) || e.Kind == decide.EffectPin && p != env.leader || p.View[kindServices] < l.latePin) && env.exempt(staleOutage):
	case e.Kind == decide.EffectSetWeight && e.Raise && l.backendDeleted && env.exempt(backendDeleted):
	case env.havePodsChanged(p, e) && env.exempt(podsChangedBeforeWrite):
	case p.kept.target.replicas != env.target.live().replicas && env.exempt(scaledBeforeWrite):
	case decreases && (isProgressing(st) || st.Record.Unmet) && l.edited && env.exempt(editedToLess):
		// An edit has decreased the exposure, which applies immediately.
	case e.Kind == decide.EffectPin && !e.Raise && isPastGates && l.leaked && env.exempt(leakClosed),
		st.Record.Unmet && (l.leaked || env.cfg.OtherCallers == v1alpha1.OtherCallersShared) && env.exempt(leakClosed):
		// Users reached the canary despite its gates, through an unpinned Service or as a fallback.
	case decreases && l.unapproved && st.Record.Unmet && len(st.Release.PendingApprovals) > 0 && env.exempt(unapprovedFallback):
	case decreases && st.Record.Unmet && (l.confined || len(st.Release.PendingApprovals) > 0) && env.exempt(confinedVersionEnds):
	case decreases && env.isLeftoverGivenUp(p) && env.exempt(confinedVersionEnds):
	case env.makesRoom(p, e) && env.exempt(onlyPodMakesRoom):
	default:
		env.violate("O1", "%s leaves %s of the requests with a pod, it was %s", effectName(e.Kind), percent(after), percent(before))
	}
}

// checkServedAtRest checks O3: at rest, requests are served if any version that may serve has a pod.
func (env *environment) checkServedAtRest() {
	st := env.status()
	if env.target.live().replicas == 0 || env.served() > 0 {
		return
	}
	if stable := hashNamed(st.Stable.Revision); stable != (hash{}) && env.hasPods(stable) {
		env.violate("O3", "stable %s has pods, and nobody is served", stable)
	}
	asked := slices.ContainsFunc(env.rollout.live().Spec.Steps, func(s v1alpha1.Step) bool { return s.Gates != nil && len(s.Gates.Approvals) > 0 })
	asked = asked || len(env.leader.policy.approvals) > 0 && len(st.Release.PendingApprovals) > 0
	goesOn := stageOf(st).GoesUp() && env.rollout.live().Spec.OnStableDown != v1alpha1.StableDownHold && !env.rollout.live().Spec.Paused
	if canary := hashNamed(st.Canary.Revision); goesOn && !asked && canary != (hash{}) && env.hasPods(canary) {
		env.violate("O3", "canary %s has pods, stable has none, and nobody is served", canary)
	}
}

// changedSince reports whether any version has lost its last pod or gained its first since p's read.
func (env *environment) changedSince(p *process) bool {
	then, now := &p.kept.sets, env.sets.live()
	for i := range then.n {
		if s := &then.list[i]; s.available > 0 && now.byID(s.id) == nil {
			return true // The ReplicaSet was deleted.
		}
	}
	for i := range now.n {
		s := &now.list[i]
		old := then.byID(s.id)
		if old == nil {
			old = &set{size: s.size}
		}
		if old.size == 0 && old.available > 0 {
			return true // The ReplicaSet was scaled to zero, and its status was stale.
		}
		scaled := s.owner == decide.OwnerTarget && (old.size > 0) != (s.size > 0)
		if scaled || (old.available > 0) != (s.available > 0) {
			return true
		}
	}
	return false
}

// breakStable randomly makes all stable pods unable to start, or makes them healthy.
func (env *environment) breakStable() {
	t := hashNamed(env.status().Stable.Revision).template
	if t == 0 {
		return
	}
	if env.quality[t] = stuck; env.chance(1, 2) {
		env.quality[t] = good
	}
	env.touched = true
	env.log("pods of template %s start: %t", t, env.quality[t] == good)
}

// checkEnd checks H34: once the adoption starts, no request reaches the old version, unless the template
// changes or the canary has lost most of its pods or its Service.
func (env *environment) checkEnd(st *v1alpha1.RolloutStatus, c *set) {
	l := &env.ledger
	if stageOf(st) != v1alpha1.StageAdopting {
		l.oldMayServe = false
		return
	}
	if c == nil || !env.canTakeOver(c.hash) || st.Release.Reversible && env.anyWeight() && !env.services.live().canary.exists {
		l.oldMayServe = true
	}
	if c == nil || c.available == 0 || env.cfg.OtherCallers == v1alpha1.OtherCallersShared ||
		env.target.live().template != c.hash.template && !isQueued(st, env.liveRevision()) {
		return
	}
	old, rs := hashNamed(st.Stable.Revision), env.routes.live()
	if old == c.hash || env.slices.live().user.count(old) == 0 {
		return
	}
	s := env.sets.live().find(old)
	for i := range rs.n {
		switch {
		case rs.list[i].served == v1alpha1.FullWeight:
		case st.Record.RollingUpdate && (s == nil || s.size == 0) && !env.resting && env.exempt(oldPodsTerminate):
		case (l.bypassed || l.displaced || l.rollbackStarted) && env.exempt(adoptionUnplanned):
		case l.changedInRoll && env.exempt(oldAfterTemplateChange):
		case (l.routesRenamed || env.services.live().renames > 0) && env.mayLag() && env.exempt(oldAfterRename):
		case (l.oldMayServe || l.stripped || l.inFlight || rs.list[i].foreign) && env.mayLag() && env.exempt(oldForAMoment):
			// Another writer changed the route or the Service, or the canary briefly lost its pods.
		case env.replaced(st) && env.exempt(workloadReplaced):
		default:
			env.violate("H34", "route %d sends users back to %s in the adoption of %s", i, old, c.hash)
		}
	}
}

// canaryOfWeir returns the canary ReplicaSet if Weir still owns it, or nil.
func (env *environment) canaryOfWeir() *set {
	c := env.sets.live().find(hashNamed(env.status().Canary.Revision))
	if c == nil || c.owner != decide.OwnerWeir || c.labelled {
		return nil
	}
	return c
}
