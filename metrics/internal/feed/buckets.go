package feed

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/weir-dev/weir/metrics"
	"github.com/weir-dev/weir/metrics/internal/diagnose"
	"github.com/weir-dev/weir/metrics/judge"
	"github.com/weir-dev/weir/metrics/tally"
)

// BoundsRange is the query range for choosing thresholds. It can be short, because histograms count
// from the start of the pod.
const BoundsRange = 2 * time.Minute

// boundsFrom lists the offsets from the start of the release at which that range may begin. A later
// offset is used only if the earlier ranges have no samples.
var boundsFrom = []time.Duration{-BoundsRange, 0, 5 * time.Minute, 15 * time.Minute, time.Hour}

// Buckets describes the stable version's histogram.
type Buckets struct {
	// Bounds holds the latency thresholds. It is empty until they can be chosen.
	Bounds []float64
	// Counts holds the events by upper bound.
	Counts map[float64]float64
	// FineUpTo is the value for the field of [tally.Measure].
	FineUpTo float64
	// Coarse explains that the histogram would hide a slowdown, if it would.
	Coarse string
}

// Buckets returns the latency thresholds. They are chosen once, from the stable version's histograms
// before the release, and also apply to pods that start later.
func (e *Evidence) Buckets() (Buckets, error) {
	return get(e, "buckets", func(ctx context.Context) (Buckets, error) {
		r, sel := &e.request, e.request.Selector(e.measure, tally.Stable)
		b, entry := lock[Buckets](e, keyOf(e.measure, sel)+fmt.Sprint(e.measure.Least))
		defer entry.mutex.Unlock()
		for _, after := range boundsFrom {
			from := r.PastEnd().Add(after)
			to := from.Add(BoundsRange)
			if len(b.Bounds) > 0 || to.After(r.Now) || r.IsReplaced() && to.After(r.PastEnd()) {
				break // They are chosen, or the range is not complete.
			}
			counts, err := readSome(ctx, r, sel, func(owners metrics.Owners) (map[metrics.Bucket]float64, error) {
				return e.measure.Buckets(ctx, e.source, owners, from, to)
			})
			if err != nil {
				return Buckets{}, err
			}
			merged := common(counts)
			found := Buckets{
				Bounds: judge.Bounds(merged), Counts: merged, FineUpTo: fineUpTo(counts, e.measure.Least), Coarse: diagnose.ExplainCoarse(e.measure, counts),
			}
			if b.Coarse = found.Coarse; after < 0 || r.Now.Sub(to) > tally.Settled {
				*b = found // No more samples will arrive for this range.
			} else if len(found.Bounds) > 0 {
				return found, nil
			}
		}
		return *b, nil
	})
}

// fineUpTo returns the highest bound of a bucket that is at most twice as wide as least, or zero.
func fineUpTo(counts map[metrics.Bucket]float64, least float64) (bound float64) {
	for b := range counts {
		if b.Upper-b.Lower <= 2*least {
			bound = max(bound, b.Upper)
		}
	}
	return bound
}

// CountHistograms returns the number of a version's histograms that have recent samples.
func (e *Evidence) CountHistograms(of tally.Version) (int, error) {
	return get(e, [2]any{"histograms", of}, func(ctx context.Context) (int, error) {
		r := &e.request
		series, err := e.measure.Totals(ctx, e.source, ownersOf(r.Selector(e.measure, of), MaxPastPods), r.Now.Add(-BoundsRange), r.Now)
		return len(series), err
	})
}

// common merges bucket counts by the upper bounds that fall inside no bucket.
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
		// The index is valid, because the highest bound is always in uppers.
		i, _ := slices.BinarySearch(uppers, b.Upper)
		sums[uppers[i]] += count
	}
	return sums
}
