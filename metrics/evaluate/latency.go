package evaluate

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/metrics"
	"github.com/weir-dev/weir/metrics/judge"
	"github.com/weir-dev/weir/metrics/tally"
)

// latency compares how many events of both versions are slow.
func (l *look) latency(ctx context.Context, source metrics.Source, metric v1alpha1.LatencyMetric) (outcome, error) {
	c, err := l.slowness(ctx, source, metric)
	switch {
	case err != nil:
		return outcome{}, err
	case len(c.Bounds) == 0:
		return l.unmeasured(ctx, source, c.measure)
	}
	return l.compare(ctx, source, c)
}

// slowness is how both versions are compared in slow events. Without bounds nobody knows yet which
// are slow.
func (l *look) slowness(ctx context.Context, source metrics.Source, metric v1alpha1.LatencyMetric) (comparison, error) {
	m, err := l.durations(metric)
	if err != nil {
		return comparison{}, err
	}
	tolerated, err := l.tolerated(judge.Durations, metric.Tolerance)
	if err != nil {
		return comparison{}, err
	}
	least, err := longer(metric.Tolerance)
	if err != nil {
		return comparison{}, err
	}
	m.Least = m.ofTime(least)
	m.Bounds, err = l.bounds(ctx, source, m)
	return comparison{measure: m, tolerated: tolerated}, err
}

// more is, for each bound, the share of events that the least difference moves beyond it.
func (l *look) more(source metrics.Source, m measure) []float64 {
	bounds := m.Bounds
	m.Bounds = nil // They are remembered by the histogram alone.
	r := l.remembered(source, m, l.party(m, tally.Stable))
	r.mutex.Lock()
	defer r.mutex.Unlock()
	more := make([]float64, len(bounds))
	for i, bound := range bounds {
		if m.Feelable(bound) == bound {
			more[i] = judge.Later(r.buckets, bound, m.Least)
		}
	}
	return more
}

// durations are the histograms of a metric.
func (l *look) durations(metric v1alpha1.LatencyMetric) (measure, error) {
	m := measure{}
	selectors := []v1alpha1.Selector{metric.Histogram}
	if metric.Signal != "" {
		by, err := l.counters(metric.Signal)
		if err != nil {
			return m, err
		}
		m.By, selectors = by, by.Durations
	}
	var err error
	if m.Total, err = parseSelectors(selectors); err != nil {
		return m, &metrics.Error{Failure: metrics.BadQuery, Message: fmt.Sprintf("histogram: %v", err)}
	}
	m.Total = l.ofBoth(m.Total, m.By)
	return m, nil
}

// boundsWithin is for how long histograms are looked at to choose bounds. They count since
// their pods began.
const boundsWithin = 2 * time.Minute

// boundsFrom is from when on that is, as seen from the start of the release: before it, or
// else later, if nothing was scraped then.
var boundsFrom = []time.Duration{-boundsWithin, 0, 5 * time.Minute, 15 * time.Minute, time.Hour}

// bounds of durations by which events are called slow: they are chosen once, by the
// stable version as it was before the release.
func (l *look) bounds(ctx context.Context, source metrics.Source, m measure) ([]float64, error) {
	party := l.party(m, tally.Stable)
	r := l.remembered(source, m, party)
	party = party.Some(pastPods)
	r.mutex.Lock()
	defer r.mutex.Unlock()
	if len(r.bounds) > 0 {
		return r.bounds, nil // Of pods that come later, too.
	}
	start := l.pastEnd()
	for _, after := range boundsFrom {
		from := start.Add(after)
		to := from.Add(boundsWithin)
		if to.After(l.request.Now) || l.isReplaced() && to.After(start) {
			break // What was there at a time is known when that has passed.
		}
		buckets, err := l.buckets(ctx, source, m, party, from, to)
		if err != nil {
			return nil, err
		}
		bounds := judge.Bounds(buckets)
		if from.Before(start) || l.request.Now.Sub(to) > tally.Settled {
			r.bounds, r.buckets = bounds, buckets // No more samples come that would change them.
		}
		if len(bounds) > 0 {
			return bounds, nil
		}
	}
	return nil, nil
}

