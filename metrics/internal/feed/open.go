package feed

import (
	"cmp"
	"context"
	"maps"
	"math"
	"slices"
	"strings"
	"time"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/metrics"
	"github.com/weir-dev/weir/metrics/promql"
	"github.com/weir-dev/weir/metrics/tally"
)

// OpenRange is the period for which open requests are read. It covers pods that have stopped answering scrapes.
const OpenRange = 4 * time.Minute

// OpenRequests holds each pod's requests in progress at each scrape.
type OpenRequests map[string][]metrics.Sample

// OpenRequests returns the recent values of a gauge of requests in progress, for some pods of a version. If active
// is a counter of started requests, those that have ended are subtracted.
func (e *Evidence) OpenRequests(active promql.Selector, of tally.Version) (OpenRequests, error) {
	return get(e, [2]any{"open", of}, func(ctx context.Context) (OpenRequests, error) {
		r := &e.request
		last, entry := lock[recentOpen](e, keyOf(e.measure, r.pods(of))+active.String())
		defer entry.mutex.Unlock()
		if tally.IsCurrent(last.at, r.Now, e.reader.feed.maxAge, last.interval()) || of == tally.Canary && e.reader.skips(last.isQuiet(r.Now)) {
			return last.open, nil
		}
		pods, start := ownersOf(r.pods(of), MaxPods).Names, tally.Later(r.Start, r.Now.Add(-OpenRange))
		from := tally.Later(start, last.cursor(pods, r.Now))
		open, err := e.readOpen(ctx, active, of, from, r.Now)
		if err != nil {
			return nil, err
		}
		for _, pod := range pods {
			if kept := tally.During(metrics.Series{Samples: last.open[pod]}, start, from).Samples; len(kept) > 0 {
				open[pod] = slices.Concat(kept, open[pod])
			}
		}
		*last = recentOpen{open: open, at: r.Now}
		return open, nil
	})
}

// recentOpen is the result of the last read of open requests, and its time.
type recentOpen struct {
	open OpenRequests
	at   time.Time
}

// FewOpen is the number of open requests that no pod is suspected for.
const FewOpen = 5

// isQuiet reports whether few requests were open less than a minute ago.
func (r *recentOpen) isQuiet(now time.Time) bool {
	for _, samples := range r.open {
		if samples[len(samples)-1].Value > FewOpen {
			return false
		}
	}
	return len(r.open) > 0 && !now.Before(r.at) && now.Sub(r.at) < min(time.Minute, 4*r.interval())
}

// interval returns the scrape interval, or zero if it is unknown.
func (r *recentOpen) interval() time.Duration {
	var series []metrics.Series
	for _, samples := range r.open {
		series = append(series, metrics.Series{Samples: samples})
	}
	return tally.IntervalOf(series)
}

// cursor returns the time after which the pods have to be read, or zero for all of OpenRange. The last scrape of each
// is read again, because its series may have arrived one by one.
func (r *recentOpen) cursor(pods []string, now time.Time) (from time.Time) {
	for _, pod := range pods {
		samples := r.open[pod]
		if len(samples) == 0 || now.Before(r.at) {
			return time.Time{}
		}
		from = tally.Earlier(from, samples[len(samples)-1].Time.Add(-time.Millisecond))
	}
	return from
}

// PastOpenRequests is like OpenRequests for the stable pods just before the release. They are read once.
func (e *Evidence) PastOpenRequests(active promql.Selector) (OpenRequests, error) {
	return get(e, "past open", func(ctx context.Context) (_ OpenRequests, err error) {
		r := &e.request
		open, entry := lock[OpenRequests](e, keyOf(e.measure, r.pods(tally.Stable))+active.String())
		defer entry.mutex.Unlock()
		if end := cmp.Or(r.UpdatedAfter, r.PastEnd()); *open == nil {
			*open, err = e.readOpen(ctx, active, tally.Stable, end.Add(-OpenRange), end)
		}
		return *open, err
	})
}

func (e *Evidence) readOpen(ctx context.Context, active promql.Selector, of tally.Version, from, to time.Time) (OpenRequests, error) {
	sum := func(selector promql.Selector) (map[string]map[int64]float64, error) {
		series, err := e.source.Counters(ctx, v1alpha1.Selector(selector.String()), ownersOf(e.request.pods(of), MaxPods), from, to)
		return sumByScrape(e.measure, series), err
	}
	open, err := sum(active)
	var ended map[string]map[int64]float64
	if err == nil && strings.HasSuffix(active.Name(), "_total") {
		ended, err = sum(e.measure.Total[0])
	}
	if err != nil {
		return nil, err
	}
	pods := OpenRequests{}
	for pod, values := range open {
		for _, at := range slices.Sorted(maps.Keys(values)) {
			pods[pod] = append(pods[pod], metrics.Sample{Time: time.UnixMilli(at), Value: values[at] - ended[pod][at]})
		}
	}
	return pods, nil
}

// sumByScrape adds up the values of each owner's series, by time in milliseconds.
func sumByScrape(m tally.Measure, series []metrics.Series) map[string]map[int64]float64 {
	sums := map[string]map[int64]float64{}
	for _, s := range series {
		if m.Ignores(s.Labels) {
			continue
		}
		if sums[s.Owner] == nil {
			sums[s.Owner] = map[int64]float64{}
		}
		for _, sample := range s.Samples {
			if !math.IsNaN(sample.Value) && !math.IsInf(sample.Value, 0) {
				sums[s.Owner][sample.Time.UnixMilli()] += sample.Value
			}
		}
	}
	return sums
}
