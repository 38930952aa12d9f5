// Package shortfall tests whether a canary counts its share of some requests.
//
// Two questions decide. Does the canary count fewer than the stable version's count implies? If so, are the missing
// requests lost, or does the stable version serve them, as it does for clients that bypass a route or stay on their
// connections? In the second case, both versions together count as many as before.
//
// Each answer is a log-likelihood ratio, so zero means that the counts say nothing.
package shortfall

import (
	"math"

	"github.com/weir-dev/weir/metrics/internal/numeric"
)

// Period counts the requests of both versions.
type Period struct {
	Canary, Stable float64
	// Exposure is what their sum is proportional to: seconds, or other requests.
	Exposure float64
	// Due is what the canary should have counted, if its other requests show that.
	Due float64
}

// Plus returns the sum of p and other.
func (p Period) Plus(other Period) Period {
	return Period{p.Canary + other.Canary, p.Stable + other.Stable, p.Exposure + other.Exposure, p.Due + other.Due}
}

func (p Period) rate() float64 { return (p.Canary + p.Stable) / p.Exposure }

// Test holds the counts of some requests, such as those for one endpoint.
type Test struct {
	// Canary and Stable are the counts in this step. The canary is due Ratio times the stable version's.
	Canary, Stable, Ratio float64
	// RatioEvents is the number of the canary's requests from which Ratio was estimated, or zero if it is known.
	RatioEvents float64
}

// Due returns the requests that the canary should have counted.
func (t Test) Due() float64 { return t.Ratio * t.Stable }

// Part returns the part of Due that the canary has counted.
func (t Test) Part() float64 {
	if t.Due() <= 0 {
		return 1
	}
	return t.Canary / t.Due()
}

// dispersion returns the factor by which an estimated Ratio increases the variance of the canary's count.
func (t Test) dispersion() float64 {
	if t.RatioEvents == 0 {
		return 1
	}
	return 1 + t.Canary/t.RatioEvents
}

// Evidence returns the evidence that the canary counts only the given part of its due, and not all.
func (t Test) Evidence(part float64) float64 {
	return (t.Canary*math.Log(part) - (t.Canary+t.Stable)*math.Log((1+part*t.Ratio)/(1+t.Ratio))) / t.dispersion()
}

// IsBelow reports whether the canary's count is four standard errors below the given part of its due.
func (t Test) IsBelow(part float64) bool {
	return t.Canary < part*t.Due()-4*math.Sqrt(t.Due()*(1+t.Ratio)*t.dispersion())
}

// Below returns the evidence that the canary is due what it has counted, and not least. It is zero unless that is less.
func (t Test) Below(least float64) float64 {
	switch {
	case t.Canary >= least:
		return 0
	case t.Canary <= 0:
		return least
	}
	return least - t.Canary + t.Canary*math.Log(t.Canary/least)
}

// Lost returns the evidence that the requests are lost of which the canary counts only the given part. before is an
// earlier period, and drift the relative standard deviation of the rate between such periods.
func Lost(part float64, now, before Period, due, drift float64) float64 {
	if now.Exposure <= 0 || before.Exposure <= 0 {
		return 0
	}
	// A canary that loses requests now has probably lost the same part before.
	drop := (1-part)*due/now.Exposure - max((1-part)*before.Due, before.Canary*(1/max(part, 0.1)-1))/before.Exposure
	rate := max(now.rate(), before.rate())
	if drop <= 0 || rate == 0 {
		return 0
	}
	variance := rate/now.Exposure + rate/before.Exposure + drift*drift*rate*rate
	fall := before.rate() - now.rate()
	if math.Abs(fall-drop) > drop+4*math.Sqrt(variance) { // Neither a loss nor its absence explains that.
		return 0
	}
	return (fall - drop/2) * drop / variance
}

// UnknownDrift is assumed if there are too few periods to estimate it.
const UnknownDrift = 0.1

// Drift estimates the relative standard deviation of the change in rate from one period to the next but one,
// beyond the chance of single requests.
func Drift(periods []Period) float64 {
	const minChanges, perMedian = 4, 1.48 // The second converts a median deviation to a standard deviation.
	var changes, variances []float64
	for i := 2; i < len(periods); i++ {
		if a, b := periods[i-2], periods[i]; a.Exposure > 0 && b.Exposure > 0 && a.rate()+b.rate() > 0 {
			changes = append(changes, 2*math.Abs(a.rate()-b.rate())/(a.rate()+b.rate()))
			variances = append(variances, 4/(a.Canary+a.Stable+b.Canary+b.Stable))
		}
	}
	if len(changes) < minChanges {
		return UnknownDrift
	}
	// So few periods can overstate the deviation, which must not hide a loss among few requests.
	const margin = 1.5
	deviation := perMedian * numeric.Median(changes)
	return math.Sqrt(max(0, deviation*deviation-margin*numeric.Median(variances)))
}
