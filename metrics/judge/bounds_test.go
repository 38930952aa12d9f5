package judge

import (
	"math"
	"math/rand/v2"
	"slices"
	"testing"
)

func TestBounds(t *testing.T) {
	inf := math.Inf(1)
	for name, tc := range map[string]struct {
		reason  string
		buckets map[float64]float64
		want    []float64
	}{
		"None":      {reason: "no histogram, no bounds"},
		"Empty":     {reason: "a histogram without events has no bounds", buckets: map[float64]float64{0.1: 0, 1: 0, inf: 0}},
		"Fine":      {reason: "the bounds are at the 50th, 80th, 95th, 99th and 99.8th percentiles", buckets: map[float64]float64{0.1: 500, 0.2: 300, 0.3: 150, 0.4: 40, 0.5: 8, 0.6: 1, inf: 1}, want: []float64{0.1, 0.2, 0.3, 0.4, 0.5}},
		"Nearly":    {reason: "a bound need not match its percentile exactly", buckets: map[float64]float64{0.1: 480, 0.2: 500, inf: 20}, want: []float64{0.1, 0.2}},
		"Coarse":    {reason: "one bound covers every percentile near or below it", buckets: map[float64]float64{0.1: 995, 0.2: 4, inf: 1}, want: []float64{0.1, 0.2}},
		"Fast":      {reason: "if one bucket has all events, its bound reveals a slower version", buckets: map[float64]float64{0.1: 0, 0.2: 1000, 0.3: 0, inf: 0}, want: []float64{0.2}},
		"OneBucket": {reason: "the +Inf bucket alone gives no bound", buckets: map[float64]float64{inf: 1000}},
		"AllSlow":   {reason: "a bound below all events is useless", buckets: map[float64]float64{0.1: 0, 0.2: 0, inf: 1000}},
	} {
		t.Run(name, func(t *testing.T) {
			if got := Bounds(tc.buckets); !slices.Equal(got, tc.want) {
				t.Errorf("%s: got %v, want %v", tc.reason, got, tc.want)
			}
		})
	}
}

// TestAnyBounds checks that random histograms give at most five ascending thresholds with events on both sides.
func TestAnyBounds(t *testing.T) {
	for seed := range uint64(300) {
		random := rand.New(rand.NewPCG(seed, 10))
		buckets, all := map[float64]float64{}, 0.0
		for upper := range 1 + random.IntN(30) {
			count := float64(random.IntN(1 + random.IntN(1000)))
			buckets[float64(upper)] = count
			all += count
		}
		bounds, last := Bounds(buckets), all
		if len(bounds) > 5 {
			t.Errorf("seed %d: %d bounds", seed, len(bounds))
		}
		for _, bound := range bounds {
			slower := 0.0
			for upper, count := range buckets {
				if upper > bound {
					slower += count
				}
			}
			if slower <= 0 && len(bounds) > 1 || slower >= last || slower > 0.55*all {
				t.Errorf("seed %d: %v of %v events are slower than the bound %v, and %v than the one before", seed, slower, all, bound, last)
			}
			last = slower
		}
	}
}