// buckets are the newest histograms of a version's owners, summed up by the upper bounds
// that all of them have.
func (l *look) buckets(ctx context.Context, source metrics.Source, m measure, party tally.Party, from, to time.Time) (map[float64]float64, error) {
	owners := party.Owners
	owners.Names = party.Names
	counts := map[metrics.Bucket]float64{}
	if len(owners.Names) == 0 {
		return nil, nil
	}
	for _, s := range m.Total {
		histograms, err := source.Histograms(ctx, v1alpha1.Selector(s.String()), owners, from, to)
		if err != nil {
			return nil, err //nolint:wrapcheck // The source says what was asked and what came.
		}
		for _, h := range histograms {
			if n := len(h.Samples); n > 0 {
				for _, b := range h.Samples[n-1].Buckets {
					counts[metrics.Bucket{Lower: b.Lower, Upper: b.Upper}] += b.Count
				}
			}
		}
	}
	return common(counts), nil
}

// common gives the events of buckets by the upper bounds that lie within none of them.
func common(counts map[metrics.Bucket]float64) map[float64]float64 {
	var uppers []float64
	for own := range counts {
		within := false
		for other := range counts {
			within = within || other.Lower < own.Upper && own.Upper < other.Upper
		}
		if !within {
			uppers = append(uppers, own.Upper)
		}
	}
	slices.Sort(uppers)
	sums := map[float64]float64{}
	for b, count := range counts {
		// There is one, as the highest of all lies within none.
		i, _ := slices.BinarySearch(uppers, b.Upper)
		sums[uppers[i]] += count
	}
	return sums
}

// unmeasured is the outcome while no durations of the stable version are known.
func (l *look) unmeasured(ctx context.Context, source metrics.Source, m measure) (outcome, error) {
	party := l.party(m, tally.Stable)
	switch {
	case len(party.Names) == 0 || l.isReplaced():
		return l.noControl("there is no stable version to compare with"), nil
	case l.early(l.request.Start.Add(boundsWithin)):
		return l.inconclusive(ReasonNotSeenYet, "the source has no histogram of the stable version yet"), nil
	}
	from := l.request.Now.Add(-boundsWithin)
	of := func(v tally.Version) (bool, error) {
		p := l.party(m, v).Some(pastPods)
		p.Owners.Names = p.Names
		series, err := m.Totals(ctx, source, p.Owners, from, l.request.Now)
		return len(series) > 0, err
	}
	stable, err := of(tally.Stable)
	if err != nil {
		return outcome{}, err
	}
	if stable {
		return l.noControl("the stable version has had nothing to measure yet, so there is nothing to compare with"), nil
	}
	canary, err := of(tally.Canary)
	switch {
	case err != nil:
		return outcome{}, err
	case !party.Shared():
		return l.uncounted(ctx, source, m, canary)
	case canary:
		return l.noControl("the stable version has no such histogram, so there is nothing to compare with"), nil
	}
	return l.noData(metrics.NoSeries, uncountedText("histogram", m, party), time.Time{}), nil
}

// events compares how often something happens while pods run.
func (l *look) events(ctx context.Context, source metrics.Source, metric v1alpha1.CountMetric) (outcome, error) {
	c, err := l.frequency(metric)
	if err != nil {
		return outcome{}, err
	}
	return l.compare(ctx, source, c)
}

// frequency is how both versions are compared in events by the time that pods run.
func (l *look) frequency(metric v1alpha1.CountMetric) (comparison, error) {
	bad, err := parseSelectors([]v1alpha1.Selector{metric.Events})
	if err != nil {
		return comparison{}, &metrics.Error{Failure: metrics.BadQuery, Message: fmt.Sprintf("events: %v", err)}
	}
	tolerated, err := l.tolerated(judge.Events, metric.Tolerance)
	return comparison{measure: measure{tally.Measure{Bad: l.ofBoth(bad, nil), PerTime: true}}, tolerated: tolerated}, err
}
