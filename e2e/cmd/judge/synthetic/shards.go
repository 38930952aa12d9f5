package synthetic

import "math"

// Shards describes how the pods of a StatefulSet differ, whichever version they run. The canary has the
// highest ordinals.
type Shards struct {
	// Spread is the standard deviation of the logarithms of the pods' loads and error ratios. That of
	// their latencies is a fifth of it.
	Spread float64
	// Hot gives the highest ordinal three times the load, five times the error ratio and 30% more latency.
	Hot bool
}

// factor draws a lognormal value with mean 1, whose logarithm has the given standard deviation.
func (m *stream) factor(spread float64) float64 {
	return math.Exp(spread*m.rng.NormFloat64() - spread*spread/2)
}

// assignShards gives each pod its lasting differences.
func (m *stream) assignShards(s *Shards) {
	for i := range m.stable {
		p := &m.stable[i]
		p.load, p.effect, p.speed = m.factor(s.Spread), p.effect*m.factor(s.Spread), p.speed*m.factor(s.Spread/5)
		if s.Hot && i == len(m.stable)-1 {
			p.load, p.effect, p.speed = 3*p.load, 5*p.effect, 1.3*p.speed
		}
	}
}

// scrapeShards fills in a scrape of a StatefulSet. A pod restarts when its version changes.
func (m *stream) scrapeShards(r *Release, out *Scrape, requests float64, stable, canary func(pod int) fault) {
	if m.t == -PastScrapes {
		m.assignShards(r.scenario.Shards)
	}
	partition := len(m.stable)
	if m.t >= 0 {
		partition -= r.pods
	}
	for i := range m.stable {
		if p := &m.stable[i]; p.updated != (i >= partition) {
			p.updated, p.born = !p.updated, m.t
		}
	}
	share := float64(partition) / float64(len(m.stable))
	out.Stable, out.Times.Stable = m.scrapePods(r, m.stable[:partition], requests*share, stable)
	out.Canary, out.Times.Canary = m.scrapePods(r, m.stable[partition:], requests*(1-share), canary)
}
