package judge

import (
	"testing"
	"time"

	"github.com/weir-dev/weir/apis/v1alpha1"
)

func TestPastIsNotCounted(t *testing.T) {
	c := Comparison{Control: Control{Tolerated: Margin{Relative: 1.25}, Known: true, Usual: []Usual{{Dispersion: 1}}}, Alpha: 0.01, Beta: 0.1, Questions: 1}
	e, good := c.Begin(), []Counts{{Total: 500}}
	if !e.Recall([][]Counts{{{Total: 42}}}, 15*time.Second) {
		t.Fatal("42 events are no past")
	}
	e.AddAlone(Pair{Canary: good, All: good, Stable: []Counts{{}}})
	if got := e.Verdict(); got != v1alpha1.VerdictPass {
		t.Errorf("got %s, want Pass: the uncertainty of a short past is no outage", got)
	}
	e.Add(Pair{Canary: good, All: good, Stable: good, Load: UsualLoad})
	if _, stable := e.Seen(); stable[0] != good[0] {
		t.Errorf("stable has %+v, want only the real %+v", stable[0], good[0])
	}
}
