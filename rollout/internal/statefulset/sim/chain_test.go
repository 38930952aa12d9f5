package sim

import (
	"maps"
	"runtime/debug"
	"testing"

	"k8s.io/apimachinery/pkg/types"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/rollout/faults"
	"github.com/weir-dev/weir/rollout/internal/simtest/chain"
	"github.com/weir-dev/weir/rollout/internal/simtest/versioning"
)

// TestChainSchedules runs StatefulSets in chains of spec.releaseAfter.
func TestChainSchedules(t *testing.T) {
	defer debug.SetGCPercent(debug.SetGCPercent(1000)) // The live heap is small.
	own := maps.Clone(limits)
	own[pinned] = 1_900 // In a chain, a newer template also waits for its predecessors.
	chain.Simulation(runChain).Check(t, "./rollout/internal/statefulset/sim", 500, own)
}

func runChain(c *chain.Chain) faults.Result {
	c.Versions = versions
	var all []*environment
	for _, m := range c.Members {
		base := faults.New(c.Rand.Uint64())
		cfg := randomConfig(base)
		cfg.Orderly, cfg.Fleet, cfg.Versioned, cfg.Quality[versions] = c.IsOrderly, base.Chance(1, 4), base.Chance(1, 6), good
		if c.IsOrderly {
			cfg.Empty, cfg.Quality[1] = false, good
		}
		if c.Trace {
			base.Trace()
			base.Log("%+v", cfg)
		}
		env := newEnvironment(base, cfg)
		env.member, env.live().UID, env.Faults, env.cooperative = m, types.UID(m.Name), randomRates(base), base.Chance(2, 3)
		m.Join(base, member{env})
		all = append(all, env)
	}
	result := c.Run()
	for _, env := range all {
		env.exemptions.AddTo(result.Counts)
	}
	return result
}

// member is an environment as a workload of a chain.
type member struct{ *environment }

func (m member) Event() {
	m.stepKubelets() // Another member may have advanced the clock.
	m.calmAt = 0
	m.environment.Event()
}

// Breathe counts a new deadline as a change, because another member's clock may have run past the old one.
func (m member) Breathe() bool {
	before := m.live().Status.Release.Deadline
	moved := m.environment.Breathe()
	if !before.Equal(m.live().Status.Release.Deadline) {
		m.changedAt = m.elapsed()
	}
	return moved
}

func (m member) Live() (*v1alpha1.Rollout, chain.Manifest) {
	s := m.set.Live()
	return *m.rollout.Live(), chain.Manifest{Version: chain.Version(s.template.core()), Ref: s.changeRef}
}

func (m member) VersionOf(revision string) chain.Version {
	if t := templateOf(revision); t != 0 {
		return chain.Version(t.core())
	}
	return 0
}

func (m member) Pods(v chain.Version) (n int32, isAlone bool) {
	total := int32(0)
	for i := range maxReplicas {
		if p := &m.pods.Live()[i]; p.uid != 0 {
			if total++; p.template.core() == template(v) {
				n++
			}
		}
	}
	return n, n == total
}

func (m member) Push(change chain.Manifest) {
	m.apply(template(change.Version))
	m.set.Live().changeRef = change.Ref // It is part of the same write.
}

func (m member) Request(action v1alpha1.ApprovalAction) { m.request(action) }

func (m member) Repair() { m.cooperative, m.repaired, m.configFault = true, false, versioning.None }

func (m member) Wake() {
	m.verdict.Next()
	m.interruptions, m.changedAt = m.interruptions+count(m.member.IsFollower()), m.elapsed()
}
