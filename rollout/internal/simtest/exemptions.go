package simtest

import (
	"maps"
	"math"
	"os"
	"slices"
	"strings"
	"testing"
)

// prefix distinguishes exemptions from the other counts of a simulation.
const prefix = "exemption: "

// Exemptions records the exemptions that one schedule has used. An exemption is a reason
// to waive a check that would otherwise fail. The zero value is ready to use.
type Exemptions struct{ used []string }

// refused is a part of the names of the exemptions that do not apply, or empty. A schedule that needs one then fails,
// and its trace shows what the exemption excuses.
var refused = os.Getenv("WEIR_SIM_WITHOUT")

// Use records that the named exemption applies. It returns true, so that it can end a
// condition, unless WEIR_SIM_WITHOUT refuses the exemption.
func (e *Exemptions) Use(name string) bool {
	if refused != "" && strings.Contains(name, refused) {
		return false
	}

	if !e.Used(name) {
		e.used = append(e.used, name)
	}
	return true
}

// Used reports whether the named exemption has applied.
func (e *Exemptions) Used(name string) bool { return slices.Contains(e.used, name) }

// AddTo adds 1 to counts for each exemption that has applied, however often it did.
// Schedules are independent of each other, so the sums are binomially distributed.
func (e *Exemptions) AddTo(counts map[string]int) {
	for _, name := range e.used {
		counts[prefix+name]++
	}
}

// Limits maps each exemption to the number of schedules in a million that may use it.
// Choose about twice the measured rate.
type Limits map[string]int

// Check logs how many of n schedules have used each exemption, according to the counts
// that AddTo has filled. It fails the test if an exemption exceeds its limit or has none.
func (l Limits) Check(t testing.TB, counts map[string]int, n uint64) {
	t.Helper()
	for _, name := range slices.Sorted(maps.Keys(l)) {
		count, most := counts[prefix+name], allowed(l[name], n)
		t.Logf("exemption %q: %d of %d schedules, limit %d", name, count, n, most)
		if count > most {
			t.Errorf("exemption %q applies to %d of %d schedules, more than %d", name, count, n, most)
		}
	}
	for _, key := range slices.Sorted(maps.Keys(counts)) {
		if name, ok := strings.CutPrefix(key, prefix); ok {
			if _, ok := l[name]; !ok {
				t.Errorf("exemption %q applies to %d of %d schedules and has no limit", name, counts[key], n)
			}
		}
	}
}

// allowed returns the highest count that is accepted in n schedules. By Bernstein's
// inequality, an exemption whose true rate is perMillion exceeds it in fewer than one
// run in a million.
func allowed(perMillion int, n uint64) int {
	if perMillion == 0 {
		return 0
	}
	mean, k := float64(perMillion)*float64(n)/1e6, math.Log(1e6)
	return int(mean + k/3 + math.Sqrt(k*k/9+2*k*mean))
}
