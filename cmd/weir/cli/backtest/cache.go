package backtest

import (
	"fmt"
	"slices"
	"sort"
	"time"

	"github.com/weir-dev/weir/metrics/tally"
)

// cachedSeries is one cached series, with its samples in time order.
type cachedSeries[T any] struct {
	owner   string
	labels  map[string]string
	samples []T
	// isHistogram is the field IsHistogram of a metrics.Series.
	isHistogram bool
}

// seriesCache caches the series of one selector.
type seriesCache[T any] struct {
	// at returns the time of a sample.
	at      func(T) time.Time
	entries []cachedSeries[T]
	index   map[string]int
	// until is the end of the cached range. err is the last read error, which is not retried before forget.
	until time.Time
	err   error
}

// cacheOf returns the cache for key, and adds it to all if it is new.
func cacheOf[K comparable, T any](all map[K]*seriesCache[T], key K, at func(T) time.Time) *seriesCache[T] {
	if all[key] == nil {
		all[key] = &seriesCache[T]{at: at, index: map[string]int{}}
	}
	return all[key]
}

// read fetches the uncached part of a time range, one portion per query.
func (t *seriesCache[T]) read(from, to time.Time, portion time.Duration, fetch func(from, to time.Time) ([]cachedSeries[T], error)) error {
	t.until = tally.Later(t.until, from)
	for t.err == nil && t.until.Before(to) {
		end := tally.Earlier(t.until.Add(portion), to)
		var entries []cachedSeries[T]
		if entries, t.err = fetch(t.until, end); t.err != nil {
			break
		}
		for _, found := range entries {
			key := fmt.Sprint(found.labels) // Maps are printed in the order of their keys.
			i, ok := t.index[key]
			if !ok {
				i = len(t.entries)
				t.index[key] = i
				t.entries = append(t.entries, cachedSeries[T]{owner: found.owner, labels: found.labels, isHistogram: found.isHistogram})
			}
			t.entries[i].samples = append(t.entries[i].samples, found.samples...)
		}
		t.until = end
	}
	return t.err
}

// forget drops the samples at or before the given time, and clears the read error.
func (t *seriesCache[T]) forget(before time.Time) {
	t.err = nil
	for i := range t.entries {
		t.entries[i].samples = slices.Clone(t.after(t.entries[i].samples, before))
	}
}

// after returns the samples that are later than start.
func (t *seriesCache[T]) after(samples []T, start time.Time) []T {
	return samples[sort.Search(len(samples), func(i int) bool { return t.at(samples[i]).After(start) }):]
}

// cut returns the series of owners, limited to the range (start, end].
func (t *seriesCache[T]) cut(owners []string, start, end time.Time) []cachedSeries[T] {
	var cut []cachedSeries[T]
	for _, tr := range t.entries {
		if !slices.Contains(owners, tr.owner) {
			continue
		}
		samples := t.after(tr.samples, start)
		samples = samples[:len(samples)-len(t.after(samples, end))]
		if len(samples) > 0 {
			tr.samples = slices.Clip(samples)
			cut = append(cut, tr)
		}
	}
	return cut
}
