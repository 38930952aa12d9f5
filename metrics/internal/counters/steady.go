package counters

import (
	"math"
	"time"

	"github.com/weir-dev/weir/metrics/judge"
)

// New pods have trouble that fades, such as errors while their caches fill. Earlier canaries show how much of it is
// normal. A first release has none, so its trouble is proven only once it is known not to fade.

const (
	// slowestFade is the longest time in which the trouble of a new pod is expected to fall to about a third.
	slowestFade = 10 * time.Minute
	// steadyOdds is how much better a steady rate must explain the events than one that fades.
	steadyOdds = 100
	// Rare events never reach those odds. longRunOdds suffice once they have differed for longRun.
	longRun     = 8 * time.Minute
	longRunOdds = 3
)

// isSteady reports whether the canary's rate has been shown not to fade since window from. It changes g, which must
// not be corrected for load.
func (l *layout) isSteady(g grid, from int) bool {
	g.level()

	// A new weight changes the rates, so each one is judged by itself.
	logOdds := 0.0
	for start := from; start < len(g); {
		end := start + 1
		for end < len(g) && l.hasSameLoad(start, end) {
			end++
		}
		for p := range maxCanary {
			logOdds += l.steadiness(g[start:end], p)
		}
		start = end
	}

	if len(g)-from >= l.windowsIn(longRun) {
		return logOdds >= math.Log(longRunOdds)
	}
	return logOdds >= math.Log(steadyOdds)
}

// hasSameLoad reports whether the canary's pods had one and the same load in two windows.
func (l *layout) hasSameLoad(a, b int) bool {
	t, first, last := l.table, l.first(a), l.first(b+1)-1
	return t.least[first] == t.most[last] && t.most[first] == t.least[last]
}

// steadiness returns the log-likelihood ratio of a steady rate of pod p against one that fades with slowestFade. Both
// have the same number of events, so only their times count.
func (l *layout) steadiness(g grid, p int) float64 {
	var all judge.Counts
	var fadedSeconds, ageOfEvents float64
	for w := range g {
		c := g[w][p]
		age := float64(w) * l.window().Seconds() / slowestFade.Seconds()
		all = all.Plus(c)
		fadedSeconds += c.Total * math.Exp(-age)
		ageOfEvents += c.Bad * age
	}

	if all.Bad == 0 {
		return 0
	}
	return ageOfEvents + all.Bad*math.Log(fadedSeconds/all.Total)
}
