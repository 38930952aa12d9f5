// Package leak finds a gauge, such as memory, that keeps growing toward a limit.
//
// It uses each pod's lowest level in ten minutes, because garbage and bursts of work only add to that. New pods
// grow in any version, so growth counts only above the previous version's level, and only if it does not slow down.
package leak

import (
	"cmp"
	"math"
	"slices"
	"time"

	"github.com/weir-dev/weir/metrics"
)

const (
	// Period is the time that one call of Add covers.
	Period = 5 * time.Minute
	// MinPeriods is the number of periods that a pod needs to be judged.
	MinPeriods = 2*shortSpan + 2

	// minRise is the factor by which a leaking pod exceeds the previous version.
	minRise = 1.2
	// maxHours is the time within which a leaking pod reaches its limit.
	maxHours = 4
	// A pod leaks if it grows by fastGrowth in two successive spans of shortSpan periods, or by slowGrowth in two of
	// longSpan. Growth is a part of the limit per hour.
	shortSpan, fastGrowth = 2, 0.3
	longSpan, slowGrowth  = 4, 0.11
	// minSteadiness is the least ratio of the growth in those spans, either way.
	minSteadiness = 0.75
)

// Growth describes a pod that grows toward its limit.
type Growth struct{ Level, PerHour, Limit float64 }

// HoursLeft returns the time until the pod reaches its limit.
func (g Growth) HoursLeft() float64 { return max(0, g.Limit-g.Level) / g.PerHour }

// Detector follows the pods of one version.
type Detector struct {
	// Before is the level of the previous version. If it is zero, nothing is a leak.
	Before float64
	// Leak is the latest growth of a typical leaking pod, or nil if there is no leak.
	Leak *Growth
	// Judged is the number of pods that had enough samples in the latest period.
	Judged int

	// recent holds the levels of the latest periods, newest first.
	recent [2*longSpan + 2]map[string]float64
}

// Add processes the next period, given the lowest level and the limit of each pod. A leak begins when half of the
// pods show it. It ends only when most have stopped growing, and so outlasts restarts and missing samples.
func (d *Detector) Add(levels, limits map[string]float64) {
	copy(d.recent[1:], d.recent[:])
	d.recent[0] = levels
	var leaking []Growth
	pods, flat := 0, 0
	for pod, limit := range limits {
		earlier, later, ok := d.growth(pod, shortSpan)
		if !ok || d.Before == 0 {
			continue
		}
		pods++
		g := Growth{Level: d.floor(pod, 0), Limit: limit}
		g.PerHour = max(d.steadyGrowth(pod, shortSpan, fastGrowth*limit), d.steadyGrowth(pod, longSpan, slowGrowth*limit))
		switch {
		case g.PerHour > 0 && g.Level > minRise*d.Before && g.HoursLeft() <= maxHours:
			leaking = append(leaking, g)
		case max(math.Abs(earlier), math.Abs(later)) < slowGrowth*limit/2:
			flat++
		}
	}
	d.Judged = pods
	switch {
	case pods > 0 && 2*len(leaking) >= pods:
		slices.SortFunc(leaking, func(a, b Growth) int { return cmp.Compare(a.Level, b.Level) })
		d.Leak = &leaking[len(leaking)/2]
	case 2*flat > pods:
		d.Leak = nil
	}
}

// floor returns a pod's lowest level in two recent periods, or zero if it lacks one.
func (d *Detector) floor(pod string, first int) float64 {
	return min(d.recent[first][pod], d.recent[first+1][pod])
}

// growth returns a pod's growth per hour in the last two spans. ok is false if it lacks samples.
func (d *Detector) growth(pod string, span int) (earlier, later float64, ok bool) {
	first, second, third := d.floor(pod, 2*span), d.floor(pod, span), d.floor(pod, 0)
	hours := float64(span) * Period.Hours()
	return (second - first) / hours, (third - second) / hours, min(first, second, third) > 0
}

// steadyGrowth returns the mean of growth if it is steady and not below least, or else zero.
func (d *Detector) steadyGrowth(pod string, span int, least float64) float64 {
	if earlier, later, ok := d.growth(pod, span); ok && min(earlier, later) >= max(least, minSteadiness*max(earlier, later)) {
		return (earlier + later) / 2
	}
	return 0
}

// Lowest returns each pod's lowest sample, apart from zero, which is how cAdvisor reports no limit. Of a pod's
// series, the highest counts: the others are duplicates, sidecars or ended containers.
func Lowest(series []metrics.Series) map[string]float64 {
	levels := map[string]float64{}
	for _, s := range series {
		lowest := math.Inf(1)
		for _, sample := range s.Samples {
			if sample.Value > 0 {
				lowest = min(lowest, sample.Value)
			}
		}
		if !math.IsInf(lowest, 1) {
			levels[s.Owner] = max(levels[s.Owner], lowest)
		}
	}
	return levels
}
