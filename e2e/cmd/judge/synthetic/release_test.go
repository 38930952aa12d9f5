package synthetic

import (
	"math"
	"math/rand/v2"
	"testing"

	"github.com/google/go-cmp/cmp"
)

func BenchmarkScrape(b *testing.B) {
	for _, n := range []Noise{Poisson, Clumps, Autocorrelated, PodBursts, MissedScrapes} {
		b.Run(n.String(), func(b *testing.B) {
			s := Scenario{Rate: 100, Weight: 0.1, Baseline: 0.001, Canary: 0.001, Noise: n}
			for b.Loop() {
				r := s.Release(1)
				for {
					if _, ok := r.Next(0); !ok {
						break
					}
				}
			}
			b.ReportMetric(float64(b.Elapsed().Nanoseconds())/float64(b.N)/(240*9+240*10), "ns/pod")
		})
	}
}

// TestPoisson checks that both sampling methods have the right mean and variance.
func TestPoisson(t *testing.T) {
	rng := rand.New(rand.NewPCG(1, 1))
	for _, mean := range []float64{0.01, 0.7, 9.9, 10, 47, 1500, 2e6} {
		const n = 200_000
		var sum, squares float64
		for range n {
			d := poisson(rng, mean) - mean
			sum += d
			squares += d * d
		}
		if off := sum / math.Sqrt(n*mean); math.Abs(off) > 4 {
			t.Errorf("mean %g is off by %g standard errors", mean, off)
		}
		if ratio := squares / n / mean; math.Abs(ratio-1) > 4*math.Sqrt((2+1/mean)/n) {
			t.Errorf("the variance is %g times the mean %g", ratio, mean)
		}
	}
}

// TestDeterminism checks that a seed generates the same release regardless of call order.
func TestDeterminism(t *testing.T) {
	s := Scenario{Rate: 50, Weight: 0.1, Baseline: 0.01, Canary: 0.01, Noise: 1<<12 - 1, Metrics: 2, CanaryPods: 2}
	one, two, other := s.Release(7), s.Release(7), s.Release(8)
	two.History(1)
	differs := false
	for {
		a, ok := one.Next(0)
		b, _ := two.Next(0)
		c, _ := other.Next(0)
		if !ok {
			break
		}
		if diff := cmp.Diff(a, b); diff != "" {
			t.Fatal(diff)
		}
		differs = differs || !cmp.Equal(a, c)
	}
	if diff := cmp.Diff(one.History(1), two.History(1)); diff != "" {
		t.Error(diff)
	}
	if !differs {
		t.Error("another seed draws the same release")
	}
}
