package sim

import (
	"slices"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/rollout/decide"
)

// afterWrite notes what a write has changed for the excuses of states.
func (w *World) afterWrite(p *process, e *decide.Effect) {
	l := &w.ledger
	switch e.Kind {
	case decide.EffectSetWeight:
		if !e.Raise && w.stale(p) {
			// It was confirmed before a newer record, or before the Rollout was gone. A
			// stamp is all that it may leave.
			l.stampedLate = true
		}
		if !e.Raise && !w.anyWeight() {
			l.inFlight = false
		}
	case decide.EffectCreateCanary:
		// Stable may have pods again before the Service is narrowed.
		l.stripped = l.stripped || w.status().Record.StandIn == e.Revision
		l.leaked = l.leaked || l.stripped || w.stale(p) && w.stage() == v1alpha1.StageRollingBack
	case decide.EffectWiden:
		l.leaked = l.leaked || w.canaryOfWeir() != nil && w.stage() == v1alpha1.StageRollingBack && p.kept.sets.find(w.canaryOfWeir().hash) == nil
	case decide.EffectPause:
		l.keptPaused = l.keptPaused || !w.rollout.live().exists
	case decide.EffectRestoreRoute:
		rs := w.routes.live()
		l.stampedLate = l.stampedLate && slices.ContainsFunc(rs.list[:rs.n], func(r route) bool { return r.stamp != 0 })
	case decide.EffectAddFinalizer:
		l.forced, l.keptPaused = false, false // This Rollout cleans up after the former one, too.
	case decide.EffectRevertTemplate:
		w.target.live().changes++
	default:
	}
}

// CheckState checks the invariants of every state, after each event that has
// changed something.
func (w *World) CheckState() {
	if !w.touched {
		return
	}
	w.touched = false
	if !w.rollout.live().exists {
		return
	}
	st := w.status()
	stage := stageOf(st)
	canary := hashNamed(st.Canary.Revision)
	c := w.sets.live().find(canary)
	if c != nil && c.crash && c.stamp >= st.Record.ReleaseSeq {
		w.ledger.sawCrash = true
	}
	w.expire(st)
	w.checkStable(st, stage)
	w.checkReached()
	if w.cfg.Switched {
		w.checkSwitched(st, canary, c)
	}
	if w.routed() {
		w.checkBackends()
		w.checkCallers(stage, canary, c)
		w.checkEnd(st, c)
	}
}

// checkStable: H5, stable keeps the size of the workload until the handover.
func (w *World) checkStable(st *v1alpha1.RolloutStatus, stage v1alpha1.Stage) {
	l, t := &w.ledger, w.target.live()
	switch stage {
	case v1alpha1.StageProgressing, v1alpha1.StagePromoting, v1alpha1.StageAdopting, v1alpha1.StageRollingBack:
	default:
		return
	}
	if t.observed < t.generation || w.dc.pending() || !w.dcIsCurrent() || stage == v1alpha1.StageAdopting && w.followsWorkload(st) {
		return
	}
	stable := hashNamed(st.Stable.Revision)
	s := w.sets.live().find(stable)
	switch {
	case s != nil && s.size == t.replicas:
		return
	case w.replaced(st) && w.exempt(workloadReplaced),
		(l.bypassed || w.followsWorkload(st)) && w.exempt(stableBypassed),
		l.displaced && w.exempt(stableDisplaced),
		s == nil && l.cleaned == stable && w.exempt(stableCleaned),
		l.revived && w.mayLag() && w.exempt(stableShared):
		return
	}
	size := int32(-1)
	if s != nil {
		size = s.size
	}
	w.violate("H5", "stable %s has size %d of %d in %s", st.Stable.Revision, size, t.replicas, stage)
}

// mayLag reports whether Weir may still be catching up with what others did. At rest it may not, unless
// pods are missing.
func (w *World) mayLag() bool { return !w.resting || w.short() && w.exempt(podsMissingAtRest) }

// runsOther says whether the workload has another set with a size.
func (w *World) runsOther(s *set) bool {
	all := w.sets.live()
	for i := range all.n {
		if o := &all.list[i]; o.id != s.id && o.owner == decide.OwnerTarget && o.size > 0 {
			return true
		}
	}
	return false
}

// checkBackends: H12, no backend with weight is missing or has no pods asked
// for.
func (w *World) checkBackends() {
	l, canary := &w.ledger, &w.services.live().canary
	if s := w.sets.live().find(canary.pin); canary.exists && s != nil && s.size > 0 {
		l.backendDeleted = false
		return
	}
	rs := w.routes.live()
	switch {
	case !w.anyWeight() && !slices.ContainsFunc(rs.list[:rs.n], func(r route) bool { return r.served > 0 }):
	case (w.replaced(w.status()) || l.recreated && w.status().Workload.UID == "") && w.mayLag() && w.exempt(workloadReplaced):
	case l.backendDeleted && w.mayLag() && w.exempt(backendDeleted):
	case l.inFlight && w.mayLag() && w.exempt(raiseWithoutBackend):
	case !canary.exists:
		w.violate("H12", "a route sends traffic to the canary's Service, which does not exist")
	default:
		w.violate("H12", "a route sends traffic to %s, which has no pods", canary.pin)
	}
}

// checkCallers: H13, no caller beside the routes meets the canary before the
// adoption.
func (w *World) checkCallers(stage v1alpha1.Stage, canary hash, c *set) {
	if w.ledger.stripped && w.services.live().user.pin != (hash{}) && w.slices.live().user.count(canary) == 0 {
		w.ledger.stripped = false
	}
	user := &w.slices.live().user
	switch {
	case w.cfg.OtherCallers == v1alpha1.OtherCallersShared, c == nil || c.owner != decide.OwnerWeir || c.labelled:
	case !stage.GoesUp() || w.status().Record.StandIn != "" || user.count(canary) == 0:
	case w.ledger.stripped && w.mayLag() && w.exempt(pinStripped):
	case w.ledger.bypassed && w.exempt(callersInBypass):
	case user.seen == canary && w.mayLag() && w.exempt(callersAfterOutage):
	case w.target.live().replicas == 0 && w.exempt(callersAtZero): // Stable has nothing to turn to.
	default:
		w.violate("H13", "the user's Service serves the canary in %s", stage)
	}
}

// checkDeploymentWrite checks what the Deployment controller does to its sets:
// I13, I14.
func (w *World) checkDeploymentWrite(before, after *set) {
	l, t, st := &w.ledger, w.target.live(), w.status()
	if after.size > before.size {
		w.checkGrowth(before, after)
	}
	if !w.rollout.live().exists || stageOf(st) != v1alpha1.StageAdopting || after.hash.String() != st.Canary.Revision || after.size >= before.size {
		return
	}
	// What it does by an older view of the Deployment is what users have wanted.
	seen := &w.dc.pass.d
	wanted := (t.template == after.hash.template || t.paused && isQueued(st, w.liveRevision())) && t.template == seen.template && t.replicas == seen.replicas
	switch {
	case !wanted || after.size >= min(t.replicas, before.size):
	case l.scaledInRoll && w.exempt(scaledInHandover):
		// A workload that is scaled in the middle of a roll spreads that over both
		// sets, and takes what is too much from the larger one.
	case l.changedInRoll && w.exempt(heldInHandover):
		// So does one that is held in the middle of a roll, since its template was
		// changed, be it back again, or since somebody has paused it.
	default:
		w.violate("I13", "the handover takes %d of %d verified pods", before.size-after.size, before.size)
	}
}
