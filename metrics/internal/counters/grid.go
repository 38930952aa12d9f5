package counters

import (
	"math"
	"time"

	"github.com/weir-dev/weir/metrics/judge"
)

// column holds the events and seconds of each pod in one window, the canary's first.
type column [maxPods]judge.Counts

func (c *column) canary() []judge.Counts { return c[:maxCanary] }
func (c *column) stable() []judge.Counts { return c[maxCanary:] }

// grid is one counter in consecutive windows.
type grid []column

// total returns the sums over all windows.
func (g grid) total() *column {
	var all column
	for w := range g {
		for p, c := range &g[w] {
			all[p] = all[p].Plus(c)
		}
	}
	return &all
}

// last returns at most n windows.
func (g grid) last(n int) grid { return g[max(0, len(g)-n):] }

// past returns the stable pods, whose differences show what is normal.
func (g grid) past() judge.Past {
	past := make(judge.Past, maxStable)
	for p := range past {
		past[p] = make([][]judge.Counts, len(g))
		for w := range g {
			past[p][w] = g[w].stable()[p : p+1]
		}
	}
	return past
}

// level lowers the highest window of each pod if it stands out. A single burst says nothing about a version,
// but would outweigh all other evidence.
func (g grid) level() {
	for p := range maxPods {
		highest, second := &g[0][p].Bad, 0.0
		for w := 1; w < len(g); w++ {
			events := &g[w][p].Bad
			if second = max(second, min(*events, *highest)); *events > *highest {
				highest = events
			}
		}
		*highest = min(*highest, 1.5*second+1)
	}
}

// rate returns the events per pod and second, or zero if no pod ran.
func rate(pods ...judge.Counts) float64 {
	if all := judge.Sum(pods); all.Total > 0 {
		return all.Bad / all.Total
	}
	return 0
}

// running returns how many of the pods ran.
func running(pods []judge.Counts) (n int) {
	for _, c := range pods {
		if c.Total > 0 {
			n++
		}
	}
	return n
}

// layout turns the rows of a Table into grids. It joins windows if scrapes are further apart, because the versions
// might otherwise never have a scrape in the same one.
type layout struct {
	table *Table
	// stride is the number of windows that are joined.
	stride int
	// maxLoad and minLoad are the factors for the time of a canary pod that has more or less to do than a stable one.
	maxLoad, minLoad scale
	// isComparable marks the windows in which both versions ran, and active holds what each pod did in them.
	isComparable [windows]bool
	active       *column
}

type scale [windows][maxCanary]float64

func newLayout(t *Table) *layout {
	var seconds, scrapes float64
	for p := range t.pods {
		for _, s := range &t.pods[p].seconds {
			if s > 0 {
				seconds, scrapes = seconds+s, scrapes+1
			}
		}
	}
	l := &layout{table: t, stride: min(max(1, int(math.Round(seconds/max(1, scrapes)/window.Seconds()))), windows)}
	for w, c := range l.grid(nil, &row{}, nil) {
		l.isComparable[w] = judge.Sum(c.canary()).Total > 0 && judge.Sum(c.stable()).Total > 0
		for p := range maxCanary {
			l.maxLoad[w][p], l.minLoad[w][p] = max(1, t.most[l.first(w+1)-1]), min(1, t.least[l.first(w)])
		}
	}
	for c, r := range t.rows {
		if c.Kind == requests || c.Kind == Work {
			l.measureLoad(l.grid(nil, r, nil), c.Kind)
		}
	}
	l.active = l.activity()
	return l
}

// measureLoad widens the factors by what the pods did. Less work excuses nothing, because it is a finding.
func (l *layout) measureLoad(g grid, kind Kind) {
	for w := range g {
		for p, c := range g[w].canary() {
			expected := rate(g[w].stable()...) * c.Total
			l.maxLoad[w][p] = max(l.maxLoad[w][p], (c.Bad+1)/(expected+1))
			if kind == requests && expected > 0 {
				l.minLoad[w][p] = min(l.minLoad[w][p], c.Bad/expected)
			}
		}
	}
}

// first returns the window of the Table with which window w of a grid begins.
func (l *layout) first(w int) int { return windows%l.stride + w*l.stride }

// window returns the length of a grid's windows.
func (l *layout) window() time.Duration { return time.Duration(l.stride) * window }

// windowsIn returns the number of a grid's windows that cover d.
func (l *layout) windowsIn(d time.Duration) int { return int((d-1)/l.window()) + 1 }

// grid returns a row, and reuses the memory of g. by may be nil.
func (l *layout) grid(g grid, r *row, by *scale) grid {
	g = append(g[:0], make(grid, windows/l.stride)...)
	for w := range g {
		first := l.first(w)
		for p := range maxPods {
			c := &g[w][p]
			for i := first; i < first+l.stride; i++ {
				*c = c.Plus(judge.Counts{Bad: r[p][i].events(), Total: l.table.pods[p].seconds[i]})
			}
			if by != nil && p < maxCanary {
				c.Total *= by[w][p]
			}
		}
	}
	return g
}
