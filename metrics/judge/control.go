package judge

import (
	"math"
	"slices"
	"time"

	"gonum.org/v1/gonum/stat/distuv"
)

// Past is what the stable pods did before a release: for each pod its windows, and in
// each of them the counts of every question, or none where the pod did not run.
type Past [][][]Counts

// fewestPods of which habits can be told from chance.
const fewestPods = 3

// Control is what the stable pods have shown before a release of how much pods differ
// that run the same version. It keeps such differences from being taken for the
// version's, where a test made for independent events would roll back one good release
// in two.
type Control struct {
	// Tolerated is the margin of the metric.
	Tolerated Margin
	// Usual is what was seen in each question, without those about which nothing is known.
	Usual []Usual
	// Habit is the largest evidence, as a logarithm, that one of the pods was worse than the
	// others, when each is judged as a canary would be. Where pods fail in bursts one of them
	// soon looks guilty, and then a canary that looks no worse is not.
	Habit float64
	// Known says that there were enough pods to tell, and Pods how many.
	Known bool
	Pods  int
	// Window is the length of a window, and Bursts are those of single pods.
	Window time.Duration
	Bursts Bursts
}

// Usual is what is usual in one question.
type Usual struct {
	// Share of bad events.
	Share float64
	// Dispersion divides all evidence: events that come in groups of so many are worth one.
	Dispersion float64
	// Lasting is the part of Dispersion that comes from pods that differ all the time. More
	// events do not even that out, so a pass does not wait for them.
	Lasting float64
	// Times as large as that of the others the share of a single pod may be for good.
	Times float64
	// More is a share of all events that is tolerated besides.
	More float64
}

// grouping is the part of the dispersion that more events even out.
func (u Usual) grouping() float64 { return u.Dispersion - u.Lasting }

// usual in a question, as far as it is known.
func (c Control) usual(question int) Usual {
	if question < len(c.Usual) {
		return c.Usual[question]
	}
	return Usual{Share: 1, Dispersion: 1}
}

// Margin that is tolerated in a question: that of the metric, widened to what a single pod
// may differ by for good.
func (c Control) Margin(question int) Margin { return c.marginOf(question, 1) }

// marginOf so many canary pods: together they differ less from the others than one does.
func (c Control) marginOf(question, pods int) Margin {
	m, times := c.Tolerated, c.usual(question).Times
	if pods > 1 && times > 1 {
		others := 0.0
		if c.Pods > 0 {
			others = 1 / float64(c.Pods)
		}
		times = math.Pow(times, math.Sqrt((1/float64(pods)+others)/(1+others)))
	}
	m.Relative = max(m.Relative, times)
	m.Absolute += c.usual(question).More
	return m
}

// WithMore tolerates so much more in each question.
func (c Control) WithMore(more []float64) Control {
	list := make([]Usual, max(len(more), len(c.Usual)))
	for question := range list {
		list[question] = c.usual(question)
		if question < len(more) {
			list[question].More = more[question]
		}
	}
	c.Usual = list
	return c
}

// outage says that the stable version does much worse than it used to, and than anybody would
// put up with.
func (c Control) outage(stable []Counts) bool {
	for question, n := range stable {
		if n.unusual(c.usual(question).Share) {
			return true
		}
	}
	return false
}

// unusual says that there are far more bad events than the usual share lets one expect.
func (c Counts) unusual(usual float64) bool { return c.Bad > 3+(3*usual+budget)*c.Total }

// farthest is by how many times a single pod is ever expected to exceed the others, and no
// further than half way to failing everything: a few pods that differ would else excuse
// anything.
const farthest = 30

// Calibration is what a test is to be, whatever pods do.
type Calibration struct {
	Tolerated Margin
	// Alpha bounds the probability that it fails a good version.
	Alpha float64
	// Kind of what is counted.
	Kind Kind
	// Spread is by how much pods may differ for good where there are too few to tell, as a
	// standard deviation of the logarithm of their shares.
	Spread float64
	// Window is the length of a window. Without it, no burst of a pod is left out.
	Window time.Duration
}

// Control of a test by what the stable pods did.
func (by Calibration) Control(past Past) Control {
	c := Control{Tolerated: by.Tolerated, Window: by.Window}
	past = past.complete()
	if len(past) == 0 {
		return c
	}
	if by.Kind != Events {
		past.calm()
		c.Bursts = past.bursts(by.Kind, burstWindows(by.Window))
		past.dropEpisodes(by.Kind)
		past.endure()
	}
	all := past.Sum()
	c.Pods = len(past)
	c.Known = c.Pods >= fewestPods || by.Spread > 0
	for question, share := range usual(all) {
		u := Usual{Share: share, Dispersion: 1}
		if n := past.noise(question); c.Known {
			u.Dispersion, u.Lasting, u.Times = n.dispersion, n.lasting, by.widest(n.spread, len(past))
		}
		if by.Kind != Events && share > 0 {
			u.Times = min(u.Times, halfWay(share))
		}
		c.Usual = append(c.Usual, u)
	}
	if !c.Known {
		return c
	}
	for _, pod := range past {
		c.Habit = max(c.Habit, c.suspicion(pod, all))
	}
	return c
}

// halfWay from a share to all, as a multiple of it.
func halfWay(share float64) float64 { return (1 + 1/share) / 2 }

