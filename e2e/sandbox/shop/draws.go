package shop

import (
	"math"
	"math/rand/v2"
	"sync/atomic"
)

// draws generates two numbers in [0, 1) per request, which determine its status and latency.
type draws struct {
	// even selects a low-discrepancy sequence instead of random numbers, so that any run of requests
	// closely matches the configured distribution.
	even bool
	// begin holds the starting points of the two sequences, and number counts the draws.
	begin  [2]float64
	number atomic.Uint64
}

func newDraws(even bool) *draws {
	return &draws{even: even, begin: [2]float64{rand.Float64(), rand.Float64()}} //nolint:gosec // a draw is no secret
}

// steps holds the increments of the two sequences, modulo 1. The inverses of the plastic ratio and of
// its square spread points most evenly over a square.
var steps = [2]float64{0.7548776662466927, 0.5698402909980532}

func (d *draws) next() (outcome, time float64) {
	if !d.even {
		return rand.Float64(), rand.Float64() //nolint:gosec // a draw is no secret
	}
	n := float64(d.number.Add(1))
	_, outcome = math.Modf(d.begin[0] + n*steps[0])
	_, time = math.Modf(d.begin[1] + n*steps[1])
	return outcome, time
}

// normal is the quantile function of the standard normal distribution.
func normal(share float64) float64 { return math.Sqrt2 * math.Erfinv(2*share-1) }
