package chain

import (
	"strings"
	"testing"

	"github.com/weir-dev/weir/rollout/faults"
	"github.com/weir-dev/weir/rollout/internal/simtest"
)

// The counts of a schedule.
const (
	countMembers  = "members"
	countStarts   = "releases after a predecessor"
	countEarly    = "schedules with a release that began early"
	countFinished = "last changes promoted everywhere"
	countFollows  = "schedules with a release that has to follow a revert"
	countLandings = "schedules in which a reverted change lands again"
	countWait     = "schedules with the wait "
)

// Simulation joins a workload to each member of a chain, and runs it.
type Simulation func(*Chain) faults.Result

// Check runs schedules. It fails on a violation, on an exemption above its limit, or if too little happens.
// The limits apply to each member. pkg is as for [simtest.Replay].
func (run Simulation) Check(t *testing.T, pkg string, schedules uint64, limits simtest.Limits) {
	t.Helper()
	first, n := simtest.Seeds(t, schedules)
	total := simtest.Search(t, first, n, func(seed uint64) faults.Result { return run(New(seed, Options{})) })
	if len(total.Violations) > 0 {
		run.Replay(t, total.Seed)
		t.Fatalf("replay: %s", strings.Replace(simtest.Replay(pkg, total.Seed, 1), "TestSchedules", t.Name(), 1))
	}
	perThousand := func(name string, least uint64) {
		if t.Logf("%s: %d", name, total.Counts[name]); n >= 1000 && uint64(total.Counts[name]) < n*least/1000 {
			t.Errorf("%s: want at least %d", name, n*least/1000)
		}
	}
	perThousand(countStarts, 400)
	perThousand(countFinished, 200)
	perThousand(countFollows, 5)
	perThousand(countLandings, 5)
	if !strings.Contains(pkg, "statefulset") { // A StatefulSet can wait only with its newest template.
		perThousand(countEarly, 1)
	}
	for state := range strings.FieldsSeq("Settling Connecting NotPushed Waiting Releasing Soaking RolledBack Degraded Overdue Abandoned NotFound Unreachable Cycle") {
		perThousand(countWait+state, 2)
	}
	limits.Check(t, total.Counts, uint64(total.Counts[countMembers]))
}

// Replay runs the schedules of some seeds. It logs a failed one without the events that it does not need.
func (run Simulation) Replay(t *testing.T, seeds ...uint64) {
	t.Helper()
	for _, seed := range seeds {
		skip := faults.Shrink(events, func(skip map[int]bool) []string { return run(New(seed, Options{Skip: skip})).Violations })
		c := New(seed, Options{Skip: skip, Trace: true})
		if violations := run(c).Violations; len(violations) > 0 {
			t.Errorf("seed %d: %s\n%s", seed, violations[0], c.Logged())
		}
	}
}
