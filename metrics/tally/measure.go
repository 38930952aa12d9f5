package tally

import (
	"context"
	"fmt"
	"math"
	"slices"
	"time"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/metrics"
	"github.com/weir-dev/weir/metrics/judge"
	"github.com/weir-dev/weir/metrics/probes"
	"github.com/weir-dev/weir/metrics/promql"
)

// Measure defines which events are counted, and which of them are bad.
type Measure struct {
	// Bad and Total select the bad and total events. An event is bad if any selector in Bad matches it.
	// Histograms use only Total.
	Bad, Total []promql.Selector
	// Refused selects the series of Total that count refused events. The default is a status from 400 up.
	Refused []promql.Selector
	// OmitsRefused is true if refused events are no part of the total, so that a flood does not dilute the errors.
	OmitsRefused bool
	// Probes finds the series that count probes.
	Probes probes.Filter
	// Nested is a label under several of whose values one event is counted, or empty.
	Nested string
	// Bounds holds the latency thresholds, in the histogram's unit. An event is bad at each threshold it
	// exceeds.
	Bounds []float64
	// Least is the smallest slowdown that counts, in the histogram's unit.
	Least float64
	// Longer adds that multiple of a threshold to Least.
	Longer float64
	// FineUpTo is the highest bound of a bucket that is narrow enough to show a slowdown of Least.
	FineUpTo float64
	// PerTime is true if bad events are counted per second of pod run time.
	PerTime bool
	// By describes the mesh or gateway counters. It is nil if the pods export the counters.
	By *metrics.RequestCounters
	// Slicing says which parts of the events are also counted separately.
	Slicing Slicing
}

// Key returns a cache key for the measure.
func (m Measure) Key() string {
	return fmt.Sprint(m.Bad, m.Total, m.Refused, m.OmitsRefused, m.Probes, m.Nested, m.Bounds, m.Least, m.Longer, m.FineUpTo, m.PerTime, m.Slicing)
}

// IsHistogram reports whether the measure reads histograms.
func (m Measure) IsHistogram() bool { return len(m.Bad) == 0 && !m.PerTime }

// Thresholds returns the number of latency thresholds, or 1 if the measure has none.
func (m Measure) Thresholds() int { return max(1, len(m.Bounds)) }

// Within reports whether bad is syntactically a subset of a selector in Total.
func (m Measure) Within(bad promql.Selector) bool {
	return slices.ContainsFunc(m.Total, bad.Within)
}

// isBadSeries reports whether a series selected by Total counts bad events.
func (m Measure) isBadSeries(labels map[string]string) bool {
	return slices.ContainsFunc(m.Bad, func(s promql.Selector) bool {
		return slices.ContainsFunc(m.Total, func(total promql.Selector) bool { return s.Within(total) && picks(s, total, labels) })
	})
}

// picks reports whether s matches a series of total, by its own status or by the one that it implies.
func picks(s, total promql.Selector, labels map[string]string) bool {
	implied := promql.WithImpliedStatus(labels)
	return s.Picks(total, labels) || implied != nil && s.Picks(total, implied)
}

// Renamed returns a label that Bad requires and that all stable series but no canary series have, or "".
func (m Measure) Renamed(canary, stable Counted) string {
	if canary.Totals == 0 || stable.Totals == 0 {
		return ""
	}
	for _, bad := range m.Bad {
		for _, label := range bad.Needs() {
			if m.Within(bad) && stable.labels[label] == stable.Totals && canary.labels[label] == 0 {
				return label
			}
		}
	}
	return ""
}

// Separate reports whether bad events use a different metric name than total events.
func (m Measure) Separate() bool {
	return slices.ContainsFunc(m.Bad, func(bad promql.Selector) bool {
		return !slices.ContainsFunc(m.Total, func(total promql.Selector) bool { return total.Name() == bad.Name() })
	})
}

// counters holds the samples of one version, with a list of bad series per threshold. For proxy
// counters, others holds the series of the other version.
type counters struct {
	measure       Measure
	bad           [][]metrics.Series
	total, others []metrics.Series
	// splitsBucket marks the thresholds that fall inside a non-empty bucket.
	splitsBucket []bool
}

// of returns the counters of one owner.
func (c counters) of(owner string) counters {
	one := counters{measure: c.measure, others: c.others, total: ownedBy(owner, c.total)}
	for _, bad := range c.bad {
		one.bad = append(one.bad, ownedBy(owner, bad))
	}
	return one
}

func ownedBy(owner string, series []metrics.Series) (own []metrics.Series) {
	for _, s := range series {
		if s.Owner == owner {
			own = append(own, s)
		}
	}
	return own
}

// Query returns a CounterQuery for the selected version.
func (m Measure) Query(source metrics.Source, sel VersionSelector) CounterQuery {
	portion, find := Portion, m.events
	switch {
	case len(m.Bounds) > 0:
		portion, find = histogramPortion, m.slower
	case m.PerTime:
		find = m.overTime
	}
	return CounterQuery{portion: portion, isOfPods: !sel.Shared(), read: func(ctx context.Context, names []string, from, to time.Time) (counters, error) {
		r := scan{ctx: ctx, source: source, sel: sel, owners: sel.Owners, from: from, to: to}
		r.owners.Names = slices.Concat(names, sel.Others)
		c, err := find(r)
		c.measure, c.total = m, m.outermost(c.total)
		for i, bad := range c.bad {
			c.bad[i] = m.outermost(bad)
		}
		return c, err
	}}
}

// scan holds the state of one read from a source.
type scan struct {
	ctx      context.Context //nolint:containedctx // It lives as long as one call.
	source   metrics.Source
	sel      VersionSelector
	owners   metrics.Owners
	from, to time.Time
	others   []metrics.Series
}

