package evaluate

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/metrics"
	"github.com/weir-dev/weir/metrics/internal/format"
	"github.com/weir-dev/weir/metrics/internal/leak"
	"github.com/weir-dev/weir/metrics/internal/numeric"
	"github.com/weir-dev/weir/metrics/internal/parse"
	"github.com/weir-dev/weir/metrics/promql"
	"github.com/weir-dev/weir/metrics/tally"
)

// findLeak evaluates a Gauge that has a limit.
func (e *evaluation) findLeak(m v1alpha1.GaugeMetric) (outcome, error) {
	periods := int(e.request.Now.Add(-parse.IngestionDelay).Sub(e.request.Start) / leak.Period)
	if periods < 1 {
		return e.awaitGrowth(), nil
	}
	both, err := parse.Selectors(m.Value, m.Limit)
	if err != nil {
		return outcome{}, &metrics.Error{Failure: metrics.BadQuery, Message: err.Error()}
	}
	ends := make([]time.Time, periods)
	for k := range ends {
		ends[k] = e.request.Start.Add(time.Duration(k+1) * leak.Period)
	}
	before, beforeErr := e.levelBefore(both[0])
	allLevels, levelsErr := e.evidence.Lowest(both[0], tally.Canary, ends)
	allLimits, limitsErr := e.evidence.Lowest(both[1], tally.Canary, ends)
	if err := cmp.Or(beforeErr, levelsErr, limitsErr); err != nil {
		return outcome{}, err
	}
	d := leak.Detector{Before: before}
	for k := range ends {
		d.Add(allLevels[k], allLimits[k])
	}
	levels, limits := allLevels[periods-1], allLimits[periods-1]
	o := e.awaitGrowth()
	switch found := d.Leak; {
	case found != nil:
		o.value, o.reason, o.excess = v1alpha1.VerdictFail, ReasonWorseThanBefore, found.Level-before
		o.message = fmt.Sprintf("may be leaking: at %s, it grew by %s an hour, which reaches the limit of %s in about %s minutes",
			quantity(found.Level), quantity(found.PerHour), quantity(found.Limit), count(found.HoursLeft()*60))
	case len(levels) == 0:
		return e.cannotFindLeak(fmt.Sprintf("value: the pods have no series %s above zero", m.Value)), nil
	case len(limits) == 0:
		return e.cannotFindLeak(format.NoLimit(m.Limit)), nil
	case before == 0:
		return e.cannotFindLeak(fmt.Sprintf("the previous version had no series %s to compare with", m.Value)), nil
	case periods >= leak.MinPeriods && d.Judged == 0: // A leak may have had them replaced, so this is no recovery.
		return e.noData(metrics.StaleData, "the pods are too new, or lack too many samples, to show their growth", time.Time{}), nil
	case periods >= leak.MinPeriods:
		o.value, o.reason, o.message = v1alpha1.VerdictNoFailure, ReasonNotProven, "no steady growth toward the limit"
	}
	o.step, o.newest = o.value, e.request.Start.Add(time.Duration(periods)*leak.Period)
	if len(levels) > 0 {
		o.canary, o.stable = quantity(medianLevel(levels)), quantity(before)
		o.figures = figures{canary: o.canary, stable: o.stable}.pastIf(true)
	}
	return o, nil
}

// awaitGrowth returns the outcome of a Gauge with a limit until it can show a leak.
func (e *evaluation) awaitGrowth() outcome {
	o := e.inconclusive(ReasonFewEvaluations, fmt.Sprintf("its growth is judged from %s minutes after the promotion on", count(leak.MinPeriods*leak.Period.Minutes())))
	o.next = e.request.Now.Add(time.Minute)
	return o
}

func (e *evaluation) cannotFindLeak(why string) outcome {
	o := e.noData(metrics.NoSeries, why, time.Time{})
	o.next = e.request.Now.Add(time.Minute)
	return o
}

// levelBefore returns the highest of three readings of the previous version's typical pod, or zero.
func (e *evaluation) levelBefore(value promql.Selector) (highest float64, err error) {
	var ends []time.Time
	for _, ago := range pastReadings {
		ends = append(ends, e.request.PastEnd().Add(-ago))
	}
	readings, err := e.evidence.Lowest(value, tally.Stable, ends)
	for _, levels := range readings {
		highest = max(highest, medianLevel(levels))
	}
	return highest, err
}

// medianLevel returns the median of the pods' levels, or zero if there are none.
func medianLevel(levels map[string]float64) float64 {
	return numeric.Median(slices.Collect(maps.Values(levels)))
}

// addLeak merges the outcome of a Gauge with a limit, which counts only after a promotion.
func (c *combination) addLeak(name string, o outcome) {
	if c.hasLeakCheck = true; !c.request.IsPromoted {
		return
	}
	missingSince := c.MissingSince
	c.require(name, o)
	if o.reason == string(metrics.NoSeries) {
		c.MissingSince = missingSince // Pods without a limit must not keep other metrics from recovering.
	}
}
