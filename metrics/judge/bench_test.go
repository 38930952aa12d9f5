package judge

import (
	"fmt"
	"math/rand/v2"
	"testing"
)

// BenchmarkExperiment measures one window at 150 requests per second and a canary weight of 10%.
func BenchmarkExperiment(b *testing.B) {
	for _, thresholds := range []int{1, 5} {
		b.Run(fmt.Sprintf("%dquestions", thresholds), func(b *testing.B) {
			random := rand.New(rand.NewPCG(1, 7))
			windows := make([]Pair, 240)
			for i := range windows {
				for range thresholds {
					canary := draw(random, 225, 0.02)
					windows[i].Canary = append(windows[i].Canary, canary)
					windows[i].All = append(windows[i].All, canary)
					windows[i].Stable = append(windows[i].Stable, draw(random, 2025, 0.02))
				}
			}
			c := ordinary
			c.Questions = thresholds
			experiment, n := c.Begin(), 0
			for b.Loop() {
				experiment.Add(windows[n%len(windows)])
				n++
			}
		})
	}
}

// BenchmarkCalibration measures the calibration of ten pods over an hour of 15-second windows.
func BenchmarkCalibration(b *testing.B) {
	for _, thresholds := range []int{1, 5} {
		b.Run(fmt.Sprintf("%dquestions", thresholds), func(b *testing.B) {
			random := rand.New(rand.NewPCG(1, 8))
			past := make(Past, 10)
			for i := range past {
				for range 240 {
					var counts []Counts
					for range thresholds {
						counts = append(counts, draw(random, 225, 0.02))
					}
					past[i] = append(past[i], counts)
				}
			}
			for b.Loop() {
				Calibration{Tolerated: ordinary.Tolerated, Alpha: ordinary.Alpha}.Control(past)
			}
		})
	}
}
