package judge

import (
	"math"
	"slices"
)

// above holds the equally weighted alternatives for a share above the limit, as odds ratios to the limit.
var above = spaced(1.25, 2000, 24) //nolint:gochecknoglobals // a table that nothing writes

// below holds the alternatives for a share within the limit, as odds ratios to a share that must not pass.
var below = withZeroOdds(0.02, 0.05, 0.1, 0.17, 0.25, 0.35, 0.5) //nolint:gochecknoglobals // a table that nothing writes

// better holds the alternatives for a canary that is better than a margin. Some are close to the margin,
// so that a canary that is worse than stable but within the tolerance can pass.
var better = func() []alternative { //nolint:gochecknoglobals // a table that nothing writes
	list := withZeroOdds(0.02, 0.05, 0.1, 0.17, 0.25, 0.35, 0.5)
	list[1].weight, list[2].weight = 0.05, 0.05
	for _, odds := range []float64{0.65, 0.8} {
		list = append(list, alternative{odds: odds, weight: 0.05, log: math.Log(odds)})
	}
	return list
}()

// alternative is one of the hypotheses of a mixture. log is the logarithm of the odds.
type alternative struct{ odds, weight, log float64 }

// withZeroOdds returns alternatives with the given odds, plus a more heavily weighted alternative with zero odds.
func withZeroOdds(odds ...float64) []alternative {
	list := []alternative{{odds: 0, weight: 0.3, log: math.Inf(-1)}}
	for _, o := range odds {
		list = append(list, alternative{odds: o, weight: 0.7 / float64(len(odds)), log: math.Log(o)})
	}
	return list
}

// spaced returns equally weighted alternatives, evenly spaced on a log scale.
func spaced(from, to float64, number int) []alternative {
	list := make([]alternative, number)
	for i := range list {
		odds := from * math.Pow(to/from, float64(i)/float64(number-1))
		list[i] = alternative{odds: odds, weight: 1 / float64(number), log: math.Log(odds)}
	}
	return list
}

// kernel is a mixture of alternatives to one hypothesized share.
type kernel struct {
	// certain is true if the hypothesized share is zero, so that a single bad event rejects it.
	certain bool
	terms   []kernelTerm
}

// kernelTerm defines the weighted log-likelihood ratio of one alternative: weight + bad*odds - total*event.
type kernelTerm struct{ weight, odds, event float64 }

// against returns the mixture likelihood ratio for the null hypothesis that the share is p:
//
//	sum of weight * odds^bad / (1 + (odds-1) p)^total
func against(alternatives []alternative, p float64) kernel {
	k := kernel{certain: p == 0, terms: make([]kernelTerm, len(alternatives))}
	for i, a := range alternatives {
		k.terms[i] = kernelTerm{weight: math.Log(a.weight), odds: a.log, event: math.Log1p((a.odds - 1) * p)}
	}
	return k
}

// logRatio returns the logarithm of the mixture likelihood ratio.
func (k kernel) logRatio(bad, total float64) float64 {
	bad = max(0, min(bad, total))
	if k.certain && bad > 0 {
		return math.Inf(1)
	}
	var buffer [32]float64
	logs := buffer[:0]
	for _, t := range k.terms {
		log := t.weight
		if bad > 0 {
			log += bad * t.odds
		}
		if total > 0 {
			log -= total * t.event
		}
		if math.IsNaN(log) {
			// The counts are impossible under both hypotheses, so the term adds nothing.
			log = math.Inf(-1)
		}
		logs = append(logs, log)
	}
	return logSum(logs)
}

// gains stores each alternative's log-likelihood ratio for one window in into, and returns it.
func (k kernel) gains(bad, total float64, into []float64) []float64 {
	bad = max(0, min(bad, total))
	for i, t := range k.terms {
		into[i] = bad*t.odds - total*t.event
	}
	return into
}

// changeDetector accumulates evidence for a fault that may begin in any window. It averages the mixture over
// all starting windows, weighted by onsetWeight. As in the Shiryaev-Roberts procedure, the cost per
// window is constant.
type changeDetector struct {
	alternatives []alternative
	// odds holds each alternative's likelihood ratio. before is the same without the newest window.
	odds, before []float64
	// rest is the prior weight of future windows.
	rest float64
}

func newChangeDetector(alternatives []alternative) *changeDetector {
	return &changeDetector{
		alternatives: alternatives, odds: make([]float64, len(alternatives)), before: make([]float64, len(alternatives)), rest: onsetWeight(1),
	}
}

// onsetWeight returns the prior probability that a fault begins in the given window or later. The first
// window gets more than half, because most faults are present from the start. Later weights decay
// slightly faster than 1/n, so that their sum converges.
func onsetWeight(window int64) float64 {
	if window <= 1 {
		return 1
	}
	return 0.5 / math.Log(float64(window-1)+math.E)
}

// maxOdds caps the odds, because infinite odds could never decrease again.
const maxOdds = 1e300

// add processes a window, given each alternative's log-likelihood ratio. Windows must be added in order.
// Skipped windows had no events, so their prior weight moves to this window.
func (r *changeDetector) add(window int64, gains []float64) {
	rest := onsetWeight(window + 1)
	begins := r.rest - rest
	r.rest = rest
	for i, gain := range gains {
		r.before[i] = r.odds[i] + begins
		r.odds[i] = min(r.before[i]*exp(gain), maxOdds)
	}
}

// forget discards the evidence of the newest window.
func (r *changeDetector) forget() { copy(r.odds, r.before) }

// evidence returns the current likelihood ratio against the null hypothesis. It starts at 1.
func (r *changeDetector) evidence() float64 {
	sum := r.rest
	for i, a := range r.alternatives {
		sum += a.weight * r.odds[i]
	}
	return sum
}

// exp is math.Exp with a fast path for negligible results, which are the most common case.
func exp(x float64) float64 {
	if x < -40 {
		return 0
	}
	return math.Exp(x)
}

// logSum returns the log-sum-exp of logs, which must not be empty.
func logSum(logs []float64) float64 {
	largest := slices.Max(logs)
	if math.IsInf(largest, 0) {
		return largest
	}
	sum := 0.0
	for _, log := range logs {
		sum += exp(log - largest)
	}
	return largest + math.Log(sum)
}
