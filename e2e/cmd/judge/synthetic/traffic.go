package synthetic

import (
	"math"
	"math/rand/v2"
)

// Traffic describes how requests reach the pods. Each release draws its own values from the ranges below.
// In half of them the rate wanders by 5% within minutes.
type Traffic struct {
	// Plain is true if all pods are behind one Service, without a route.
	Plain bool
	// Sticky is true if there are 20 to 500 clients, which differ in their rates and endpoints. Each stays
	// with its pod, or behind a route with its version, until it reconnects after 2 to 60 minutes on average.
	Sticky    bool
	Bypass    Bypass
	Redirects Redirects
}

// Bypass says which requests go straight to the stable Service. They are 10 to 60% of all, except for
// MostRequests, and their rate wanders on its own.
type Bypass int

// Kinds of Bypass.
const (
	NoBypass Bypass = iota
	// AllEndpoints has the same endpoints as the routed requests.
	AllEndpoints
	// OneEndpoint is an endpoint that gets no routed requests.
	OneEndpoint
	// MostRequests is like AllEndpoints, but leaves only 1 to 30% of the requests to the route.
	MostRequests
)

// Redirects says which requests both versions redirect.
type Redirects int

// Kinds of Redirects.
const (
	NoRedirects Redirects = iota
	// ByEndpoint redirects 30 to 60% of each endpoint's requests.
	ByEndpoint
	// ByClient redirects 50 to 100% of the requests of one client in five, and up to 10% of the others'.
	ByClient
)

// IsPlain reports whether there is no route. t may be nil.
func (t *Traffic) IsPlain() bool { return t != nil && t.Plain }

// IsSticky reports whether clients stay with a pod or version. t may be nil.
func (t *Traffic) IsSticky() bool { return t != nil && t.Sticky }

// flow holds the expected requests for each route, as shares of the scenario's rate. redirected is part of all.
type flow []struct{ all, redirected float64 }

func (f flow) add(other flow, factor float64) {
	for i, route := range other {
		f[i].all += factor * route.all
		f[i].redirected += factor * route.redirected
	}
}

func (f flow) sum() (sum float64) {
	for _, route := range f {
		sum += route.all
	}
	return sum
}

// scaled returns f with the given sum.
func (f flow) scaled(sum float64) flow {
	out := make(flow, len(f))
	out.add(f, sum/f.sum())
	return out
}

// demand holds the flow of each pod in one scrape interval.
type demand struct{ stable, canary []flow }

// client is a sticky client.
type client struct {
	flow flow
	// pod is its pod behind a plain Service, where the stable pods come first.
	pod int
	// rank is the weight above which a route sends it to the canary.
	rank float64
}

// callers generates the demand of a release, which is the same for all metrics.
type callers struct {
	rng *rand.Rand
	// routed is the flow of the requests that belong to no sticky client and do not bypass the route.
	routed, bypass flow
	clients        []client
	// reconnects is the chance that a client reconnects in a scrape interval.
	reconnects float64
	// wander is the standard deviation of drift, which holds the logarithms of the routed and the other rate.
	wander  float64
	drift   [2]float64
	demands []demand
}

