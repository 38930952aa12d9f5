package backtest

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/metrics"
)

const (
	// lookback is how far before its start a run can read cached samples.
	lookback = 70 * time.Minute
	// samplesPortion and histogramsPortion are the time ranges that one query reads.
	samplesPortion    = 30 * time.Minute
	histogramsPortion = 10 * time.Minute
	// histogramsPods limits the pods of one read of histograms, which has all their buckets.
	histogramsPods = 8
)

// cachingSource is a metrics.Source that caches the series of all pods, so that runs share their queries. It
// is not safe for concurrent use.
type cachingSource struct {
	source    metrics.Source
	namespace string
	// pods are the pods whose series are cached. begin and end bound the current stretch.
	pods       []string
	begin, end time.Time

	counters   map[v1alpha1.Selector]*seriesCache[metrics.Sample]
	histograms map[v1alpha1.Selector]*seriesCache[metrics.Distribution]
	values     map[string][]metrics.Value
	names      map[string][]string
	// failure is set if the source was unavailable or mixes clusters.
	failure error
	// isStrict makes every error a failure.
	isStrict bool
}

func newCachingSource(source metrics.Source, namespace string) *cachingSource {
	return &cachingSource{
		source: source, namespace: namespace,
		counters: map[v1alpha1.Selector]*seriesCache[metrics.Sample]{}, histograms: map[v1alpha1.Selector]*seriesCache[metrics.Distribution]{},
	}
}

// cached returns the source for the subject's runs. It is strict for Neighbors, whose next read may hide an error.
func (s Subject) cached(source metrics.Source) *cachingSource {
	c := newCachingSource(source, s.Namespace)
	c.isStrict = s.has(func(m v1alpha1.Metric) bool { return m.Neighbors != nil })
	return c
}

// advance moves the cache to the next stretch and its pods. Calls must be in time order.
func (r *cachingSource) advance(begin, end time.Time, pods []string) {
	r.begin, r.end, r.values, r.names = begin, end, map[string][]metrics.Value{}, map[string][]string{}
	if slices.ContainsFunc(pods, func(pod string) bool { return !slices.Contains(r.pods, pod) }) {
		// The cache has no history for a new pod, so start over.
		r.pods = pods
		clear(r.counters)
		clear(r.histograms)
	}
	for _, t := range r.counters {
		t.forget(begin.Add(-lookback))
	}
	for _, t := range r.histograms {
		t.forget(begin.Add(-lookback))
	}
}

// noteFailure returns the error of a query, and remembers it if it is a failure.
func (r *cachingSource) noteFailure(err error) error {
	if r.isStrict && err != nil || metrics.SourceUnavailable.Describes(err) || metrics.MixedSeries.Describes(err) {
		r.failure = err
	}
	return err
}

// covers reports whether the time range is within the cached range.
func (r *cachingSource) covers(start, end time.Time) bool {
	return !start.Before(r.begin.Add(-lookback)) && !end.After(r.end)
}

// Counters implements metrics.Source.
func (r *cachingSource) Counters(ctx context.Context, selector v1alpha1.Selector, owners metrics.Owners, start, end time.Time) ([]metrics.Series, error) {
	return r.series(ctx, r.source.Counters, selector, selector, owners, start, end)
}

// seriesReader has the signature of Counters.
type seriesReader func(ctx context.Context, selector v1alpha1.Selector, owners metrics.Owners, start, end time.Time) ([]metrics.Series, error)

