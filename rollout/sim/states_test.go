package sim

import (
	"slices"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/rollout/decide"
)

// afterWrite updates the ledger fields that the exemptions in CheckState depend on.
func (env *environment) afterWrite(p *process, e *decide.Effect) {
	l := &env.ledger
	switch e.Kind {
	case decide.EffectSetWeight:
		if !e.Raise && env.stale(p) {
			// The write was confirmed before a newer status update or the Rollout's deletion. It can
			// leave only a fencing token behind.
			l.fencedLate = true
		}
		if !e.Raise && !env.anyWeight() {
			l.inFlight = false
		}
	case decide.EffectCreateCanary:
		// Stable may have pods again before the Service is pinned.
		l.stripped = l.stripped || env.status().Record.StandIn == e.Revision
		l.leaked = l.leaked || l.stripped || env.stale(p) && env.stage() == v1alpha1.StageRollingBack
	case decide.EffectPin:
		if p != env.leader {
			l.latePin = env.services.Head()
		}
	case decide.EffectUnpin:
		l.stripped = l.stripped || p != env.leader && env.stage().GoesUp() // The leader may have read the pin before.
		l.leaked = l.leaked || env.canaryOfWeir() != nil && env.stage() == v1alpha1.StageRollingBack && p.kept.sets.find(env.canaryOfWeir().hash) == nil
	case decide.EffectPause:
		l.keptPaused = l.keptPaused || !env.rollout.live().exists
		reason := p.decision.Waiting.Reason
		isCaused := p.rollout.Spec.Paused || p.policy.noGrowth || reason == decide.WaitPredecessor || env.configFault.Explains(reason)
		l.changedInRoll = l.changedInRoll || isRolling(env.status()) && isCaused
	case decide.EffectRestoreRoute:
		rs := env.routes.live()
		l.fencedLate = l.fencedLate && slices.ContainsFunc(rs.list[:rs.n], func(r route) bool { return r.token != 0 })
	case decide.EffectAddFinalizer:
		l.forced, l.keptPaused = false, false // This Rollout cleans up after the former one, too.
	case decide.EffectRevertTemplate:
		env.target.live().changes++
	default:
	}
}

// CheckState checks the invariants of every state, after each event that has
// changed something.
func (env *environment) CheckState() {
	if !env.touched {
		return
	}
	env.touched = false
	env.tellBalancer(false)
	env.configurePods()
	if !env.rollout.live().exists {
		return
	}
	st := env.status()
	stage := stageOf(st)
	canary := hashNamed(st.Canary.Revision)
	c := env.sets.live().find(canary)
	if c != nil && c.crash && c.token >= st.Record.ReleaseSeq {
		env.ledger.sawCrash = true
	}
	env.expire(st)
	env.checkStable(st, stage)
	env.checkReached()
	env.checkDrains(st)
	if env.cfg.Switched {
		env.checkSwitched(st, canary, c)
	}
	if env.routed() {
		env.checkBackends()
		env.checkCallers(stage, canary, c)
	}
	if env.routed() || env.cfg.Switched {
		env.checkEnd(st, c)
	}
}

// checkStable checks H5: stable keeps the workload's replica count until the handover.
func (env *environment) checkStable(st *v1alpha1.RolloutStatus, stage v1alpha1.Stage) {
	l, t := &env.ledger, env.target.live()
	switch stage {
	case v1alpha1.StageProgressing, v1alpha1.StagePromoting, v1alpha1.StageAdopting, v1alpha1.StageRollingBack:
	default:
		return
	}
	if t.observed < t.generation || env.dc.pending() || !env.dcIsCurrent() || stage == v1alpha1.StageAdopting && env.followsWorkload(st) {
		return
	}
	stable := hashNamed(st.Stable.Revision)
	s, c := env.sets.live().find(stable), env.sets.live().find(hashNamed(st.Canary.Revision))
	attached := c != nil && c.attached && c.ownerUID == t.uid
	switch {
	case s != nil && s.size == t.replicas && !attached, env.sharesReplicas(s):
		return
	case env.replaced(st) && env.exempt(workloadReplaced),
		(l.bypassed || env.followsWorkload(st)) && env.exempt(stableBypassed),
		l.displaced && env.exempt(stableDisplaced),
		l.revived && env.mayLag() && env.exempt(stableShared),
		s == nil && l.cleaned == stable && env.exempt(stableCleaned):
		return
	}
	size := int32(-1)
	if s != nil {
		size = s.size
	}
	if attached {
		env.violate("E2", "the sizes do not add up: %s", env.objects())
	}
	env.violate("H5", "stable %s has size %d of %d in %s", st.Stable.Revision, size, t.replicas, stage)
}

// mayLag reports whether Weir may still be reacting to an outside change. At rest, that is allowed only
// if pods are missing.
func (env *environment) mayLag() bool {
	return !env.resting || env.short() && env.exempt(podsMissingAtRest)
}

