package tally

import (
	"context"
	"time"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/metrics"
	"github.com/weir-dev/weir/metrics/promql"
)

// neededBounds returns the bucket bounds at which a version's events are counted.
func (m Measure) neededBounds(version Version) []metrics.BoundRange {
	const widestBucket = 2.5 // The largest ratio of adjacent bounds in the defaults of most clients.
	ranges := make([]metrics.BoundRange, len(m.Bounds))
	for i, bound := range m.Bounds {
		ranges[i] = metrics.BoundRange{Min: bound, Max: bound}
		if moved := m.CanaryThreshold(bound); version == Canary && moved > bound {
			ranges[i] = metrics.BoundRange{Min: moved, Max: widestBucket * moved} // Counting begins at the next bound.
		}
	}
	return ranges
}

// histogramsAt reads histograms of which only the total and the bounds in ranges matter.
//
//nolint:wrapcheck // Source errors already describe the query.
func (r *scan) histogramsAt(s promql.Selector, ranges []metrics.BoundRange) ([]metrics.Histogram, error) {
	if selective, ok := r.source.(metrics.BucketSelector); ok {
		return selective.HistogramsAt(r.ctx, v1alpha1.Selector(s.String()), ranges, r.owners, r.from, r.to)
	}
	return r.source.Histograms(r.ctx, v1alpha1.Selector(s.String()), r.owners, r.from, r.to)
}

// Buckets sums the owners' newest histogram samples.
func (m Measure) Buckets(ctx context.Context, source metrics.Source, owners metrics.Owners, from, to time.Time) (map[metrics.Bucket]float64, error) {
	counts := map[metrics.Bucket]float64{}
	if len(owners.Names) == 0 && owners.Workload == "" {
		return nil, nil
	}
	for _, s := range m.Total {
		histograms, err := source.Histograms(ctx, v1alpha1.Selector(s.String()), owners, from, to)
		if err != nil {
			return nil, err //nolint:wrapcheck // Source errors already describe the query.
		}
		for _, h := range histograms {
			if n := len(h.Samples); n > 0 && !m.Ignores(h.Labels) {
				for _, b := range h.Samples[n-1].Buckets {
					counts[metrics.Bucket{Lower: b.Lower, Upper: b.Upper}] += b.Count
				}
			}
		}
	}
	return counts, nil
}
