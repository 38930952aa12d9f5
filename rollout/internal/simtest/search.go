package simtest

import (
	"maps"
	"slices"
	"strings"
	"sync"
	"testing"

	"github.com/weir-dev/weir/rollout/faults"
)

const (
	// maxLoggedSeeds limits the list of failed seeds.
	maxLoggedSeeds = 20
	// examplesOfExemption limits the seeds that are logged for each exemption.
	examplesOfExemption = 4
)

// Search is like [faults.Search], but continues after a violation, and logs the rate of failures.
// The result has the violations of the lowest seed that failed.
func Search(t testing.TB, first, n uint64, run func(seed uint64) faults.Result) faults.Result {
	t.Helper()
	var mu sync.Mutex
	failed := map[uint64][]string{}
	exempted := map[string][]uint64{}
	total := faults.Search(first, n, func(seed uint64) faults.Result {
		r := run(seed)

		mu.Lock()
		defer mu.Unlock()

		if len(r.Violations) > 0 {
			failed[seed] = r.Violations
		}

		for key := range r.Counts {
			if name, ok := strings.CutPrefix(key, prefix); ok && len(exempted[name]) < examplesOfExemption {
				exempted[name] = append(exempted[name], seed)
			}
		}

		return faults.Result{Counts: r.Counts}
	})

	for _, name := range slices.Sorted(maps.Keys(exempted)) {
		t.Logf("some seeds that use %q: %v", name, exempted[name])
	}

	seeds := slices.Sorted(maps.Keys(failed))
	t.Logf("%.1f failures per 100,000 (%d of %d schedules from seed %d)", 1e5*float64(len(seeds))/float64(n), len(seeds), n, first)
	if len(seeds) > 0 {
		t.Logf("the first seeds that failed: %v", seeds[:min(len(seeds), maxLoggedSeeds)])
		total.Seed, total.Violations = seeds[0], failed[seeds[0]]
	}
	return total
}