// runsOther reports whether the Deployment has an active ReplicaSet other than s.
func (env *environment) runsOther(s *set) bool {
	all := env.sets.live()
	for i := range all.n {
		if o := &all.list[i]; o.id != s.id && o.owner == decide.OwnerTarget && o.size > 0 {
			return true
		}
	}
	return false
}

// checkBackends checks H12: every backend with weight exists and is not scaled to zero.
func (env *environment) checkBackends() {
	l, canary := &env.ledger, &env.services.live().canary
	if s := env.sets.live().find(canary.pin); canary.exists && (s != nil && s.size > 0 || env.isDiverted()) {
		l.backendDeleted = false
		return
	}
	rs := env.routes.live()
	switch {
	case !env.anyWeight() && !slices.ContainsFunc(rs.list[:rs.n], func(r route) bool { return r.served > 0 }):
	case (env.replaced(env.status()) || l.recreated && env.status().Record.ReleaseSeq == 0) && env.mayLag() && env.exempt(workloadReplaced):
	case l.backendDeleted && env.mayLag() && env.exempt(backendDeleted):
	case env.hasLostRoutes() && env.mayLag() && env.exempt(routesOfLostRelease):
	case !canary.exists:
		env.violate("H12", "a route sends traffic to the canary's Service, which does not exist")
	default:
		env.violate("H12", "a route sends traffic to %s, which has no pods", canary.pin)
	}
}

// isDiverted reports whether the canary's Service selects the workload's own pods, as the user's Service does.
func (env *environment) isDiverted() bool {
	sv := env.services.live()
	s := env.sets.live().find(sv.canary.pin)
	if sv.canary.pin == hashNamed(env.status().Canary.Revision) {
		return false
	}
	return !env.anyWeight() && (sv.canary.pin == both || sv.canary.pin == hashNamed(env.status().Stable.Revision) || s != nil && s.owner == decide.OwnerTarget)
}

// checkCallers checks H13: unrouted callers do not reach the canary before the adoption, or before a revert or
// a fix has the full weight.
func (env *environment) checkCallers(stage v1alpha1.Stage, canary hash, c *set) {
	if env.ledger.stripped && env.services.live().user.pin != (hash{}) && env.slices.live().user.count(canary) == 0 {
		env.ledger.stripped = false
	}
	user := &env.slices.live().user
	switch {
	case env.cfg.OtherCallers == v1alpha1.OtherCallersShared, c == nil || c.owner != decide.OwnerWeir || c.labelled:
	case !stage.GoesUp() || isRolling(env.status()) || env.status().Record.StandIn != "" || user.count(canary) == 0:
	case env.maySkipSoak(env.status()) && decide.AllowedWeight(env.status()) == v1alpha1.FullWeight:
	case env.ledger.stripped && env.mayLag() && env.exempt(pinStripped):
	case (user.seen == canary || user.seen == both && env.cfg.Lag > 0 && env.ledger.leaked) && env.mayLag() && env.exempt(callersAfterOutage):
	default:
		env.violate("H13", "the user's Service serves the canary in %s", stage)
	}
}

// checkDeploymentWrite checks I13 and I14 when the Deployment controller writes a ReplicaSet.
func (env *environment) checkDeploymentWrite(before, after *set) {
	l, t, st := &env.ledger, env.target.live(), env.status()
	if after.size > before.size {
		env.checkGrowth(before, after)
	}
	if !env.rollout.live().exists || !isCanaryShared(st) || after.hash.String() != st.Canary.Revision || after.size >= before.size {
		return
	}
	// A scale-down based on a stale Deployment follows an earlier request by users, and is allowed.
	seen, stable := &env.dc.current.d, env.sets.live().find(hashNamed(st.Stable.Revision))
	wanted := (t.template == after.hash.template || t.paused && isQueued(st, env.liveRevision())) && t.template == seen.template && t.replicas == seen.replicas
	switch {
	case !wanted || after.size >= min(t.replicas, before.size):
	case st.Record.Bypassed && before.available == 0:
		// A user has ended the hold before any pod was verified.
	case l.scaledInRoll && env.exempt(scaledInHandover):
		// A Deployment that is scaled during a rolling update scales both ReplicaSets proportionally,
		// and removes any excess from the larger.
	case l.changedInRoll && env.exempt(heldInHandover):
		// Proportional scaling also applies if a user or a template change, even a reverted one, pauses
		// the rolling update.
	case t.paused && stable != nil && stable.created == after.created && env.exempt(sameAgeInHandover):
		// The controller shrinks the older of two equal ReplicaSets, and breaks a tie by name. Only pods
		// that start in no time allow such a tie.
	default:
		env.violate("I13", "the handover takes %d of %d verified pods", before.size-after.size, before.size)
	}
}
