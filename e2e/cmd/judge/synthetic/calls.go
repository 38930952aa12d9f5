package synthetic

import (
	"cmp"
	"math"
	"time"
)

// Neighbors is the number of services that a workload with Calls depends on.
const Neighbors = 20

// Calls describes what happens between a workload and its first neighbor, which a stable pod calls once
// per request. Both versions treat the other neighbors alike. The Scenario's noise affects all calls.
type Calls struct {
	// Factor and Slowdown multiply the number and the duration of a faulty version's calls. Zero means 1.
	Factor, Slowdown float64
	// Failed and Refused are the additional shares of its calls that get a 5xx and a 4xx response.
	Failed, Refused float64
	// Spread is the standard deviation of the logarithm of the pods' calls per request.
	Spread float64
	// CacheFill is how long the cache of a new pod takes to fill. The pod starts with five times the calls.
	CacheFill time.Duration
	// Capacity is the load that the neighbor can handle, as a multiple of its usual load. Calls beyond it
	// fail, whichever version makes them, and all calls take three times as long. Zero means no limit.
	Capacity float64
	// Outage makes a quarter of all calls fail and a quarter slow, for 3 to 10 minutes. It begins in the
	// first 20 minutes of the release.
	Outage bool
}

func (c *Calls) isFaulty() bool { return c != nil && c.Factor+c.Slowdown+c.Failed+c.Refused > 0 }

// Responses counts responses by status, and sums their durations.
type Responses struct{ OK, Refused, Failed, Seconds float64 }

// Proxy holds the cumulative counters of one pod's proxy.
type Proxy struct {
	Served Responses
	Calls  [Neighbors]Responses
	// Missed is true if the pod was not scraped.
	Missed bool
}

// pattern describes when a pod calls a neighbor.
type pattern struct {
	// each is the exact number of calls per request, and some the mean of a random number.
	each, some float64
	// loop is the mean length of a loop of calls in each request.
	loop float64
	// polls is the number of calls per second that need no request.
	polls float64
	// job is the mean number of calls of a job that each pod runs every five minutes.
	job float64
	// spread is like Calls.Spread, and refused is the usual share of 4xx responses.
	spread, refused float64
}

// patterns repeat across the neighbors.
var patterns = [...]pattern{
	{each: 1}, {loop: 5}, {job: 200}, {polls: 1}, {some: 0.1, polls: 1},
	{each: 1, spread: 0.3}, {some: 0.3, refused: 0.02}, {some: 0.02}, {each: 1, job: 200}, {loop: 3, spread: 0.15},
}

// Proxies generates the counters of the proxies in the pods of a release.
type Proxies struct {
	// Stable and Canary hold the latest scrape, by pod.
	Stable, Canary []Proxy

	release *Release
	// streams has an entry for each neighbor, and a last one for the requests that the pods serve.
	streams [Neighbors + 1]*stream
}

// Proxies returns a generator whose first PastScrapes scrapes are the hour before the release.
func (r *Release) Proxies() *Proxies {
	x := &Proxies{release: r}
	for i := range x.streams {
		x.streams[i] = r.newStream(len(r.metrics) + i)
	}
	return x
}

// Scrape advances by one scrape.
func (x *Proxies) Scrape() {
	r, served := x.release, x.streams[Neighbors]
	var shares [Neighbors + 1]float64
	usual, weight := r.scenario.Baseline*r.diurnalFactor(served.t), r.canaryWeight(served.t)
	for i, m := range x.streams {
		shares[i] = usual * m.sharedBurst(r.scenario.Noise)
		m.stable = x.resize(i, m.stable, r.scenario.StablePods, 0)
		if m.t >= 0 {
			m.canary = x.resize(i, m.canary, r.pods, firstCanaryID)
		}
	}
	x.Stable, x.Canary = resized(x.Stable, len(served.stable)), resized(x.Canary, len(served.canary))
	requests, first := r.scenario.Rate*r.traffic(served.t)*Interval.Seconds(), r.neighborIncident(served.t)
	for i := range x.Stable {
		x.scrapePod(&x.Stable[i], func(m *stream) *pod { return &m.stable[i] }, requests*(1-weight)/float64(len(x.Stable)), &shares, first)
	}
	for i := range x.Canary {
		x.scrapePod(&x.Canary[i], func(m *stream) *pod { return &m.canary[i] }, requests*weight/float64(len(x.Canary)), &shares, first)
	}
	for _, m := range x.streams {
		m.t++
	}
}

func resized(proxies []Proxy, n int) []Proxy {
	return append(proxies, make([]Proxy, max(0, n-len(proxies)))...)[:n]
}

