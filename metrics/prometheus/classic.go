package prometheus

import (
	"cmp"
	"context"
	"math"
	"slices"
	"strconv"
	"time"

	"github.com/prometheus/common/model"

	"github.com/weir-dev/weir/metrics"
	"github.com/weir-dev/weir/metrics/promql"
)

// classic reads classic histograms from their bucket series.
func (s *Source) classic(ctx context.Context, namespace string, selector promql.Selector, over span, budget *int) ([]metrics.Histogram, error) {
	buckets, err := s.raw(ctx, namespace, selector.Named(selector.Name()+bucketSuffix), over, budget)
	if err != nil {
		return nil, err
	}
	list := gather(buckets, selector.Name())
	if len(list) == 0 && slices.ContainsFunc(buckets, func(b metrics.Series) bool { return len(b.Samples) > 0 }) {
		return nil, unusable(selector, `has no bucket with le="+Inf", which counts all events: keep it in the source, and select no le`)
	}
	return list, nil
}

// bucketSeries holds the samples of one bucket of a classic histogram, in chronological order.
type bucketSeries struct {
	upper   float64
	samples []metrics.Sample
}

// cumulative is one sample of a bucketSeries.
type cumulative struct{ upper, count float64 }

// gather groups bucket series into histograms by all labels except le. It takes over their labels.
func gather(buckets []metrics.Series, name string) []metrics.Histogram {
	var list []metrics.Histogram
	var groups [][]bucketSeries
	index := map[uint64]int{}
	for _, bucket := range buckets {
		upper, err := strconv.ParseFloat(bucket.Labels[bucketLabel], 64)
		if err != nil || !(upper > math.Inf(-1)) {
			continue // Not a valid bucket.
		}
		delete(bucket.Labels, bucketLabel)
		bucket.Labels[model.MetricNameLabel] = name
		key := signature(bucket.Labels)
		i, ok := index[key]
		if ok {
			clear(bucket.Labels)
			labelMaps.Put(bucket.Labels)
		} else {
			i = len(list)
			index[key] = i
			list, groups = append(list, metrics.Histogram{Labels: bucket.Labels}), append(groups, nil)
		}
		groups[i] = append(groups[i], bucketSeries{upper, bucket.Samples})
	}
	for i := range list {
		list[i].Samples = scrapes(groups[i])
	}
	return slices.DeleteFunc(list, func(h metrics.Histogram) bool { return len(h.Samples) == 0 })
}

// scrapes groups bucket samples by scrape. It skips scrapes without the +Inf bucket. It also skips scrapes that
// lack a previously seen bucket, whose events would appear to move to the next bucket and back.
func scrapes(buckets []bucketSeries) []metrics.Distribution {
	slices.SortStableFunc(buckets, func(a, b bucketSeries) int { return cmp.Compare(a.upper, b.upper) })
	list, scrape := make([]metrics.Distribution, 0, len(buckets[len(buckets)-1].samples)), make([]cumulative, 0, len(buckets))
	complete, before := 0, 0.0
	for {
		var at time.Time
		if at, scrape = takeScrape(buckets, scrape[:0]); len(scrape) == 0 {
			return list
		}
		all := scrape[len(scrape)-1]
		if !math.IsInf(all.upper, 1) || !countable(all.count) {
			continue
		}
		if all.count < before {
			complete = 0 // The process has restarted and may use different buckets.
		}
		if len(scrape) >= complete {
			complete, before = len(scrape), all.count
			list = append(list, decumulate(at, scrape))
		}
	}
}

// takeScrape moves the samples of the oldest scrape from the buckets to scrape, and returns its time.
func takeScrape(buckets []bucketSeries, scrape []cumulative) (at time.Time, _ []cumulative) {
	for _, b := range buckets {
		if len(b.samples) > 0 && (at.IsZero() || b.samples[0].Time.Before(at)) {
			at = b.samples[0].Time
		}
	}
	for i := range buckets {
		for b := &buckets[i]; len(b.samples) > 0 && b.samples[0].Time.Equal(at); b.samples = b.samples[1:] {
			// Servers format the same bound differently, such as 1 and 1.0.
			if len(scrape) == 0 || scrape[len(scrape)-1].upper != b.upper {
				scrape = append(scrape, cumulative{b.upper, b.samples[0].Value})
			}
		}
	}
	return at, scrape
}

// decumulate converts the cumulative buckets of a scrape to per-bucket counts. It tolerates slightly
// non-monotonic counts, which occur if a client observes an event during the scrape.
func decumulate(at time.Time, scrape []cumulative) metrics.Distribution {
	all := scrape[len(scrape)-1]
	d := metrics.Distribution{Time: at, Count: all.count}
	below, lower := 0.0, math.Inf(-1)
	for i, c := range scrape {
		if count := min(c.count, all.count); count > below {
			d.Buckets = append(slices.Grow(d.Buckets, len(scrape)-i), metrics.Bucket{Lower: lower, Upper: c.upper, Count: count - below})
			below = count
		}
		lower = c.upper
	}
	return d
}
