package judge

import "math"

// noise is how the counts of pods that run one version differ beyond chance.
type noise struct {
	// dispersion is the variance of counts in a window as a multiple of that of independent
	// events, at least 1: events that come in groups, as retries do, have more. So have
	// pods that differ, the more the more events they have.
	dispersion float64
	// spread is by how much shares differ between pods for minutes and longer, by their
	// node or their cache, as a standard deviation of their logarithm.
	spread float64
	// lasting is the part of the dispersion that comes from pods that differ all the time.
	lasting float64
}

// blocks are the lengths of time, in windows, over which shares are compared for the
// spread.
var blocks = []int{20, 80, 240} //nolint:gochecknoglobals // a table that nothing writes

// noise of the pods in one question.
func (p Past) noise(question int) noise {
	n := noise{dispersion: max(1, p.dispersion(question, 1).ratio)}
	for _, block := range blocks {
		d := p.dispersion(question, block)
		if d.freedom == 0 {
			continue
		}
		// What groups of events explain, and one and a half times the error of the estimate.
		explained := n.dispersion * (1 + 1.5*math.Sqrt(2/d.freedom))
		// Of shares with a normal logarithm, whose variance this is, relative to the mean.
		variance := max(0, d.ratio-explained) / d.mean
		n.spread = max(n.spread, math.Sqrt(math.Log1p(variance)))
		// Such differences add up over a block, and chance does not. The longest block tells best.
		n.lasting = min(n.dispersion-1, max(0, d.ratio-explained)/float64(block-1))
	}
	return n
}

// dispersion of counts: the ratio of their variance to that of independent events, by
// Pearson's statistic, its degrees of freedom, and the mean count of a pod.
type dispersion struct{ ratio, freedom, mean float64 }

// dispersion of the pods' counts over so many windows at a time.
func (p Past) dispersion(question, block int) dispersion {
	var d dispersion
	cells := make([]Counts, len(p))
	for from := 0; from+block <= len(p[0]); from += block {
		all, running := Counts{}, 0.0
		for i, pod := range p {
			cells[i] = Counts{}
			for _, window := range pod[from : from+block] {
				cells[i] = cells[i].Plus(window[question])
			}
			if cells[i].Total > 0 {
				all = all.Plus(cells[i])
				running++
			}
		}
		if all.Bad == 0 || running < 2 {
			continue
		}
		for _, c := range cells {
			if c.Total > 0 {
				expected := all.Bad * c.Total / all.Total
				d.ratio += (c.Bad - expected) * (c.Bad - expected) / expected
			}
		}
		d.freedom += running - 1
		d.mean += (running - 1) * all.Bad / running
	}
	if d.freedom > 0 {
		d.ratio /= d.freedom
		d.mean /= d.freedom
	}
	return d
}
