package sim

import "testing"

// TestFailedSeeds runs the schedules of seeds that have failed before.
func TestFailedSeeds(t *testing.T) {
	for _, seed := range []uint64{5184, 5450, 14984, 15399, 16054, 21850, 1778305232, 2337668713, 2338043203, 2338371633, 2338490880, 2338606049, 2596561026, 2596596601, 3330460081} {
		for name, draw := range map[string]configs{"Surge": randomConfig, "Replace": replaceConfig, "Fleet": fleetConfig} {
			if env := draw.run(seed, None, nil, true); len(env.Violations) > 0 {
				t.Errorf("%s\n%s, seed %d: %s", env.Logged(), name, seed, env.Violations[0])
			}
		}
	}
}
