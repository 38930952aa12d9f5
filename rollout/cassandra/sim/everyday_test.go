package sim

import (
	"cmp"
	"math"
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/rollout/faults"
	"github.com/weir-dev/weir/rollout/internal/simtest"
)

// This file releases a good change in a ring with everyday trouble.

// sidecar is the name of the second container of each pod.
const sidecar = "backup"

// exitSidecar ends the sidecar of a node. Its pod is ready again before the next poll.
func (env *environment) exitSidecar(node int) {
	if env.pods.Live()[node].ready {
		p := &env.pods.Next()[node]
		p.rv++
		p.sidecarExitedAt, p.changedAt = env.Now, env.Now
		env.Log("the sidecar of %s exits", env.podName(node))
	}
}

// fillDisk ends a node, and keeps it from starting with any template.
func (env *environment) fillDisk(node int) {
	env.nodes[node].isDiskFull = true
	env.die(node)
}

// loseMachine makes a pod unready without an exit. It is deleted a minute later.
func (env *environment) loseMachine(node int) {
	p := &env.pods.Next()[node]
	p.rv++
	p.ready, p.isDoomed, p.changedAt, p.startsAt = false, true, env.Now, env.Now.Add(time.Minute)
	env.goDown(node)
	env.Log("the machine of %s is lost", env.podName(node))
}

// An incident happens some time after the push.
type incident struct {
	after time.Duration
	do    func()
}

// troubles are the kinds of everyday trouble. Each returns incidents from a time on.
var troubles = []struct {
	name string
	draw func(env *environment, node int, at time.Duration) []incident
}{
	{"disk", func(env *environment, node int, at time.Duration) []incident {
		return []incident{{at, func() { env.fillDisk(node) }}, {at + env.drawSpan(time.Minute, 2*time.Hour), func() { env.nodes[node].isDiskFull = false }}}
	}},
	{"eviction", func(env *environment, node int, at time.Duration) []incident {
		evict := func() { // A disruption budget allows one node to be down.
			if !slices.ContainsFunc(env.nodes[:len(env.places)], func(c cassandra) bool { return !c.up }) {
				env.drain(node)
			}
		}
		return []incident{{at, evict}, {at + env.drawSpan(time.Second, 20*time.Minute), func() { env.nodes[node].cordoned = false }}}
	}},
	{"sidecar", func(env *environment, node int, at time.Duration) (all []incident) {
		interval := env.drawSpan(15*time.Second, time.Hour)
		for i := range 3 + env.Rand.IntN(10) {
			all = append(all, incident{at + time.Duration(i)*interval, func() { env.exitSidecar((node + i) % len(env.places)) }})
		}
		return all
	}},
	{"OOM kills", (*environment).drawKills},
}

// drawKills lets all nodes run out of memory at one rate, before and after the push. One kill is certain.
func (env *environment) drawKills(node int, at time.Duration) []incident {
	const day = 24 * time.Hour
	mean, age := env.drawSpan(6*time.Hour, 30*day), env.drawSpan(day, 30*day)
	gap := func() time.Duration { return time.Duration(env.Rand.ExpFloat64() * float64(mean)).Round(time.Second) }
	all := []incident{{at, func() { env.die(node) }}}
	for i := range env.places {
		p := &env.pods.Next()[i]
		p.createdAt = env.Now.Add(-age)
		if ago := gap(); ago < age {
			p.exitedAt = env.Now.Add(-ago)
		}
		for next := gap(); next < 7*day; next += gap() {
			all = append(all, incident{next, func() { env.die(i) }})
		}
	}
	return all
}

// drawSpan returns a duration whose logarithm is uniform.
func (env *environment) drawSpan(least, most time.Duration) time.Duration {
	return time.Duration(float64(least) * math.Pow(float64(most)/float64(least), env.Rand.Float64())).Round(time.Second)
}

