package evaluate

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"math"
	"slices"
	"strings"
	"time"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/metrics"
	"github.com/weir-dev/weir/metrics/judge"
	"github.com/weir-dev/weir/metrics/promql"
	"github.com/weir-dev/weir/metrics/tally"
)

const (
	// A canary pod may have activeTimes as many open requests as the busiest stable pod, plus activeExtra.
	activeTimes, activeExtra = 3, 5
	// hangTime is how long a pod must exceed that. activeRange also covers pods that have stopped
	// answering scrapes since.
	hangTime, activeRange = time.Minute, 4 * time.Minute
)

// unlessHanging returns o, unless requests pile up in the canary's pods.
func (e *evaluation) unlessHanging(ctx context.Context, source metrics.Source, c comparison, o outcome, canary tally.Counted) (outcome, error) {
	now := e.request.Now
	pods, err := e.openRequests(ctx, source, c, tally.Canary, tally.Later(e.request.Start, now.Add(-activeRange)), now)
	if err != nil {
		return o, err
	}
	if len(pods) == 0 && canary.Users(e.stepStart()) >= judge.MinTotal && !o.blocks() {
		return e.noData(metrics.NoSeries, fmt.Sprintf("active: the canary serves requests, but has no series %s: select what both versions have", c.active[0]), time.Time{}), nil
	}
	var newest, lasting []float64
	for pod, samples := range pods {
		open := samples[len(samples)-1].Value
		if _, ended := canary.Refusals[pod].Since(now.Add(-activeRange)); ended == 0 && open <= activeExtra {
			continue // A pod without requests cannot clear the version.
		}
		warm := canary.Lives[pod].Born().Add(min(e.request.WarmUp, tally.LongestWarmUp))
		newest, lasting = append(newest, open), append(lasting, lastingLevel(samples, warm))
	}
	if len(newest) == 0 || slices.Max(newest) <= activeExtra {
		return o, nil
	}
	busiest, ok, err := e.busiestStable(ctx, source, c)
	switch {
	case err != nil, !ok && o.blocks():
		return o, err
	case !ok:
		return e.noData(metrics.NoSeries, fmt.Sprintf("active: only the new version has %s, and a pod has %s requests open: check that they end, and promote it by hand",
			c.active[0], count(slices.Max(newest))), time.Time{}), nil
	}
	// A step may give each canary pod more requests than a stable pod has ever had.
	load := float64(e.request.Weight) / float64(v1alpha1.FullWeight) * e.stableReplicas() / float64(e.canaryReplicas())
	limit := activeTimes*busiest*max(1, load) + activeExtra
	text := fmt.Sprintf("a canary pod has %s requests open, the busiest stable pod %s", count(slices.Max(newest)), count(busiest))
	f := figures{canary: count(slices.Max(newest)) + " open requests", stable: count(busiest)}.pastIf(e.isAlone()).noting("in the busiest pod of each")
	slices.Sort(lasting)
	switch {
	case lasting[max(0, len(lasting)-2)] > limit: // Two pods, unless there is only one.
		o = e.unserved(o, f, "requests hang: "+text+". Up to "+count(limit)+" are tolerated", count(slices.Max(newest))+" open", count(busiest)+" open")
		o.needsSecondPod = len(newest) == 1 && newest[0] <= lasting[0] && !e.isAlone() // One client may hold a few streams.
	case slices.Max(newest) > limit:
		return e.mayBeUnserved(o, f, text), nil
	}
	return o, nil
}

// lastingLevel returns the lowest value in the last hangTime of the samples. It returns 0 if those since from
// cover less time.
func lastingLevel(samples []metrics.Sample, from time.Time) float64 {
	level, end := math.Inf(1), samples[len(samples)-1].Time
	for _, s := range slices.Backward(samples) {
		if s.Time.Before(from) {
			break
		}
		if level = min(level, s.Value); end.Sub(s.Time).Round(time.Second) >= hangTime {
			return level
		}
	}
	return 0
}

// busiestStable returns the most open requests of a stable pod: lately, or as a rule just before the release. ok is
// false if the stable version does not count them.
func (e *evaluation) busiestStable(ctx context.Context, source metrics.Source, c comparison) (most float64, ok bool, err error) {
	past, err := e.pastOpenRequests(ctx, source, c)
	var recent map[string][]metrics.Sample
	if now := e.request.Now; err == nil && !e.isReplaced() {
		recent, err = e.openRequests(ctx, source, c, tally.Stable, tally.Later(e.request.Start, now.Add(-activeRange)), now)
	}
	byValue := func(a, b metrics.Sample) int { return cmp.Compare(a.Value, b.Value) }
	for _, samples := range past {
		most = max(most, slices.SortedFunc(slices.Values(samples), byValue)[len(samples)/2].Value)
	}
	for _, samples := range recent {
		most = max(most, slices.MaxFunc(samples, byValue).Value)
	}
	return most, len(past)+len(recent) > 0, err
}

// pastOpenRequests returns the open requests of the stable pods just before the release. They are read once.
func (e *evaluation) pastOpenRequests(ctx context.Context, source metrics.Source, c comparison) (map[string][]metrics.Sample, error) {
	m := c.measure
	m.Bad = c.active
	r := e.cacheEntry(source, m, e.versionSelector(m, tally.Stable))
	r.mutex.Lock()
	defer r.mutex.Unlock()
	if r.open == nil {
		end := cmp.Or(e.request.UpdatedAfter, e.pastEnd())
		open, err := e.openRequests(ctx, source, c, tally.Stable, end.Add(-activeRange), end)
		if err != nil {
			return nil, err
		}
		r.open = open
	}
	return r.open, nil
}

// openRequests returns the requests in progress at each scrape, for some pods of a version.
func (e *evaluation) openRequests(ctx context.Context, source metrics.Source, c comparison, of tally.Version, from, to time.Time) (map[string][]metrics.Sample, error) {
	sel := e.versionSelector(c.measure, of)
	sel.Owners.Names = tally.Some(sel.Names, stablePods)
	sum := func(selector promql.Selector) (map[string]map[int64]float64, error) {
		series, err := source.Counters(ctx, v1alpha1.Selector(selector.String()), sel.Owners, from, to)
		return c.sumByScrape(series), err
	}
	open, err := sum(c.active[0])
	var ended map[string]map[int64]float64
	if err == nil && strings.HasSuffix(c.active[0].Name(), "_total") {
		ended, err = sum(c.Total[0])
	}
	pods := map[string][]metrics.Sample{}
	for pod, values := range open {
		for _, at := range slices.Sorted(maps.Keys(values)) {
			pods[pod] = append(pods[pod], metrics.Sample{Time: time.UnixMilli(at), Value: values[at] - ended[pod][at]})
		}
	}
	return pods, err
}

// sumByScrape adds up the values of each owner's series, by time in milliseconds.
func (m measure) sumByScrape(series []metrics.Series) map[string]map[int64]float64 {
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
