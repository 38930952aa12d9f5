package sim

import "testing"

// TestFailedSeeds runs the schedules of seeds that have failed before.
func TestFailedSeeds(t *testing.T) {
	for _, seed := range []uint64{
		90, 197, 204, 534, 616, 747, 866, 1270,
		5184, 5208, 5450, 5561, 7432, 14984, 15399, 16054, 21850, 27713, 500738, 503922, 505855, 508673, 508882, 512891, 517903,
		1007380, 1008018, 1009715, 1011935, 1012238, 1016602, 1019239, 1024690, 1029139, 1029563, 1031168,
		1036425, 1039460, 1039742, 2017629, 3073202,
		62056152, 885157579, 1982970079, 291496301, 2628766920, 335486703, 1672033515, 1672060423, 1778305232,
		2337668713, 2338043203, 2338371633, 2338490880, 2338606049, 2596561026, 2596596601, 3330460081,
		2468721696, 2501873355, 2501885201, 2501909392, 2687252454, 2847367807, 3156789909, 4033669785,
		2501927203, 2847421375,
	} {
		for name, draw := range map[string]configs{"Surge": randomConfig, "Replace": replaceConfig, "Fleet": fleetConfig} {
			if env := draw.run(seed, None, nil, true); len(env.Violations) > 0 {
				t.Errorf("%s\n%s, seed %d: %s", env.Logged(), name, seed, env.Violations[0])
			}
		}
	}
}