func everydayConfig(r *rand.Rand) Config {
	shape := [][3]int{{2, 1, 3}, {2, 3, 1}, {3, 1, 3}, {3, 3, 1}, {2, 1, 4}, {1, 3, 3}}[r.IntN(6)]
	return Config{
		Datacenters: shape[0], Racks: shape[1], Nodes: shape[2], Factor: 3, HintWindow: 3 * time.Hour, Policy: true, Fast: true,
		Parallel: r.IntN(2) == 0, Kubernetes: version(r.IntN(int(versions))), Regions: r.IntN(2) == 0, Operator: r.IntN(4) == 0, ByRack: r.IntN(3) == 0,
		Between: &v1alpha1.Gates{Hold: []v1alpha1.Duration{"10m", "1h", "1h", "4h", "24h"}[r.IntN(5)]}, IsChangeGood: true,
	}
}

// runEveryday releases a good change. Half of the schedules have one kind of trouble, and the others up to four.
func runEveryday(seed uint64, trace bool) (faults.Result, *environment) {
	cfg := everydayConfig(rand.New(rand.NewPCG(seed, 0xda11)))
	env := newEnvironment(seed, cfg)
	if trace {
		env.Trace()
	}
	env.Log("%+v", cfg)
	env.wait(5 * time.Minute)
	length := time.Duration(cfg.Datacenters)*15*time.Minute + time.Duration(cfg.Datacenters-1)*cfg.Between.Hold.Or(0)
	kinds := env.Rand.Perm(len(troubles))[:max(1, env.Rand.IntN(6)-1)]
	var incidents []incident
	for _, i := range kinds {
		incidents = append(incidents, troubles[i].draw(env, env.Rand.IntN(len(env.places)), time.Duration(env.Rand.Int64N(int64(length))).Round(time.Second))...)
	}
	slices.SortStableFunc(incidents, func(a, b incident) int { return cmp.Compare(a.after, b.after) })
	groups := []string{"several"}
	if len(kinds) == 1 {
		groups = []string{"one", troubles[kinds[0]].name}
	}
	decisions, counts := env.releaseDespite(incidents), map[string]int{}
	for _, group := range groups {
		counts[group], counts[group+" with a person"] = 1, min(decisions, 1)
	}
	return faults.Result{Seed: seed, Violations: env.Violations, Counts: counts}, env
}

// releaseDespite pushes a template, and runs until all nodes have it. It returns how many decisions that took.
func (env *environment) releaseDespite(incidents []incident) (decisions int) {
	start := env.Now
	env.deploy(2, -1)
	for len(env.Violations) == 0 && (len(env.status().History) == 0 || stageOf(env.status()) != v1alpha1.StageIdle) {
		elapsed := env.Now.Sub(start)
		if env.recoveryStarted = false; elapsed > 14*24*time.Hour {
			env.Violate("L1", "a good release does not finish: %s", env.Where())
		}
		if len(incidents) > 0 && incidents[0].after < elapsed+time.Hour {
			env.wait(incidents[0].after - elapsed)
			incidents[0].do()
			incidents = incidents[1:]
			continue
		}
		env.wait(time.Hour)
		isRepaired := !slices.ContainsFunc(env.nodes[:], func(c cassandra) bool { return c.isDiskFull })
		if stageOf(env.status()) == v1alpha1.StageAborted {
			env.createApproval(v1alpha1.ActionRetry, "", "alice")
			decisions++
		} else if env.accept() || isRepaired && env.approveNow() {
			decisions++
		}
	}
	return decisions
}

// TestEverydaySchedules checks that everyday trouble rolls no healthy node back, and rarely needs a decision.
func TestEverydaySchedules(t *testing.T) {
	first, n := simtest.Seeds(t, 2000)
	total := simtest.Search(t, first, n, func(seed uint64) faults.Result {
		r, _ := runEveryday(seed, false)
		return r
	})
	if len(total.Violations) > 0 {
		_, env := runEveryday(total.Seed, true)
		t.Errorf("%s\n%s\nreplay: WEIR_SIM_SEED=%d WEIR_SIM_SCHEDULES=1", env.Logged(), total.Violations[0], total.Seed)
	}
	c, groups := total.Counts, []string{"one", "several"}
	for _, trouble := range troubles {
		groups = append(groups, trouble.name)
	}
	for _, group := range groups {
		t.Logf("%s: %d of %d releases need a person", group, c[group+" with a person"], c[group])
	}
	if got := c["one with a person"]; n >= 2000 && got > c["one"]/20 {
		t.Errorf("with one kind of trouble, %d of %d releases need a person, want at most 5%%", got, c["one"])
	}
}
