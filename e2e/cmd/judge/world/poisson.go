package world

import (
	"math"
	"math/rand/v2"
)

// poisson draws a count with the mean.
func poisson(dice *rand.Rand, mean float64) float64 { return new(counter).draw(dice, mean) }

// counter draws Poisson counts, and is faster while their mean stays the same.
type counter struct {
	// none is the probability of a count of 0 at the mean.
	mean, none float64
}

func (c *counter) draw(dice *rand.Rand, mean float64) float64 {
	switch {
	case mean <= 0:
		return 0
	case mean >= 10:
		// The quantile of the normal distribution, corrected for skewness and kurtosis
		// (Cornish and Fisher): no probability is off by more than 0.001.
		z, root := dice.NormFloat64(), math.Sqrt(mean)
		return max(0, math.Floor(0.5+mean+root*z+(z*z-1)/6+(z-z*z*z)/(72*root)))
	}
	// Invert the distribution function, from 0 upwards.
	u := dice.Float64()
	if u <= 1-mean { // which is below e^-mean, and most often enough to know
		return 0
	}
	if mean != c.mean {
		c.mean, c.none = mean, math.Exp(-mean)
	}
	p, k := c.none, 0.0
	for u > p && p > 0 {
		u -= p
		k++
		p *= mean / k
	}
	return k
}

// clumped draws bad requests that come in groups of geometric size.
func clumped(dice *rand.Rand, mean, size float64) float64 {
	total, stop := 0.0, math.Log1p(-1/size)
	for range int(poisson(dice, mean/size)) {
		total += 1 + math.Floor(math.Log(1-dice.Float64())/stop)
	}
	return total
}
