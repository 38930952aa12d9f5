package metrics

import (
	"context"
	"time"
)

// CounterReader is implemented by a Source that can read all counters of some pods at once. Each call sends one
// query, and fails with AnswerTooLarge if a pod has too many series.
type CounterReader interface {
	// CheckSeriesCount checks the number of the pods' series without reading them.
	CheckSeriesCount(ctx context.Context, pods Owners, at time.Time) error
	// AllCounters returns the counters that the pods export.
	AllCounters(ctx context.Context, pods Owners, points QueryRange) (PodCounters, error)
}

// PodCounters holds series whose samples are at the points of a range query.
type PodCounters struct {
	// Counters has the sums by pod, name and outcome. It omits values of zero.
	Counters []Series
	// Scrapes has a series for each running pod. Its values say when the counters were sampled, in Unix seconds.
	Scrapes []Series
}