// resize is like stream.resize, and also draws how often each new pod calls the neighbor.
func (x *Proxies) resize(neighbor int, pods []pod, n int, firstID uint64) []pod {
	m, old, spread := x.streams[neighbor], len(pods), patterns[neighbor%len(patterns)].spread
	if neighbor == 0 {
		spread = x.release.scenario.Calls.Spread
	}
	pods = m.resize(pods, n, firstID, x.release.scenario.Noise)
	for i := old; i < n; i++ {
		pods[i].load, pods[i].jobOffset = m.factor(spread), m.rng.IntN(jobScrapes)
	}
	return pods
}

// neighborIncident returns the effect of the first neighbor's state on all its callers at scrape t.
func (r *Release) neighborIncident(t int) incident {
	c, a := r.scenario.Calls, incident{slowdown: 1}
	if into := t - int(80*r.chance(Poisson, 0, 0)); c.Outage && into >= 0 && into < 12+int(29*r.chance(Poisson, 0, 1)) {
		a.failed, a.delayed = 0.25, 0.25
	}
	if load := 1 + r.canaryWeight(t)*(c.Factor-1); c.Capacity > 0 && load > c.Capacity && r.isFaulty(t) {
		a.failed += 1 - c.Capacity/load
		a.slowdown = 3
	}
	return a
}

// scrapePod adds one interval to a pod's counters. shares holds the error ratio of each stream, and first
// is the state of the first neighbor.
func (x *Proxies) scrapePod(out *Proxy, podOf func(*stream) *pod, requests float64, shares *[Neighbors + 1]float64, first incident) {
	r, served := x.release, x.streams[Neighbors]
	own, c := podOf(served), r.scenario.Calls
	share, counted := served.applyNoise(r, own, shares[Neighbors])
	if counted < 1 { // The pod has restarted.
		*out = Proxy{}
	}
	out.Missed = r.missed(own, served.t)
	requests = poisson(served.rng, requests*counted)
	node := r.incident(own, served.t)
	node.slowdown *= 1 + (coldSlowness-1)*served.cold(r, own)
	served.respond(r, &out.Served, requests, 0, incident{share, node.delayed, node.slowdown * own.speed})
	for i, m := range x.streams[:Neighbors] {
		p, pattern := podOf(m), &patterns[i%len(patterns)]
		share, _ := m.applyNoise(r, p, shares[i])
		a, factor, refused := incident{share, node.delayed, node.slowdown * p.speed}, p.load, pattern.refused
		if i == 0 {
			a = incident{a.failed + first.failed, a.delayed + first.delayed, a.slowdown * first.slowdown}
			if age := time.Duration(m.t-p.born) * Interval; age < c.CacheFill {
				factor *= 5 - 4*age.Seconds()/c.CacheFill.Seconds()
			}
			if p.id >= firstCanaryID && r.isFaulty(m.t) {
				factor, refused = factor*cmp.Or(c.Factor, 1), refused+c.Refused
				a.failed, a.slowdown = a.failed+c.Failed, a.slowdown*cmp.Or(c.Slowdown, 1)
			}
		}
		m.respond(r, &out.Calls[i], m.calls(pattern, p, requests*factor, counted), refused, a)
	}
}

// jobScrapes is the number of scrapes between two jobs of a pod.
const jobScrapes = 20

// calls draws the calls of a pod that has run for the given part of a scrape interval.
func (m *stream) calls(of *pattern, p *pod, requests, part float64) float64 {
	n := of.each*requests + of.polls*part*Interval.Seconds() + poisson(m.rng, of.some*requests)
	if of.loop > 0 {
		n += of.loop * gamma(m.rng, requests)
	}
	if of.job > 0 && (m.t+PastScrapes)%jobScrapes == p.jobOffset {
		n += of.job * m.rng.ExpFloat64()
	}
	if math.Floor(n) != n {
		return math.Floor(n + m.rng.Float64())
	}
	return n
}

// respond adds n responses to a counter. a.failed is their whole error ratio. Durations are exponential,
// and have a long tail: one response in a thousand takes an extra second.
func (m *stream) respond(r *Release, to *Responses, n, refused float64, a incident) {
	const meanSeconds, tail = 0.02, 0.001
	if n == 0 {
		return
	}
	var failed float64
	if r.scenario.Noise&Clumps != 0 {
		failed = min(n, clumped(m.rng, n*a.failed, clumpSize))
	} else {
		failed = min(n, poisson(m.rng, n*a.failed))
	}
	refused = min(n-failed, poisson(m.rng, n*refused))
	to.OK += n - failed - refused
	to.Failed += failed
	to.Refused += refused
	to.Seconds += meanSeconds*a.slowdown*gamma(m.rng, n) + min(n, poisson(m.rng, n*(tail+a.delayed)))
}
