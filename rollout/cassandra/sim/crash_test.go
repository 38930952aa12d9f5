package sim

import (
	"fmt"
	"testing"
)

// crashWorld is one release in calm weather, from a new template to its end.
func crashWorld(parallel bool, q quality, ill, byRack bool) *World {
	cfg := Config{Datacenters: 1, Racks: 1, Nodes: 3, Factor: 3, Parallel: parallel, Kubernetes: from137, Policy: true, Kind: true, Steps: stepLists[3]}
	if byRack {
		cfg.Racks, cfg.Nodes, cfg.ByRack = 3, 2, true
	}
	w := newWorld(1, cfg)
	w.Calm = true
	w.Settle(w)
	w.quality[2] = q
	if ill {
		w.nodes[1].needs = 2
		w.die(1)
	}
	w.calmed = false
	w.deploy(2, -1)
	return w
}

// end is what must be the same however the leader died.
func (w *World) end() string {
	st := w.status()
	return fmt.Sprintf("%s %s; %s; %d ill", stageOf(st), st.Release.Cause, w.objects(), len(st.Ill))
}

// TestCrashes lets the leader die at any step of a release, and once more soon after: K9.
func TestCrashes(t *testing.T) {
	runs := 0
	for _, c := range []struct {
		name        string
		parallel    bool
		quality     quality
		ill, byRack bool
	}{
		{"Good", false, good, false, false},
		{"Parallel", true, good, false, false},
		{"Broken", false, broken, false, false},
		{"Rewriting", true, rewriting, false, false},
		{"Cure", false, good, true, false},
		{"BrokenCure", true, broken, true, false},
		{"Racks", true, good, false, true},
	} {
		plain := crashWorld(c.parallel, c.quality, c.ill, c.byRack)
		n := plain.SettleWithCrashes(plain, 0, 0)
		want := plain.end()
		t.Logf("%s, %d steps: %s", c.name, n, want)
		for first := 1; first <= n; first++ {
			for second := first; second <= first+12; second += 3 {
				w := crashWorld(c.parallel, c.quality, c.ill, c.byRack)
				w.SettleWithCrashes(w, first, second)
				if len(w.Violations) > 0 {
					t.Fatalf("%s, crashes after %d and %d: %v", c.name, first, second, w.Violations)
				}
				if got := w.end(); got != want {
					t.Fatalf("%s, crashes after %d and %d: it ends with\n%s\nand without with\n%s", c.name, first, second, got, want)
				}
				runs++
			}
		}
	}
	t.Logf("%d runs", runs)
}
