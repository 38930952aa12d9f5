package judge

import (
	"math"
	"math/rand/v2"
	"testing"
)

// levels returns log-normally distributed pod levels, scaled by times.
func levels(random *rand.Rand, number int, times, spread float64) []float64 {
	out := make([]float64, number)
	for i := range out {
		out[i] = 300e6 * times * math.Exp(spread*random.NormFloat64())
	}
	return out
}

// TestHigherLevel checks that the false positive rate equals the significance level for various pod
// counts and spreads, and that a large increase is nearly always detected.
func TestHigherLevel(t *testing.T) {
	const runs, tolerated = 8000, 1.1
	random := rand.New(rand.NewPCG(1, 11))
	for _, pods := range [][2]int{{FewestCanaries, FewestStables}, {2, 20}, {10, 10}} {
		for _, spread := range []float64{0.05, 0.3} {
			wrong, found := map[float64]float64{0.01: 0, 0.1: 0}, 0.0
			for range runs {
				stable := levels(random, pods[1], 1, spread)
				p, ok := HigherLevel(levels(random, pods[0], tolerated, spread), stable, tolerated)
				for alpha := range wrong {
					if !ok || p < alpha {
						wrong[alpha]++
					}
				}
				if p, _ := HigherLevel(levels(random, pods[0], tolerated*math.Exp(8*spread), spread), stable, tolerated); p < 0.01 {
					found++
				}
			}
			for alpha, times := range wrong {
				if math.Abs(times/runs-alpha) > 4*math.Sqrt(alpha/runs) {
					t.Errorf("%v pods, spread %v: above what is tolerated in %.2f %%, want %v", pods, spread, 100*times/runs, alpha)
				}
			}
			if found/runs < 0.9 {
				t.Errorf("%v pods, spread %v: eight deviations above are found in %.0f %%", pods, spread, 100*found/runs)
			}
		}
	}
}

// TestDegenerateLevels checks the p-values for too few pods, invalid levels and zero variance.
func TestDegenerateLevels(t *testing.T) {
	alike := []float64{5, 5, 5, 5, 5}
	for name, tc := range map[string]struct {
		reason         string
		canary, stable []float64
		ok             bool
		least, most    float64
	}{
		"FewCanaries": {reason: "a single canary pod may just be unlucky", canary: []float64{50}, stable: alike, least: 1, most: 1},
		"FewStables":  {reason: "four stable pods are too few to show how pods differ", canary: []float64{50, 50}, stable: alike[1:], least: 1, most: 1},
		"NoLevels":    {reason: "levels must be positive", canary: []float64{50, 50, 0}, stable: []float64{5, 5, 5, 5, 0, -1, math.Inf(1), math.NaN()}, least: 1, most: 1},
		"Alike":       {reason: "pods that are all alike do not make a small difference certain", canary: []float64{5.05, 5.05}, stable: alike, ok: true, least: 0.1, most: 0.2},
		"Same":        {reason: "no difference at all", canary: []float64{5, 5}, stable: alike, ok: true, least: 0.5, most: 0.5},
		"Double":      {reason: "a large difference", canary: []float64{10, 10}, stable: alike, ok: true, most: 1e-6},
	} {
		t.Run(name, func(t *testing.T) {
			p, ok := HigherLevel(tc.canary, tc.stable, 1)
			if ok != tc.ok || !(p >= tc.least && p <= tc.most) {
				t.Errorf("%s: got %v, %t, want %v to %v, %t", tc.reason, p, ok, tc.least, tc.most, tc.ok)
			}
		})
	}
}
