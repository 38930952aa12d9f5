package evidence

import (
	"math"
	"time"
)

// Callers that bypass a route reach only the stable version. Where their requests are counted too, the canary's
// weight is only an upper bound of its share.

// leastRouted is the smallest part of a service's requests that is expected to come through its route.
const leastRouted = 0.01

// FirstRequestTime is how long a step waits for the canary's first request, although the route may carry only few.
const FirstRequestTime = 5 * time.Minute

// LeastDue returns how many of the requests of both versions the canary is due if nearly all callers bypass the route.
// weight is its share of the route, from 0 to 1.
func (w Work) LeastDue(weight float64) float64 { return leastRouted * weight * w.Total }

// IsStarved reports whether the canary has counted too little to be explained by chance and by callers that bypass
// the route. weight is its share of the route, from 0 to 1.
func (w Work) IsStarved(weight float64) bool {
	due := w.LeastDue(weight)
	return w.Canary < 0.9*due-3*math.Sqrt(due)
}
