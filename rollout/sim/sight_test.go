package sim

import (
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"github.com/weir-dev/weir/apis/evidence"
	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/rollout/decide"
	"github.com/weir-dev/weir/rollout/gate"
)

// TestSightSchedules runs all kinds with canaries that are not scraped, and with users who stay away.
func TestSightSchedules(t *testing.T) { configs(sightConfig).check(t, 3000, 5, fleetLimits()) }

// sight is what the analysis can see of the canary.
type sight struct {
	// unscrapedUntil is when the source scrapes the canary's pods again.
	unscrapedUntil time.Time
	// isNight is true while the service, which has users, gets no requests.
	isNight bool
	// served is the latest release whose canary has served users.
	served int64
}

// forGood is longer than any schedule.
const forGood = 10000 * time.Hour

// sightConfig returns a configuration with an enforced analysis, which often sees nothing.
func sightConfig(rng *rand.Rand) Config {
	draw := []configs{randomConfig, replaceConfig, fleetConfig, propagationConfig}[rng.IntN(4)]
	c := draw(rng)
	for c.Analysis == nil || c.Analysis.Reports() {
		c = draw(rng)
	}
	c.Blindness = 15

	return c
}

// disturbSight begins or ends a night, or a time in which only the stable pods are scraped.
func (env *environment) disturbSight() {
	if env.chance(1, 2) {
		env.setNight(!env.sight.isNight)
		return
	}

	lengths := []time.Duration{0, 5 * time.Minute, time.Hour}
	if env.canShield() { // Otherwise Weir would try again forever, and the schedule would never rest.
		lengths = append(lengths, forGood)
	}
	env.stopScrapes(lengths[env.Rand.IntN(len(lengths))])
}

func (env *environment) setNight(isNight bool) {
	env.sight.isNight = isNight
	env.log("users stay away: %t", isNight)
}

func (env *environment) stopScrapes(length time.Duration) {
	env.sight.unscrapedUntil = env.Now.Add(length)
	env.log("the canary is not scraped for %s", length)
}

func (env *environment) isUnscraped() bool { return env.Now.Before(env.sight.unscrapedUntil) }

// canShield reports whether the canary can have pods that serve nobody.
func (env *environment) canShield() bool {
	return env.cfg.Switched || env.routed() && env.cfg.OtherCallers != v1alpha1.OtherCallersShared
}

// nextSightChange returns when the analysis will see something else although nothing else happens, or zero.
func (env *environment) nextSightChange() time.Time {
	if !env.isUnscraped() {
		return time.Time{}
	}

	if verified := env.status().Release.VerifiedAt; verified != nil {
		graceEnds := verified.Add(scrapeGrace + time.Second - env.leader.Skew)
		if graceEnds.After(env.Now) && graceEnds.Before(env.sight.unscrapedUntil) {
			return graceEnds
		}
	}

	if env.sight.unscrapedUntil.Sub(env.Now) > forGood/2 {
		return time.Time{}
	}

	return env.sight.unscrapedUntil
}

// scrapeGrace is how long the real analysis waits for the first samples of a step.
const scrapeGrace = 2 * time.Minute

// limitSight removes from a verdict what the analysis cannot see, and says what it lacks.
func (env *environment) limitSight(v *gate.Verdict, st *v1alpha1.RolloutStatus) {
	empty := gate.Verdict{
		Release: v.Release, Revision: v.Revision, StepStart: v.StepStart, WindowEnd: v.WindowEnd,
		Value: v1alpha1.VerdictInconclusive, Step: v1alpha1.VerdictInconclusive, Message: "no requests",
	}
	isVerified := !v.StepStart.IsZero()
	age := v.WindowEnd.Sub(v.StepStart)

	switch {
	case v.Value == v1alpha1.VerdictNoData:
		v.Samples = evidence.SamplesMissing
	case env.cfg.Blindness == 0:
	case st.Canary.Replicas == 0 && !env.hasPods(hashNamed(st.Canary.Revision)):
		// Nothing can be scraped.
	case env.isUnscraped() && isVerified && age < scrapeGrace:
		*v = empty
		v.Samples = evidence.SamplesMissing
	case env.isUnscraped():
		*v = empty
		v.Value, v.Step = v1alpha1.VerdictNoData, v1alpha1.VerdictNoData
		v.Samples, v.MissingSince, v.Message = evidence.SamplesUnseen, st.Release.StartTime.Time, "its pods are no targets"
	case env.sight.isNight:
		*v = empty
		v.Samples = evidence.SamplesPresent
		v.SoonestPass = v.WindowEnd.AddDate(1, 0, 0)
	default:
		v.Samples = evidence.SamplesPresent
		if isVerified && age >= 20*time.Second && st.Record.DesiredWeight > 0 {
			env.sight.served = v.Release
		}
	}

	if env.cfg.Blindness > 0 && env.sight.served != v.Release {
		v.MissingUsers = evidence.MinUsers
	}
}

