package world

import (
	"math"
	"math/rand/v2"
)

// stream draws the scrapes of one metric.
type stream struct {
	dice           *rand.Rand
	faulty         bool // whether the metric sees the fault of the release
	t              int  // the next scrape; those of the history are negative
	burst          int  // scrapes for which all pods fail more
	canary, stable []pod
	past           []Scrape
	spare          []Counts
	spareTimes     []float64
	bounds         []float64 // of buckets, if the metric has any
}

// pod is what is particular to one pod in one metric.
type pod struct {
	id     uint64
	born   int
	effect float64 // for good
	drift  float64 // for minutes, as a logarithm
	burst  int     // scrapes for which it fails more
	missed Counts  // by scrapes, and in its counters
	bad    counter

	// For histograms: how many times as long as others it takes, and what follows.
	speed       float64
	slower      Slower
	shares      []float64
	missedTimes []float64
	buckets     []counter
	// accident is the latest one, with the shares that it leads to.
	accident       accident
	accidentShares []float64
}

// Sizes of what the kinds of noise say in words.
const (
	sharedBurstsAnHour = 4
	sharedBurstScrapes = 4
	sharedBurstFactor  = 20
	clumpSize          = 5
	driftCoefficient   = 0.9
	driftDeviation     = 0.5
	podBurstsAnHour    = 1
	podBurstShare      = 0.2
	effectVariation    = 0.3
	coldScrapes        = 4
	coldFactor         = 20
	coldSlowness       = 2
	restartsAnHour     = 1
	restartShare       = 0.05
	missedShare        = 0.05
	outageScrapes      = 20
)

// scrape draws the next one.
func (m *stream) scrape(r *Release) Scrape {
	s := &r.scenario
	out := Scrape{Weight: r.canaryWeight(m.t), Times: Times{Bounds: m.bounds}}
	requests := s.Rate * r.traffic(m.t) * Interval.Seconds()
	factor := r.tide(m.t) * m.sharedBurst(s.Noise)
	healthy := func(int) fault { return fault{share: s.Baseline * factor} }
	m.stable = m.grow(m.stable, s.StablePods, 0, s.Noise)
	out.Stable, out.Times.Stable = m.version(r, m.stable, requests*(1-out.Weight), healthy)
	if m.t >= 0 {
		m.canary = m.grow(m.canary, r.pods, 1<<32, s.Noise)
		out.Canary, out.Times.Canary = m.version(r, m.canary, requests*out.Weight, func(i int) fault {
			if m.faulty && (s.BadPods == 0 || i < s.BadPods) && r.isFaulty(m.t) {
				return fault{share: s.Canary * factor, slower: s.Slower}
			}
			return healthy(i)
		})
	}
	m.t++
	return out
}

// fault is what is wrong with a pod: its share of bad requests, or its time.
type fault struct {
	share  float64
	slower Slower
}

// version draws a scrape of the pods of one version, which share its requests.
func (m *stream) version(r *Release, pods []pod, requests float64, wrong func(pod int) fault) ([]Counts, [][]float64) {
	counts := take(&m.spare, len(pods))
	requests /= float64(len(pods))
	if m.bounds == nil {
		for i := range pods {
			counts[i] = m.serve(r, &pods[i], requests, wrong(i).share)
		}
		return counts, nil
	}
	times := make([][]float64, len(pods))
	for i := range pods {
		times[i] = m.observe(r, &pods[i], requests, wrong(i).slower)
		for _, n := range times[i] {
			counts[i].Total += n
		}
		counts[i].Missed = r.missed(&pods[i], m.t)
	}
	return counts, times
}

