package discovery

import (
	"context"
	"slices"
	"time"

	"github.com/weir-dev/weir/apis/evidence"
	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/metrics"
	"github.com/weir-dev/weir/metrics/exporters"
	"github.com/weir-dev/weir/metrics/tally"
)

// Signals describes what a gateway or mesh has counted of a workload's requests.
type Signals struct {
	// Counters is nil if it has counted nothing.
	Counters                  *metrics.RequestCounters
	HasFailures, HasDurations bool
	// IsCoarse is true if the durations would hide a slowdown.
	IsCoarse bool
}

// Signals looks up the series of the data plane for the backends.
func (s *Source) Signals(ctx context.Context, routing Routing, now time.Time) (Signals, error) {
	c, err := routing.FindCounters(ctx, s.Source, s.Object, now)
	if c == nil {
		return Signals{}, err
	}
	histograms, timed, err := readAny(ctx, s.Histograms, c.Durations, routing.owners(c), metrics.CompleteUntil(s, now))
	return Signals{Counters: c, HasFailures: len(c.Failed) > 0, HasDurations: timed, IsCoarse: exporters.IsCoarse(histograms)}, err
}

// FindCounters returns the counters of the data plane that have series of the backends, or nil. object is
// the MetricSource, which may be nil.
func (r *Routing) FindCounters(ctx context.Context, source metrics.Source, object *v1alpha1.MetricSource, now time.Time) (_ *metrics.RequestCounters, refusal error) {
	candidates := r.counters
	if own := evidence.SourceCounters(object); own != nil && (r.Uncounted != "" || r.isRecorded) {
		candidates = append(slices.Clip(candidates), own)
	}
	for _, c := range candidates {
		switch _, counted, err := readAny(ctx, source.Counters, c.Total, r.owners(c), metrics.CompleteUntil(source, now)); {
		case counted:
			return c, nil
		case metrics.BadQuery.Describes(err): // Namespace isolation may refuse the label of a mesh that the cluster does not have.
			refusal = err
		case err != nil:
			return nil, err
		}
	}
	return nil, refusal
}

// owners identifies the backends in the series of c.
func (r *Routing) owners(c *metrics.RequestCounters) metrics.Owners {
	services := metrics.ServiceOwners(c, "", c.Stable)
	for _, b := range r.Backends {
		if services.Namespace = b.Namespace; len(c.Stable) == 0 {
			services.Names = append(services.Names, b.Name)
		}
	}
	return services
}

type reader[T any] func(context.Context, v1alpha1.Selector, metrics.Owners, time.Time, time.Time) ([]T, error)

// readAny returns the recent series of the first selector that has some. exists is also true if there are too many to read.
func readAny[T any](ctx context.Context, read reader[T], selectors []v1alpha1.Selector, owners metrics.Owners, now time.Time) (series []T, exists bool, err error) {
	for _, selector := range selectors {
		series, err := read(ctx, selector, owners, now.Add(-Lately/2), now)
		if len(series) > 0 || tally.TooLarge(err) {
			return series, true, nil
		}
		if err != nil {
			return nil, false, err
		}
	}
	return nil, false, nil
}

// TryCounters sends the queries of a Counters metric for one point in time.
func (s *Source) TryCounters(ctx context.Context, pods metrics.Owners, at time.Time) (metrics.PodCounters, error) {
	if err := s.CheckSeriesCount(ctx, pods, at); err != nil {
		return metrics.PodCounters{}, err
	}
	return s.AllCounters(ctx, pods, metrics.QueryRange{Start: at, Step: time.Minute, Count: 1})
}
