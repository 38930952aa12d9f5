package sim

import (
	"slices"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/rollout/decide"
)

// served is the share of the requests that reach a pod which is there to stay, in parts per 10,000:
// what users get, whatever anybody has recorded.
func (w *World) served() int32 {
	sv, rs := w.services.live(), w.routes.live()
	user := w.hasPods(sv.user.pin)
	if !w.routed() {
		return share(user, v1alpha1.FullWeight)
	}
	least := v1alpha1.FullWeight
	for i := range rs.n {
		r := &rs.list[i]
		canary := sv.canary.exists && sv.canary.pin != hash{} && w.hasPods(sv.canary.pin)
		least = min(least, share(canary, r.weight)+share(user, v1alpha1.FullWeight-r.weight))
	}
	return least
}

// condemned is the share of the requests that a version gets which is rolled back, on the route that
// sends it most, in parts per 10,000.
func (w *World) condemned() int32 {
	sv, rs, c := w.services.live(), w.routes.live(), hashNamed(w.status().Canary.Revision)
	user := share(sv.user.pin == c, v1alpha1.FullWeight)
	if sv.user.pin.isWide() {
		user = w.podShare(c)
	}
	most := user
	for i := range rs.n {
		weight := rs.list[i].weight
		most = max(most, share(sv.canary.pin == c, weight)+user*(v1alpha1.FullWeight-weight)/v1alpha1.FullWeight)
	}
	return most
}

// podShare is the share of the available pods that a version has.
func (w *World) podShare(h hash) int32 {
	own, all, list := int32(0), int32(0), w.sets.live()
	for i := range list.n {
		s := &list.list[i]
		if s.size == 0 {
			continue
		}
		if all += s.available; s.hash == h {
			own += s.available
		}
	}
	return own * v1alpha1.FullWeight / max(all, 1)
}

// checkCondemned: O2, a rollback never raises the share of the version that it takes away while stable
// has a pod.
func (w *World) checkCondemned(p *process, e *decide.Effect, before int32) {
	st := w.status()
	switch after := w.condemned(); {
	case stageOf(st) != v1alpha1.StageRollingBack || after <= before || !w.hasPods(hashNamed(st.Stable.Revision)):
	case (e.Kind == decide.EffectDeleteCanary || e.Kind == decide.EffectExpelSet) && w.exempt(shareOfFewerPods): // Nobody is sent to it: others go.
	case w.stale(p) && w.exempt(staleShare):
	case w.changedSince(p) && w.exempt(podsChangedBeforeRollback):
	default:
		w.violate("O2", "%s brings %s of the requests to %s, which is rolled back, it was %s", e.Kind, percent(after), st.Canary.Revision, percent(before))
	}
}

func share(serves bool, of int32) int32 {
	if serves {
		return of
	}
	return 0
}

// hasPods says whether a version has an available pod that is there to serve, and stays; without a
// pin, whether any has. Between releases those that Weir has made are not, unless they stand in for
// stable: they are kept for study, or a process that was stopped has made them too late.
func (w *World) hasPods(pin hash) bool {
	all, underWay := w.sets.live(), w.stage().UnderWay()
	for i := range all.n {
		if s := &all.list[i]; s.size > 0 && s.available > 0 && s.ownerUID == w.target.live().uid && (pin.isWide() || pin == s.hash) && (underWay || s.owner == decide.OwnerTarget || s.hash == hashNamed(w.status().Record.StandIn)) {
			return true
		}
	}
	return false
}

// checkServed: O1, no write of Weir takes requests from pods that serve, and gives them to none.
func (w *World) checkServed(p *process, e *decide.Effect, before int32) {
	l, st := &w.ledger, w.status()
	lowers := (e.Kind == decide.EffectSetWeight || e.Kind == decide.EffectPin) && !e.Raise
	switch after := w.served(); {
	case after >= before || w.target.live().replicas == 0:
	case w.replaced(st) && w.exempt(workloadReplaced):
	case l.forced && st.Release.Number == 0 && w.exempt(leftoversCleared):
	case (w.stale(p) || e.Kind == decide.EffectPin && p != w.leader) && w.exempt(staleOutage):
	case e.Kind == decide.EffectSetWeight && e.Raise && l.backendDeleted && w.exempt(backendDeleted):
	case w.changedSince(p) && w.exempt(podsChangedBeforeWrite):
	case p.kept.target.replicas != w.target.live().replicas && w.exempt(scaledBeforeWrite):
	case w.cfg.Turns && (w.cfg.OtherCallers == v1alpha1.OtherCallersShared || w.cfg.Switched && p.backends[0].Apart) && e.Kind == decide.EffectPin && w.exempt(sharedServicePinned):
		// A Service that had to be narrowed since it was turned stays so when it is turned again.
	case lowers && (walks(st) || st.Record.Unmet) && l.edited && w.exempt(editedToLess):
		// The steps were edited to less, which holds at once.
	case lowers && (walks(st) || st.Record.Unmet) && st.Record.Lowered && w.exempt(loweredLate):
		// The canary has its pods again, but their loss is on record and the step restarts.
	case e.Kind == decide.EffectPin && !e.Raise && (walks(st) || st.Release.DrainUntil != nil) && l.leaked && w.exempt(leakClosed),
		st.Record.Unmet && (l.leaked || w.cfg.OtherCallers == v1alpha1.OtherCallersShared) && w.exempt(leakClosed):
		// Users met the version past its gates, by a Service without a pin or while it served for stable.
	case e.Kind == decide.EffectRestoreRoute && st.Record.Bypassed && w.exempt(canaryLeftInBypass):
	case e.Kind == decide.EffectSetWeight && w.turnsNext(p) && w.exempt(weightBeforePin):
		// Nothing keeps a rollback from taking weight away first, also while a Service leads to nobody.
	default:
		w.violate("O1", "%s leaves %s of the requests with a pod, it was %s", e.Kind, percent(after), percent(before))
	}
}

