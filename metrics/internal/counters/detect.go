package counters

import (
	"math"
	"slices"
	"time"

	"github.com/weir-dev/weir/metrics/judge"
)

const (
	// alpha applies to each counter. Dividing it among them would widen the allowance for unequal pods.
	alpha = 0.002
	// lasting is how long a difference must continue after its proof.
	lasting = time.Minute
	// recentPeriod is the period over which a counter can look different without proof.
	recentPeriod = 2 * time.Minute
	// minEvents is the number of events in a recentPeriod that is worth remembering.
	minEvents = 6
)

// tolerated returns three times the other version's rate, plus one event per pod in ten minutes.
func tolerated() judge.Margin { return judge.Margin{Relative: 3, Absolute: 1.0 / 600} }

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
	canary := judge.Sum(c.canary())
	return canary.Bad >= judge.MinBad && exceeds(canary, judge.Sum(c.stable()), m)
}

func (c *column) looksLower() bool {
	canary, stable := judge.Sum(c.canary()), c[c.quietest()]
	return rate(stable)*canary.Total >= judge.MinBad && exceeds(stable, canary, tolerated())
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

// recent returns the sums over the last recentPeriod of g.
func (l *layout) recent(g grid) *column { return g.last(l.windowsIn(recentPeriod)).total() }

// onset returns the window since which there has been a difference, or len(g). Rare events need a longer period.
func (l *layout) onset(g grid, differs func(*column) bool) int {
	from := len(g)
	for from > 0 && (differs(l.recent(g[:from])) || differs(g[:from].last(l.windowsIn(3*recentPeriod)).total())) {
		from--
	}
	return from
}

// peak returns the highest rate of the canary pods that looked higher for a while, or zero. It leaves out
// bursts, a few events and one pod among several, which hold no release, but would hide faults in later ones.
func (l *layout) peak(g grid) (highest float64) {
	isHigher := above(tolerated())
	for w := range g {
		if !slices.ContainsFunc(g[w].canary(), func(c judge.Counts) bool { return c.Bad > 0 && isHigher(c, &g[w]) }) {
			continue
		}
		recent := g[:w+1].last(l.windowsIn(recentPeriod))
		all := recent.total()
		var higher []judge.Counts
		for p, c := range all.canary() {
			if isHigher(c, all) && l.lasted(recent, p, isHigher) >= lasting {
				higher = append(higher, c)
			}
		}
		if len(higher) >= min(2, running(all.canary())) && judge.Sum(higher).Bad >= minEvents && all.looksHigher(tolerated()) {
			highest = max(highest, rate(higher...))
		}
	}
	return highest
}

// lasted returns how long canary pod p differs in g.
func (l *layout) lasted(g grid, p int, differs podTest) (d time.Duration) {
	for w := range g {
		if differs(g[w][p], &g[w]) {
			d += l.window()
		}
	}
	return d
}

// podTest reports whether a canary pod differs from the stable pods in all.
type podTest func(pod judge.Counts, all *column) bool

// above returns a test for a canary pod that exceeds the stable pods by more than m.
func above(m judge.Margin) podTest {
	return func(pod judge.Counts, all *column) bool { return exceeds(pod, judge.Sum(all.stable()), m) }
}

// wasEverLower reports whether the canary ever looked lower.
func (l *layout) wasEverLower(g grid) bool {
	for w := range g {
		if l.isComparable[w] && l.recent(g[:w+1]).looksLower() {
			return true
		}
	}
	return false
}

func pair(tested, control judge.Counts, pods int) judge.Pair {
	both := []judge.Counts{tested, control}
	return judge.Pair{Canary: both[:1], All: both[:1], Stable: both[1:], Pods: pods}
}

// higher tests whether the canary has more events than tolerated. It allows twice the rate of earlier canaries on top,
// and one event per pod in a recentPeriod, because peak does not remember rare ones.
func (l *layout) higher(g grid, earlier float64) run {
	margin := tolerated()
	margin.Absolute = 1/recentPeriod.Seconds() + 2*earlier
	from := l.onset(g, func(c *column) bool { return c.looksHigher(margin) })
	if from == len(g) {
		return run{}
	}
	// The detector adds its own allowance for unequal pods, so it gets half of the factor that the rates must show.
	half := judge.Margin{Relative: margin.Relative / 2, Absolute: margin.Absolute}
	comparison := judge.Comparison{Control: judge.Control{Tolerated: half, Window: l.window()}, Alpha: alpha, Kind: judge.Events}
	detector := judge.NewDetector(comparison, judge.Spread(judge.Events), g.past)
	isProven, proof := false, max(from, len(g)-l.windowsIn(lasting))
	for w := 0; w < proof && !isProven; w++ {
		if c := &g[w]; l.isComparable[w] {
			isProven = detector.Add(pair(judge.Sum(c.canary()), judge.Sum(c.stable()), running(c.canary()))).IsProven && w >= from
		}
	}
	return l.conclude(g, from, isProven && !fades(g[from:]), above(margin))
}

// conclude rates a difference that began in window from. wasProven is true if it was proven long enough ago.
func (l *layout) conclude(g grid, from int, wasProven bool, differs podTest) run {
	from = max(0, min(from, len(g)-l.windowsIn(recentPeriod)))
	since := g.last(l.windowsIn(lasting)).total()
	isProven := wasProven && differs(judge.Sum(since.canary()), since)
	switch steady, unsteady, normal := l.countPods(g[from:], differs); {
	case steady == 0:
	case isProven && steady == 1 && unsteady+normal == 0:
		return run{OnePod, from}
	case isProven && steady > unsteady+normal:
		return run{Proven, from}
	case steady+unsteady > 1 || normal == 0:
		return run{Suspected, from}
	case isProven:
		return run{Minority, from}
	}
	return run{}
}

// fades reports whether the canary's rate has fallen by a quarter during a run, as it does when caches fill. It
// compares each pod with itself, because every step can add new ones.
func fades(g grid) bool {
	var early, late judge.Counts
	for p := range maxCanary {
		own := g[max(0, slices.IndexFunc(g, func(c column) bool { return c[p].Total > 0 })):]
		third := (len(own) + 2) / 3
		early, late = early.Plus(own[:third].total()[p]), late.Plus(own.last(third).total()[p])
	}
	return 4*rate(late) < 3*rate(early)
}

// lower tests whether even the quietest stable pod has more events than the canary would tolerate. A Detector
// cannot do that, because it would also compare that pod with its past.
func (l *layout) lower(g grid) run {
	from := l.onset(g, (*column).looksLower)
	if from == len(g) {
		return run{}
	}
	margin, quietest := tolerated(), g[from:].total().quietest()
	by := judge.Calibration{Tolerated: margin, Alpha: alpha, Kind: judge.Events, Spread: judge.Spread(judge.Events), Window: l.window()}
	experiment := judge.Comparison{Control: by.Control(g.past()), Alpha: alpha, Kind: judge.Events, Questions: 1}.Begin()
	for w := from; w < len(g)-l.windowsIn(lasting); w++ {
		experiment.Add(pair(g[w][quietest], judge.Sum(g[w].canary()), running(g[w].canary())))
	}
	isLower := func(pod judge.Counts, c *column) bool { return exceeds(c[quietest], pod, margin) }
	return l.conclude(g, from, experiment.HasFailed(), isLower)
}

// countPods counts the running canary pods that have differed for a while and still do, those that differ less
// clearly, and those that have work and do not differ.
func (l *layout) countPods(g grid, differs podTest) (steady, unsteady, normal int) {
	all, recent := g.total(), l.recent(g)
	for p := range maxCanary {
		switch isDifferent := differs(all[p], all); {
		case recent[p].Total == 0:
		case isDifferent && l.lasted(g, p, differs) >= lasting && differs(recent[p], recent):
			steady++
		case isDifferent:
			unsteady++
		case l.active[p].Bad > 0:
			normal++
		}
	}
	return steady, unsteady, normal
}
