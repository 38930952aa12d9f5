package sim

import (
	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/rollout/decide"
)

// isConfined reports whether users have kept the version of a release from getting all traffic, even in an outage.
func (env *environment) isConfined(p *process, st *v1alpha1.RolloutStatus) bool {
	spec := &p.rollout.Spec
	isConfined := spec.OnStableDown == v1alpha1.StableDownHold
	for i := int(st.Release.StepIndex); i < len(spec.Steps) && !st.Release.Revert; i++ {
		for _, g := range approvals(spec.Steps[i].Gates) {
			isConfined = isConfined || approvers(&g, st, env.ledger.allApprovals) < int(g.MinApprovals)
		}
	}
	return isConfined && stageOf(st) == v1alpha1.StageProgressing && st.Record.DesiredWeight < v1alpha1.FullWeight
}

// checkEnded checks EndedVersionGainsNoTraffic. before is the canary's share before the write.
func (env *environment) checkEnded(p *process, e *decide.Effect, before int32) {
	l, stage := &env.ledger, env.stage()
	switch {
	case stage != v1alpha1.StageRollingBack && stage != v1alpha1.StageAborted:
	case !l.confined && !l.unexposed, env.canaryShare() <= before:
	case !env.routed() || env.cfg.OtherCallers == v1alpha1.OtherCallersShared: // The share follows the pods.
	case env.replaced(env.status()) && env.exempt(workloadReplaced):
	case (l.bypassed || l.displaced) && env.exempt(endedVersionResumed):
	case env.evictsAfterLostPin(p, e) && env.exempt(pinStripped):
	case env.stale(p) && env.exempt(staleShare):
	default:
		env.violate("EndedVersionGainsNoTraffic", "%s takes it from %s to %s", effectName(e.Kind), percent(before), percent(env.canaryShare()))
	}
}

// checkFailedAtRest checks FailedVersionHasNoTraffic.
func (env *environment) checkFailedAtRest() {
	st, all := env.status(), env.sets.live()
	stable, canary := all.find(hashNamed(st.Stable.Revision)), all.find(hashNamed(st.Canary.Revision))
	if stable == nil || canary == nil || canary.hash.template != env.ledger.rejected {
		return
	}
	isHealthy := stable.available >= max(1, env.target.live().replicas)
	if isHealthy && canary.available > 0 && env.canaryShare() > 0 {
		env.violate("FailedVersionHasNoTraffic", "%s has %s of the requests", canary.hash, percent(env.canaryShare()))
	}
}
