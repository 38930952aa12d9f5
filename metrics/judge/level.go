package judge

import (
	"math"

	"gonum.org/v1/gonum/stat"
	"gonum.org/v1/gonum/stat/distuv"
)

// Minimum pod counts for comparing gauges. Each pod is one observation, because its samples are correlated.
const (
	FewestCanaries = 2
	FewestStables  = 5
)

// HigherLevel returns the p-value of a one-sided t-test that the canary's level exceeds the tolerated
// multiple of the stable level. It uses log levels, with the stable pods' variance for both groups, and
// ignores levels that are not positive. ok is false if there are too few pods.
func HigherLevel(canary, stable []float64, tolerated float64) (p float64, ok bool) {
	c, s := logs(canary), logs(stable)
	if len(c) < FewestCanaries || len(s) < FewestStables {
		return 1, false
	}
	mean, deviation := stat.MeanStdDev(s, nil)
	// With zero variance, any difference would be significant.
	deviation = max(deviation, 0.01)
	n, m := float64(len(c)), float64(len(s))
	t := (stat.Mean(c, nil) - mean - math.Log(tolerated)) / (deviation * math.Sqrt(1/n+1/m))
	return distuv.StudentsT{Mu: 0, Sigma: 1, Nu: m - 1}.Survival(t), true
}

func logs(levels []float64) []float64 {
	var out []float64
	for _, v := range levels {
		if v > 0 && !math.IsInf(v, 1) {
			out = append(out, math.Log(v))
		}
	}
	return out
}
