package sim

import (
	"fmt"
	"math/rand/v2"
	"reflect"
	"runtime/debug"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/rollout/cassandra/decide"
	"github.com/weir-dev/weir/rollout/faults"
	"github.com/weir-dev/weir/rollout/internal/simtest"
)

// events is the number of events in the fault phase.
const events = 200

// run runs the schedule of a seed with the given mutant. trace enables the log.
func run(seed uint64, mutant Mutant, trace bool) (faults.Result, *environment) {
	return runWith(seed, mutant, trace, false)
}

// runWith is like run, and sets Config.Relabels.
func runWith(seed uint64, mutant Mutant, trace, relabels bool) (faults.Result, *environment) {
	r := rand.New(rand.NewPCG(seed, 0xca55))
	cfg := randomConfig(r)
	cfg.Mutant, cfg.Relabels = mutant, relabels
	all := seed%16 == 15 // These schedules have Freezes too.
	cfg.Operator, cfg.SharedConfig, cfg.Edits = all || seed%8 == 1, all || seed%8 == 2, all || seed%8 == 5
	cfg.LateFaults = (all || seed%4 == 3 || seed%32 == 1) && !slices.Contains(failedSeeds, seed)
	cfg.Jobs = seed%8 == 4 && !slices.Contains(failedSeeds, seed)
	env := newEnvironment(seed, cfg)
	env.randomRates(r)
	if trace {
		env.Trace()
	}
	for t := 2; t <= maxTemplates; t++ {
		if r.IntN(2) == 0 {
			env.quality[t] = quality(r.IntN(int(flaky)))
		}
		if cfg.LateFaults && r.IntN(2) == 0 {
			env.quality[t] = flaky + quality(r.IntN(2))
		}
		if cfg.Major != 0 {
			env.majors[t] = [...]int32{4, 5, 5, 5, 5, 6}[r.IntN(6)]
		}
		version := env.version(template(t))
		env.quality[t], env.majors[t] = env.quality[version], env.majors[version]
	}
	if node := r.IntN(12 * len(env.places)); node < len(env.places) { // Sometimes start with a node down.
		env.nodes[node].needs = 2
		env.die(node)
	}
	env.Log("%+v, qualities %v, majors %v", cfg, env.quality, env.majors)
	env.RunSchedule(env, events)
	if r.IntN(4) == 0 {
		env.abortAtRest()
	} else if r.IntN(4) == 0 || slices.Contains(failedSeeds, seed) {
		env.changeAtRest()
	}
	l := &env.ledger
	counts := map[string]int{"status updates": l.statusUpdates, "writes": l.writes, "releases": l.releases, "promotions": l.promotions, "restarts": l.restarts, "racks": l.racks, "recoveries": l.recoveries, "freezes": l.freezes}
	l.exemptions.AddTo(counts)
	return faults.Result{Seed: seed, Violations: env.Violations, Counts: counts}, env
}

// Event runs one random actor.
func (env *environment) Event() {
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
	case n < 55:
		return env.AdvanceCache()
	case n < 68:
		return env.syncSet(env.Rand.IntN(env.nsets))
	case n < 78:
		return env.stepPod(env.Rand.IntN(len(env.places)))
	case n < 80:
		env.StepStopped()
	case n < 92:
		env.AdvanceTime()
	default:
		env.act()
	}
	return true
}

// Breathe runs every actor except users once. It reports whether any had work to do.
func (env *environment) Breathe() bool {
	if !env.recoveryStarted {
		env.recoveryStarted, env.lead.quiet = true, 0 // Resume polling, because some fixes trigger no event.
		env.Leader.WakeLive()
		if env.cfg.Cooperative {
			env.fixFaults()
		}
	}
	if env.cfg.Cooperative && env.ledger.waiting.Reason == decide.WaitApproval && env.approveNow() {
		return true
	}
	if env.cfg.Cooperative && env.Seed%3 == 0 && len(env.status().Release.Accepted) < 3 && env.accept() {
		return true
	}
	if env.cfg.LateFaults && env.answerMissingData() {
		return true
	}
	moved := env.Leader.CatchUp()
	moved = env.Leader.Step() || moved
	for env.cfg.Fast && env.Leader.Next() != faults.Resting && env.Leader.Step() {
		env.CheckState()
	}
	for env.stepCluster() {
		if moved = true; !env.cfg.Fast {
			break
		}
	}
	return moved
}

// stepCluster lets the StatefulSet controller and the kubelets act once.
func (env *environment) stepCluster() (moved bool) {
	env.controller.sets, env.controller.pods = env.sets.Head(), env.pods.Head()
	for i := range env.nsets {
		moved = env.syncSet(i) || moved
	}
	for i := range env.places {
		moved = env.stepPod(i) || moved
	}
	return moved
}

