package synthetic

import "math"

const (
	// maxUtilization keeps the latency of an overloaded pod finite.
	maxUtilization = 0.95
	// A new JVM takes interpretedSlowness times as long. The excess halves every compileHalfLife requests.
	interpretedSlowness, compileHalfLife = 3, 1000
)

// slowness returns the factor by which load and uncompiled code multiply the latency of a pod that gets the
// given requests in one scrape interval.
func (s *Scenario) slowness(p *pod, requests float64) float64 {
	factor := 1.0
	if s.Utilization > 0 {
		usual := s.Rate * Interval.Seconds() / float64(s.StablePods)
		factor /= 1 - min(maxUtilization, s.Utilization*requests/usual)
	}
	if s.JVM && p.born >= 0 {
		factor *= 1 + (interpretedSlowness-1)*math.Exp2(-p.served/compileHalfLife)
	}
	return factor
}
