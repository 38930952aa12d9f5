package sim

import (
	"github.com/weir-dev/weir/rollout/decide"
	"github.com/weir-dev/weir/rollout/internal/simtest"
)

// observeHealth adds to a live read why pods are unavailable.
func observeHealth(in *decide.Input) {
	if !in.Fresh || !decide.LacksPods(in) {
		return
	}
	for i := range in.Sets {
		if s := &in.Sets[i]; s.Available < s.Size && (s.Faltering || s.Crash != nil || s.Stuck != "" || s.Obstacle != "") {
			in.Health = decide.Health{IsFault: true, Pod: "web-1", Cause: "pod web-1 is not ready"}
		}
	}
}

// checkHealth checks P1.
func (env *environment) checkHealth() {
	t, all := env.target.live(), env.sets.live()
	var available, own int32
	for _, s := range all.list[:all.n] {
		if env.hasSurge(s.hash) {
			s.available = min(s.available+1, s.size)
		}
		switch {
		case s.owner == decide.OwnerWeir:
			available += s.available
		case s.owner == decide.OwnerTarget && s.ownerUID == t.uid:
			available, own = available+s.available, own+s.available
		}
	}
	if err := simtest.CheckHealth(env.status(), t.replicas, available, own); err != nil && t.uid != 0 {
		env.violate("P1", "%v", err)
	}
}
