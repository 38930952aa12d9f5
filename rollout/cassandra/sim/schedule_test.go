package sim

import (
	"fmt"
	"math/rand/v2"
	"reflect"
	"runtime/debug"
	"strings"
	"testing"
	"time"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/rollout/cassandra/decide"
	"github.com/weir-dev/weir/rollout/faults"
	"github.com/weir-dev/weir/rollout/internal/simtest"
)

// storm is the number of events before the calm.
const storm = 200

// run makes one schedule from a seed. A mutant is a defect that is switched on.
func run(seed uint64, mutant Mutant, trace bool) (faults.Result, *World) {
	r := rand.New(rand.NewPCG(seed, 0xca55))
	cfg := randomConfig(r)
	cfg.Mutant = mutant
	w := newWorld(seed, cfg)
	w.randomRates(r)
	if trace {
		w.Trace()
	}
	for t := 2; t <= maxTemplates; t++ {
		if r.IntN(2) == 0 {
			w.quality[t] = quality(r.IntN(int(qualities)))
		}
		if cfg.Major != 0 {
			w.majors[t] = [...]int32{4, 5, 5, 5, 5, 6}[r.IntN(6)]
		}
	}
	if node := r.IntN(12 * len(w.places)); node < len(w.places) { // It is ill from the start.
		w.nodes[node].needs = 2
		w.die(node)
	}
	w.Log("%+v, qualities %v, majors %v", cfg, w.quality, w.majors)
	w.Storm(w, storm)
	if r.IntN(4) == 0 {
		w.abortAtRest()
	}
	l := &w.ledger
	counts := map[string]int{"records": l.records, "writes": l.writes, "releases": l.releases, "restarts": l.restarts, "racks": l.racks, "cures": l.cures, "freezes": l.freezes}
	l.exemptions.AddTo(counts)
	return faults.Result{Seed: seed, Violations: w.Violations, Counts: counts}, w
}

// Event lets one part of the world act.
func (w *World) Event() {
	for range 4 {
		if w.draw() {
			return
		}
	}
}

func (w *World) draw() bool {
	switch n := w.Rand.IntN(100); {
	case n < 45:
		return w.StepLeader()
	case n < 55:
		return w.AdvanceCache()
	case n < 68:
		return w.syncSet(w.Rand.IntN(w.nsets))
	case n < 78:
		return w.stepPod(w.Rand.IntN(len(w.places)))
	case n < 80:
		w.StepStopped()
	case n < 92:
		w.Pass()
	default:
		w.act()
	}
	return true
}

// Breathe lets everybody but users act once.
func (w *World) Breathe() bool {
	if !w.calmed {
		w.calmed, w.lead.quiet = true, 0 // What was mended in silence is found by polls alone.
		w.Leader.WakeLive()
		if w.cfg.Kind {
			w.mend()
		}
	}
	if w.cfg.Kind && w.ledger.waiting.Reason == decide.WaitApproval && w.approveNow() {
		return true
	}
	moved := w.Leader.CatchUp()
	moved = w.Leader.Step() || moved
	for w.cfg.Brisk && w.Leader.Next() != faults.Resting && w.Leader.Step() {
		w.CheckState()
	}
	for w.stepCluster() {
		if moved = true; !w.cfg.Brisk {
			break
		}
	}
	return moved
}

// stepCluster lets the StatefulSet controller and the kubelets act once.
func (w *World) stepCluster() (moved bool) {
	w.controller.sets, w.controller.pods = w.sets.Head(), w.pods.Head()
	for i := range w.nsets {
		moved = w.syncSet(i) || moved
	}
	for i := range w.places {
		moved = w.stepPod(i) || moved
	}
	return moved
}

// NextTime is when something can happen by time alone.
func (w *World) NextTime() time.Time {
	next := w.nextPodTime()
	for i := range w.places {
		if at := w.nodes[i].streamsUntil; at.After(w.Now) && (next.IsZero() || at.Before(next)) {
			next = at
		}
	}
	if at := w.Leader.WakeAt; !at.IsZero() {
		if at = at.Add(-w.Leader.Skew); !at.After(w.Now) {
			at = w.Now.Add(time.Second)
		}
		if next.IsZero() || at.Before(next) {
			next = at
		}
	}
	return next
}

func (w *World) Where() string {
	return fmt.Sprintf("%s, waiting (%s) for %s", stageOf(w.status()), w.ledger.waiting.Reason, w.ledger.waiting.Message)
}

// TestSchedules runs schedules of consecutive seeds, each in a world of its own.
func TestSchedules(t *testing.T) {
	const pkg = "./rollout/cassandra/sim"
	first, n := simtest.Seeds(t, 10000)
	defer debug.SetGCPercent(debug.SetGCPercent(1000)) // Little is alive at a time.
	total := faults.Search(first, n, func(seed uint64) faults.Result {
		r, _ := run(seed, None, false)
		return r
	})
	if len(total.Violations) > 0 {
		_, w := run(total.Seed, None, true)
		t.Fatalf("%s\n%s\nreplay: %s", w.Logged(), total.Violations[0], simtest.Replay(pkg, total.Seed, 1))
	}
	c := total.Counts
	t.Logf("%d schedules: %d releases, %d restarts, %d whole racks, %d cures, %d freezes, %d records, %d writes",
		n, c["releases"], c["restarts"], c["racks"], c["cures"], c["freezes"], c["records"], c["writes"])
	if limits.Check(t, c, n); t.Failed() {
		t.Logf("replay: %s", simtest.Replay(pkg, first, n))
	}
}

// checkTwice asks the core again, and compares what it says.
func (w *World) checkTwice(in *decide.Input, first *decide.Decision) {
	if !reflect.DeepEqual(*first, decide.Decide(*in)) {
		w.Violate("purity", "two decisions on one input differ")
	}
}

// describe prints an effect.
func (w *World) describe(e *decide.Effect) string {
	var b strings.Builder
	b.WriteString(string(e.Kind))
	if e.Pod != "" {
		b.WriteString(" " + e.Pod)
	} else if e.Set != "" {
		b.WriteString(" " + e.Set)
	}
	if w.cfg.Regions && e.Datacenter != "" {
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

func (w *World) logRecord(s *shell, st *v1alpha1.CassandraRolloutStatus) {
	if !w.Tracing() {
		return
	}
	w.Log("%s records %d: %s", s.Term, st.Record.Seq, summary(st))
	for _, e := range s.decision.Events {
		w.Log("  event %s %s: %s", e.Type, e.Reason, e.Message)
	}
}

// summary prints what a status says.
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
	for _, ill := range st.Ill {
		fmt.Fprintf(&b, ", ill %s", ill.Pod)
		if ill.MissedWrites {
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