// checkNobodyWaits: O3, at rest users get something if a version has a pod that they may have.
func (w *World) checkNobodyWaits() {
	st := w.status()
	if w.target.live().replicas == 0 || w.served() > 0 {
		return
	}
	if stable := hashNamed(st.Stable.Revision); stable != (hash{}) && w.hasPods(stable) {
		w.violate("O3", "stable %s has pods, and nobody is served", stable)
	}
	asked := slices.ContainsFunc(w.rollout.live().Spec.Steps, func(s v1alpha1.Step) bool { return s.Gates != nil && len(s.Gates.Approvals) > 0 })
	goesOn := stageOf(st).GoesUp() && w.rollout.live().Spec.OnStableDown != v1alpha1.StableDownHold && !w.rollout.live().Spec.Paused
	if canary := hashNamed(st.Canary.Revision); goesOn && !asked && canary != (hash{}) && w.hasPods(canary) {
		w.violate("O3", "canary %s has pods, stable has none, and nobody is served", canary)
	}
}

// turnsNext says whether the same pass turns a Service to a version with pods.
func (w *World) turnsNext(p *process) bool {
	return slices.ContainsFunc(p.decision.Effects, func(e decide.Effect) bool {
		return e.Kind == decide.EffectPin && w.hasPods(hashNamed(e.Revision))
	})
}

// changedSince says whether a version has lost its last pod, or got its first, since a process has read.
func (w *World) changedSince(p *process) bool {
	then, now := &p.kept.sets, w.sets.live()
	for i := range then.n {
		if s := &then.list[i]; s.available > 0 && now.byID(s.id) == nil {
			return true // Somebody has deleted it.
		}
	}
	for i := range now.n {
		s := &now.list[i]
		old := then.byID(s.id)
		if old == nil {
			old = &set{size: s.size}
		}
		if old.size == 0 && old.available > 0 {
			return true // Scaled to zero, which its status does not say yet.
		}
		scaled := s.owner == decide.OwnerTarget && (old.size > 0) != (s.size > 0)
		if scaled || (old.available > 0) != (s.available > 0) {
			return true
		}
	}
	return false
}

// breakStable takes all pods of a version, which do not start again; or has them start.
func (w *World) breakStable() {
	t := hashNamed(w.status().Stable.Revision).template
	if t == 0 {
		return
	}
	if w.quality[t] = stuck; w.chance(1, 2) {
		w.quality[t] = good
	}
	w.touched = true
	w.log("pods of template %s start: %t", t, w.quality[t] == good)
}

// checkEnd: E1, from the adoption on nobody meets the older version, unless the workload goes to
// another template or the canary has no pod.
func (w *World) checkEnd(st *v1alpha1.RolloutStatus, c *set) {
	l := &w.ledger
	if stageOf(st) != v1alpha1.StageAdopting {
		l.steppedIn = false
		return
	}
	if c == nil || c.available == 0 {
		l.steppedIn = true
	}
	if c == nil || c.available == 0 || w.cfg.OtherCallers == v1alpha1.OtherCallersShared ||
		w.target.live().template != c.hash.template && !isQueued(st, w.liveRevision()) {
		return
	}
	old, rs := hashNamed(st.Stable.Revision), w.routes.live()
	if old == c.hash || w.slices.live().user.count(old) == 0 {
		return
	}
	for i := range rs.n {
		switch {
		case rs.list[i].served == v1alpha1.FullWeight:
		case (l.bypassed || l.displaced || l.turnedBack) && w.exempt(adoptionUnplanned):
		case l.changedInRoll && w.exempt(oldAfterTemplateChange):
		case (l.steppedIn || l.stripped || l.inFlight || rs.list[i].foreign) && w.mayLag() && w.exempt(oldForAMoment):
			// Others have written the route or the Service, or the canary has lost its pods and has them again.
		case w.replaced(st) && w.exempt(workloadReplaced):
		default:
			w.violate("E1", "route %d sends users back to %s in the adoption of %s", i, old, c.hash)
		}
	}
}