// widest is by how many times the share of one more pod may exceed that of others for good. Few
// pods tell little of how much they differ, so what is usual counts as much as some more would.
func (by Calibration) widest(spread float64, pods int) float64 {
	const more = 4
	seen := float64(max(1, pods) - 1)
	pooled := math.Sqrt((more*by.Spread*by.Spread + seen*spread*spread) / (more + seen))
	switch {
	case by.Spread == 0:
		return widest(spread, pods, by.Alpha)
	case pods <= fewestPods:
		const all = 100 // What is usual is known of so many.
		return widest(pooled, all, by.Alpha)
	}
	return min(widest(pooled, pods+more, by.Alpha), widest(spread, pods, by.Alpha))
}

// widest is by how many times the share of a single pod exceeds that of others for good
// with a probability of alpha, where the shares of so many pods have a spread: the
// prediction of one more observation from a normal sample.
func widest(spread float64, pods int, alpha float64) float64 {
	t := distuv.StudentsT{Sigma: 1, Nu: float64(pods - 1)}.Quantile(1 - alpha)
	return min(farthest, math.Exp(t*spread*math.Sqrt(1+1/float64(pods))))
}

// complete is the past of the pods that had events, with the same windows and questions
// for each. Where there are no counts, or ones that no counter can have, nothing happened.
func (p Past) complete() Past {
	windows, questions := 0, 0
	for _, pod := range p {
		windows = max(windows, len(pod))
		for _, counts := range pod {
			questions = max(questions, len(counts))
		}
	}
	var complete Past
	for _, pod := range p {
		events := false
		whole, counts := make([][]Counts, windows), make([]Counts, windows*questions)
		for i := range whole {
			whole[i], counts = counts[:questions], counts[questions:]
			if i >= len(pod) {
				continue
			}
			for question, c := range pod[i] {
				if c.countable() {
					whole[i][question], events = c, true
				}
			}
		}
		if events {
			complete = append(complete, whole)
		}
	}
	return complete
}

// calm leaves out when most pods did much worse than they usually do, with the windows before
// and after: an outage of what all of them use is no habit, and the pods that it hit the most
// differ in nothing else. What is usual is what they did in the better quarter of the time.
func (p Past) calm() {
	all := p.Sum()
	for question := range all[0] {
		var shares []float64
		for windows := range slices.Chunk(all, spell) {
			if sum := sum(windows, question); sum.Total > 0 {
				shares = append(shares, sum.Bad/sum.Total)
			}
		}
		if len(shares) < 4 { // Too few to tell what is usual.
			continue
		}
		slices.Sort(shares)
		usual := shares[len(shares)/4]
		for i, window := range all {
			if !window[question].unusual(usual) || !p.most(i, question, usual) {
				continue
			}
			for _, pod := range p {
				for _, near := range pod[max(0, i-1):min(len(pod), i+2)] {
					clear(near)
				}
			}
		}
	}
}

// most of the pods do worse than is usual in a window: more than the one that does worst.
func (p Past) most(window, question int, usual float64) bool {
	var others, worst Counts
	for _, pod := range p {
		c := pod[window][question]
		others = others.Plus(c)
		if c.Bad > worst.Bad {
			worst = c
		}
	}
	return len(p) == 1 || others.minus(worst).unusual(usual)
}

const (
	// spell is the number of windows over which the bad events of a pod are summed up to tell
	// an outage from bursts, and endured how many of them it may have in any case.
	spell, endured = 20, 20.0
)

// endure of each pod no more than would be put up with. An outage of one pod is no habit of
// pods: it would excuse every canary that fails as much. So where a pod fails much more than
// the others do, and much more than anybody would call usual, the rest does not count.
func (p Past) endure() {
	for question := range p[0][0] {
		shares := make([]float64, len(p))
		for i, pod := range p {
			if sum := sum(pod, question); sum.Total > 0 {
				shares[i] = sum.Bad / sum.Total
			}
		}
		slices.Sort(shares)
		most := 3*shares[len(shares)/2] + gross
		for _, pod := range p {
			for windows := range slices.Chunk(pod, spell) {
				all := sum(windows, question)
				if limit := max(endured, most*all.Total); all.Bad > limit {
					for _, window := range windows {
						window[question].Bad *= limit / all.Bad
					}
				}
			}
		}
	}
}

// sum of a question over windows.
func sum(windows [][]Counts, question int) (all Counts) {
	for _, window := range windows {
		all = all.Plus(window[question])
	}
	return all
}

// Sum of all pods in each window. They must have the same windows and questions.
func (p Past) Sum() [][]Counts {
	if len(p) == 0 {
		return nil
	}
	all := make([][]Counts, len(p[0]))
	for i := range all {
		all[i] = make([]Counts, len(p[0][i]))
		for _, pod := range p {
			for question, c := range pod[i] {
				all[i][question] = all[i][question].Plus(c)
			}
		}
	}
	return all
}

// usual share of each question over all windows.
func usual(all [][]Counts) []float64 {
	shares := make([]float64, len(all[0]))
	for question := range shares {
		if sum := sum(all, question); sum.Total > 0 {
			shares[question] = sum.Bad / sum.Total
		}
	}
	return shares
}

// suspicion is the largest evidence against one pod when it is judged as a canary, and
// all others as the stable version.
func (c Control) suspicion(pod, all [][]Counts) float64 {
	t := newTrial(c, len(c.Usual), 0, math.Inf(1))
	others := make([]Counts, len(c.Usual))
	for i, counts := range pod {
		for question, n := range counts {
			others[question] = all[i][question].minus(n)
		}
		t.add(counts, others)
	}
	return t.largest
}
