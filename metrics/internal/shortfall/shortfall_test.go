package shortfall

import (
	"math"
	"math/rand/v2"
	"testing"
)

// A canary that gets its share seldom has much evidence against it, however often that is looked at.
func TestEvidenceAgainstAFairCanary(t *testing.T) {
	const runs, evidence = 2000, 3
	random, accused := rand.New(rand.NewPCG(1, 2)), 0
	for range runs {
		for n := (Test{Ratio: 1.0 / 3}); n.Canary < 200; {
			if n.Stable++; random.IntN(4) == 0 {
				n.Canary, n.Stable = n.Canary+1, n.Stable-1
			}
			if n.Evidence(0.7) > evidence {
				accused++
				break
			}
		}
	}
	if most := runs * math.Exp(-evidence); accused == 0 || float64(accused) > 1.2*most {
		t.Errorf("%d of %d canaries reached the evidence %d, want about %.0f", accused, runs, evidence, most)
	}
}

func TestLost(t *testing.T) {
	before, lower := Period{Stable: 6000, Exposure: 600}, Period{Canary: 1050, Stable: 1500, Exposure: 300}
	for name, tc := range map[string]struct {
		now, before Period
		drift       float64
		low, high   float64
	}{
		"TheSumFalls":   {lower, before, 0.01, 10, 100},
		"TheSumStays":   {Period{Canary: 1235, Stable: 1765, Exposure: 300}, before, 0.01, -100, -10},
		"TheRateDrifts": {lower, before, 0.3, 0, 1},
		"TheRateGrows":  {Period{Canary: 2100, Stable: 3000, Exposure: 300}, before, 0.01, 0, 0},
		"LostBefore":    {lower, Period{Stable: 5460, Due: 1800, Exposure: 600}, 0.01, 1, 10},
		"NoPast":        {lower, Period{}, 0.01, 0, 0},
	} {
		if got := Lost(0.7, tc.now, tc.before, tc.now.Stable, tc.drift); got < tc.low || got > tc.high {
			t.Errorf("%s: got %v, want from %v to %v", name, got, tc.low, tc.high)
		}
	}
}

func TestDrift(t *testing.T) {
	periods := func(counts ...float64) (list []Period) {
		for _, n := range counts {
			list = append(list, Period{Stable: n, Exposure: 300})
		}
		return list
	}
	for name, tc := range map[string]struct {
		periods   []Period
		low, high float64
	}{
		"OnlyChance": {periods(20, 24, 17, 21, 23, 18, 20, 22), 0, 0},
		"Waves":      {periods(9000, 9000, 10000, 10000, 9000, 9000, 10000, 10000), 0.1, 0.2},
		"TooShort":   {periods(100, 100, 100), UnknownDrift, UnknownDrift},
	} {
		if got := Drift(tc.periods); got < tc.low || got > tc.high {
			t.Errorf("%s: got %v, want from %v to %v", name, got, tc.low, tc.high)
		}
	}
}
