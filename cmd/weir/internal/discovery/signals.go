package discovery

import (
	"context"
	"regexp"
	"slices"
	"time"

	"github.com/weir-dev/weir/apis/evidence"
	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/metrics"
	"github.com/weir-dev/weir/metrics/exporters"
	"github.com/weir-dev/weir/metrics/promql"
	"github.com/weir-dev/weir/metrics/tally"
)

// Signals describes what a gateway or mesh has counted of a workload's requests.
type Signals struct {
	counters metrics.RequestCounters
	// IsCoarse is true if the durations would hide a slowdown.
	HasDurations, IsCoarse bool
}

// Signals returns nil unless the data plane has series for the backends.
func (s *Source) Signals(ctx context.Context, routing Routing, now time.Time) (*Signals, error) {
	candidates := routing.counters
	if own := evidence.SourceCounters(s.Object); own != nil && routing.Uncounted != "" {
		candidates = []*metrics.RequestCounters{own}
	}
	for _, c := range candidates {
		services := metrics.ServiceOwners(c, "", c.Stable)
		for _, b := range routing.Backends {
			if services.Namespace = b.Namespace; len(c.Stable) == 0 {
				services.Names = append(services.Names, b.Name)
			}
		}
		_, counted, err := readAny(ctx, s.Counters, c.Total, services, now)
		if err != nil {
			return nil, err
		}
		if counted {
			histograms, timed, err := readAny(ctx, s.Histograms, c.Durations, services, now)
			return &Signals{counters: *c, HasDurations: timed, IsCoarse: exporters.IsCoarse(histograms)}, err
		}
	}
	return nil, nil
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

// SeenBy returns the faults that signals show. s may be nil.
func SeenBy(s *Signals) map[exporters.Kind]bool {
	if s == nil {
		return map[exporters.Kind]bool{}
	}
	c := s.counters
	fails := len(c.Failed) > 0
	return map[exporters.Kind]bool{
		exporters.Errors: fails, exporters.Exceptions: fails, exporters.Probes: fails,
		exporters.Refusals: fails && len(c.Refused) > 0,
		exporters.Hangs:    fails && (len(c.Started) > 0 || slices.ContainsFunc(c.Failed, selectsAbandoned)),
		exporters.Latency:  s.HasDurations && !s.IsCoarse,
	}
}

// selectsAbandoned reports whether a selector accepts one of the marks that proxies give a request whose caller gave up.
func selectsAbandoned(failed v1alpha1.Selector) bool {
	selector, err := promql.ParseSelector(string(failed))
	return err == nil && slices.ContainsFunc(selector.Conditions(), func(c promql.Condition) bool {
		pattern, err := regexp.Compile("^(?:" + c.Value + ")$")
		return err == nil && slices.ContainsFunc([]string{"499", "0", "DC", "CANCEL"}, pattern.MatchString)
	})
}

// Unseen returns the blind spots of an analysis that sees only the given faults, and to which the pods' metrics can add nothing.
func Unseen(seen map[exporters.Kind]bool) []exporters.BlindSpot {
	const orSource = ", or a signal with requestsByService."
	return slices.DeleteFunc([]exporters.BlindSpot{
		{Kind: exporters.Refusals, Message: "a version that refuses every request is not rolled back: that takes ratio.refused" + orSource + "refused"},
		{Kind: exporters.Hangs, Message: "a version whose requests hang is not rolled back: that takes ratio.active" + orSource + "started, or with 499 in its failed"},
		{Kind: exporters.Latency, Message: "a slower version is not rolled back: that takes a Latency metric, and a histogram of the pods or the gateway with bounds around the usual duration"},
	}, func(b exporters.BlindSpot) bool { return seen[b.Kind] })
}
