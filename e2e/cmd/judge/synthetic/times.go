package synthetic

import "math"

// Times holds latency histograms.
type Times struct {
	// Bounds are the upper bounds of the buckets in seconds, without the final +Inf.
	Bounds []float64
	// Canary and Stable hold non-cumulative request counts by pod and bucket.
	Canary, Stable [][]float64
}

// Buckets is the bucket layout of a histogram.
type Buckets uint8

const (
	// NoBuckets denotes an error counter instead of a histogram.
	NoBuckets Buckets = iota
	// Native buckets grow by a factor of 2^(1/8), like a native histogram with schema 3.
	Native
	// Classic buckets are the defaults of the Prometheus client libraries.
	Classic
)

// Slower is a kind of latency regression. Stable latency is lognormal with median 50 ms and sigma 0.8.
type Slower uint8

const (
	// NotSlower is as fast as the stable version.
	NotSlower Slower = iota
	// AllBy20 makes all requests take 20% longer.
	AllBy20
	// AllBy5 makes all requests take 5% longer.
	AllBy5
	// Tail makes the slowest 5% of requests take longer, from 10% at the 95th percentile up to 50%.
	Tail
	// SomeBySecond delays 2% of requests by a second.
	SomeBySecond
	// Thrice triples the latency of all requests.
	Thrice
	// AllBy30 makes all requests take 30% longer.
	AllBy30
)

const (
	median    = 0.050
	deviation = 0.8
	// speedVariation is the variation of latency between pods under PodEffect.
	speedVariation = 0.03
)

// bounds returns the upper bounds of the buckets in seconds.
func (b Buckets) bounds() []float64 {
	if b == Classic {
		return []float64{0.005, 0.01, 0.025, 0.05, 0.1, 0.25, 0.5, 1, 2.5, 5, 10}
	}
	var out []float64
	for i := -8 * 8; i <= 4*8; i++ { // 4 ms to 16 s
		out = append(out, math.Exp2(float64(i)/8))
	}
	return out
}

// shares returns the share of requests in each bucket for a pod whose latency is multiplied by factor.
func (s Slower) shares(bounds []float64, factor float64) []float64 {
	out, before := make([]float64, len(bounds)+1), 0.0
	for i, upper := range bounds {
		within := s.within(upper / factor)
		out[i], before = within-before, within
	}
	out[len(bounds)] = 1 - before
	return out
}

// within returns the share of requests that take at most the given time.
func (s Slower) within(seconds float64) float64 {
	switch s {
	case AllBy20:
		return lognormal(seconds / 1.2)
	case AllBy30:
		return lognormal(seconds / 1.3)
	case AllBy5:
		return lognormal(seconds / 1.05)
	case Thrice:
		return lognormal(seconds / 3)
	case SomeBySecond:
		return 0.98*lognormal(seconds) + 0.02*lognormal(seconds-1)
	case Tail:
		const from = 0.95
		// Bisect for the original latency that the regression stretches to seconds.
		low, high := seconds/1.5, seconds
		for range 40 {
			mid := (low + high) / 2
			longer := 1.0
			if share := lognormal(mid); share > from {
				longer = 1.1 + 0.4*(share-from)/(1-from)
			}
			if mid*longer <= seconds {
				low = mid
			} else {
				high = mid
			}
		}
		return lognormal(low)
	default:
		return lognormal(seconds)
	}
}

func lognormal(seconds float64) float64 {
	if seconds <= 0 {
		return 0
	}
	return 0.5 * math.Erfc(-math.Log(seconds/median)/deviation/math.Sqrt2)
}

// observe generates p's bucket counts for one scrape, given the mean number of requests.
func (m *stream) observe(r *Release, p *pod, requests float64, slower Slower) []float64 {
	factor := p.speed * r.scenario.slowness(p, requests)
	p.served += requests
	if p.factor != factor || p.slower != slower {
		p.factor, p.slower, p.shares = factor, slower, slower.shares(m.bounds, factor)
		p.buckets, p.incident = make([]counter, len(p.shares)), incident{}
	}
	row := take(&m.spareTimes, len(p.shares))
	if r.scenario.Noise&(Autocorrelated|PodBursts|Restarts) != 0 {
		_, counted := m.applyNoise(r, p, 0)
		requests *= counted
	}
	shares := p.shares
	if cold := m.cold(r, p); cold > 0 {
		shares = slower.shares(m.bounds, factor*(1+(coldSlowness-1)*cold))
	}
	if r.scenario.Noise&incidents != 0 {
		if a := r.incident(p, m.t); a.slowdown > 1 || a.delayed > 0 {
			if a != p.incident {
				p.incident, p.incidentShares = a, a.shares(slower, m.bounds, factor)
			}
			shares = p.incidentShares
		}
	}
	for i, share := range shares {
		row[i] = p.buckets[i].draw(m.rng, requests*share)
	}
	for i, missed := range p.missedTimes {
		row[i] += missed
	}
	if p.missedTimes = nil; r.missed(p, m.t) {
		p.missedTimes, row = row, make([]float64, len(row))
	}
	return row
}
