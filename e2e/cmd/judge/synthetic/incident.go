package synthetic

// incidents are the temporary kinds of noise that affect some pods more than others.
const incidents = SlowNodes | StickyClients | SharedOutage | OutageBefore | StartBursts | LateOutage | ShortOutage | MildOutage | PodOutageBefore | BadFirstPod

// incident is the effect of temporary noise on a pod's requests.
type incident struct {
	// failed is added to the error ratio. delayed is the share of requests that take an extra second,
	// and slowdown multiplies the latency of the rest.
	failed, delayed, slowdown float64
}

// stickyErrors is the share of a pod's requests that a sticky client fails.
const stickyErrors = 0.01

// hits reports whether kind affects p in the 20-minute period of scrape t.
func (r *Release) hits(kind Noise, p *pod, t int) bool {
	const period = 80
	if r.scenario.Noise&kind == 0 {
		return false
	}
	begun := t + int(period*r.chance(kind, p.id, -1))
	return r.chance(kind, p.id, 2+(begun+PastScrapes)/period) < 1.0/36
}

// incident returns the effect on p at scrape t. It is the same for all metrics.
func (r *Release) incident(p *pod, t int) incident {
	noise, a := r.scenario.Noise, incident{slowdown: 1}
	if r.hits(SlowNodes, p, t) {
		a.failed += 0.005
		a.slowdown = 1.5
	}
	if r.hits(StickyClients, p, t) {
		a.failed += stickyErrors
		a.delayed += 0.02
	}
	if noise&StartBursts != 0 && t-p.born < 4 && t-p.born <= int(4*r.chance(StartBursts, p.id, 0)) {
		a.failed += 0.1
		a.delayed += 0.1
	}
	if noise&PodOutageBefore != 0 && p.id == 0 && t < 0 && r.within(PodOutageBefore, 40, t) {
		a.failed = 1
	}
	if noise&BadFirstPod != 0 && p.id == firstCanaryID {
		a.failed += 0.02
	}
	if part := r.outage(p, t); part > 0 {
		need := 0.8 + 0.53*r.chance(SharedOutage, p.id, 0)
		a.failed += 0.25 * need * part
		a.delayed += 0.25 * need * part
	}
	return a
}

// outage returns the fraction of scrape t during which a shared dependency is down. Each pod has its own
// scrape offset.
func (r *Release) outage(p *pod, t int) float64 {
	downtime := func(kind Noise, from, within, shortest, longest int) float64 {
		if r.scenario.Noise&kind == 0 || t < from || t > from+PastScrapes {
			return 0
		}
		length := shortest + int(float64(longest-shortest)*r.chance(kind, 0, 1))
		begin := float64(from) + float64(min(within, PastScrapes-length))*r.chance(kind, 0, 2) + r.chance(kind, p.id, 3)
		return max(0, min(1, float64(t)+1-begin)-max(0, float64(t)+1-begin-float64(length)))
	}
	return downtime(SharedOutage, 0, PastScrapes, 12, 40) + downtime(OutageBefore, -PastScrapes, PastScrapes, 12, 120) +
		downtime(LateOutage, r.full, 16, 12, 40) + downtime(ShortOutage, r.full, 16, 1, 5) + downtime(MildOutage, 0, 40, 12, 40)/5
}

// shares is like Slower.shares, but includes the effect of the incident.
func (a incident) shares(slower Slower, bounds []float64, factor float64) []float64 {
	shares := slower.shares(bounds, factor*a.slowdown)
	if a.delayed == 0 {
		return shares
	}
	before := 0.0
	for i := range shares {
		within := 1.0
		if i < len(bounds) {
			within = slower.within((bounds[i] - 1) / factor)
		}
		shares[i] = (1-a.delayed)*shares[i] + a.delayed*(within-before)
		before = within
	}
	return shares
}
