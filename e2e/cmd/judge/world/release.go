package world

import (
	"math"
	"math/rand/v2"
	"time"
)

// Release is one drawn release.
type Release struct {
	scenario Scenario
	seed     uint64
	weight   float64
	pods     int
	metrics  []*stream
	// full is the first scrape in which the canary has all traffic, and promoted the first one after
	// its promotion.
	full, promoted int
}

// never is later than any scrape.
const never = math.MaxInt32

// Release draws one release: for each metric an hour of history, and then scrapes
// until the scenario's length is over.
func (s Scenario) Release(seed uint64) *Release {
	s = s.withDefaults()
	return &Release{scenario: s, seed: seed, weight: s.Weight, pods: s.CanaryPods, metrics: make([]*stream, s.Metrics), full: never, promoted: never}
}

// History of the stable pods in the hour before the release.
func (r *Release) History(metric int) []Scrape { return r.stream(metric).past }

// Next scrape of the metric; false when the release is over.
func (r *Release) Next(metric int) (Scrape, bool) {
	m := r.stream(metric)
	if time.Duration(m.t)*Interval >= r.scenario.Length {
		return Scrape{}, false
	}
	return m.scrape(r), true
}

// Scenario of the release, with its defaults.
func (r *Release) Scenario() Scenario { return r.scenario }

// Scrape puts the next scrape of each metric into the slice; false when the release
// is over.
func (r *Release) Scrape(metrics []Scrape) bool {
	ok := true
	for i := range r.metrics {
		metrics[i], ok = r.Next(i)
	}
	return ok
}

// SetWeight gives the canary another share of the traffic and another number of
// pods, from the next scrape on. Call it between scrapes, not between the metrics
// of one.
func (r *Release) SetWeight(weight float64, pods int) {
	r.weight, r.pods = weight, pods
	if weight == 1 {
		r.full = min(r.full, r.stream(0).t)
	}
}

// Promote gives the canary all traffic and as many pods as the stable version has.
func (r *Release) Promote() {
	r.SetWeight(1, r.scenario.StablePods)
	r.promoted = r.stream(0).t
}

// isFaulty reports whether the fault of the new version shows in a scrape.
func (r *Release) isFaulty(t int) bool {
	s := &r.scenario
	if s.AfterPromotion {
		t -= r.promoted
	}
	return t >= int(s.BadFrom/Interval) && (!s.FullLoad || r.weight == 1)
}

// stream of the metric. Its history is drawn first, whoever asks for what first.
func (r *Release) stream(metric int) *stream {
	if m := r.metrics[metric]; m != nil {
		return m
	}
	dice := rand.New(rand.NewPCG(mix(r.seed, uint64(metric)), mix(uint64(metric), r.seed))) //nolint:gosec // a draw is no secret
	m := &stream{dice: dice, faulty: metric == 0, t: -PastScrapes}
	if b := r.scenario.BucketsOf(metric); b != NoBuckets {
		m.bounds = b.bounds()
	}
	r.metrics[metric] = m
	m.past = make([]Scrape, 0, PastScrapes)
	for m.t < 0 {
		m.past = append(m.past, m.scrape(r))
	}
	return m
}

// canaryWeight at a scrape.
func (r *Release) canaryWeight(t int) float64 {
	if t < 0 {
		return 0
	}
	if r.scenario.Noise&WeightChanges == 0 || r.weight == 1 {
		return r.weight
	}
	const every = 20
	factor := math.Exp2(math.Floor(4*r.chance(WeightChanges, 0, t/every)) - 1)
	return min(r.weight*factor, max(r.weight, 0.5))
}

// traffic at a scrape, as a factor of the rate.
func (r *Release) traffic(t int) float64 {
	if r.scenario.Noise&NoTraffic != 0 && r.within(NoTraffic, 80, t) {
		return 0
	}
	return r.tide(t)
}

// tide of the day, with mean 1: it turns within two hours, since longer ones do not
// show in a release.
func (r *Release) tide(t int) float64 {
	if r.scenario.Noise&Diurnal == 0 {
		return 1
	}
	turn := r.chance(Diurnal, 0, 0) + float64(t)/(2*PastScrapes)
	return 1 + 0.5*math.Sin(2*math.Pi*turn)
}

// within says whether a scrape is within the one event of its hour, which has a
// length in scrapes and begins at any time.
func (r *Release) within(kind Noise, length, t int) bool {
	hour := (t + PastScrapes) / PastScrapes
	begin := int(r.chance(kind, 0, hour) * float64(PastScrapes-length))
	into := t + PastScrapes - hour*PastScrapes
	return into >= begin && into < begin+length
}

// missed says whether a scrape of the pod is.
func (r *Release) missed(p *pod, t int) bool {
	noise := r.scenario.Noise
	return noise&MissedScrapes != 0 && r.chance(MissedScrapes, p.id, t) < missedShare ||
		noise&Outage != 0 && r.within(Outage, outageScrapes, t)
}

// chance is uniform on [0, 1) and the same for all metrics: a pod restarts, and a
// scrape is missed, for all of them at once.
func (r *Release) chance(kind Noise, pod uint64, t int) float64 {
	return float64(mix(r.seed, uint64(kind), pod, uint64(t+PastScrapes))>>11) / (1 << 53)
}

// mix numbers into one that looks random (SplitMix64), so that seeds may be 1, 2, 3.
func mix(parts ...uint64) uint64 {
	x := uint64(0)
	for _, part := range parts {
		x += part + 0x9e3779b97f4a7c15
		x = (x ^ x>>30) * 0xbf58476d1ce4e5b9
		x = (x ^ x>>27) * 0x94d049bb133111eb
		x ^= x >> 31
	}
	return x
}
