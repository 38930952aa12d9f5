package sim

import (
	"slices"
	"testing"
)

// failedSeeds never skip changeAtRest, in which most of them have failed.
var failedSeeds = []uint64{
	1080473839, 2193236159, 2607281367, 3737697379, 4249225175, 2, 37, 63, 89, 133, 319, 639, 1903, 2063, 2487, 4919, 25065, 26031, 76943, 85247, 5000000313, 5000000937, 5000001090, 746569548,
	713215274, 713220977, 713231592, 713250017, 713260541, 713287833, 713297440, 713302565, 713312628, 713316520, 713324716, 713359318, 713362591, 713390770,
	2186539319, 1987029434, 2502155223, 3278247967, 2365530914, 4160477061, 4162536894, 3410092353, 2535972434, 2505388370, 1121637895, 1121689151,
	637250705, 255469785, 980223357, 2550052658, 96372, 42018,
}

// failedLateSeeds have failed in schedules with LateFaults, which those of failedSeeds lack.
var failedLateSeeds = []uint64{615, 983, 1415, 2401, 2959, 3871, 7587, 14491, 8122787, 8131959, 8173643, 8181763, 8221023, 637181747, 635808727, 316714239, 299422913, 236806335, 205896371, 1562730583, 2849247703, 2849259947, 389936548, 270514011, 14239, 55207, 65663, 270503809, 270516225, 99823, 233}

// TestFailedSeeds runs the schedules of seeds that have failed before.
func TestFailedSeeds(t *testing.T) {
	if testing.Short() {
		t.Skip("too long for -short")
	}
	for _, seed := range slices.Concat(failedSeeds, failedLateSeeds) {
		if result, env := run(seed, None, true); len(result.Violations) > 0 {
			t.Errorf("%s\nseed %d: %s", env.Logged(), seed, result.Violations[0])
		}
	}
}
