package sim

import "github.com/weir-dev/weir/rollout/decide"

// configName returns the name of the ConfigMap that pods of t need in order to start.
func configName(t template) string { return "web-" + t.String() }

// pushConfig creates the ConfigMap of t, and prunes the others either now or later.
func (env *environment) pushConfig(t template) {
	if !env.cfg.Prunes {
		return
	}
	env.pruned[t] = false
	if env.pruning = env.chance(2, 3); !env.pruning {
		env.prune()
	}
}

// prune deletes the ConfigMaps that are no longer in Git.
func (env *environment) prune() {
	env.pruning = false
	for t := range env.pruned {
		env.pruned[t] = template(t) != env.target.live().template && !env.kept[t]
	}
	env.touched = true
	env.log("gitops: prunes all ConfigMaps but %s", configName(env.target.live().template))
}

// observeStable adds the stable version's missing ConfigMap to the input, while another version is held.
func (p *process) observeStable(in *decide.Input) {
	stable, newest := hashNamed(in.Rollout.Status.Stable.Revision), p.env.target.at(p.View[kindTarget]).template
	if !in.Fresh || stable.template == newest || !p.env.pruned[stable.template] {
		return
	}
	for i := range in.Sets {
		if s := &in.Sets[i]; s.Owner == decide.OwnerTarget && s.Hash == in.Rollout.Status.Stable.Revision && s.Available < s.Size {
			s.Stuck = "ConfigMap " + configName(stable.template) + " not found"
		}
	}
}

// checkConfig checks H23: at rest, the status reports a missing ConfigMap that keeps stable pods from starting.
func (env *environment) checkConfig() {
	st, t := env.status(), env.target.live()
	stable := hashNamed(st.Stable.Revision)
	s := env.sets.live().find(stable)
	env.checkKeptConfig()
	if s != nil && t.template != stable.template && t.paused && s.available < s.size && env.pruned[stable.template] &&
		st.Stable.Trouble == "" {
		env.violate("H23", "%s lacks pods, and the status does not report that ConfigMap %s is gone", stable, configName(stable.template))
	}
}
