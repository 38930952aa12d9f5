package feed

import (
	"context"
	"fmt"
	"slices"
	"sort"
	"sync/atomic"
	"time"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/metrics"
	"github.com/weir-dev/weir/metrics/tally"
)

const (
	// The versions share their queries if their reads begin within maxCursorGap, and cover at most maxJointRange.
	maxCursorGap, maxJointRange = 2 * time.Minute, 10 * time.Minute
	// maxJointSize is the size of the largest counts that do. The answer is kept outside of the allowance meanwhile.
	maxJointSize = 128 << 10
	// separateTime is how long they stop doing so after an error, which may concern only one of them.
	separateTime = 10 * time.Minute
)

// jointSource answers the queries for both versions with one query for each selector. It is used by one read at a time.
type jointSource struct {
	metrics.Source
	// names lists the owners of both versions, and from and to bound the samples that either needs.
	names    []string
	from, to time.Time
	// counters and histograms hold the results by selector. They are nil after an error.
	counters   map[v1alpha1.Selector][]metrics.Series
	histograms map[v1alpha1.Selector][]metrics.Histogram
	// separateUntil is the end of the separateTime of the measure, in Unix seconds.
	separateUntil *atomic.Int64
}

// jointSource returns the source for the counts of both versions.
func (e *Evidence) jointSource() metrics.Source {
	r, m := &e.request, e.measure
	canary, stable := r.Canary(m), r.Stable(m)
	// A canary with its own thresholds needs other buckets.
	if len(stable.Names) == 0 || r.IsReplaced() || slices.ContainsFunc(m.Bounds, func(bound float64) bool { return m.CanaryThreshold(bound) > bound }) {
		return e.source
	}
	own, others := e.cursor(canary), e.cursor(stable)
	separate, entry := lock[atomic.Int64](e, fmt.Sprint(m.Bad, m.Total))
	defer entry.mutex.Unlock()
	from := tally.Earlier(own, others)
	if own.IsZero() || others.IsZero() || own.Sub(others).Abs() > maxCursorGap || r.Now.Sub(from) > maxJointRange || r.Now.Unix() < separate.Load() {
		return e.source
	}
	return &jointSource{
		Source: e.source, names: slices.Concat(canary.Names, stable.Names), from: from, to: r.Now, separateUntil: separate,
		counters: map[v1alpha1.Selector][]metrics.Series{}, histograms: map[v1alpha1.Selector][]metrics.Histogram{},
	}
}

// cursor returns the time after which a version is read next. It is zero if the version should be read alone, because
// its counts are new or large, or another read has them.
func (e *Evidence) cursor(sel tally.VersionSelector) time.Time {
	entry := entryOf[counts](e, keyOf(e.measure, sel))
	if !entry.mutex.TryLock() {
		return time.Time{}
	}
	defer entry.mutex.Unlock()
	if c := stateOf[counts](entry); c.history != nil && c.history.Size() <= maxJointSize {
		return c.history.Cursor(e.request.Now)
	}
	return time.Time{}
}

// Counters implements metrics.Source.
func (s *jointSource) Counters(ctx context.Context, selector v1alpha1.Selector, owners metrics.Owners, start, end time.Time) ([]metrics.Series, error) {
	return share(s, s.counters, selector, owners, start, end, func(owners metrics.Owners, start time.Time) ([]metrics.Series, error) {
		return s.Source.Counters(ctx, selector, owners, start, end)
	}, func(series metrics.Series) (metrics.Series, string, int) {
		series = tally.During(series, start, end)
		return series, series.Owner, len(series.Samples)
	})
}

// HistogramsAt implements metrics.BucketSelector. Both versions must ask for the same ranges.
func (s *jointSource) HistogramsAt(ctx context.Context, selector v1alpha1.Selector, ranges []metrics.BoundRange, owners metrics.Owners, start, end time.Time) ([]metrics.Histogram, error) {
	return share(s, s.histograms, selector, owners, start, end, func(owners metrics.Owners, start time.Time) ([]metrics.Histogram, error) {
		if selective, ok := s.Source.(metrics.BucketSelector); ok {
			return selective.HistogramsAt(ctx, selector, ranges, owners, start, end)
		}
		return s.Histograms(ctx, selector, owners, start, end)
	}, func(h metrics.Histogram) (metrics.Histogram, string, int) {
		h.Samples = h.Samples[sort.Search(len(h.Samples), func(i int) bool { return h.Samples[i].Time.After(start) }):]
		return h, h.Owner, len(h.Samples)
	})
}

// share returns the part of the result for both versions that a query asks for. read runs a query, and trim drops
// the samples that were not asked for.
func share[T any](s *jointSource, results map[v1alpha1.Selector][]T, selector v1alpha1.Selector, owners metrics.Owners, start, end time.Time,
	read func(owners metrics.Owners, start time.Time) ([]T, error), trim func(T) (trimmed T, owner string, samples int),
) (own []T, err error) {
	if results == nil || start.Before(s.from) || !end.Equal(s.to) {
		return read(owners, start)
	}
	all, ok := results[selector]
	if !ok {
		both := owners
		both.Names = s.names
		if all, err = read(both, s.from); err != nil {
			s.counters, s.histograms = nil, nil
			if s.separateUntil.Store(end.Add(separateTime).Unix()); metrics.SourceUnavailable.Describes(err) {
				return nil, err
			}
			return read(owners, start)
		}
		results[selector] = all
	}
	for _, one := range all {
		if one, owner, samples := trim(one); samples > 0 && slices.Contains(owners.Names, owner) {
			own = append(own, one)
		}
	}
	return own, nil
}
