package sim

import (
	"testing"

	"github.com/weir-dev/weir/rollout/internal/simtest/chain"
)

// TestSeeds replays the seeds that have failed, with and without a class.
func TestSeeds(t *testing.T) {
	for _, seed := range []uint64{
		16, 109, 171, 263, 266, 591, 600, 789, 1024, 1310, 2735, 2848, 3918, 5044, 5464, 7650, 9066, 10787, 11537, 13682, 13717, 15655, 15725, 21911, 23680, 23994, 24460,
		30773, 30836, 34002, 35490, 41767, 48747, 66417, 70718, 70923, 78677, 80286, 100911, 102657, 108458,
		240934, 254428, 29188068, 41037336, 50038031, 71770132, 80064196, 124545004, 265466344, 548326154, 605107296,
		653349164, 653349343, 674227535, 767132786, 967783186, 969340288, 1004563266, 1011186067, 1044145718, 1044738656,
		663559991, 794853019, 2275281155, 1054828783, 1110099376, 1974223595, 1250724887, 3742632658, 3742650536, 3742659325, 4037713523, 4101396691,
		1207580319, 3475632846, 1639049534, 2535986438, 2535996679, 2505458830, 307033914, 307065601, 57242529, 71596431, 3844,
	} {
		for _, fleet := range []bool{false, true} {
			if violations := runSchedule(seed, none, false, fleet).Violations; len(violations) > 0 {
				t.Errorf("seed %d, fleet %t: %s", seed, fleet, violations[0])
			}
		}
	}
}

// TestFailedRestartSeeds is TestFailedSeeds for the schedules with restarts.
func TestFailedRestartSeeds(t *testing.T) {
	for _, seed := range []uint64{3049612332, 2949577429, 2949577896, 2949588416, 2949614109, 270508500, 61579, 2447} {
		if violations := runRestarts(seed, none, false).Violations; len(violations) > 0 {
			t.Errorf("seed %d: %s", seed, violations[0])
		}
	}
}

// TestFailedVersionedSeeds is TestFailedSeeds for the schedules with versioned ConfigMaps.
func TestFailedVersionedSeeds(t *testing.T) {
	for _, seed := range []uint64{152548559, 152548778, 152549763, 152550241, 152552353, 152555578, 152555613, 152558650, 3150602882, 3582241810} {
		if violations := runVersioned(seed, none, false).Violations; len(violations) > 0 {
			t.Errorf("seed %d: %s", seed, violations[0])
		}
	}
}

// TestFailedSeedsOfChains runs schedules that have failed before.
func TestFailedSeedsOfChains(t *testing.T) {
	if testing.Short() {
		t.Skip("too long for -short")
	}
	chain.Simulation(runChain).Replay(t, 14, 1160, 4488, 21779, 704852, 711280, 1234510003, 3000034800, 3000045398, 3000047314, 248942339, 3162913494, 3162915572, 3413345291, 2299658104, 737851133, 737888159, 737891461,
		2348033623, 2348035003, 2348035923, 952698546, 1141498799, 1796525625, 113762962, 113815837, 113823499, 113829325, 3582177849, 3582247786,
		270501774, 270502728, 270507646, 270509271, 270514696, 48751, 77083)
}
