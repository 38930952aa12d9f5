package judge

import (
	"math"

	"github.com/weir-dev/weir/metrics/internal/numeric"
)

// nonInferiorityTest accumulates evidence that a canary is better than a margin at every threshold.
type nonInferiorityTest struct {
	margin  Margin
	control Control
	// tolerant is true if the margin is increased as needed to let any tolerated canary pass.
	tolerant       bool
	ratios         []logRatios
	canary, stable []Counts
	// withCold is like canary[0], but includes cold pods.
	withCold Counts
	// past stands in for stable while the canary has all traffic, and is nil otherwise.
	past []Counts
	// windows counts the windows since data became available, and before counts the earlier windows.
	// Windows without scrapes or warm canary pods do not help to predict a pass.
	windows, before float64
	// outage is true if the stable version had an outage in the newest window, and shared if both had.
	outage, shared bool
	// pods is the latest nonzero number of canary pods.
	pods int
}

// maxPassingRatio caps the canary-to-stable ratio that can pass as variation between pods. A user has to
// decide on larger differences.
const maxPassingRatio = 2

// logRatios holds each alternative's log-likelihood ratio at one threshold.
type logRatios struct {
	// sums covers the accepted windows. last covers the newest window, which becomes part of an outage that follows.
	sums, last []float64
	// inOutage covers the outages of the stable version, since the canary last had one too.
	inOutage []float64
	// earlier covers previous steps.
	earlier []float64
}

// ofStep returns the ratio of an alternative in this step. An outage may hit the canary too, so it can only count for it.
func (a logRatios) ofStep(j int) float64 { return a.sums[j] + a.last[j] + max(0, a.inOutage[j]) }

func newNonInferiorityTest(margin Margin, c Comparison) nonInferiorityTest {
	p := nonInferiorityTest{
		margin: margin, control: c.Control, ratios: make([]logRatios, c.Questions),
		canary: make([]Counts, c.Questions), stable: make([]Counts, c.Questions),
	}
	zeros := func() []float64 { return make([]float64, len(better)) }
	for i := range p.ratios {
		p.ratios[i] = logRatios{sums: zeros(), last: zeros(), inOutage: zeros(), earlier: zeros()}
	}
	return p
}

// add processes a window. It compares the canary with assumed counts, which are neither events nor an outage.
// In an outage of the stable version, whose many bad events would wrongly favor the canary, it uses the usual
// share instead. The adjacent windows are part of the outage, because pods are scraped at different times.
func (p *nonInferiorityTest) add(pair Pair, assumed []Counts) {
	stable := pair.Stable
	pair.Stable, p.withCold = assumed, p.withCold.Plus(pair.All[0])
	cold := pair.All[0].Total > 0 && pair.Canary[0].Total == 0
	if p.windows > 0 || pair.Stable[0].Total > 0 && !cold {
		p.windows++
	} else {
		p.before++
	}
	if pair.Pods > 0 {
		p.pods = pair.Pods
	}
	after, outage := p.outage, p.control.outage(stable)
	wasShared := p.shared
	p.outage, p.shared = outage, outage && p.control.outage(pair.Canary)
	if outage || after {
		pair.Stable = p.control.asUsual(assumed)
	}
	for i, a := range p.ratios {
		p.canary[i], p.stable[i] = p.canary[i].Plus(pair.Canary[i]), p.stable[i].Plus(stable[i])
		if outage {
			move(a.last, a.inOutage)
		} else {
			move(a.last, a.sums)
		}
		if p.gains(i, pair, a.last); outage || after {
			move(a.last, a.inOutage)
		}
		if p.shared || wasShared {
			clear(a.inOutage)
		}
	}
}

// move adds the elements of from to those of to, and clears them.
func move(from, to []float64) {
	for j, gain := range from {
		to[j] += gain
	}
	clear(from)
}

