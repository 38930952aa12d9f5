package sim

import (
	"math/rand/v2"
	"testing"
	"time"

	"github.com/weir-dev/weir/rollout/decide"
	"github.com/weir-dev/weir/rollout/gate"
	"github.com/weir-dev/weir/rollout/internal/simtest"
	"github.com/weir-dev/weir/rollout/internal/simtest/versioning"
)

// TestVersionedSchedules runs the other kinds of schedules with versioned ConfigMaps.
func TestVersionedSchedules(t *testing.T) {
	configs(versionedConfig).check(t, 5000, 8, versionedLimits())
}

// versionedLimits returns the limits for these schedules, in which a lost copy may hold a release for good.
func versionedLimits() simtest.Limits {
	all := fleetLimits()
	all[string(answerWaits)] = 700
	return all
}

func versionedConfig(rng *rand.Rand) Config {
	c := []configs{randomConfig, replaceConfig, fleetConfig, propagationConfig}[rng.IntN(4)](rng)
	c.Versioned = true
	return c
}

// drawVersioning may sync the ConfigMaps or change their fault. It reports whether it did.
func (env *environment) drawVersioning() bool {
	switch {
	case !env.cfg.Versioned:
		return false
	case !env.cfg.Keeps && env.chance(1, 100):
		env.configFault = versioning.Draw(env.Rand)
		env.log("the fault of the ConfigMaps is %q", env.configFault)
		env.leader.Wake()
		return true
	default:
		return env.chance(1, 6) && env.syncConfigMaps()
	}
}

// syncConfigMaps lets the leader version the ConfigMaps, and reports whether it had work to do.
func (env *environment) syncConfigMaps() bool {
	p := env.leader
	if env.cfg.Keeps {
		return env.syncKept()
	}
	if !env.cfg.Versioned || !p.versions.Sync(env.configFault) {
		return false
	}
	env.log("%s syncs the ConfigMaps", p.Term)
	p.Wake()
	return true
}

// skipPolls returns when the leader wakes instead of at. Its checks of a problem come later and later, and then end.
func (env *environment) skipPolls(at time.Time) time.Time {
	const quietTime = gate.MaxSlotTime + time.Minute // It is longer than any timeout that a problem does not stop.
	p := env.leader
	reason, idle := p.decision.Waiting.Reason, env.Now.Sub(p.busyAt)
	hasProblem := env.configFault != versioning.None && (reason == decide.WaitProblem || reason == decide.WaitStable)
	switch {
	case !hasProblem || at.Sub(env.Now) != time.Minute:
		return at
	case idle > quietTime:
		return time.Time{}
	default:
		return at.Add(idle)
	}
}

func (p *process) observeVersions(in *decide.Input) {
	if p.env.cfg.Versioned {
		p.versions.Observe(in, p.env.configFault)
		p.observeKept(in)
	}
}

// checkVersions checks C1.
func (p *process) checkVersions(in *decide.Input, d *decide.Decision) {
	if !p.env.cfg.Versioned {
		return
	}
	if p.versions.Decided(in, d); d.Status != nil || len(d.Effects) > 0 || p.busyAt.IsZero() {
		p.busyAt = p.env.Now
	}
	if err := versioning.Check(in, d); err != nil {
		p.env.violate("C1", "%v", err)
	}
}
