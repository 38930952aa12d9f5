package counters

import (
	"cmp"
	"math"
	"slices"
	"time"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/metrics/judge"
)

// Strength says how well a difference is established.
type Strength int

// Strengths, in ascending order.
const (
	none Strength = iota
	// Suspected means that the counter looks different, and that more time may prove it.
	Suspected
	// Minority is like Proven, but only one of several pods with work differs. Its node or its role may be the cause.
	Minority
	// OnePod is like Proven, but only one warm pod has work.
	OnePod
	// Proven means that the difference is significant, has lasted, and shows in most pods.
	Proven
)

// Finding is a counter that differs between the versions now.
type Finding struct {
	Counter
	Strength Strength
	IsLower  bool
	// Canary and Stable are the events since the difference began, per pod and minute.
	Canary, Stable float64
}

// IsHarm reports whether f is more trouble or less work.
func (f Finding) IsHarm() bool { return f.Kind == Trouble || f.Kind == Work && f.IsLower }

// size orders findings by the ratio of their rates. It discounts rare events.
func (f Finding) size() float64 { return math.Abs(math.Log((f.Canary + 1) / (f.Stable + 1))) }

// Result is the state of a comparison.
type Result struct {
	// Findings has the largest first.
	Findings []Finding
	// Differences lists what later releases should expect of new pods, trouble first.
	Differences []v1alpha1.CounterDifference
	// Counters is the number of counters that had events. IsFull is true if others were left out.
	Counters int
	IsFull   bool
	// HasCounters is true if the pods export any counter above zero.
	HasCounters bool
	// IdleWork names the selectors of Config.Work that had no events in any pod.
	IdleWork []string
	// Compared is how long warm pods of both versions ran side by side.
	Compared time.Duration
	// CanaryActivity and StableActivity count what the versions did in that time.
	CanaryActivity, StableActivity float64
	// WarmPods is the number of warm canary pods that are read.
	WarmPods int
	// End is the end of the data. CanarySeen and StableSeen are the latest scrapes, or zero.
	End, CanarySeen, StableSeen time.Time
}

// Compare tests all counters.
func (t *Table) Compare() Result {
	l := newLayout(t)
	result := Result{
		IsFull: t.isFull, HasCounters: t.hasCounters, CanaryActivity: judge.Sum(l.active.canary()).Bad, StableActivity: judge.Sum(l.active.stable()).Bad,
		End: t.end, CanarySeen: lastScrape(t.pods[:maxCanary]), StableSeen: lastScrape(t.pods[maxCanary:]),
	}
	g := l.grid(nil, &row{}, nil)
	result.WarmPods = running(l.recent(g).canary())
	for w := range g {
		if l.isComparable[w] {
			result.Compared += l.window()
		}
	}
	for _, s := range t.config.Work {
		if c := workCounter(s); t.rows[c] == nil {
			result.IdleWork = append(result.IdleWork, c.Name)
		}
	}
	for _, c := range t.counters() {
		if c.Kind != requests && result.Compared > 0 {
			l.compare(c, g, &result)
		}
	}
	all := slices.Clone(result.Findings)
	result.Findings = slices.DeleteFunc(result.Findings, func(f Finding) bool {
		return f.isSummary && slices.ContainsFunc(all, func(part Finding) bool {
			return !part.isSummary && part.Kind == Trouble && part.metric() == f.metric() && part.Strength >= f.Strength
		})
	})
	slices.SortStableFunc(result.Findings, func(a, b Finding) int { return cmp.Compare(b.size(), a.size()) })
	return result
}

// compare adds one counter to a result. It overwrites g.
func (l *layout) compare(c Counter, g grid, result *Result) {
	result.Counters++
	r := l.table.rows[c]
	report := func(found run, isLower bool) {
		if found.strength != none {
			all := l.grid(g, r, nil)[found.from:].total()
			result.Findings = append(result.Findings, Finding{
				Counter: c, Strength: found.strength, IsLower: isLower,
				Canary: 60 * rate(all.canary()...), Stable: 60 * rate(all.stable()...),
			})
		}
	}
	earlier, wasLower := l.table.config.earlier(c)
	d := v1alpha1.CounterDifference{Name: c.Name, Trouble: c.Kind == Trouble}
	l.grid(g, r, &l.maxLoad).level()
	d.PeakPerHour = int64(math.Ceil(l.peak(g) * time.Hour.Seconds()))

	higher := l.higher(g, earlier)
	mustBeSteady := c.Kind == Trouble && len(l.table.config.Promoted) == 0 && higher.strength >= OnePod
	if mustBeSteady && !l.isSteady(l.grid(g, r, nil), higher.from) {
		higher.strength = Suspected
	}
	report(higher, false)

	if d.Lower = c.Kind != Trouble && l.wasEverLower(l.grid(g, r, &l.minLoad)); d.Lower && !wasLower {
		report(l.lower(g), true)
	}
	if (d.PeakPerHour > 0 || d.Lower) && len(result.Differences) < v1alpha1.MaxCounterDifferences {
		result.Differences = append(result.Differences, d)
	}
}

func lastScrape(pods []pod) time.Time {
	if last := slices.MaxFunc(pods, func(a, b pod) int { return cmp.Compare(a.last, b.last) }).last; last > 0 {
		return time.Unix(int64(last), 0)
	}
	return time.Time{}
}