// gains stores each alternative's log-likelihood ratio for one window and threshold in into.
func (p *nonInferiorityTest) gains(threshold int, pair Pair, into []float64) {
	margin, usual := p.marginFor(threshold, pair.Pods), p.control.usual(threshold)
	for j, gain := range margin.gains(better, pair.Canary[threshold], pair.Stable[threshold], into) {
		into[j] = gain / usual.grouping()
	}
}

// marginFor returns the margin that a canary with the given number of pods must be better than.
func (p *nonInferiorityTest) marginFor(threshold, pods int) Margin {
	if !p.tolerant {
		return p.margin
	}
	// One pod less, so that a second pod never makes a pass harder than it was for the first.
	tolerated := p.control.MarginOf(threshold, pods-1)
	tolerated.Relative = min(tolerated.Relative, max(p.control.Tolerated.Relative, maxPassingRatio))
	// As a multiple of a tiny share, an absolute tolerance would need many bad events of the stable version for a pass.
	margin, usual := p.margin, p.control.usual(threshold)
	margin.Absolute = max(margin.Absolute, further*usual.More)
	return margin.beyond(tolerated, usual.Share)
}

// dropNegativeEvidence discards the evidence against a pass, after an outlier pod is found to have caused it.
func (p *nonInferiorityTest) dropNegativeEvidence() {
	for _, a := range p.ratios {
		for j := range a.sums {
			a.sums[j], a.last[j], a.earlier[j] = max(0, a.sums[j]), max(0, a.last[j]), max(0, a.earlier[j])
		}
	}
}

// continued returns the test for the next step, which starts with the evidence so far.
func (p *nonInferiorityTest) continued() nonInferiorityTest {
	next := newNonInferiorityTest(p.margin, Comparison{Control: p.control, Questions: len(p.ratios)})
	next.tolerant, next.outage = p.tolerant, p.outage
	for i, a := range p.ratios {
		for j := range better {
			next.ratios[i].earlier[j] = a.earlier[j] + a.ofStep(j)
		}
	}
	return next
}

// alike returns the state that the test would have if the canary had matched the stable version.
func (p *nonInferiorityTest) alike() *nonInferiorityTest {
	other := newNonInferiorityTest(p.margin, Comparison{Control: p.control, Questions: len(p.ratios)})
	other.windows, other.before, other.tolerant = p.windows, p.before, p.tolerant
	control := p.stable
	if p.past != nil {
		control = p.past
	}
	for i, stable := range control {
		other.ratios[i].earlier = p.ratios[i].earlier
		other.canary[i] = Counts{Total: p.canary[i].Total}
		if stable.Total > 0 {
			other.canary[i].Bad = stable.Bad * p.canary[i].Total / stable.Total
		}
		p.gains(i, Pair{Canary: other.canary, Stable: control, Pods: p.pods}, other.ratios[i].sums)
	}
	return &other
}

// log returns the lowest log evidence of any threshold, because all thresholds must pass.
func (p *nonInferiorityTest) log() float64 { return p.scaled(1) }

// scaled extrapolates the log evidence to factor times this step's windows. Earlier steps help only
// while this step favors a pass, because its higher load may expose a new fault.
func (p *nonInferiorityTest) scaled(factor float64) float64 {
	least := math.Inf(1)
	for _, logRatios := range p.ratios {
		own, all := 0.0, 0.0 // If they overflow, there is enough evidence for any pass.
		for j, a := range better {
			gain := factor * logRatios.ofStep(j)
			own += a.weight * exp(gain)
			all += a.weight * exp(gain+logRatios.earlier[j])
		}
		if own < 1 {
			all = min(own, all)
		}
		least = min(least, all)
	}
	return math.Log(least)
}

// windowsFor estimates the number of windows needed to reach the given log evidence and MinTotal events.
func (p *nonInferiorityTest) windowsFor(log float64) float64 {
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
	_, high = numeric.Bisect(low, high, 10, enough)
	return p.before + high*p.windows
}
