package world

import "math"

// Times are histograms of how long requests took.
type Times struct {
	// Bounds are the upper bounds of the buckets in seconds; one more bucket has none.
	Bounds []float64
	// Canary and Stable have the requests of each pod in each bucket, not cumulative.
	Canary, Stable [][]float64
}

// Buckets are the kind of histogram that a service exposes.
type Buckets uint8

const (
	// NoBuckets is a metric that counts bad requests.
	NoBuckets Buckets = iota
	// Native buckets grow by 2^(1/8), as those of native histograms of schema 3.
	Native
	// Classic buckets are the default ones of Prometheus client libraries.
	Classic
)

// Slower is how the canary's requests take longer than the stable version's, which
// are lognormal with a median of 50 ms and a deviation of 0.8.
type Slower uint8

const (
	// NotSlower is as fast as the stable version.
	NotSlower Slower = iota
	// AllBy20 lets all requests take 20 % longer.
	AllBy20
	// AllBy5 lets all requests take 5 % longer.
	AllBy5
	// Tail lets the slowest 5 % of requests take longer: by 10 % the fastest of them,
	// by 50 % the slowest.
	Tail
	// SomeBySecond lets 2 % of requests take a second more.
	SomeBySecond
	// Thrice lets all requests take three times as long.
	Thrice
)

const (
	median    = 0.050
	deviation = 0.8
	// speedVariation is by how much PodEffect lets pods differ in speed.
	speedVariation = 0.03
)

// bounds of the buckets.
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

// shares of requests in each bucket, for a pod that takes so many times as long.
func (s Slower) shares(bounds []float64, factor float64) []float64 {
	out, before := make([]float64, len(bounds)+1), 0.0
	for i, upper := range bounds {
		within := s.within(upper / factor)
		out[i], before = within-before, within
	}
	out[len(bounds)] = 1 - before
	return out
}

// within is the share of requests that take at most so many seconds.
func (s Slower) within(seconds float64) float64 {
	switch s {
	case AllBy20:
		return lognormal(seconds / 1.2)
	case AllBy5:
		return lognormal(seconds / 1.05)
	case Thrice:
		return lognormal(seconds / 3)
	case SomeBySecond:
		return 0.98*lognormal(seconds) + 0.02*lognormal(seconds-1)
	case Tail:
		const from = 0.95
		// Find what took so long before it was slower.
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

// observe draws what a scrape of the pod finds in its histogram, after so many
// requests on average.
func (m *stream) observe(r *Release, p *pod, requests float64, slower Slower) []float64 {
	if p.shares == nil || p.slower != slower {
		p.slower, p.shares = slower, slower.shares(m.bounds, p.speed)
		p.buckets, p.accident = make([]counter, len(p.shares)), accident{}
	}
	row := take(&m.spareTimes, len(p.shares))
	if r.scenario.Noise&(Autocorrelated|PodBursts|Restarts) != 0 {
		_, counted := m.trouble(r, p, 0)
		requests *= counted
	}
	shares := p.shares
	if cold := m.cold(r, p); cold > 0 {
		shares = slower.shares(m.bounds, p.speed*(1+(coldSlowness-1)*cold))
	}
	if r.scenario.Noise&accidents != 0 {
		if a := r.accident(p, m.t); a.longer > 1 || a.long > 0 {
			if a != p.accident {
				p.accident, p.accidentShares = a, a.shares(slower, m.bounds, p.speed)
			}
			shares = p.accidentShares
		}
	}
	for i, share := range shares {
		row[i] = p.buckets[i].draw(m.dice, requests*share)
	}
	for i, missed := range p.missedTimes {
		row[i] += missed
	}
	if p.missedTimes = nil; r.missed(p, m.t) {
		p.missedTimes, row = row, make([]float64, len(row))
	}
	return row
}
