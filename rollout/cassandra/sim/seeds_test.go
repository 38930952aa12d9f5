package sim

import "testing"

// TestFailedSeeds runs the schedules of seeds that have failed before.
func TestFailedSeeds(t *testing.T) {
	for _, seed := range []uint64{3737697379} {
		if result, env := run(seed, None, true); len(result.Violations) > 0 {
			t.Errorf("%s\nseed %d: %s", env.Logged(), seed, result.Violations[0])
		}
	}
}
