package sim

import (
	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/rollout/decide"
)

// maxLoad is the load above which a pod is overloaded.
const maxLoad = 2

// load returns the requests of the busiest pod, as a multiple of what each gets while all replicas serve.
// As in served, the pods of a deleted workload do not count, and the additional pod of a restart stands in for a
// missing one.
func (env *environment) load() (most float64) {
	sv, rs, all := env.services.live(), env.routes.live(), env.sets.live()
	weight := 0.0
	for i := range rs.n {
		weight += float64(rs.list[i].weight) / float64(v1alpha1.FullWeight) / float64(rs.n)
	}
	serving := func(s *set) int32 {
		return share(s.ownerUID == env.target.live().uid, min(s.size, s.available+share(env.hasSurge(s.hash), 1)))
	}
	perPod := func(pin hash, s *set, share float64) float64 {
		pods := int32(0)
		for i := range all.n {
			if other := &all.list[i]; pin.selectsAll() || pin == other.hash {
				pods += serving(other)
			}
		}
		if pin.selectsAll() || pin == s.hash {
			return share / float64(pods)
		}
		return 0
	}
	for i := range all.n {
		if s := &all.list[i]; serving(s) > 0 {
			most = max(most, perPod(sv.user.pin, s, 1-weight)+perPod(sv.canary.pin, s, weight))
		}
	}
	return most * float64(env.target.live().replicas)
}

// checkLoad checks NoWriteOverloadsPods. served and before are the results of served and load before the write.
func (env *environment) checkLoad(p *process, e *decide.Effect, served int32, before float64) {
	st, after := env.status(), env.load()
	if after <= maxLoad*max(before, 1)+1e-9 || served < v1alpha1.FullWeight {
		return
	}
	isLimited := env.cfg.OtherCallers == v1alpha1.OtherCallersShared || env.isConfined(p, st) || env.lacksClassApproval(p, st)
	switch cause := st.Release.Cause; {
	case cause != "" && cause != v1alpha1.CauseSuperseded: // The version has to go.
	case (env.stale(p) || env.hasCapacityChanged(p)) && env.exempt(podsChangedBeforeShift):
	case (env.ledger.edited || st.Record.Lowered || st.Record.Unmet) && env.exempt(shareForbidden):
	case e.Kind == decide.EffectScaleCanary && isLimited && env.exempt(shareForbidden):
	case e.Kind == decide.EffectPin && cause != "" && (env.ledger.confined || env.ledger.unapproved) && env.exempt(shareForbidden):
	case e.Kind == decide.EffectPin && env.ledger.stripped && env.exempt(shareForbidden):
	case env.followsLostPin(p, e, decide.EffectScaleCanary) && env.exempt(pinLostBeforeShrink):
	case (env.cfg.Replace || env.cfg.Quota > 0) && env.exempt(noRoomForBoth):
	case stageOf(st) == v1alpha1.StageAdopting && env.ledger.changedInRoll && env.exempt(handoverInterrupted):
	case stageOf(st) == v1alpha1.StageRollingBack && env.ledger.hadStablePods && env.exempt(podsLostInRollback):
	case p.kept.sets.find(env.ledger.spared) != nil && env.exempt(neededAfterEnd):
	default:
		env.violate("NoWriteOverloadsPods", "%s takes the load of a pod from %.1f to %.1f", effectName(e.Kind), before, after)
	}
}

// checkLoadAtRest checks NoCanaryStaysOverloaded.
func (env *environment) checkLoadAtRest() {
	st := env.status()
	stable := env.sets.live().find(hashNamed(st.Stable.Revision))
	if stable == nil || stable.available < env.target.live().replicas || !isProgressing(st) {
		return
	}
	most := float64(maxLoad)
	if env.cfg.OtherCallers == v1alpha1.OtherCallersShared {
		most++ // Besides its weight, a canary pod gets as many requests as a stable one.
	}
	if load := env.load(); load > most+1e-9 {
		env.violate("NoCanaryStaysOverloaded", "a pod has %.1f times its usual requests", load)
	}
}

// hasCapacityChanged reports whether the replicas or any available pods have changed since p read them.
func (env *environment) hasCapacityChanged(p *process) bool {
	then, now := &p.kept.sets, env.sets.live()
	for _, s := range now.list[:now.n] {
		if old := then.byID(s.id); old == nil || old.available != s.available || old.available > old.size {
			return true
		}
	}
	return p.kept.target.replicas != env.target.live().replicas || env.hasLostSurge(p)
}

// canTakeOver reports whether a version has half of the workload's replicas available.
func (env *environment) canTakeOver(h hash) bool {
	s := env.sets.live().find(h)
	return s != nil && env.hasPods(h) && 2*s.available >= env.target.live().replicas
}

// noteSpared remembers the canary that a status update gives up, by ending its release or its time as the fallback.
func (env *environment) noteSpared(p *process, old, now *v1alpha1.RolloutStatus) {
	l, revision := &env.ledger, old.Record.StandIn
	if revision == "" && stageOf(old).GoesUp() && stageOf(now) == v1alpha1.StageRollingBack {
		revision = old.Canary.Revision
	}
	if revision != "" && revision != now.Record.StandIn {
		canary, stable := p.kept.sets.find(hashNamed(revision)), p.kept.sets.find(hashNamed(old.Stable.Revision))
		if l.spared = (hash{}); canary != nil && stable != nil && (canary.available <= stable.available || 2*stable.available >= p.kept.target.replicas) {
			l.spared = canary.hash
		}
	}
	if l.spared == hashNamed(now.Record.StandIn) || stageOf(now).GoesUp() && l.spared == hashNamed(now.Canary.Revision) {
		l.spared = hash{}
	}
}
