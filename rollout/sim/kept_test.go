package sim

import (
	"math/rand/v2"
	"testing"
	"time"

	"k8s.io/apimachinery/pkg/api/meta"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/rollout/decide"
	"github.com/weir-dev/weir/rollout/internal/simtest/versioning"
)

// TestKeptSchedules runs the other kinds of schedules with the chart's default. Each push prunes the ConfigMap, or edits
// it along with a checksum. In the other kinds, Config.Prunes and Config.SharesConfig stand for what Weir cannot keep.
func TestKeptSchedules(t *testing.T) {
	configs(keptConfig).check(t, 5000, 8, versionedLimits())
}

func keptConfig(rng *rand.Rand) Config {
	c := versionedConfig(rng)
	c.Keeps = true
	c.SharesConfig = !c.Prunes

	return c
}

// syncKept lets the leader copy the ConfigMaps and look for a loss. It reports whether it had work to do.
func (env *environment) syncKept() bool {
	p, newest := env.leader, env.target.live().template

	env.configFault = versioning.None
	if env.hasLostConfig() {
		env.configFault = versioning.StableLost
	}
	if !p.versions.Sync(env.configFault) {
		return false
	}

	if env.cfg.Hold == v1alpha1.HoldAdmissionPolicy {
		env.kept[newest] = true
	}

	env.log("%s keeps the ConfigMap of %s", p.Term, newest)
	p.Wake()

	return true
}

func (env *environment) hasLostConfig() bool {
	stable := env.status().Stable.Revision
	return stable != "" && env.pruned[hashNamed(stable).template]
}

// admit gives a new pod of a template its copy, if there is one.
func (env *environment) admit(pod configuredPod, of template) configuredPod {
	if env.kept[of] {
		pod.content, pod.hasCopy = of, true
	}

	return pod
}

// exposedUpTo returns when the newest stable pod started that refers to the ConfigMap of a rolled-back push, or zero.
func (env *environment) exposedUpTo(st *v1alpha1.RolloutStatus) (newest time.Time) {
	stable := env.sets.live().find(hashNamed(st.Stable.Revision))
	if stable == nil || !env.kept[stable.hash.template] || st.Release.Stage != v1alpha1.StageAborted {
		return time.Time{}
	}

	for _, pod := range env.config.pods[stable.id] {
		if !pod.hasCopy && pod.started.After(newest) {
			newest = pod.started
		}
	}

	return newest
}

func (p *process) observeKept(in *decide.Input) {
	if upTo := p.env.exposedUpTo(&in.Rollout.Status); !upTo.IsZero() && in.Config.State == decide.ConfigVersioned {
		in.Config.ReplaceUpTo = upTo.Add(p.Skew)
	}
}

// checkKeptConfig checks C2.
func (env *environment) checkKeptConfig() {
	st := env.status()
	if !env.cfg.Keeps || env.rollout.live().DeletionTimestamp != nil || env.target.live().uid == 0 {
		return
	}

	if env.hasLostConfig() && !meta.IsStatusConditionTrue(st.Conditions, v1alpha1.ConditionDegraded) {
		env.violate("C2", "%s has lost its ConfigMap, and the Rollout is not Degraded", st.Stable.Revision)
	}
	if !env.exposedUpTo(st).IsZero() && !env.short() {
		env.violate("C2", "a pod of %s still refers to the ConfigMap of the version that was rolled back", st.Stable.Revision)
	}
}
