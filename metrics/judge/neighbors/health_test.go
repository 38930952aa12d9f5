package neighbors

import (
	"slices"
	"testing"
)

// TestSlowByChance checks that harm needs one more slow period if the past had any.
func TestSlowByChance(t *testing.T) {
	usual, slow := Counts{Total: 30, Seconds: 0.6}, Counts{Total: 30, Seconds: 1.6}
	for first, want := range map[Counts]int{usual: 2, slow: 3} {
		h := newHealth(append([]Counts{first}, slices.Repeat([]Counts{usual}, 239)...))
		for periods := 1; periods <= recentPeriods; periods++ {
			if h.add(slow); (h.harm(false) != nil) != (periods >= want) {
				t.Errorf("after %d slow periods: got %+v, want harm from %d on", periods, h.harm(false), want)
			}
		}
	}
}