// NextTime returns when the next timer fires, or zero if there is none.
func (env *environment) NextTime() time.Time {
	next := env.nextPodTime()
	for i := range env.places {
		if at := env.nodes[i].streamsUntil; at.After(env.Now) && (next.IsZero() || at.Before(next)) {
			next = at
		}
	}
	if at := env.Leader.WakeAt; !at.IsZero() {
		if at = at.Add(-env.Leader.Skew); !at.After(env.Now) {
			at = env.Now.Add(time.Second)
		}
		if next.IsZero() || at.Before(next) {
			next = at
		}
	}
	return next
}

func (env *environment) Where() string {
	return fmt.Sprintf("%s, waiting (%s) for %s", stageOf(env.status()), env.ledger.waiting.Reason, env.ledger.waiting.Message)
}

// TestSchedules checks the invariants in random schedules with consecutive seeds.
func TestSchedules(t *testing.T) {
	const pkg = "./rollout/cassandra/sim"
	first, n := simtest.Seeds(t, 10000)
	defer debug.SetGCPercent(debug.SetGCPercent(1000)) // The live heap is small.
	total := simtest.Search(t, first, n, func(seed uint64) faults.Result {
		r, _ := run(seed, None, false)
		return r
	})
	if len(total.Violations) > 0 {
		_, env := run(total.Seed, None, true)
		t.Fatalf("%s\n%s\nreplay: %s", env.Logged(), total.Violations[0], simtest.Replay(pkg, total.Seed, 1))
	}
	c := total.Counts
	t.Logf("%d schedules: %d releases, %d promotions, %d restarts, %d whole racks, %d recoveries, %d freezes, %d status updates, %d writes",
		n, c["releases"], c["promotions"], c["restarts"], c["racks"], c["recoveries"], c["freezes"], c["status updates"], c["writes"])
	if least := int(n) / 6; n >= 1000 && c["promotions"] < least {
		t.Errorf("%d releases were promoted, want at least %d", c["promotions"], least)
	}
	if limits.Check(t, c, n); t.Failed() {
		t.Logf("replay: %s", simtest.Replay(pkg, first, n))
	}
}

// checkTwice checks that the core makes the same decision again for the same input.
func (env *environment) checkTwice(in *decide.Input, first *decide.Decision) {
	if !reflect.DeepEqual(*first, decide.Decide(*in)) {
		env.Violate("purity", "two decisions on one input differ")
	}
}

// effectName returns the name of an effect in transcripts.
func effectName(kind decide.EffectKind) string {
	if kind == decide.EffectFencePod {
		return "FencePod"
	}
	return string(kind)
}

// describe formats an effect for the log.
func (env *environment) describe(e *decide.Effect) string {
	var b strings.Builder
	b.WriteString(effectName(e.Kind))
	if e.Pod != "" {
		b.WriteString(" " + e.Pod)
	} else if e.Set != "" {
		b.WriteString(" " + e.Set)
	}
	if env.cfg.Regions && e.Datacenter != "" {
		b.WriteString(" (" + e.Datacenter + ")")
	}
	switch e.Kind {
	case decide.EffectHold, decide.EffectRelease:
		fmt.Fprintf(&b, " at %d", e.Partition)
		if e.Above > 0 {
			fmt.Fprintf(&b, " with %d above", e.Above)
		}
	case decide.EffectSetRevision:
		b.WriteString(" to " + e.Revision)
	default:
	}
	return b.String()
}

func (env *environment) logStatus(s *reconciler, st *v1alpha1.CassandraRolloutStatus) {
	if !env.Tracing() {
		return
	}
	env.Log("%s records %d: %s", s.Term, st.Record.Seq, summary(st))
	for _, e := range s.decision.Events {
		env.Log("  event %s %s: %s", e.Type, e.Reason, e.Message)
	}
}

// summary formats a status for the log.
func summary(st *v1alpha1.CassandraRolloutStatus) string {
	var b strings.Builder
	r := &st.Release
	b.WriteString(string(stageOf(st)))
	if r.Cause != "" {
		b.WriteString(" " + string(r.Cause))
	}
	fmt.Fprintf(&b, " release %d", r.Number)
	if st.Datacenter != "" {
		fmt.Fprintf(&b, " in %s %s", st.Datacenter, st.Updated)
	}
	for _, n := range st.RestartingNodes() {
		fmt.Fprintf(&b, ", restarting %s (%s to %s, attempt %d", n.Pod, n.Purpose, n.Revision, n.Attempt)
		if n.Cancelled {
			b.WriteString(", cancelled")
		}
		b.WriteString(")")
	}
	for _, down := range st.Ill {
		fmt.Fprintf(&b, ", down %s", down.Pod)
		if down.MissedWrites {
			b.WriteString(" (missed writes)")
		}
	}
	if len(st.Conditions) > 0 {
		fmt.Fprintf(&b, " [%s %s]", st.Conditions[0].Reason, st.Conditions[0].Status)
	}
	if st.WaitingFor != "" {
		fmt.Fprintf(&b, " waiting for %s", st.WaitingFor)
	}
	return b.String()
}
