package sim

import (
	"strings"
	"testing"
)

// TestChecksAfterRecreate damages the cluster in a release after the workload was recreated. The exemption
// for that has ended by then, so each damage must be found.
func TestChecksAfterRecreate(t *testing.T) {
	const (
		recreated = "world routes=1 steps=10:hold=1m,100\ncalm\nrecreate\nsettle\ndeploy B\n"
		atStep    = recreated + "calm\n"
	)
	stable, canary := hash{template: 1}, hash{template: 2, weir: true}
	resize := func(w *World, h hash, size int32) {
		before := *w.sets.live().find(h)
		after := w.sets.next().find(h)
		after.size = size
		w.dc.pass.d = *w.target.live()
		w.checkDeploymentWrite(&before, after)
	}
	for _, c := range []struct {
		want, story string
		damage      func(*World)
	}{
		{"H5", atStep, func(w *World) {
			resize(w, stable, 1)
			w.dc.sets, w.dc.seenSets = w.sets.Head(), w.sets.Head()
		}},
		{"H12", atStep, func(w *World) { w.services.next().canary = service{} }},
		{"I13", recreated + "until Adopt\nstep 2\n", func(w *World) { resize(w, canary, 1) }},
		{"I14", atStep, func(w *World) { resize(w, canary, 4) }},
	} {
		t.Run(c.want, func(t *testing.T) {
			_, w, err := runTranscript(c.story, None)
			if err != nil || len(w.Violations) > 0 {
				t.Fatalf("before the damage: %v, %v", err, w.Violations)
			}
			c.damage(w)
			w.touched = true
			if w.CheckState(); len(w.Violations) == 0 || !strings.HasPrefix(w.Violations[0], c.want+":") {
				t.Errorf("violations are %q, want %s", w.Violations, c.want)
			}
		})
	}
}
