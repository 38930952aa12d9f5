package judge

import (
	"math"

	"gonum.org/v1/gonum/stat/distuv"
)

// Interval returns the exact 95% confidence interval for the share of bad events (Clopper-Pearson), or
// for their rate if kind is Events (Garwood).
func (c Counts) Interval(kind Kind) (low, high float64) {
	const outside = 0.05
	if kind == Events {
		high = math.Inf(1)
		if c.Bad > 0 && c.Total > 0 {
			low = distuv.Gamma{Alpha: c.Bad, Beta: c.Total}.Quantile(outside / 2)
		}
		if c.Total > 0 {
			high = distuv.Gamma{Alpha: c.Bad + 1, Beta: c.Total}.Quantile(1 - outside/2)
		}
		return low, high
	}
	high = 1
	bad := min(c.Bad, c.Total) // The two counters may be scraped at different times.
	if bad > 0 {
		low = distuv.Beta{Alpha: bad, Beta: c.Total - bad + 1}.Quantile(outside / 2)
	}
	if bad < c.Total {
		high = distuv.Beta{Alpha: bad + 1, Beta: c.Total - bad}.Quantile(1 - outside/2)
	}
	return low, high
}
