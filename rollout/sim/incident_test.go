package sim

import (
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/rollout/decide"
	"github.com/weir-dev/weir/rollout/gate"
	"github.com/weir-dev/weir/rollout/internal/conditions"
)

// TestIncidentSchedules runs all kinds with a promoted version that begins to fail, and with users who revert or fix it.
func TestIncidentSchedules(t *testing.T) { configs(incidentConfig).check(t, 3000, 5, fleetLimits()) }

// incident is a failure of a stable version that only the metrics show.
type incident struct {
	// failing is the version that fails, or 0.
	failing template
	// provenIn is the latest release whose analysis has shown that only stable fails.
	provenIn int64
	// hasFailed marks the versions that have ever failed while they were stable.
	hasFailed [maxTemplates + 1]bool
	// pushed lists the versions in the order in which Weir has first seen them.
	pushed []template
}

func incidentConfig(rng *rand.Rand) Config {
	c := []configs{randomConfig, randomConfig, replaceConfig, fleetConfig, propagationConfig}[rng.IntN(5)](rng)
	c.Incidents = 15

	return c
}

// beginIncident promotes a version, lets it fail, and runs its revert or its fix up to a random point.
func (env *environment) beginIncident() {
	env.quality[templateB] = good
	env.Settle(env)
	env.deploy(templateB, "alice")
	env.Settle(env)

	env.setIncident(true)
	env.deploy([]template{templateA, templateA, 3}[env.Rand.IntN(3)], "alice")
	for rounds := env.Rand.IntN(60); rounds > 0 && env.Breathe(); rounds-- {
		env.CheckState()
	}
	env.Calm = false
}

// disturbIncident begins or ends an incident, or goes back to an earlier stable version.
func (env *environment) disturbIncident() {
	history := env.status().History
	if len(history) == 0 || env.chance(1, 2) {
		env.setIncident(env.incident.failing == 0)
		return
	}

	if earlier := history[env.Rand.IntN(len(history))].Replaced; earlier != "" {
		env.deploy(hashNamed(earlier).template, "alice")
	}
}

func (env *environment) setIncident(lasts bool) {
	env.incident.failing = 0
	if lasts {
		env.incident.failing = env.versionOf(env.status().Stable.Revision)
	}
	env.log("the stable version fails: %t", lasts)
}

// showIncident adds to a verdict on a release that stable fails, as long as that has traffic.
func (env *environment) showIncident(v *gate.Verdict, st *v1alpha1.RolloutStatus) {
	weight := decide.AllowedWeight(st)
	if !env.isFailing(st.Stable.Revision) || v.Value == v1alpha1.VerdictNoData || weight == v1alpha1.FullWeight {
		return
	}

	v.IsStableFailing = true

	hasEvidence := !v.StepStart.IsZero() && v.WindowEnd.Sub(v.StepStart) >= 20*time.Second
	if hasEvidence && weight > 0 && v.Value != v1alpha1.VerdictFail {
		v.StableFails = "errors"
		env.incident.provenIn = v.Release
		env.incident.hasFailed[env.incident.failing] = true
	}
}

func (env *environment) isFailing(revision string) bool {
	return env.incident.failing != 0 && env.incident.failing == env.versionOf(revision)
}

// revertsFailure reports whether a release is the revert of a stable version that has been shown to fail.
func (env *environment) revertsFailure(st *v1alpha1.RolloutStatus) bool {
	return st.Release.IsRevert() && env.incident.hasFailed[env.versionOf(st.Stable.Revision)]
}

// maySkipSoak reports whether a release is a revert, which checkGoesBack has checked, or a proven fix.
func (env *environment) maySkipSoak(st *v1alpha1.RolloutStatus) bool {
	return st.Release.IsRevert() || env.isProvenFix(st)
}

func (env *environment) isProvenFix(st *v1alpha1.RolloutStatus) bool {
	return env.incident.provenIn == st.Release.Number && enforced(&env.rollout.live().Spec)
}

// hasAllTraffic reports whether the status leaves the stable version no traffic.
func (env *environment) hasAllTraffic(st *v1alpha1.RolloutStatus) bool {
	return env.pinsService() && st.Record.DesiredWeight == v1alpha1.FullWeight
}