// checkSeen checks NoStepEndsUnseen and NoPromotionWithoutUsers for a step that ends by itself.
func (env *environment) checkSeen(p *process, old, now *v1alpha1.RolloutStatus) {
	spec := &env.rollout.live().Spec
	if !enforced(spec) {
		return
	}

	isExposed := old.Record.DesiredWeight > 0 || old.Record.DesiredExtras != ""
	hasSamples := p.hasData(old) && !p.decidedBy.Samples.AreMissing()
	if isExposed && !hasSamples {
		env.violate("NoStepEndsUnseen", "step %d of release %d ends without samples", old.Release.StepIndex, old.Release.Number)
	}

	gainsAll := now.Record.DesiredWeight == v1alpha1.FullWeight && old.Record.DesiredWeight > 0
	if !gainsAll || env.cfg.Blindness == 0 || env.sight.served == old.Release.Number {
		return
	}

	// The user has asked for these, and a version that was stable has served before.
	advancesAnyway := spec.Analysis.OnLowTraffic == v1alpha1.OnTimeoutAdvance || spec.Analysis.OnTimeout == v1alpha1.OnTimeoutAdvance && !env.sight.isNight
	wasStable := old.Record.Core == old.Record.StableCore || slices.ContainsFunc(old.History, func(h v1alpha1.HistoryEntry) bool {
		return h.ReplacedCore == old.Record.Core
	})
	if !advancesAnyway && !wasStable {
		env.violate("NoPromotionWithoutUsers", "release %d leaves step %d before it has served anybody", old.Release.Number, old.Release.StepIndex)
	}
}

// checkSightAtRest checks UnscrapedCanaryHasNoTraffic, and that a release goes on by itself once it is scraped.
func (env *environment) checkSightAtRest() {
	ro, st := env.rollout.live(), env.status()
	if stageOf(st) != v1alpha1.StageProgressing || !enforced(&ro.Spec) || !env.metricsUp {
		return
	}

	if !env.isUnscraped() {
		if st.Release.UnseenSince != nil && env.hasPods(hashNamed(st.Canary.Revision)) {
			env.violate("UnscrapedCanaryHasNoTraffic", "release %d is scraped again, and still waits for that", st.Release.Number)
		}
		return
	}

	canary, routes := hashNamed(st.Canary.Revision), env.routes.live()
	isRouted := slices.ContainsFunc(routes.list[:routes.n], func(r route) bool { return r.served > 0 || r.servedRules != "" || r.session > 0 })
	isSelected := env.cfg.Switched && env.slices.live().user.count(canary) > 0
	canDoWithout := env.hasPods(hashNamed(st.Stable.Revision)) && st.Release.StableDownSince == nil && !st.Release.IsRevert()
	if canDoWithout && (isRouted || isSelected) {
		env.violate("UnscrapedCanaryHasNoTraffic", "canary %s is not scraped, and has traffic although stable can serve", canary)
	}
}

// waitsForSight reports whether a reason to wait is true because of what the analysis cannot see.
func (env *environment) waitsForSight(reason decide.WaitReason) bool {
	switch reason {
	case decide.WaitMissingData:
		return env.isUnscraped()
	case decide.WaitAnalysis:
		return env.sight.isNight && env.sight.served != env.status().Release.Number
	default:
		return false
	}
}

// scrapesMissed reports whether onMissingData asks to roll back a canary that has been unscraped for the timeout.
func (env *environment) scrapesMissed(p *process, old *v1alpha1.RolloutStatus) bool {
	a, since := env.rollout.live().Spec.Analysis, old.Release.UnseenSince
	if since == nil || a.OnMissingData != v1alpha1.HoldActionRollback || p.decidedBy.Samples == evidence.SamplesPresent {
		return false
	}

	return p.Clock().Sub(since.Time) >= a.Timeout.Or(30*time.Minute)
}
