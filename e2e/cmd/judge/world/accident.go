package world

// accidents are the kinds of noise that begin and end at some time, and hit some pods harder than others.
const accidents = SlowNodes | StickyClients | SharedOutage | OutageBefore | StartBursts | LateOutage

// accident is what becomes of a pod's requests.
type accident struct {
	// failed is the share of bad requests that it adds, long that of those that take a second
	// more, and longer how many times as long the others take.
	failed, long, longer float64
}

// accident of a pod in a scrape. It is the same for all metrics.
func (r *Release) accident(p *pod, t int) accident {
	const spell = 80
	noise, a := r.scenario.Noise, accident{longer: 1}
	// hit says whether this is one of the spells of 20 minutes in which a pod has bad luck.
	hit := func(kind Noise) bool {
		if noise&kind == 0 {
			return false
		}
		begun := t + int(spell*r.chance(kind, p.id, -1))
		return r.chance(kind, p.id, 2+(begun+PastScrapes)/spell) < 1.0/36
	}
	if hit(SlowNodes) {
		a.failed += 0.005
		a.longer = 1.5
	}
	if hit(StickyClients) {
		a.failed += 0.01
		a.long += 0.02
	}
	if noise&StartBursts != 0 && t-p.born < 4 && t-p.born <= int(4*r.chance(StartBursts, p.id, 0)) {
		a.failed += 0.1
		a.long += 0.1
	}
	if part := r.outage(p, t); part > 0 {
		need := 0.8 + 0.53*r.chance(SharedOutage, p.id, 0)
		a.failed += 0.25 * need * part
		a.long += 0.25 * need * part
	}
	return a
}

// outage is the part of a scrape in which what all pods use is away. Each pod is scraped at a
// moment of its own.
func (r *Release) outage(p *pod, t int) float64 {
	away := func(kind Noise, from, within, longest int) float64 {
		const shortest = 12
		if r.scenario.Noise&kind == 0 || t < from || t > from+PastScrapes {
			return 0
		}
		length := shortest + int(float64(longest-shortest)*r.chance(kind, 0, 1))
		begin := float64(from) + float64(min(within, PastScrapes-length))*r.chance(kind, 0, 2) + r.chance(kind, p.id, 3)
		return max(0, min(1, float64(t)+1-begin)-max(0, float64(t)+1-begin-float64(length)))
	}
	return away(SharedOutage, 0, PastScrapes, 40) + away(OutageBefore, -PastScrapes, PastScrapes, 120) + away(LateOutage, r.full, 16, 40)
}

// shares of requests in each bucket, as Slower.shares.
func (a accident) shares(slower Slower, bounds []float64, factor float64) []float64 {
	shares := slower.shares(bounds, factor*a.longer)
	if a.long == 0 {
		return shares
	}
	before := 0.0
	for i := range shares {
		within := 1.0
		if i < len(bounds) {
			within = slower.within((bounds[i] - 1) / factor)
		}
		shares[i] = (1-a.long)*shares[i] + a.long*(within-before)
		before = within
	}
	return shares
}
