package sim

import (
	"os"
	"runtime/debug"
	"testing"

	"github.com/weir-dev/weir/rollout/faults"
	"github.com/weir-dev/weir/rollout/internal/simtest"
)

func TestMain(m *testing.M) {
	debug.SetGCPercent(1000) // Little is alive at a time.
	os.Exit(m.Run())
}

// TestSchedules runs schedules of consecutive seeds. It runs several at a time,
// each in a world of its own.
func TestSchedules(t *testing.T) {
	first, n := simtest.Seeds(t, 20000)
	total := search(first, n, None)
	if len(total.Violations) > 0 {
		t.Fatalf("%s\nreplay: %s\nthe schedule without the events that are not needed for that:\n%s",
			total.Violations[0], simtest.Replay("./rollout/sim", total.Seed, 1), shrink(total.Seed, None).Logged())
	}
	c := total.Counts
	t.Logf("%d schedules, %d releases, %d promoted, %d writes (%d records)", n, c["releases"], c["promoted"], c["writes"], c["records"])
	if limits.Check(t, c, n); t.Failed() {
		t.Logf("replay: %s", simtest.Replay("./rollout/sim", first, n))
	}
}

// shrink runs a schedule that violates an invariant with as few of its events as it can, and keeps the log.
func shrink(seed uint64, mutant Mutant) *World {
	skip := faults.Shrink(events, func(skip map[int]bool) []string { return run(seed, mutant, skip, false).Violations })
	return run(seed, mutant, skip, true)
}

// search runs n schedules from a seed on, until one violates an invariant.
func search(first, n uint64, mutant Mutant) faults.Result {
	return faults.Search(first, n, func(seed uint64) faults.Result {
		w := run(seed, mutant, nil, false)
		l := &w.ledger
		counts := map[string]int{"releases": l.releases, "promoted": l.promoted, "writes": l.writes, "records": l.records}
		l.exemptions.AddTo(counts)
		return faults.Result{Seed: seed, Violations: w.Violations, Counts: counts}
	})
}
