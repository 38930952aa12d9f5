package sim

import (
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/rollout/decide"
)

// This file simulates outages of the MetricSource that the controller's probes have found.

// TestSourceSchedules runs the schedules of the other kinds while the MetricSource comes and goes.
func TestSourceSchedules(t *testing.T) { configs(sourceConfig).check(t, 5000, 3, fleetLimits()) }

// sourceConfig returns a configuration with an analysis, whose source has outages.
func sourceConfig(rng *rand.Rand) Config {
	draw := []configs{randomConfig, replaceConfig, fleetConfig}[rng.IntN(3)]
	c := draw(rng)
	for c.Analysis == nil {
		c = draw(rng)
	}
	c.SourceOutages = []int{15, 30, 50}[rng.IntN(3)]
	return c
}

// disturbSource begins or ends an outage, or does what users do during one.
func (env *environment) disturbSource() {
	isDown := !env.sourceDownSince.IsZero()
	switch n := env.Rand.IntN(8); {
	case !isDown, n < 2:
		env.setSource(isDown)
	case n == 2:
		env.expedite("carol", true)
	case n == 3:
		env.promoteNext("carol")
	default:
		env.deploy(template(1+env.Rand.IntN(maxTemplates)), "alice")
	}
}

func (env *environment) setSource(answers bool) {
	env.sourceDownSince = time.Time{}
	if !answers {
		env.sourceDownSince = env.Now
	}
	env.metricsUp = answers && !env.cfg.NoMetrics
	env.leader.Wake()
	env.log("user: the MetricSource answers: %t", answers)
}

// promoteNext promotes the version that waits for the source, if there is one.
func (env *environment) promoteNext(user string) {
	next := env.status().Next
	if next.Reason != v1alpha1.ReasonWaitingForEvidence {
		return
	}
	env.createApproval(v1alpha1.ActionPromote, "", user, func(s *v1alpha1.ApprovalSpec) {
		s.Release, s.Revision = s.Release+1, next.Revision
	})
}

// sourceCommands returns the commands of transcripts for outages.
func (env *environment) sourceCommands() map[string]func(func(int) string) {
	return map[string]func(func(int) string){
		"source":       func(arg func(int) string) { env.setSource(arg(0) == "up") },
		"promote-next": func(arg func(int) string) { env.promoteNext(arg(0)) },
	}
}

// observeSource adds an outage to the input.
func (p *process) observeSource(in *decide.Input) {
	since := p.env.sourceDownSince
	p.policy.isBlind = !since.IsZero() && enforced(&in.Rollout.Spec)
	if !since.IsZero() {
		in.DownSource = decide.SourceOutage{Name: "prometheus", Cause: "connection refused", Since: since}
	}
}

// checkSource checks NoVersionStartsBlind and UrgentVersionsNeedNoSource for a status update.
func (env *environment) checkSource(p *process, old, now *v1alpha1.RolloutStatus) {
	if now.Next.Reason == v1alpha1.ReasonWaitingForEvidence && now.Next != old.Next {
		next := *now
		next.Release.Number, next.Canary.Revision = now.Release.Number+1, now.Next.Revision
		if !p.policy.isBlind || now.Next.Revert || !p.stableServes(now) || env.isStableVersion(&next, now) {
			env.violate("UrgentVersionsNeedNoSource", "revision %s waits for the source", now.Next.Revision)
		}
	}

	begins := now.Release.Number != old.Release.Number && stageOf(now) == v1alpha1.StageProgressing
	if begins && !now.Record.Lowered && !now.Record.Bypassed && p.stableServes(now) {
		env.checkBlindStart(p, old, now)
	}
}

// checkFirstPods checks NoVersionStartsBlind for a release that has begun without pods, as at zero replicas.
func (env *environment) checkFirstPods(p *process, in *decide.Input, d *decide.Decision) {
	st := statusAfter(in, d)
	hasNotServed := st.Record.Lowered && st.Release.StepIndex == 0 && st.Release.ExposedSeconds == 0
	createsPods := slices.ContainsFunc(d.Effects, func(e decide.Effect) bool { return e.Kind == decide.EffectCreateCanary && e.Size > 0 })
	stableServes := slices.ContainsFunc(in.Sets, func(s decide.Set) bool { return s.Hash == st.Stable.Revision && min(s.Size, s.Available) > 0 })
	if hasNotServed && createsPods && stableServes && st.Record.StandIn == "" && stageOf(st) == v1alpha1.StageProgressing {
		env.checkBlindStart(p, &in.Rollout.Status, st)
	}
}

// checkBlindStart checks a release whose version is about to take its first requests from a stable version that serves.
func (env *environment) checkBlindStart(p *process, old, now *v1alpha1.RolloutStatus) {
	isUrgent := env.wasRequested(v1alpha1.ActionExpedite, now) || env.wasRequested(v1alpha1.ActionPromote, now)
	if p.policy.isBlind && !isUrgent && !now.Release.IsRevert() && !env.isStableVersion(now, old) {
		env.violate("NoVersionStartsBlind", "release %d may get requests although the source is down", now.Release.Number)
	}
}

// stableServes reports whether p has seen the stable version serve the users, with no other in its place.
func (p *process) stableServes(st *v1alpha1.RolloutStatus) bool {
	stable := p.kept.sets.find(hashNamed(st.Stable.Revision))
	return p.kept.target.replicas > 0 && stable != nil && stable.size > 0 && stable.available > 0 && st.Record.StandIn == ""
}

// isStableVersion reports whether the canary of a release restarts the stable version, or returns to the one before.
func (env *environment) isStableVersion(release, before *v1alpha1.RolloutStatus) bool {
	canary := release.Canary.Revision
	return env.versionOf(canary) == env.versionOf(release.Stable.Revision) || env.isWayBack(hashNamed(canary).template, before)
}

// waitsForSource reports whether an outage justifies the leader's wait at rest.
func (env *environment) waitsForSource() bool {
	return env.leader.decision.Waiting.Reason == decide.WaitMissingData && env.leader.policy.isBlind
}