// checkGoesBack checks OnlyRevertsSkipSteps and PreviousVersionIsRevert for a status update.
func (env *environment) checkGoesBack(p *process, old, now *v1alpha1.RolloutStatus) {
	if seen := env.version(p.kept.target.template); !slices.Contains(env.incident.pushed, seen) {
		env.incident.pushed = append(env.incident.pushed, seen)
	}

	begins := now.Release.Number != old.Release.Number && stageOf(now) == v1alpha1.StageProgressing
	turnsBack := now.Release.GoesBack && !old.Release.GoesBack
	if !begins && !turnsBack || now.Release.Revert || env.member.MayFollowRevert(now) {
		return
	}

	canary := hashNamed(now.Canary.Revision).template
	was := env.ledger.histories[env.core(canary)]
	isOtherVersion := env.version(canary) != env.versionOf(now.Stable.Revision)
	mayGoBack := isOtherVersion && !was.replacedAt.IsZero() && !was.wasReverted
	if now.Release.GoesBack && !mayGoBack {
		env.violate("OnlyRevertsSkipSteps", "release %d skips its steps, and %s was never stable or has been reverted", now.Release.Number, canary)
	}

	hasEnded := slices.ContainsFunc(now.History, func(h v1alpha1.HistoryEntry) bool {
		return h.Result != v1alpha1.ResultPromoted && env.versionOf(h.Revision) == env.version(canary)
	})
	// Otherwise the stable version was itself a way back, even if it had been skipped.
	order := env.incident.pushed
	isOlder := slices.Index(order, env.version(canary)) < slices.Index(order, env.versionOf(now.Stable.Revision))
	isFirstReturn := isOlder && !env.member.HasOlderImages(now) && env.ledger.histories[env.coreOf(now.Stable.Revision)].replacedAt.IsZero()
	isGood := !hasEnded && !env.incident.hasFailed[env.version(canary)]
	if mayGoBack && env.isWayBack(canary, now) && isFirstReturn && isGood && !now.Release.GoesBack {
		env.violate("PreviousVersionIsRevert", "release %d of %s takes all steps", now.Release.Number, canary)
	}
}

// checkShortcut checks RevertWaitsForNoMetrics for a decision.
func (env *environment) checkShortcut(in *decide.Input, d *decide.Decision) {
	st := statusAfter(in, d)
	if !st.Release.IsRevert() || stageOf(st) != v1alpha1.StageProgressing || st.Release.SecondPodAt != nil {
		return
	}

	waitsForMetrics := slices.Contains([]decide.WaitReason{decide.WaitAnalysis, decide.WaitMissingData}, d.Waiting.Reason)
	soaksEarly := d.Waiting.Reason == decide.WaitHold && !env.hasAllTraffic(st)
	if waitsForMetrics || soaksEarly {
		env.violate("RevertWaitsForNoMetrics", "release %d waits at %s for %s", st.Release.Number, percent(st.Record.DesiredWeight), d.Waiting.Message)
	}
}

// checkStaysDegraded checks DegradedUntilServed for a status update.
func (env *environment) checkStaysDegraded(old, now *v1alpha1.RolloutStatus) {
	wasKnown := old.Release.StableFailing != "" && env.isFailing(old.Stable.Revision) && env.incident.provenIn == old.Release.Number
	hasSameStable := now.Stable.Revision == old.Stable.Revision && now.Workload.UID == old.Workload.UID
	mayBeServed := now.Record.DesiredWeight == v1alpha1.FullWeight || env.anyWeight() && stageOf(now).GoesUp()
	seemsRecovered := now.Release.StableFailing == "" && stageOf(now).GoesUp()
	if !wasKnown || !hasSameStable || mayBeServed || seemsRecovered || env.rollout.live().Spec.Analysis == nil {
		return
	}

	if degraded := conditions.Find(now.Conditions, v1alpha1.ConditionDegraded); degraded.Status != "True" {
		env.violate("DegradedUntilServed", "users get the failing stable version in stage %s, and Degraded is %q", stageOf(now), degraded.Status)
	}
}
