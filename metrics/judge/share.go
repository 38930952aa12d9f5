package judge

import "math"

// shareLevel is the significance level of one call to Consistent.
const shareLevel = 1e-4

// Consistent reports whether canary out of total requests is plausible if each request reaches the
// canary with probability want. Both counts are rounded. It returns true if there are no requests.
//
// It uses an exact two-sided binomial test at a level of 1 in 10,000. Round-robin gateways vary less
// than the test assumes, and gateways that balance by connection vary more.
func Consistent(canary, total, want float64) bool {
	k, n := math.Round(canary), math.Round(total)
	switch {
	case n <= 0:
		return true
	case k < 0 || k > n:
		return false
	case want <= 0:
		return k == 0
	case want >= 1:
		return k == n
	}
	return tail(k, n, want) > shareLevel/2
}

// tail returns the binomial tail probability from k outward, away from the mean.
func tail(k, n, p float64) float64 {
	step := -1.0
	if k > n*p {
		step = 1
	}
	term := math.Exp(logBinomial(k, n, p))
	sum := 0.0
	// The terms eventually decay faster than geometrically, so the sum can stop early.
	for ; k >= 0 && k <= n && term > sum*1e-12; k += step {
		sum += term
		if step > 0 {
			term *= (n - k) / (k + 1) * p / (1 - p)
		} else {
			term *= k / (n - k + 1) * (1 - p) / p
		}
	}
	return sum
}

// logBinomial returns the log probability of k successes in n trials.
func logBinomial(k, n, p float64) float64 {
	lgamma := func(x float64) float64 { v, _ := math.Lgamma(x + 1); return v }
	return lgamma(n) - lgamma(k) - lgamma(n-k) + k*math.Log(p) + (n-k)*math.Log1p(-p)
}
