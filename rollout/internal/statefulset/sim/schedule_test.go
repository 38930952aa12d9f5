package sim

import (
	"runtime/debug"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/rollout/decide"
	"github.com/weir-dev/weir/rollout/faults"
	"github.com/weir-dev/weir/rollout/internal/simtest"
)

// events is the number of events in the fault phase.
const events = 80

// minPromotionsOneIn keeps a controller that hardly ever promotes from passing.
const minPromotionsOneIn = 6

// TestSchedules checks the invariants in random schedules with consecutive seeds.
func TestSchedules(t *testing.T) { search(t, 10000, run) }

// runner runs the schedule of a seed.
type runner func(seed uint64, m mutant, trace bool) *environment

func search(t *testing.T, schedules uint64, run runner) {
	t.Helper()
	replay := func(first, n uint64) string {
		return strings.Replace(simtest.Replay("./rollout/internal/statefulset/sim", first, n), "TestSchedules", t.Name(), 1)
	}
	first, n := simtest.Seeds(t, schedules)
	defer debug.SetGCPercent(debug.SetGCPercent(400)) // The live heap is small.
	total := simtest.Search(t, first, n, func(seed uint64) faults.Result { return run(seed, none, false).result() })
	if len(total.Violations) > 0 {
		t.Fatalf("%s\n%s\nreplay: %s", run(total.Seed, none, true).Logged(), total.Violations[0], replay(total.Seed, 1))
	}
	c := total.Counts
	t.Logf("%d schedules: %d promotions, %d rollbacks, %d decisions", n, c["promotions"], c["rollbacks"], c["decisions"])
	if n >= 1000 && c["promotions"] < int(n)/minPromotionsOneIn {
		t.Errorf("fewer than one in %d schedules have a promotion", minPromotionsOneIn)
	}
	if limits.Check(t, c, n); t.Failed() {
		t.Logf("replay: %s", replay(first, n))
	}
}

func (env *environment) result() faults.Result {
	counts := map[string]int{"promotions": env.promotions, "rollbacks": env.rollbacks, "decisions": env.decisions}
	env.exemptions.AddTo(counts)
	return faults.Result{Seed: env.Seed, Violations: env.Violations, Counts: counts}
}

func randomConfig(base *faults.Environment) config {
	cfg := config{
		Replicas: pick[int32](base, 1, 2, 2, 3, 3, 3, 4, 5), MaxUnavailable: pick[int32](base, 0, 0, 1, 1, 2, 3), History: pick(base, 1, 10, 10, 10),
		MinReady: pick(base, 0, 0, 0, 10*time.Second), Parallel: base.Chance(1, 2), Validating: base.Chance(1, 3), Empty: base.Chance(1, 20),
		Autoscaled: base.Chance(1, 2), Flaky: base.Chance(2, 3), Analysis: base.Chance(1, 2), Hold: base.Chance(1, 3), HoldIfDown: base.Chance(1, 4),
		Steps: pick(base, "", "1", "1!,100%", "1,50%!,100%", "50%", "2,100%!", "100%!", "0!,90%"),
	}
	cfg.SharedConfig = base.Seed%3 == 0
	for v := range cfg.Quality {
		if (v > 1 || cfg.Empty) && base.Chance(1, 2) {
			cfg.Quality[v] = quality(base.Rand.IntN(int(qualities)))
		}
	}
	return cfg
}

func run(seed uint64, m mutant, trace bool) *environment { return runSchedule(seed, m, trace, false) }

// runSchedule runs the schedule of a seed. In most schedules, the faults begin at a random point of a release.
func runSchedule(seed uint64, m mutant, trace, fleet bool, beforeFaults ...func(*environment)) *environment {
	base := faults.New(seed)
	cfg := randomConfig(base)
	if cfg.Mutant, cfg.Fleet = m, fleet; trace {
		base.Trace()
		base.Log("%+v", cfg)
	}
	env := newEnvironment(base, cfg)
	env.lagging = !cfg.Empty && env.Chance(7, 8)
	if fleet {
		env.actOnFleet()
	}
	if env.Chance(9, 10) {
		env.wait(time.Second)
		env.apply(2)
		env.wait(time.Duration(env.Rand.IntN(80)) * time.Second)
	}
	for _, act := range beforeFaults {
		act(env)
	}
	env.Calm, env.cooperative = false, env.Chance(2, 3)
	env.Faults = randomRates(base)
	env.RunSchedule(env, events)
	return env
}

