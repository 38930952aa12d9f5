package sim

import (
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/rollout/faults"
	"github.com/weir-dev/weir/rollout/internal/simtest"
)

// This file lets harm come late in a release. The fault phase of TestSchedules is dense, and rarely lasts until a
// datacenter has finished.

// harmEvents is the number of events in a schedule.
const harmEvents = 14

func harmConfig(r *rand.Rand) Config {
	cfg := everydayConfig(r)
	cfg.IsChangeGood, cfg.Operator = false, false
	cfg.Fields, cfg.FollowsFields = r.IntN(2) == 0, true
	cfg.Jobs = r.IntN(4) == 0
	cfg.Between = &v1alpha1.Gates{Hold: "20m"}
	if r.IntN(2) == 0 {
		cfg.Between.Approvals = approvalGate("next").Approvals
	}

	return cfg
}

func runHarm(seed uint64, mutant Mutant, trace bool) (faults.Result, *environment) {
	cfg := harmConfig(rand.New(rand.NewPCG(seed, 0x4a23)))
	cfg.Mutant = mutant
	env := newEnvironment(seed, cfg)
	if trace {
		env.Trace()
	}

	env.Log("%+v", cfg)
	env.pass(5 * time.Minute)
	env.pushAnywhere()
	for i := 0; i < harmEvents && len(env.Violations) == 0; i++ {
		env.pass(env.drawSpan(time.Minute, time.Hour))
		env.harm()
	}

	if len(env.Violations) == 0 {
		env.recoveryStarted = false
		env.Settle(env)
	}

	counts := map[string]int{"promotions": env.ledger.promotions}
	env.ledger.exemptions.AddTo(counts)

	return faults.Result{Seed: seed, Violations: env.Violations, Counts: counts}, env
}

// pass is like wait, after something has changed.
func (env *environment) pass(span time.Duration) {
	env.recoveryStarted = false
	env.wait(span)
}

// pushAnywhere pushes a template to all datacenters, or to any one of them.
func (env *environment) pushAnywhere() {
	t, only := template(1+env.Rand.IntN(maxTemplates)), env.Rand.IntN(env.cfg.Datacenters+1)
	if env.Chance(1, 2) { // The same push arrives later in another datacenter.
		t = max(2, env.sets.Live()[env.Rand.IntN(env.nsets)].template)
	}

	for i := range env.nsets {
		if only == env.cfg.Datacenters || env.datacenters[i] == only {
			env.deploy(t, i)
		}
	}
}

// harm performs one random event.
func (env *environment) harm() {
	node := env.Rand.IntN(len(env.places))
	switch n := env.Rand.IntN(22); {
	case n < 4:
		env.pushAnywhere()
	case n < 8:
		env.approveNow()
	case n < 10:
		env.crashOften(node)
	case n < 12:
		env.crashDatacenter(env.places[node].datacenter)
	case n < 14:
		env.evict(node)
	case n < 16:
		env.breakOldTemplate(env.places[node].set)
	case n == 16:
		env.quality[2+env.Rand.IntN(maxTemplates-1)] = broken
	case n == 17:
		env.createApproval(v1alpha1.ActionAbort, "", "alice")
	case n == 18:
		env.failsNextJob = env.Chance(1, 2)
		env.createApproval(v1alpha1.ActionRetry, "", "alice")
	case n == 19:
		env.loseData(node)
	case n == 20 && env.status().Restarting == nil:
		env.rename()
	default:
		env.accept()
	}
}

// crashOften lets a node crash at regular intervals.
func (env *environment) crashOften(node int) {
	interval := env.drawSpan(time.Minute, 6*time.Minute)
	for range 2 + env.Rand.IntN(6) {
		env.die(node)
		env.pass(interval)
		if env.Chance(1, 4) {
			env.approveNow()
		}
	}
}

// crashDatacenter lets each node of a datacenter crash twice, in turn or together.
func (env *environment) crashDatacenter(datacenter int) {
	gap := time.Duration(env.Rand.IntN(3)) * time.Minute
	for range 2 {
		for node, at := range env.places {
			if at.datacenter == datacenter {
				env.die(node)
				env.pass(gap)
			}
		}
		env.pass(time.Minute)
	}
}

// evict moves a pod to another machine.
func (env *environment) evict(node int) {
	env.drain(node)
	env.nodes[node].cordoned = false
}

// loseData lets a node with a new template start without its data, as all with that template will from now on.
func (env *environment) loseData(node int) {
	if t := env.pods.Live()[node].template; t > 1 && env.quality[t] == good {
		env.quality[t] = hiding
		env.evict(node)
	}
}

// breakOldTemplate withdraws the image of the template that a release of StatefulSet i replaces. Running nodes keep it.
func (env *environment) breakOldTemplate(i int) {
	if k := env.known(i); isChanged(k) && !slices.Contains(env.quality[:], broken) {
		env.quality[templateNamed(k.From)] = broken
		env.Log("template %s no longer starts", templateNamed(k.From))
	}
}

// TestHarmSchedules checks the invariants in releases that meet crashes, old templates that no longer start, and
// pushes in any order.
func TestHarmSchedules(t *testing.T) {
	first, n := simtest.Seeds(t, 200)
	total := simtest.Search(t, first, n, func(seed uint64) faults.Result {
		r, _ := runHarm(seed, None, false)
		return r
	})
	if len(total.Violations) > 0 {
		_, env := runHarm(total.Seed, None, true)
		t.Fatalf("%s\n%s\nreplay: WEIR_SIM_SEED=%d WEIR_SIM_SCHEDULES=1", env.Logged(), total.Violations[0], total.Seed)
	}
}
