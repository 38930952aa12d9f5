package judge

import "math"

// above are the alternatives for a share beyond the limit: their odds as
// multiples of those of the limit, evenly spaced in the logarithm from a little
// to two thousand times. They count alike.
var above = spaced(1.25, 2000, 24) //nolint:gochecknoglobals // a table that nothing writes

// below are the alternatives for a share within the limit, as multiples of the
// odds of the version that must not pass.
var below = lower(0.02, 0.05, 0.1, 0.17, 0.25, 0.35, 0.5) //nolint:gochecknoglobals // a table that nothing writes

// better are the alternatives for a canary that is better than a margin, which may be close:
// one that is worse than the stable version, though no more than tolerated, passes too.
var better = func() []alternative { //nolint:gochecknoglobals // a table that nothing writes
	list := lower(0.02, 0.05, 0.1, 0.17, 0.25, 0.35, 0.5)
	list[1].weight, list[2].weight = 0.05, 0.05
	for _, odds := range []float64{0.65, 0.8} {
		list = append(list, alternative{odds: odds, weight: 0.05, log: math.Log(odds)})
	}
	return list
}()

// alternative is one of the hypotheses of a mixture. log is the logarithm of the odds.
type alternative struct{ odds, weight, log float64 }

// lower odds are the alternatives, besides those of a version without any bad event, which have
// a larger weight.
func lower(odds ...float64) []alternative {
	list := []alternative{{odds: 0, weight: 0.3, log: math.Inf(-1)}}
	for _, o := range odds {
		list = append(list, alternative{odds: o, weight: 0.7 / float64(len(odds)), log: math.Log(o)})
	}
	return list
}

// spaced are alternatives of equal weight, evenly spaced in the logarithm.
func spaced(from, to float64, number int) []alternative {
	list := make([]alternative, number)
	for i := range list {
		odds := from * math.Pow(to/from, float64(i)/float64(number-1))
		list[i] = alternative{odds: odds, weight: 1 / float64(number), log: math.Log(odds)}
	}
	return list
}

// kernel is a mixture of alternatives against one share.
type kernel struct {
	// certain: the share is zero, so that the first bad event refutes it.
	certain bool
	terms   []kernelTerm
}

// kernelTerm is the likelihood ratio of one alternative, in logarithms:
// weight + bad*odds - total*event.
type kernelTerm struct{ weight, odds, event float64 }

// against prepares a mixture for a share p:
//
//	sum of weight * odds^bad / (1 + (odds-1) p)^total
func against(alternatives []alternative, p float64) kernel {
	k := kernel{certain: p == 0, terms: make([]kernelTerm, len(alternatives))}
	for i, a := range alternatives {
		k.terms[i] = kernelTerm{weight: math.Log(a.weight), odds: a.log, event: math.Log1p((a.odds - 1) * p)}
	}
	return k
}

// logRatio is the logarithm of the mixed likelihood ratio.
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
			// Bad events where there can be none, against good ones where there
			// can be none: neither happened.
			log = math.Inf(-1)
		}
		logs = append(logs, log)
	}
	return logSum(logs)
}

// gains are the logarithms of the likelihood ratios of one window, written into a
// slice with a place for each alternative.
func (k kernel) gains(bad, total float64, into []float64) []float64 {
	bad = max(0, min(bad, total))
	for i, t := range k.terms {
		into[i] = bad*t.odds - total*t.event
	}
	return into
}

// restarted is evidence that is counted anew from the beginning of each window,
// all at once: the mean of a mixture over the windows in which a fault may have
// begun, with the weights of latest. A window costs the same however many came
// before it, as in the procedure of Shiryaev and Roberts.
type restarted struct {
	alternatives []alternative
	// odds of each alternative, over all windows that have begun, and before the newest one.
	odds, before []float64
	// rest is the weight of the windows to come.
	rest float64
}

func newRestarted(alternatives []alternative) *restarted {
	return &restarted{
		alternatives: alternatives, odds: make([]float64, len(alternatives)), before: make([]float64, len(alternatives)), rest: latest(1),
	}
}

// latest is the weight of a fault that begins in the given window or later. The
// first window has more than half: most faults are there from the beginning.
// After that the weight falls a little faster than 1/n, the least that has a sum.
func latest(window int64) float64 {
	if window <= 1 {
		return 1
	}
	return 0.5 / math.Log(float64(window-1)+math.E)
}

// highest keeps odds from becoming infinite, which nothing could lower again.
const highest = 1e300

// add counts a window, in which each alternative gained a logarithm of likelihood.
// Windows come in order; those left out had no events, so a fault that begins in one
// of them may as well begin in this.
func (r *restarted) add(window int64, gains []float64) {
	rest := latest(window + 1)
	begins := r.rest - rest
	r.rest = rest
	for i, gain := range gains {
		r.before[i] = r.odds[i] + begins
		r.odds[i] = min(r.before[i]*exp(gain), highest)
	}
}

// forget what the newest window has shown.
func (r *restarted) forget() { copy(r.odds, r.before) }

// evidence that there is now: 1 before the first window, and more against the hypothesis.
func (r *restarted) evidence() float64 {
	sum := r.rest
	for i, a := range r.alternatives {
		sum += a.weight * r.odds[i]
	}
	return sum
}

// exp is math.Exp with a shortcut for the most common case: the data refute an alternative so
// clearly that it adds nothing to any sum.
func exp(x float64) float64 {
	if x < -40 {
		return 0
	}
	return math.Exp(x)
}

// logSum is the logarithm of the sum of numbers that are given as logarithms.
func logSum(logs []float64) float64 {
	largest := math.Inf(-1)
	for _, log := range logs {
		largest = max(largest, log)
	}
	if math.IsInf(largest, 0) {
		return largest
	}
	sum := 0.0
	for _, log := range logs {
		sum += exp(log - largest)
	}
	return largest + math.Log(sum)
}
