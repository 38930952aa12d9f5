package sim

import (
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/rollout/decide"
	"github.com/weir-dev/weir/rollout/internal/simtest"
)

// This file simulates restarts and informational labels, and checks R1 and R2. With Config.Variants, there are
// only the versions A and B: C is a restart of B, D is B with another chart label, and E is a restart of A.

const (
	templateA template = iota + 1
	templateB
	restartOfB
	relabeledB
	restartOfA
)

// TestRestartSchedules is TestSchedules with restarts and informational labels, for both types of capacity.
func TestRestartSchedules(t *testing.T) { configs(restartConfig).check(t, 10000, 8, restartLimits()) }

func restartLimits() simtest.Limits {
	all := fleetLimits()
	all[string(onlyPodRestarts)], all[string(lateEviction)] = 50_000, 2_200
	all[string(podsChangedBeforeWrite)] = 18_000 // Each eviction is one more write that a change of pods can precede.
	return all
}

func restartConfig(rng *rand.Rand) Config {
	c := []configs{randomConfig, randomConfig, replaceConfig, fleetConfig}[rng.IntN(4)](rng)
	c.Variants, c.SharesConfig, c.PortChanges = true, false, false
	return c
}

// core returns a template without its restart mark.
func (env *environment) core(t template) template {
	switch {
	case env.cfg.Variants && t == restartOfB:
		return templateB
	case env.cfg.Variants && t == restartOfA:
		return templateA
	}
	return t
}

// version returns a template without its restart mark and its informational labels.
func (env *environment) version(t template) template {
	if env.cfg.Variants && t == relabeledB {
		return templateB
	}
	return env.core(t)
}

func (env *environment) coreOf(revision string) template {
	return env.core(hashNamed(revision).template)
}

func (env *environment) versionOf(revision string) template {
	return env.version(hashNamed(revision).template)
}

// hashes returns what package workload derives from a template.
func (env *environment) hashes(t template) (core, version, marks string) {
	if env.version(t) == templateB {
		version = "vB"
	}
	if env.core(t) != t {
		marks = t.String()
	}
	return hash{template: env.core(t), weir: true}.String(), version, marks
}

// restarts is what users have done to have pods replaced.
type restarts struct {
	// request is the annotation weir.dev/restart-request.
	request string
	// isAsked is true once a user has asked for any restart.
	isAsked bool
	// due is the latest restart that has to reach the pods.
	due dueRestart
	// pushed is the workload's template.
	pushed template
	// wasRead is true once a status update has rested on C.
	wasRead bool
}

// dueRestart is a restart, with what it came to.
type dueRestart struct {
	at      time.Time
	rollout string
	target  int
	// change is the push that has brought it, until a status update rests on that. Another push may withdraw it till then.
	change int
}

func (env *environment) newDueRestart(change int) dueRestart {
	return dueRestart{env.Now, string(env.rollout.live().UID), env.target.live().uid, change}
}

// isManaging reports whether Weir has a stable version of the present workload, and is to keep it.
func (env *environment) isManaging() bool {
	ro, t := env.rollout.live(), env.target.live()
	return ro.exists && ro.DeletionTimestamp == nil && ro.Status.Stable.Revision != "" && string(ro.Status.Workload.UID) == uids[t.uid%len(uids)]
}

// requestRestart does what the plugin's restart command does.
func (env *environment) requestRestart() {
	if r := &env.config.restarts; env.isManaging() {
		r.request, r.isAsked, r.due = decide.RestartRequest(&env.rollout.live().Rollout, env.Now), true, env.newDueRestart(0)
		env.target.next()
		env.touched = true
		env.log("user: requests a restart")
	}
}

// notePush notes the restart that a user's template may be.
func (env *environment) notePush() {
	r, t := &env.config.restarts, env.target.live()
	before := r.pushed
	r.pushed = t.template
	r.isAsked = r.isAsked || env.core(t.template) != t.template
	isNew := t.template == restartOfB && before != restartOfB && !r.wasRead // Unlike a real mark, that of C never changes.
	if env.cfg.Variants && isNew && t.paused && env.isManaging() && env.version(hashNamed(env.status().Stable.Revision).template) == templateA {
		r.due = env.newDueRestart(t.changes)
	}
}