// series returns the result of read, which it caches under key.
func (r *cachingSource) series(ctx context.Context, read seriesReader, key, selector v1alpha1.Selector, owners metrics.Owners, start, end time.Time) ([]metrics.Series, error) {
	if !r.covers(start, end) || owners.Workload != "" {
		series, err := read(ctx, selector, owners, start, end)
		return series, r.noteFailure(err)
	}
	t := cacheOf(r.counters, key, func(s metrics.Sample) time.Time { return s.Time })
	err := t.read(r.begin.Add(-lookback), r.end, samplesPortion, func(from, to time.Time) ([]cachedSeries[metrics.Sample], error) {
		series, err := read(ctx, selector, metrics.Owners{Namespace: r.namespace, Names: r.pods}, from, to)
		entries := make([]cachedSeries[metrics.Sample], len(series))
		for i, s := range series {
			entries[i] = cachedSeries[metrics.Sample]{owner: s.Owner, labels: s.Labels, samples: s.Samples, isHistogram: s.IsHistogram}
		}
		return entries, r.noteFailure(err)
	})
	if err != nil {
		return nil, err
	}
	var series []metrics.Series
	for _, tr := range t.cut(owners.Names, start, end) {
		series = append(series, metrics.Series{Owner: tr.owner, Labels: tr.labels, Samples: tr.samples, IsHistogram: tr.isHistogram})
	}
	return series, nil
}

// Histograms implements metrics.Source.
func (r *cachingSource) Histograms(ctx context.Context, selector v1alpha1.Selector, owners metrics.Owners, start, end time.Time) ([]metrics.Histogram, error) {
	if !r.covers(start, end) {
		histograms, err := r.source.Histograms(ctx, selector, owners, start, end)
		return histograms, r.noteFailure(err)
	}
	t := cacheOf(r.histograms, selector, func(d metrics.Distribution) time.Time { return d.Time })
	err := t.read(r.begin.Add(-lookback), r.end, histogramsPortion, func(from, to time.Time) ([]cachedSeries[metrics.Distribution], error) {
		var entries []cachedSeries[metrics.Distribution]
		for pods := range slices.Chunk(r.pods, histogramsPods) {
			histograms, err := r.source.Histograms(ctx, selector, metrics.Owners{Namespace: r.namespace, Names: pods}, from, to)
			if r.noteFailure(err) != nil {
				return nil, err
			}
			for _, h := range histograms {
				entries = append(entries, cachedSeries[metrics.Distribution]{owner: h.Owner, labels: h.Labels, samples: h.Samples})
			}
		}
		return entries, nil
	})
	if err != nil {
		return nil, err
	}
	var histograms []metrics.Histogram
	for _, tr := range t.cut(owners.Names, start, end) {
		histograms = append(histograms, metrics.Histogram{Owner: tr.owner, Labels: tr.labels, Samples: tr.samples})
	}
	return histograms, nil
}

// Values implements metrics.Source. It sends each query once per stretch.
func (r *cachingSource) Values(ctx context.Context, namespace, query string, queryRange metrics.QueryRange) ([]metrics.Value, error) {
	first := r.begin.Add(queryRange.Step)
	count := int(r.end.Sub(r.begin) / queryRange.Step)
	skipped := int(queryRange.Start.Sub(first) / queryRange.Step)
	if queryRange.Start.Before(first) || !first.Add(time.Duration(skipped)*queryRange.Step).Equal(queryRange.Start) || skipped+queryRange.Count > count {
		values, err := r.source.Values(ctx, namespace, query, queryRange)
		return values, r.noteFailure(err)
	}
	key := fmt.Sprint(queryRange.Step, query)
	values, ok := r.values[key]
	if !ok {
		var err error
		if values, err = r.source.Values(ctx, namespace, query, metrics.QueryRange{Start: first, Step: queryRange.Step, Count: count}); r.noteFailure(err) != nil {
			return nil, err
		}
		if len(values) != count {
			return nil, &metrics.Error{Failure: metrics.SourceUnavailable, Message: fmt.Sprintf("the source has %d values for %d evaluations", len(values), count)}
		}
		r.values[key] = values
	}
	return values[skipped : skipped+queryRange.Count], nil
}

// RequestsByService implements metrics.Source. A backtest does not measure the traffic share.
func (r *cachingSource) RequestsByService(context.Context, string, []string, time.Time, time.Time) ([]metrics.Series, bool, error) {
	return nil, false, nil
}
