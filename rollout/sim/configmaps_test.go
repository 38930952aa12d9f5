package sim

import (
	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/rollout/decide"
)

// configName is the ConfigMap of a template, without which no pod of that starts.
func configName(t template) string { return "web-" + t.String() }

// pushConfig is what a push with a template does to ConfigMaps: it brings its own, and takes
// the others away, at once or some time later.
func (w *World) pushConfig(t template) {
	if !w.cfg.Prunes {
		return
	}
	w.pruned[t] = false
	if w.pruning = w.chance(2, 3); !w.pruning {
		w.prune()
	}
}

// prune takes away the ConfigMaps that are not in Git any more.
func (w *World) prune() {
	w.pruning = false
	for t := range w.pruned {
		w.pruned[t] = template(t) != w.target.live().template
	}
	w.touched = true
	w.log("gitops: prunes all ConfigMaps but %s", configName(w.target.live().template))
}

// observeStable shows what the pods of the stable version lack while another one is held.
func (p *process) observeStable(in *decide.Input) {
	stable, newest := hashNamed(in.Rollout.Status.Stable.Revision), p.w.target.at(p.View[kindTarget]).template
	if !in.Fresh || stable.template == newest || !p.w.pruned[stable.template] {
		return
	}
	for i := range in.Sets {
		if s := &in.Sets[i]; s.Owner == decide.OwnerTarget && s.Hash == in.Rollout.Status.Stable.Revision && s.Available < s.Size {
			s.Stuck = "ConfigMap " + configName(stable.template) + " not found"
		}
	}
}

// checkConfig: H23, at rest people are told of the ConfigMap without which the stable version
// cannot start pods.
func (w *World) checkConfig() {
	st, t := w.status(), w.target.live()
	stable := hashNamed(st.Stable.Revision)
	s := w.sets.live().find(stable)
	if s != nil && t.template != stable.template && t.paused && s.available < s.size && w.pruned[stable.template] &&
		st.Stable.Trouble == "" && !w.exemptIf(st.Release.Stage == v1alpha1.StageAdopting || w.rollout.live().DeletionTimestamp != nil, configUntold) {
		w.violate("H23", "%s lacks pods, and nobody is told that ConfigMap %s is gone", stable, configName(stable.template))
	}
}
