package calls

import (
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/prometheus/common/model"

	"github.com/weir-dev/weir/metrics"
	"github.com/weir-dev/weir/metrics/judge"
	"github.com/weir-dev/weir/metrics/judge/neighbors"
	"github.com/weir-dev/weir/metrics/tally"
)

// maxSeries limits the series that are tracked at a time.
const maxSeries = 50_000

// podWindow holds the counts of a pod in a window. The calls are not indexed yet.
type podWindow struct {
	neighbors.Pod
	calls []call
}

// call holds the calls to a neighbor. They are empty if the pod only has a series for it.
type call struct {
	name string
	neighbors.Counts
}

// grid turns consecutive batches of samples into windows.
type grid struct {
	counters     *Counters
	namespace    string
	step, warmUp time.Duration
	// until is the end of the last window.
	until   time.Time
	targets map[targetKey]*target
}

type targetKey struct {
	pod string
	tally.Target
}

// target is the state of a scrape target since its last long gap.
type target struct {
	first, last time.Time
	// windows counts the windows with samples.
	windows int
	series  map[uint64]*counter
}

type counter struct {
	judge.Counter
	neighbor      string
	calls, served neighbors.Counts
}

// advance counts the samples of the next windows, and returns these by pod. Later samples are ignored.
func (g *grid) advance(series []metrics.Series, number int) (map[string][]podWindow, error) {
	if g.tracked() > maxSeries {
		g.dropEnded()
	}
	if max(g.tracked(), len(series)) > maxSeries {
		return nil, fmt.Errorf("the pods have more than %d series of calls and requests: select fewer, or drop labels", maxSeries)
	}
	byTarget := map[targetKey][]metrics.Series{}
	for _, s := range series {
		key := targetKey{s.Owner, tally.ScrapedFrom(s)}
		byTarget[key] = append(byTarget[key], s)
	}
	pods := map[string][]podWindow{}
	for key, list := range byTarget {
		if pods[key.pod] == nil {
			pods[key.pod] = make([]podWindow, number)
		}
		if g.targets[key] == nil {
			g.targets[key] = &target{series: map[uint64]*counter{}}
		}
		ages := g.measure(g.targets[key], list, pods[key.pod])
		for _, s := range list {
			g.count(g.targets[key], s, ages, pods[key.pod])
		}
	}
	g.until = g.until.Add(time.Duration(number) * g.step)
	maps.DeleteFunc(g.targets, func(_ targetKey, t *target) bool { return g.until.Sub(t.last) > g.maxGap() })
	return pods, nil
}

func (g *grid) tracked() (series int) {
	for _, t := range g.targets {
		series += len(t.series)
	}
	return series
}

// dropEnded forgets the series without recent samples. It is a last resort, because one that returns counts from zero.
func (g *grid) dropEnded() {
	for _, t := range g.targets {
		maps.DeleteFunc(t.series, func(_ uint64, c *counter) bool {
			last, _ := c.Last()
			return g.until.Sub(last.Time) > g.maxGap()
		})
	}
}

// maxGap returns the time without samples after which a target counts as new.
func (g *grid) maxGap() time.Duration { return max(tally.Grace, tally.MaxAge(g.step)) }

// index returns the window of a time after g.until.
func (g *grid) index(t time.Time) int { return int((t.Sub(g.until) - 1) / g.step) }

// within returns s with only the samples of the next windows.
func (g *grid) within(s metrics.Series, windows int) metrics.Series {
	return tally.During(s, g.until, g.until.Add(time.Duration(windows)*g.step))
}

// measure adds a target's run time to the windows. For each, it returns how many earlier ones had samples.
func (g *grid) measure(t *target, series []metrics.Series, windows []podWindow) (ages []int) {
	newest := make([]time.Time, len(windows))
	for _, s := range series {
		for _, sample := range g.within(s, len(windows)).Samples {
			k := g.index(sample.Time)
			newest[k] = tally.Later(newest[k], sample.Time)
		}
	}
	ages = make([]int, len(windows))
	for k, at := range newest {
		if at.IsZero() {
			continue
		}
		if at.Sub(t.last) > g.maxGap() {
			t.first, t.last, t.windows = at, at, 0
		}
		windows[k].Seconds += at.Sub(t.last).Seconds()
		// Allow for jitter, which would add a whole window to the warm-up.
		windows[k].IsCold = windows[k].IsCold || t.last.Sub(t.first).Round(time.Second) < g.warmUp
		ages[k] = t.windows
		t.last, t.windows = at, t.windows+1
	}
	return ages
}

// count adds the increases of a series to the windows.
func (g *grid) count(t *target, s metrics.Series, ages []int, windows []podWindow) {
	if s = g.within(s, len(windows)); len(s.Samples) == 0 {
		return
	}
	signature := model.LabelsToSignature(s.Labels)
	c := t.series[signature]
	if c == nil {
		c = &counter{calls: g.counters.Calls.unit(s.Labels), served: g.counters.Served.unit(s.Labels)}
		if c.calls != (neighbors.Counts{}) {
			c.neighbor = g.counters.neighbor(s.Labels, g.namespace)
		}
		t.series[signature] = c
	}
	// A series that appears later than its target began at zero. One push may span two windows.
	first, origin := g.index(s.Samples[0].Time), judge.Unknown
	if ages[first] > 1 {
		origin = judge.Zero
	}
	windows[first].add(c, 0)
	for _, i := range c.Increases(tally.Samples(s), g.until, origin) {
		if k := g.index(i.Time); ages[k] > 0 {
			windows[k].add(c, i.Count)
		}
	}
}

func (w *podWindow) add(c *counter, increase float64) {
	times := func(unit neighbors.Counts) neighbors.Counts {
		return neighbors.Counts{Total: increase * unit.Total, Failed: increase * unit.Failed, Refused: increase * unit.Refused, Seconds: increase * unit.Seconds}
	}
	if w.Served = w.Served.Plus(times(c.served)); c.neighbor == "" {
		return
	}
	i := slices.IndexFunc(w.calls, func(other call) bool { return other.name == c.neighbor })
	if i < 0 {
		if i = len(w.calls); i == maxNames {
			return
		}
		w.calls = append(w.calls, call{name: c.neighbor})
	}
	w.calls[i].Counts = w.calls[i].Plus(times(c.calls))
}