// noteRestartRead remembers the template on which a status update rests.
func (env *environment) noteRestartRead(p *process, old, now *v1alpha1.RolloutStatus) {
	r := &env.config.restarts
	if now.Stable.Revision != old.Stable.Revision && (r.due.change > 0 || now.Stable.Revision != old.Canary.Revision) {
		r.due = dueRestart{} // It may be a restart between releases now, or the workload has replaced the pods by itself.
	}
	if p.decidedOn == nil {
		return
	}
	t := &p.kept.target
	if r.wasRead = r.wasRead || t.template == restartOfB; r.due.change == t.changes && t.paused {
		r.due.change = 0
	}
	if t.template == restartOfB && r.due.change > t.changes {
		r.due = dueRestart{} // Weir has only now seen an earlier push of the same mark.
	}
}

// observeVariants adds the hashes of the templates and the request to the input.
func (p *process) observeVariants(in *decide.Input) {
	env, t := p.env, &in.Target
	if t.RestartRequest = env.config.restarts.request; !env.cfg.Variants || !in.Fresh || t.UID == "" {
		return
	}
	t.Core, t.VersionHash, t.RestartMarks = env.hashes(env.target.at(p.View[kindTarget]).template)
	for i := range in.Sets {
		s := &in.Sets[i]
		s.Core, s.VersionHash, s.RestartMarks = env.hashes(hashNamed(s.Hash).template)
	}
}

// checkEviction checks R2 for a decision, against what it has read.
func (env *environment) checkEviction(p *process, in *decide.Input, d *decide.Decision) {
	i := slices.IndexFunc(d.Effects, func(e decide.Effect) bool { return e.Kind == decide.EffectEvict })
	if i < 0 || !env.cfg.Variants {
		return
	}
	e := &d.Effects[i]
	s := env.sets.at(p.View[kindSets]).find(hashNamed(e.Revision))
	if !env.config.restarts.isAsked {
		env.violate("R2", "Weir evicts a pod of %s, although nobody has asked for a restart", s.hash)
	}
	if atoi(e.Name) >= s.available {
		return
	}
	isStable := e.Revision == in.Rollout.Status.Stable.Revision
	hasSurge := in.Restart.Surge == e.Revision && in.Restart.SurgeAvailable
	if s.available < s.size || isStable && env.cfg.Unavailable == 0 && !hasSurge {
		env.violate("R2", "Weir evicts a pod of %s, which has %d of %d and none to spare", s.hash, s.available, s.size)
	}
}

// havePodsChanged reports whether pods have changed between a decision and its effect. An eviction makes one change itself.
func (env *environment) havePodsChanged(p *process, e *decide.Effect) bool {
	if env.hasLostSurge(p) || env.hasGainedSurge(p, e) {
		return true
	}
	if e.Kind == decide.EffectEvict {
		return p.View[kindSets] < env.sets.Head()-1
	}
	return env.changedSince(p)
}

// checkRestarted checks R1 at rest. A rolling update would not finish either while pods are missing.
func (env *environment) checkRestarted() {
	due, st, t := env.config.restarts.due, env.status(), env.target.live()
	isWithdrawn := due.change > 0 && (due.change != t.changes || !t.paused)
	if due.at.IsZero() || isWithdrawn || !env.isManaging() || due.rollout != string(env.rollout.live().UID) || due.target != t.uid || env.short() {
		return
	}
	serving := []string{st.Stable.Revision}
	if st.Release.Stage.GoesUp() {
		serving = append(serving, st.Canary.Revision)
	}
	for _, revision := range serving {
		if t := hashNamed(revision).template; env.pruned[t] || env.quality[t] == stuck {
			return // Its new pods do not start, which stops the restart.
		}
		s := env.sets.live().find(hashNamed(revision))
		isOld := func(pod configuredPod) bool { return pod.started.Before(due.at.Add(-time.Second - tolerance)) }
		if s == nil || !slices.ContainsFunc(env.config.pods[s.id], isOld) {
			continue
		}
		if !env.exemptIf(t.mark == byUser && st.Release.Stage == v1alpha1.StageAdopting, updatePaused) {
			env.violate("R1", "a restart has not reached a pod of %s, in stage %s", s.hash, st.Release.Stage)
		}
	}
}

// hasGainedSurge reports whether e has deleted an additional pod that p saw unavailable. If that has moved requests,
// the pod has become available in between.
func (env *environment) hasGainedSurge(p *process, e *decide.Effect) bool {
	return e.Kind == decide.EffectDeleteSurge && p.surge == hash{}
}
