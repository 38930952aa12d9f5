package main

import (
	"math"

	"github.com/weir-dev/weir/e2e/cmd/judge/world"
)

// bound is how many requests to the canary any test of a difference needs on average that
// may be wrong with a probability of alpha, and does not know the stable version's
// requests beforehand: ln(1/alpha) by the information in one of them, with those that the
// stable version serves at the same time. It is 0 where there is no difference, and where
// noise leaves it unknown.
func bound(s world.Scenario, alpha float64) float64 {
	if s.Good() || s.Noise != world.Poisson || s.BadFrom > 0 || s.BadPods > 0 {
		return 0
	}
	canary, stable := s.Fates()
	others := (1 - s.Weight) / s.Weight // requests to the stable version for each to the canary
	information := 0.0
	for i, p := range canary {
		both := (p + others*stable[i]) / (1 + others)
		information += divergence(p, both) + others*divergence(stable[i], both)
	}
	return -math.Log(alpha) / information
}

// divergence is what an outcome adds to that of Kullback and Leibler.
func divergence(p, from float64) float64 {
	if p == 0 {
		return 0
	}
	return p * math.Log(p/from)
}