// counters returns the selected version's series, and saves the other version's series in r.others.
func (r *scan) counters(selectors []promql.Selector) (all []metrics.Series, _ error) {
	for _, s := range selectors {
		series, err := r.source.Counters(r.ctx, v1alpha1.Selector(s.String()), r.owners, r.from, r.to)
		if err != nil {
			return nil, err //nolint:wrapcheck // Source errors already describe the query.
		}
		own, others := r.sel.split(series)
		all, r.others = append(all, own...), append(r.others, others...)
	}
	return all, nil
}

// events reads bad and total events. If Bad is a subset of Total, one query returns both, from the same scrapes.
func (m Measure) events(r scan) (counters, error) {
	// Read bad events first, so that a scrape between the queries adds only to the total.
	bad, err := r.counters(slices.DeleteFunc(slices.Clone(m.Bad), m.Within))
	if err != nil {
		return counters{}, err
	}
	total, err := r.counters(m.Total)
	if err != nil {
		return counters{}, err
	}
	for _, series := range total {
		if m.isBadSeries(series.Labels) {
			bad = append(bad, series)
		}
	}
	return counters{bad: [][]metrics.Series{bad}, total: total, others: r.others}, nil
}

// slower reads histograms and counts the events above each threshold.
func (m Measure) slower(r scan) (counters, error) {
	c := counters{bad: make([][]metrics.Series, len(m.Bounds)), splitsBucket: make([]bool, len(m.Bounds))}
	for _, s := range m.Total {
		histograms, err := r.histogramsAt(s, m.neededBounds(r.sel.Version))
		if err != nil {
			return counters{}, err
		}
		m.count(&c, r.sel, histograms)
	}
	return c, nil
}

// count converts histograms to counters and adds them to c.
func (m Measure) count(c *counters, sel VersionSelector, histograms []metrics.Histogram) {
	for i := range c.bad {
		c.bad[i] = slices.Grow(c.bad[i], len(histograms))
	}
	for _, h := range histograms {
		all, _ := countsAbove(h, math.Inf(-1))
		if sel.Shared() && !slices.Contains(sel.Names, h.Owner) {
			c.others = append(c.others, all)
			continue
		}
		c.total = append(c.total, all)
		for i, bound := range m.Bounds {
			above, splitsBucket := countsAbove(h, bound)
			if sel.Version == Canary && m.CanaryThreshold(bound) > bound {
				above, splitsBucket = countsBeyond(h, m.CanaryThreshold(bound)), false
			}
			c.bad[i], c.splitsBucket[i] = append(c.bad[i], above), c.splitsBucket[i] || splitsBucket
		}
	}
}

// CanaryThreshold returns the threshold that applies to the canary, which is bound plus Least. Least is ignored
// if it is below a quarter of bound, because it is then smaller than any but a fine bucket.
func (m Measure) CanaryThreshold(bound float64) float64 {
	const part = 0.25
	least := m.Least + m.Longer*bound
	if least < part*bound && bound > m.FineUpTo {
		return bound
	}
	return bound + least
}

// countsBeyond returns a counter of the events in buckets entirely above bound.
func countsBeyond(h metrics.Histogram, bound float64) metrics.Series {
	s := metrics.Series{Owner: h.Owner, Labels: h.Labels, Samples: make([]metrics.Sample, len(h.Samples))}
	for i, d := range h.Samples {
		s.Samples[i].Time = d.Time
		for j := len(d.Buckets) - 1; j >= 0 && d.Buckets[j].Lower >= bound; j-- {
			s.Samples[i].Value += d.Buckets[j].Count
		}
	}
	return s
}

// countsAbove returns a counter of the events above bound. splitsBucket is true if bound falls inside a
// bucket, which makes the count unreliable.
func countsAbove(h metrics.Histogram, bound float64) (s metrics.Series, splitsBucket bool) {
	s = metrics.Series{Owner: h.Owner, Labels: h.Labels, Samples: make([]metrics.Sample, len(h.Samples))}
	for i, d := range h.Samples {
		above := 0.0
		for j := len(d.Buckets) - 1; j >= 0 && d.Buckets[j].Upper > bound; j-- {
			above += d.Buckets[j].Count
			splitsBucket = splitsBucket || d.Buckets[j].Lower < bound
		}
		s.Samples[i] = metrics.Sample{Time: d.Time, Value: above}
	}
	return s, splitsBucket
}

// overTime reads the bad events and the pods' run time, which it derives from successful scrapes.
func (m Measure) overTime(r scan) (counters, error) {
	bad, err := r.counters(m.Bad)
	if err != nil {
		return counters{}, err
	}
	up, err := r.source.Counters(r.ctx, "up", r.owners, r.from, r.to)
	if err != nil {
		return counters{}, err //nolint:wrapcheck // Source errors already describe the query.
	}
	up = succeeded(up)
	for _, s := range up {
		for i := range s.Samples {
			s.Samples[i].Value = float64(s.Samples[i].Time.UnixMilli()) / 1000
		}
	}
	return counters{bad: [][]metrics.Series{bad}, total: up}, nil
}

// Kind returns the kind of metric.
func (m Measure) Kind() judge.Kind {
	switch {
	case m.PerTime:
		return judge.Events
	case len(m.Bounds) > 0:
		return judge.Durations
	}
	return judge.Errors
}

// Totals returns the owners' counters of total events.
func (m Measure) Totals(ctx context.Context, source metrics.Source, owners metrics.Owners, from, to time.Time) ([]metrics.Series, error) {
	r := scan{ctx: ctx, source: source, owners: owners, from: from, to: to}
	if !m.IsHistogram() {
		return r.counters(m.Total)
	}
	c, err := Measure{Total: m.Total}.slower(r) // Without thresholds, it reads only the totals.
	return c.total, err
}