func randomRates(base *faults.Environment) faults.Rates {
	return faults.Rates{Crash: pick(base, 0, 30), Depose: pick(base, 0, 10, 40), SplitRead: 100, LostAnswer: 30, Lag: pick(base, 0, 5), Skew: 2000}
}

// wait runs the system without faults for a while.
func (env *environment) wait(d time.Duration) {
	env.until = env.elapsed() + d
	env.Settle(env)
	env.Now, env.until = faults.Epoch.Add(env.until), 0
}

// Event runs one random actor. If that has nothing to do, it tries another.
func (env *environment) Event() {
	if env.cfg.Fleet && env.Chance(1, 25) {
		env.actOnFleet()
	}
	env.drawVersioning()
	for range 4 {
		if env.draw() {
			return
		}
	}
}

func (env *environment) draw() bool {
	switch n := env.Rand.IntN(100); {
	case n < 45:
		return env.StepLeader()
	case n < 53:
		return env.AdvanceCache()
	case n < 58:
		return env.Leader.CatchUp()
	case n < 68:
		return env.stepCluster()
	case n < 80:
		env.cached.set = min(env.cached.set+faults.Version(env.Rand.IntN(3)), env.set.Head())
		env.cached.pods = min(env.cached.pods+faults.Version(env.Rand.IntN(3)), env.pods.Head())
		return env.syncSet()
	case n < 85:
		env.StepStopped()
	case n < 95:
		env.AdvanceTime()
		env.stepKubelets()
	default:
		env.act()
	}
	return true
}

// Breathe lets the cluster come to rest, and then runs one reconcile.
func (env *environment) Breathe() bool {
	if env.cooperative && !env.repaired {
		if env.repaired = true; env.live().Spec.Paused {
			env.togglePause()
		}
		env.repair()
		if env.cfg.Fleet {
			env.freeze("")
			env.setSlots(1)
		}
	}
	moved := env.cooperative && env.lead.decision.Waiting.Reason == decide.WaitApproval &&
		(env.request(v1alpha1.ActionApprove) || env.cfg.Fleet && env.request(approveClass))
	for env.stepCluster() {
		moved = true
	}
	if at := env.verdictTime(); at != env.judged && at <= env.elapsed() {
		if env.judged = at; at > 0 {
			env.verdict.Next()
		}
	}
	if env.lagging && slices.ContainsFunc(env.pods.Live()[:], func(p pod) bool { return p.due != 0 && !p.ready }) {
		return false
	}
	moved = env.syncConfigMaps() || moved
	moved = env.Leader.CatchUp() || moved
	before := env.decisions
	moved = moved || env.Leader.Next() != faults.Resting
	for env.Leader.Step() && env.Leader.Next() != faults.Resting {
		moved = true
	}
	return moved || env.decisions != before
}

// verdictTime returns when the analysis reports at the latest, or 0.
func (env *environment) verdictTime() time.Duration {
	if since := env.live().Status.Release.VerifiedAt; since != nil && env.cfg.Analysis {
		return since.Sub(faults.Epoch) + soakTime
	}
	if !env.compared.IsZero() {
		return env.compared.Sub(faults.Epoch) + soakTime
	}
	return 0
}

// quietTime is longer than any soak time, deadline or timeout. A system that only polls for so long is at rest.
const quietTime = 16 * time.Minute

// NextTime returns when the next timer fires, or zero if the system is at rest.
func (env *environment) NextTime() time.Time {
	now, next := env.elapsed(), time.Duration(0)
	consider := func(at time.Duration) {
		if at > now && (next == 0 || at < next) {
			next = at
		}
	}
	if env.calmAt == 0 && env.until == 0 {
		env.calmAt = now
	}
	for i := range maxReplicas {
		p := &env.pods.Live()[i]
		if consider(p.due); p.ready {
			consider(p.changed + env.cfg.MinReady)
		}
	}
	consider(env.verdictTime())
	w := env.live().Status.Wait.Predecessor
	isTimed := w != nil && w.State == v1alpha1.PredecessorNotPushed
	if r := env.lead; !r.WakeAt.IsZero() && (isTimed || now < max(env.changedAt, env.calmAt)+quietTime) {
		// Polls that find nothing come later and later, but no deadline is missed.
		consider(max(r.WakeAt.Sub(faults.Epoch)-r.Skew, now+10*time.Second<<min(2*max(r.idle-1, 0), 5)))
		if deadline := env.live().Status.Release.Deadline; deadline != nil {
			consider(deadline.Sub(faults.Epoch) - r.Skew)
		}
	}
	if next == 0 || env.until != 0 && next > env.until {
		return time.Time{}
	}
	return faults.Epoch.Add(next)
}
