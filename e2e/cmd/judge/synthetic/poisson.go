package synthetic

import (
	"math"
	"math/rand/v2"
)

// poisson draws from a Poisson distribution with the given mean.
func poisson(rng *rand.Rand, mean float64) float64 { return new(counter).draw(rng, mean) }

// counter draws Poisson counts. It is faster if consecutive draws have the same mean.
type counter struct {
	// none caches the probability of drawing 0 at this mean.
	mean, none float64
}

func (c *counter) draw(rng *rand.Rand, mean float64) float64 {
	switch {
	case mean <= 0:
		return 0
	case mean >= 10:
		// Use the normal approximation with the Cornish-Fisher correction for skewness and kurtosis. No
		// probability is off by more than 0.001.
		z, root := rng.NormFloat64(), math.Sqrt(mean)
		return max(0, math.Floor(0.5+mean+root*z+(z*z-1)/6+(z-z*z*z)/(72*root)))
	}
	// Invert the cumulative distribution function, starting at 0.
	u := rng.Float64()
	if u <= 1-mean { // Fast path: 1-mean is a lower bound of e^-mean.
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

// clumped draws a number of failures that occur in groups of geometrically distributed size.
func clumped(rng *rand.Rand, mean, size float64) float64 {
	total, stop := 0.0, math.Log1p(-1/size)
	for range int(poisson(rng, mean/size)) {
		total += 1 + math.Floor(math.Log(1-rng.Float64())/stop)
	}
	return total
}

// gamma draws the sum of n exponential values with mean 1, by the Wilson-Hilferty approximation.
func gamma(rng *rand.Rand, n float64) float64 {
	if n <= 1 {
		return n * rng.ExpFloat64()
	}
	variance := 1 / (9 * n)
	root := max(0, 1-variance+math.Sqrt(variance)*rng.NormFloat64())
	return n * root * root * root
}
