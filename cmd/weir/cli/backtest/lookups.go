package backtest

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/metrics"
	"github.com/weir-dev/weir/metrics/prometheus"
	"github.com/weir-dev/weir/metrics/promql"
)

// fullSource has the optional methods of a source. The analysis skips the checks that need one which is missing.
type fullSource interface {
	metrics.NameLister
	metrics.NameSearcher
	Unlabeled(ctx context.Context, selector promql.Selector, owners metrics.Owners, at time.Time) (why string, isSure bool, err error)
	CountsAndSums(ctx context.Context, count v1alpha1.Selector, owners metrics.Owners, start, end time.Time) ([]metrics.Series, error)
}

var _, _ fullSource = &prometheus.Source{}, fullCache{}

// fullCache is a cachingSource for a fullSource.
type fullCache struct {
	*cachingSource
	full fullSource
}

// forAnalysis returns r with the optional methods of its source.
func (r *cachingSource) forAnalysis() metrics.Source {
	if full, ok := r.source.(fullSource); ok {
		return fullCache{r, full}
	}
	return r
}

// Names implements metrics.NameLister. Runs share the answers of the same minute.
func (c fullCache) Names(ctx context.Context, owners metrics.Owners, at time.Time) ([]string, error) {
	owners.Names = slices.Sorted(slices.Values(owners.Names))
	key := fmt.Sprint(owners, at.Truncate(time.Minute))
	if len(c.names[key]) == 0 {
		names, err := c.full.Names(ctx, owners, at)
		if err != nil {
			return nil, err // It is no failure, because SearchNames may succeed.
		}
		c.names[key] = names
	}
	return slices.Clone(c.names[key]), nil
}

// SearchNames implements metrics.NameSearcher.
func (c fullCache) SearchNames(ctx context.Context, owners metrics.Owners, at time.Time, wanted func(string) bool) ([]string, error) {
	names, err := c.full.SearchNames(ctx, owners, at, wanted)
	return names, c.noteFailure(err)
}

// Unlabeled implements fullSource.
func (c fullCache) Unlabeled(ctx context.Context, selector promql.Selector, owners metrics.Owners, at time.Time) (string, bool, error) {
	why, isSure, err := c.full.Unlabeled(ctx, selector, owners, at)
	return why, isSure, c.noteFailure(err)
}

// CountsAndSums implements fullSource.
func (c fullCache) CountsAndSums(ctx context.Context, count v1alpha1.Selector, owners metrics.Owners, start, end time.Time) ([]metrics.Series, error) {
	return c.series(ctx, c.full.CountsAndSums, count+" and sums", count, owners, start, end)
}
