package sim

// This file checks K19: a revert leaves no node with the ConfigMap of the reverted template.

var sharedConfig = []string{"ConfigMap cassandra"}

// sharedConfig returns the objects that all templates refer to.
func (env *environment) sharedConfig() []string {
	if !env.cfg.SharedConfig {
		return nil
	}
	return sharedConfig
}

// trackConfig notes the nodes that run with the ConfigMap of a push that Weir has seen. A push that is undone
// before that leaves no trace.
func (env *environment) trackConfig() {
	if !env.cfg.SharedConfig {
		return
	}
	for node, at := range env.places {
		if k, s := env.known(at.set), &env.sets.Live()[at.set]; isChanged(k) && s.template == env.nodes[node].config &&
			templateNamed(k.Revision) == s.template && !env.pods.Live()[node].startedAt.Before(s.pushedAt) {
			env.ledger.configSeen[node] = true
		}
	}
}

// checkConfig checks a ring that Weir reports as stable.
func (env *environment) checkConfig() {
	for node, at := range env.places {
		if c := &env.nodes[node]; c.up && env.ledger.configSeen[node] && c.config != env.sets.Live()[at.set].template {
			env.Violate("K19", "the ring is stable, but %s still runs with the ConfigMap of %s", env.podName(node), c.config)
		}
	}
}