func newCallers(s *Scenario, seed uint64) *callers {
	rng := rand.New(rand.NewPCG(mix(seed), mix(seed, seed, seed))) //nolint:gosec // Simulations need no secure randomness.
	between := func(low, high float64) float64 { return low + (high-low)*rng.Float64() }
	c := &callers{rng: rng, routed: make(flow, s.Endpoints.Number), bypass: make(flow, s.Endpoints.Number), wander: 0.05 * float64(rng.IntN(2))}
	left := 1.0
	for i, share := range newRouter(s.Endpoints, nil).shares {
		c.routed[i].all, left = left*share, left*(1-share)
		if s.Traffic.Redirects == ByEndpoint {
			c.routed[i].redirected = c.routed[i].all * between(0.3, 0.6)
		}
	}
	if s.Traffic.Bypass != NoBypass {
		if i := rng.IntN(len(c.routed)); s.Traffic.Bypass == OneEndpoint {
			c.bypass[i], c.routed[i] = c.routed[i], c.bypass[i]
		} else {
			copy(c.bypass, c.routed)
		}
		share := between(0.1, 0.6)
		if s.Traffic.Bypass == MostRequests {
			share = 1 - 0.01*math.Pow(30, rng.Float64())
		}
		c.routed, c.bypass = c.routed.scaled(1-share), c.bypass.scaled(share)
	}
	if !s.Traffic.Sticky {
		return c
	}
	c.reconnects = Interval.Minutes() / (2 * math.Pow(30, rng.Float64()))
	c.clients = make([]client, int(20*math.Pow(25, rng.Float64())))
	sum := 0.0
	for i := range c.clients {
		own, rate, redirected := make(flow, len(c.routed)), math.Exp(rng.NormFloat64()), 0.0
		if s.Traffic.Redirects == ByClient {
			if redirected = between(0, 0.1); rng.IntN(5) == 0 {
				redirected = between(0.5, 1)
			}
		}
		for k, route := range c.routed {
			liking := math.Exp(rng.NormFloat64())
			own[k].all, own[k].redirected = liking*route.all, liking*max(route.redirected, redirected*route.all)
		}
		c.clients[i] = client{flow: own.scaled(rate), pod: rng.IntN(s.StablePods), rank: rng.Float64()}
		sum += rate
	}
	for i, one := range c.clients {
		c.clients[i].flow = one.flow.scaled(one.flow.sum() / sum * c.routed.sum())
	}
	clear(c.routed)
	return c
}

// demand returns the demand of scrape t, which must be at most one later than any before.
func (r *Release) demand(t int) demand {
	if r.callers == nil {
		r.callers = newCallers(&r.scenario, r.seed)
	}
	c := r.callers
	if t+PastScrapes == len(c.demands) {
		c.demands = append(c.demands, c.next(r, t))
	}
	return c.demands[t+PastScrapes]
}

// next generates the demand of scrape t.
func (c *callers) next(r *Release, t int) demand {
	stablePods, weight := r.scenario.StablePods, r.canaryWeight(t)
	pods := make([]flow, stablePods, stablePods+r.pods)
	if t >= 0 {
		pods = pods[:cap(pods)]
	}
	for i := range pods {
		pods[i] = make(flow, len(c.routed))
	}
	for i, drift := range c.drift {
		c.drift[i] = driftCoefficient*drift + c.wander*math.Sqrt(1-driftCoefficient*driftCoefficient)*c.rng.NormFloat64()
	}
	d, rate := demand{pods[:stablePods], pods[stablePods:]}, math.Exp(c.drift[0])
	stable, canary := make(flow, len(c.routed)), make(flow, len(c.routed))
	stable.add(c.routed, rate*(1-weight))
	stable.add(c.bypass, math.Exp(c.drift[1]))
	canary.add(c.routed, rate*weight)
	for i := range c.clients {
		one := &c.clients[i]
		if one.pod >= len(pods) || c.rng.Float64() < c.reconnects {
			one.pod, one.rank = c.rng.IntN(len(pods)), c.rng.Float64()
		}
		switch {
		case r.scenario.Traffic.Plain && weight < 1:
			pods[one.pod].add(one.flow, rate)
		case one.rank < weight:
			canary.add(one.flow, rate)
		default:
			stable.add(one.flow, rate)
		}
	}
	for _, pod := range d.stable {
		pod.add(stable, 1/float64(len(d.stable)))
	}
	for _, pod := range d.canary {
		pod.add(canary, 1/float64(len(d.canary)))
	}
	return d
}

// load gives a version's pods their flows, and returns the share of the rate that scrapePods must divide.
// Without flows, that is share.
func load(pods []pod, flows []flow, share float64) float64 {
	if len(flows) == 0 {
		return share
	}
	for i, f := range flows {
		pods[i].flow, pods[i].load = f, f.sum()*float64(len(pods))
	}
	return 1
}
