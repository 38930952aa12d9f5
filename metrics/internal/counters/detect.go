package counters

import (
	"math"
	"time"

	"github.com/weir-dev/weir/metrics/judge"
)

const (
	// alpha applies to each counter. Dividing it among them would widen the allowance for unequal pods.
	alpha = 0.002
	// lasting is how long a difference must continue after its proof.
	lasting = time.Minute
	// glance is the period over which a counter can look different without proof.
	glance = 2 * time.Minute
)

// tolerated returns three times the other version's rate, plus one event per pod in ten minutes, plus twice the
// rate of earlier canaries.
func tolerated(earlier float64) judge.Margin {
	return judge.Margin{Relative: 3, Absolute: 1.0/600 + 2*earlier}
}

// run is a difference that began in window from, and has not ended.
type run struct {
	strength Strength
	from     int
}

// exceeds reports whether a has more events than m allows for b. It is no proof.
func exceeds(a, b judge.Counts, m judge.Margin) bool {
	return b.Total > 0 && a.Bad > a.Total*m.Of(rate(b))
}

func (c *column) looksHigher(m judge.Margin) bool {
	canary := sum(c.canary())
	return canary.Bad >= judge.MinBad && exceeds(canary, sum(c.stable()), m)
}

func (c *column) looksLower() bool {
	canary, stable := sum(c.canary()), c[c.quietest()]
	return rate(stable)*canary.Total >= judge.MinBad && exceeds(stable, canary, tolerated(0))
}

// quietest returns the index of the stable pod with the lowest rate.
func (c *column) quietest() int {
	index, least := maxCanary, math.Inf(1)
	for p := maxCanary; p < maxPods; p++ {
		if c[p].Total > 0 && rate(c[p]) < least {
			index, least = p, rate(c[p])
		}
	}
	return index
}

// recent returns the sums over the last glance of g.
func (l *layout) recent(g grid) *column { return g.last(l.windowsIn(glance)).total() }

// onset returns the window since which every glance has shown a difference, or len(g).
func (l *layout) onset(g grid, differs func(*column) bool) int {
	from := len(g)
	for from > 0 && differs(l.recent(g[:from])) {
		from--
	}
	return from
}

// peak returns the canary's highest rate while it looked higher, or zero. It leaves out bursts and the odd pod,
// which hold no release, but would hide faults in later ones.
func (l *layout) peak(g grid) (highest float64) {
	margin := tolerated(0)
	for w := range g {
		if sum(g[w].canary()).Bad == 0 {
			continue
		}
		recent := g[:w+1].last(l.windowsIn(glance))
		if c := recent.total(); c.looksHigher(margin) && l.strength(recent, above(margin)) >= OnePod {
			highest = max(highest, rate(c.canary()...))
		}
	}
	return highest
}

// above returns a test for a canary pod that exceeds the stable pods by more than m.
func above(m judge.Margin) func(judge.Counts, *column) bool {
	return func(pod judge.Counts, all *column) bool { return exceeds(pod, sum(all.stable()), m) }
}

// dips reports whether the canary ever looked lower.
func (l *layout) dips(g grid) bool {
	for w := range g {
		if g[w].isComparable() && l.recent(g[:w+1]).looksLower() {
			return true
		}
	}
	return false
}

func pair(tested, control judge.Counts, pods int) judge.Pair {
	both := []judge.Counts{tested, control}
	return judge.Pair{Canary: both[:1], All: both[:1], Stable: both[1:], Pods: pods}
}

// higher tests whether the canary has more events than tolerated.
func (l *layout) higher(g grid, earlier float64) run {
	margin := tolerated(earlier)
	from := l.onset(g, func(c *column) bool { return c.looksHigher(margin) })
	if from == len(g) {
		return run{}
	}
	comparison := judge.Comparison{Control: judge.Control{Tolerated: margin, Window: l.window()}, Alpha: alpha, Kind: judge.Events}
	detector := judge.NewDetector(comparison, judge.Spread(judge.Events), g.past)
	isProven, proof := false, max(from, len(g)-l.windowsIn(lasting))
	for w := 0; w < proof && !isProven; w++ {
		if c := &g[w]; c.isComparable() {
			isProven = detector.Add(pair(sum(c.canary()), sum(c.stable()), running(c.canary()))).IsProven && w >= from
		}
	}
	return l.conclude(g, from, isProven && !fades(g[from:]), above(margin))
}

// conclude rates a difference that began in window from. wasProven is true if it was proven long enough ago.
func (l *layout) conclude(g grid, from int, wasProven bool, differs func(judge.Counts, *column) bool) run {
	strength := l.strength(g.last(max(len(g)-from, l.windowsIn(glance))), differs)
	if since := g.last(l.windowsIn(lasting)).total(); !wasProven || !differs(sum(since.canary()), since) {
		strength = min(strength, Suspected)
	}
	return run{strength, from}
}

// fades reports whether the canary's rate has halved during a run, as it does when caches fill.
func fades(g grid) bool {
	third := (len(g) + 2) / 3
	return 2*rate(g.last(third).total().canary()...) < rate(g[:third].total().canary()...)
}

// lower tests whether even the quietest stable pod has more events than the canary would tolerate. A Detector
// cannot do that, because it would also compare that pod with its past.
func (l *layout) lower(g grid) run {
	from := l.onset(g, (*column).looksLower)
	if from == len(g) {
		return run{}
	}
	margin, quietest := tolerated(0), g[from:].total().quietest()
	by := judge.Calibration{Tolerated: margin, Alpha: alpha, Kind: judge.Events, Spread: judge.Spread(judge.Events), Window: l.window()}
	experiment := judge.Comparison{Control: by.Control(g.past()), Alpha: alpha, Kind: judge.Events, Questions: 1}.Begin()
	for w := from; w < len(g)-l.windowsIn(lasting); w++ {
		experiment.Add(pair(g[w][quietest], sum(g[w].canary()), running(g[w].canary())))
	}
	isLower := func(pod judge.Counts, c *column) bool { return exceeds(c[quietest], pod, margin) }
	return l.conclude(g, from, experiment.HasFailed(), isLower)
}

// strength returns what a proof of the run g is worth, given how many canary pods have differed for a while and
// still do. One among several is put down to its node or its role, unless another has only just joined it.
func (l *layout) strength(g grid, differs func(pod judge.Counts, all *column) bool) Strength {
	recent := l.recent(g)
	var steady, joined int
	for p := range maxCanary {
		var lasted time.Duration
		for w := range g {
			if differs(g[w][p], &g[w]) {
				lasted += l.window()
			}
		}
		switch {
		case !differs(recent[p], recent):
		case lasted >= lasting:
			steady++
		default:
			joined++
		}
	}
	switch {
	case steady > 1:
		return Proven
	case steady == 1 && running(recent.canary()) == 1:
		return OnePod
	case steady == 1 && joined > 0:
		return Suspected
	}
	return none
}
