package dashboard

import "testing"

// TestStepsOfRevert checks that a revert has one step, regardless of the spec.
func TestStepsOfRevert(t *testing.T) {
	r := waiting("web")
	r.Status.Release.Revert = true
	if got := stepsOf(r); len(got) != 1 {
		t.Errorf("got %+v, want one step", got)
	}
}
