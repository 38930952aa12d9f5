package sim

import (
	"slices"
	"strconv"
	"time"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/rollout/decide"
)

// This file simulates a ConfigMap that every push edits in place, and checks U2.

// sharedConfig is what the pods have read from that ConfigMap.
type sharedConfig struct {
	// pods has the pods of each ReplicaSet by its ID, oldest first.
	pods map[int32][]configuredPod
	// pushed is when each change of the template was made. read marks the changes on which Weir has acted.
	pushed map[int]time.Time
	read   map[int]bool
	// surge is the revision of the additional pod of a restart, and surgeVersion the resourceVersion of its ReplicaSet.
	surge        string
	surgeVersion int64
	restarts     restarts
}

type configuredPod struct {
	started time.Time
	// content is the template whose configuration the pod has, and change the push that brought it. change is 0
	// unless the pod was a stable one, or that push was queued.
	content template
	change  int
	// hasCopy is true if the pod refers to the copy that Weir has kept for its version.
	hasCopy bool
}

// configurePods gives new pods the current content. A ReplicaSet loses its oldest pods first.
func (env *environment) configurePods() {
	c, t, all := &env.config, env.target.live(), env.sets.live()
	if !env.cfg.SharesConfig && !env.cfg.Variants {
		return
	}
	pod := configuredPod{started: env.Now, content: t.template}
	if c.pods == nil {
		c.pods, c.pushed, c.read, pod.started = map[int32][]configuredPod{}, map[int]time.Time{}, map[int]bool{}, env.Now.Add(-time.Hour)
	}
	if c.pushed[t.changes].IsZero() {
		c.pushed[t.changes] = env.Now
		env.notePush()
	}
	for _, s := range all.list[:all.n] {
		if pod.change = 0; s.hash.String() == env.status().Stable.Revision || env.status().Release.QueuedRevision != "" {
			pod.change = t.changes
		}
		pods := c.pods[s.id]
		for len(pods) < int(s.pods) {
			pods = append(pods, env.admit(pod, s.hash.template))
		}
		c.pods[s.id] = pods[len(pods)-int(s.pods):]
	}
}

// observeConfig adds the time of the push and the progress of a restart to the input.
func (p *process) observeConfig(in *decide.Input) {
	env, c, st := p.env, &p.env.config, &in.Rollout.Status
	p.surge = hash{}
	if p.observeVariants(in); !env.cfg.SharesConfig && !env.cfg.Variants || !in.Fresh {
		return
	}
	all, r := env.sets.at(p.View[kindSets]), &in.Restart
	stable, canary := all.find(hashNamed(st.Stable.Revision)), all.find(hashNamed(st.Canary.Revision))
	*r = decide.Restart{Surge: c.surge, SurgeAvailable: env.hasSurge(hashNamed(c.surge))}
	if r.SurgeAvailable {
		p.surge = hashNamed(c.surge)
	}
	if t := hashNamed(c.surge).template; c.surge != "" && env.pruned[t] {
		r.SurgeFailure = "ConfigMap " + configName(t) + " not found"
	}
	find := func(s *set) {
		isOld := func(pod configuredPod) bool {
			return decide.NeedsRestart(st, pod.started.Add(p.Skew), pod.started.Add(p.Skew))
		}
		if i := slices.IndexFunc(c.pods[s.id], isOld); i >= 0 {
			r.Pod, r.PodReady = strconv.Itoa(i), i < int(s.available)
		}
		r.Ready = s.available
	}
	if stable != nil {
		if find(stable); env.cfg.SharesConfig {
			in.Target.ConfigSharedSince = c.pushed[env.target.at(p.View[kindTarget]).changes]
		}
	}
	isStableDone := stable == nil || r.Pod == "" && r.Surge != st.Stable.Revision
	if r.IsCanary = isStableDone && canary != nil && decide.RestartsCanary(st); r.IsCanary {
		find(canary)
	}
}

// hasSurge reports whether a restart has an additional pod of a version available.
func (env *environment) hasSurge(h hash) bool {
	return env.config.surge != "" && hashNamed(env.config.surge) == h && !env.pruned[h.template] && env.quality[h.template] != stuck
}

// hasLostSurge reports whether the additional pod that p saw available no longer is.
func (env *environment) hasLostSurge(p *process) bool {
	return p.surge != hash{} && !env.hasSurge(p.surge)
}

// noteConfigRead remembers the push on which a status update rests.
func (env *environment) noteConfigRead(p *process, old, now *v1alpha1.RolloutStatus) {
	env.noteRestartRead(p, old, now)
	switch {
	case old.Stable.Revision != now.Stable.Revision && now.Stable.Revision != old.Canary.Revision, old.Workload.UID != now.Workload.UID:
		clear(env.config.read)
	case env.cfg.SharesConfig && p.decidedOn != nil:
		env.config.read[p.kept.target.changes] = true
	}
}

func isRestartEffect(e *decide.Effect) bool {
	return slices.Contains([]decide.EffectKind{decide.EffectCreateSurge, decide.EffectDeleteSurge, decide.EffectEvict, decide.EffectRestart}, e.Kind)
}

// performRestart applies an effect of a restart. Without Config.Variants, pods are replaced at once.
func (env *environment) performRestart(e *decide.Effect) {
	c, s := &env.config, env.sets.live().find(hashNamed(e.Revision))
	switch i := int(atoi(e.Name)); {
	case e.Kind == decide.EffectCreateSurge, e.Kind == decide.EffectDeleteSurge:
		c.surge = e.Revision
		c.surgeVersion++
	case s == nil:
	case e.Kind == decide.EffectRestart:
		c.pods[s.id] = nil
	case i < len(c.pods[s.id]):
		if c.pods[s.id] = slices.Delete(c.pods[s.id], i, i+1); env.cfg.Variants && i < int(s.available) {
			all := env.sets.live()
			env.drainNode(slices.IndexFunc(all.list[:all.n], func(other set) bool { return other.id == s.id }))
		}
	}
	env.touched = env.touched || env.cfg.Variants
}

// checkContent checks R1 and U2 at rest. A rolling update would not finish either while pods are missing.
func (env *environment) checkContent() {
	stable := env.sets.live().find(hashNamed(env.status().Stable.Revision))
	if env.checkRestarted(); stable == nil || !env.cfg.SharesConfig || stable.hash.template != env.target.live().template || env.short() {
		return
	}
	isPaused := env.target.live().mark == byUser && env.status().Release.Stage == v1alpha1.StageAdopting
	for _, pod := range env.config.pods[stable.id] {
		if pod.content != stable.hash.template && pod.change > 0 && env.config.read[pod.change] && !env.exemptIf(isPaused, updatePaused) {
			env.violate("U2", "a pod of %s still has the configuration of %s", stable.hash, pod.content)
		}
	}
}
