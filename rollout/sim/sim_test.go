package sim

import (
	"os"
	"runtime/debug"
	"strconv"
	"testing"

	"github.com/weir-dev/weir/rollout/faults"
)

// number reads a number from the environment.
func number(t testing.TB, name string, def uint64) uint64 {
	t.Helper()
	text := os.Getenv(name)
	if text == "" {
		return def
	}
	n, err := strconv.ParseUint(text, 10, 64)
	if err != nil {
		t.Fatalf("%s=%q is not a number", name, text)
	}
	return n
}

// TestSchedules runs schedules of consecutive seeds. It runs several at a time,
// each in a world of its own.
func TestSchedules(t *testing.T) {
	n := number(t, "WEIR_SIM_SCHEDULES", 50000)
	first := number(t, "WEIR_SIM_SEED", 1)
	defer debug.SetGCPercent(debug.SetGCPercent(1000))
	total := search(first, n, None)
	if len(total.Violations) > 0 {
		skip := faults.Shrink(events, func(skip map[int]bool) []string { return run(total.Seed, None, skip, false).Violations })
		w := run(total.Seed, None, skip, true)
		t.Fatalf("%s\nhere without the events that are not to blame; reproduce: WEIR_SIM_SEED=%d WEIR_SIM_SCHEDULES=1 go test ./rollout/sim -run TestSchedules\n%s", w.Violations[0], w.Seed, w.Logged())
	}
	c := total.Counts
	t.Logf("%d schedules, %d releases, %d promoted, %d writes (%d records)", n, c["releases"], c["promoted"], c["writes"], c["records"])
	for race := range races {
		count := c[race.String()]
		t.Logf("race %q: %d", race, count)
		// What cannot be excluded must stay rare even in this weather.
		if limit := 10 + rareRaces[race]*int(n)/1_000_000; count > limit {
			t.Errorf("race %q: %d times in %d schedules, more than %d", race, count, n, limit)
		}
	}
}

// rareRaces is how often each race may happen in a million schedules: about three
// times what a million have shown.
var rareRaces = [races]int{
	RaceInFlight:   20_000,
	RacePods:       5_000,
	RaceReplicas:   4_000,
	RaceTemplate:   150,
	RaceRoute:      30,
	RaceLateCreate: 45_000,
	RaceRevived:    900,
	RaceUnseen:     400,
}

// search runs n schedules from a seed on, until one violates an invariant.
func search(first, n uint64, mutant Mutant) faults.Result {
	return faults.Search(first, n, func(seed uint64) faults.Result {
		w := run(seed, mutant, nil, false)
		l := &w.ledger
		counts := map[string]int{"releases": l.releases, "promoted": l.promoted, "writes": l.writes, "records": l.records}
		for race, count := range l.races {
			counts[Race(race).String()] = count
		}
		return faults.Result{Seed: seed, Violations: w.Violations, Counts: counts}
	})
}