// grow or shrink a version to so many pods.
func (m *stream) grow(pods []pod, n int, firstID uint64, noise Noise) []pod {
	for len(pods) < n {
		p := pod{id: firstID + uint64(len(pods)), born: m.t, effect: 1, speed: 1}
		if m.t < 0 {
			p.born = -2 * PastScrapes
		}
		if noise&PodEffect != 0 {
			variance := math.Log1p(effectVariation * effectVariation)
			p.effect = math.Exp(math.Sqrt(variance)*m.dice.NormFloat64() - variance/2)
			p.speed = math.Exp(speedVariation * m.dice.NormFloat64())
		}
		if noise&UnevenPods != 0 {
			p.effect = math.Exp(0.4*m.dice.NormFloat64() - 0.4*0.4/2)
			p.speed = math.Exp(0.08 * m.dice.NormFloat64())
		}
		p.drift = driftDeviation * m.dice.NormFloat64()
		pods = append(pods, p)
	}
	return pods[:n]
}

// take n elements from a spare slice, which saves an allocation for each scrape.
func take[T any](spare *[]T, n int) []T {
	if len(*spare) < n {
		*spare = make([]T, max(n, 1024))
	}
	out := (*spare)[:n:n]
	*spare = (*spare)[n:]
	return out
}

// sharedBurst is the factor by which all pods fail more.
func (m *stream) sharedBurst(noise Noise) float64 {
	if noise&SharedBursts == 0 {
		return 1
	}
	if m.burst > 0 {
		m.burst--
	} else if m.dice.Float64() < sharedBurstsAnHour/float64(PastScrapes) {
		m.burst = 1 + int(math.Log(1-m.dice.Float64())/math.Log1p(-1.0/sharedBurstScrapes))
	}
	if m.burst > 0 {
		return sharedBurstFactor
	}
	return 1
}

// serve draws what a scrape of the pod finds, after so many requests (on average)
// of which a share is bad.
func (m *stream) serve(r *Release, p *pod, requests, share float64) Counts {
	noise := r.scenario.Noise
	counted := 1.0
	if noise != Poisson {
		share, counted = m.trouble(r, p, share)
	}
	var c Counts
	if noise&Clumps != 0 {
		c.Bad = clumped(m.dice, requests*counted*share, clumpSize)
	} else {
		c.Bad = p.bad.draw(m.dice, requests*counted*share)
	}
	c.Total = c.Bad + poisson(m.dice, requests*counted*(1-share))
	if noise&(MissedScrapes|Outage) == 0 {
		return c
	}
	c.Bad += p.missed.Bad
	c.Total += p.missed.Total
	p.missed = Counts{}
	if r.missed(p, m.t) {
		p.missed = c
		return Counts{Missed: true}
	}
	return c
}

// trouble of one pod: what becomes of its share of bad requests, and the part of
// the requests that its counters keep.
func (m *stream) trouble(r *Release, p *pod, share float64) (bad, counted float64) {
	noise := r.scenario.Noise
	share *= p.effect
	counted = 1
	if noise&Autocorrelated != 0 {
		p.drift = driftCoefficient*p.drift + driftDeviation*math.Sqrt(1-driftCoefficient*driftCoefficient)*m.dice.NormFloat64()
		share *= math.Exp(p.drift - driftDeviation*driftDeviation/2)
	}
	share *= 1 + (coldFactor-1)*m.cold(r, p)
	if noise&PodBursts != 0 && m.podBurst(p) {
		share += podBurstShare
	}
	if noise&accidents != 0 {
		share += r.accident(p, m.t).failed
	}
	if noise&Restarts != 0 && r.chance(Restarts, p.id, m.t) < restartsAnHour/float64(PastScrapes) {
		p.born = m.t
		share += restartShare
		counted = m.dice.Float64()
	}
	return min(share, 1), counted
}

// cold is 1 for a new pod and falls to 0 within a minute.
func (m *stream) cold(r *Release, p *pod) float64 {
	if r.scenario.Noise&ColdStart == 0 {
		return 0
	}
	return max(0, 1-float64(m.t-p.born)/coldScrapes)
}

// podBurst says whether the pod fails more.
func (m *stream) podBurst(p *pod) bool {
	if p.burst > 0 {
		p.burst--
	} else if m.dice.Float64() < podBurstsAnHour/float64(PastScrapes) {
		p.burst = 1 + m.dice.IntN(4)
	}
	return p.burst > 0
}
