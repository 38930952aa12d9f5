package dashboard

import "testing"

// A revert has one step, whatever the spec says.
func TestStepsOfRevert(t *testing.T) {
	r := waiting("web")
	r.Status.Release.Revert = true
	if got := stepsOf(r); len(got) != 1 {
		t.Errorf("got %+v, want one step", got)
	}
}
