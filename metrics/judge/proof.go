package judge

import "math"

// proof gathers evidence that a canary is better than a margin, for each question.
type proof struct {
	margin  Margin
	control Control
	// tolerant says that the margin is a wider one where else a canary that is tolerated would
	// never pass.
	tolerant       bool
	answers        []answer
	canary, stable []Counts
	// windows since there is something to compare, and those before: for as long as nothing is
	// scraped, or all pods of the canary are cold, nothing tells how soon a pass can be had.
	windows, before float64
	// outage says that the newest window was one of the stable version's.
	outage bool
	// pods of the canary in the newest window that had any.
	pods int
}

// mostPassing is how many times as bad as the others a pod may be that passes because pods
// differ. Those that differ more need a person.
const mostPassing = 2

// answer is the evidence about one question: for each alternative the logarithm of its
// likelihood ratio.
type answer struct {
	// sums are over the windows that count, and last is of the newest one, which is left out
	// if the next is one of an outage.
	sums, last []float64
	// earlier is of the steps before this one.
	earlier []float64
}

func newProof(margin Margin, c Comparison) proof {
	p := proof{
		margin: margin, control: c.Control, answers: make([]answer, c.Questions),
		canary: make([]Counts, c.Questions), stable: make([]Counts, c.Questions),
	}
	for i := range p.answers {
		p.answers[i] = answer{sums: make([]float64, len(better)), last: make([]float64, len(better)), earlier: make([]float64, len(better))}
	}
	return p
}

// add a window. What goes on in an outage of the stable version is left out: a canary that
// does as badly has not shown that it is good, nor that it is not, and the more bad events the
// stable version has in a window, the more that speaks for the canary. So are the windows before
// and after, since pods are scraped at different moments, so that the canary's part may be
// counted there.
func (p *proof) add(pair Pair) {
	cold := pair.All[0].Total > 0 && pair.Canary[0].Total == 0
	if p.windows > 0 || pair.Stable[0].Total > 0 && !cold {
		p.windows++
	} else {
		p.before++
	}
	if pair.Pods > 0 {
		p.pods = pair.Pods
	}
	after, outage := p.outage, p.control.outage(pair.Stable)
	p.outage = outage
	for i, a := range p.answers {
		p.canary[i], p.stable[i] = p.canary[i].Plus(pair.Canary[i]), p.stable[i].Plus(pair.Stable[i])
		if !outage {
			for j, gain := range a.last {
				a.sums[j] += gain
			}
		}
		if clear(a.last); !outage && !after {
			p.gains(i, pair, a.last)
		}
	}
}

// gains of a window in a question, written into a slice with a place for each alternative.
func (p *proof) gains(question int, pair Pair, into []float64) {
	margin, usual := p.margin, p.control.usual(question)
	if p.tolerant {
		// One pod less, so that a second pod never makes a pass harder than it was for the first.
		tolerated := p.control.marginOf(question, pair.Pods-1)
		tolerated.Relative = min(tolerated.Relative, max(p.control.Tolerated.Relative, mostPassing))
		margin = margin.beyond(tolerated, usual.Share)
	}
	for j, gain := range margin.gains(better, pair.Canary[question], pair.Stable[question], into) {
		into[j] = gain / usual.grouping()
	}
}

// forgive drops the evidence against a pass. It was about a pod, and not about the version.
func (p *proof) forgive() {
	for _, a := range p.answers {
		for j := range a.sums {
			a.sums[j], a.last[j], a.earlier[j] = max(0, a.sums[j]), max(0, a.last[j]), max(0, a.earlier[j])
		}
	}
}

// continued is the proof of the next step, which begins with the evidence of this one.
func (p *proof) continued() proof {
	next := newProof(p.margin, Comparison{Control: p.control, Questions: len(p.answers)})
	next.tolerant, next.outage = p.tolerant, p.outage
	for i, a := range p.answers {
		for j := range better {
			next.answers[i].earlier[j] = a.earlier[j] + a.sums[j] + a.last[j]
		}
	}
	return next
}

// alike is the proof as it would be if the canary had done as the stable version did.
func (p *proof) alike() *proof {
	other := newProof(p.margin, Comparison{Control: p.control, Questions: len(p.answers)})
	other.windows, other.before, other.tolerant = p.windows, p.before, p.tolerant
	for i, stable := range p.stable {
		other.answers[i].earlier = p.answers[i].earlier
		other.canary[i] = Counts{Total: p.canary[i].Total}
		if stable.Total > 0 {
			other.canary[i].Bad = stable.Bad * p.canary[i].Total / stable.Total
		}
	}
	for i := range p.stable {
		p.gains(i, Pair{Canary: other.canary, Stable: p.stable, Pods: p.pods}, other.answers[i].sums)
	}
	return &other
}

// log is the logarithm of the evidence: that of the question with the least, since all
// must be answered.
func (p *proof) log() float64 { return p.scaled(1) }

// scaled evidence is that of so many times the windows of this step. Earlier steps count only
// while this one does not speak against a pass: its load may bring a fault that they did not see.
func (p *proof) scaled(factor float64) float64 {
	least := math.Inf(1)
	for _, answer := range p.answers {
		own, all := 0.0, 0.0 // If they overflow, there is enough evidence for any pass.
		for j, a := range better {
			gain := factor * (answer.sums[j] + answer.last[j])
			own += a.weight * exp(gain)
			all += a.weight * exp(gain+answer.earlier[j])
		}
		if own < 1 {
			all = min(own, all)
		}
		least = min(least, all)
	}
	return math.Log(least)
}

// windowsFor so much evidence, and for as many events as a pass needs.
func (p *proof) windowsFor(log float64) float64 {
	enough := func(factor float64) bool {
		return factor*p.canary[0].Total >= MinTotal && p.scaled(factor) >= log
	}
	low, high := 0.0, 1.0
	for ; !enough(high); high *= 2 {
		if high > 1e6 {
			return math.Inf(1)
		}
		low = high
	}
	for range 10 {
		if middle := (low + high) / 2; enough(middle) {
			high = middle
		} else {
			low = middle
		}
	}
	return p.before + high*p.windows
}
