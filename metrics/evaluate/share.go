package evaluate

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/metrics"
	"github.com/weir-dev/weir/metrics/internal/feed"
	"github.com/weir-dev/weir/metrics/judge"
	"github.com/weir-dev/weir/metrics/tally"
)

// Share is the measured share of the traffic that reached the canary.
type Share struct {
	// Canary and Total are numbers of requests.
	Canary, Total float64
	// IncludesUnrouted is true if Total may include requests that bypass the route, as in a mesh.
	IncludesUnrouted bool
	// Delay is the delay of the source. Younger requests are not counted.
	Delay time.Duration
}

// Weight returns the share in parts per 10,000, or 0 if there were no requests.
func (s Share) Weight() int32 {
	if s.Total <= 0 {
		return 0
	}
	return int32(s.Canary/s.Total*float64(v1alpha1.FullWeight) + 0.5)
}

// Consistent reports whether the share is plausible for random routing at the given weight, in parts per
// 10,000. The false positive rate is 1 in 10,000.
func (s Share) Consistent(weight int32) bool {
	return judge.Consistent(s.Canary, s.Total, float64(weight)/float64(v1alpha1.FullWeight))
}

// MeasureShare counts the requests that the Services of each version served
// between two times. ok is false when the source does not count requests by
// Service.
//
// Counting begins at each gateway's first scrape after start, to exclude requests that were routed with
// an earlier weight.
func MeasureShare(ctx context.Context, source metrics.Source, namespace string, stable, canary []string, start, end time.Time) (share Share, ok bool, err error) {
	release := metrics.Request{Namespace: namespace, StableServices: stable, CanaryServices: canary}
	return New(nil).sourceShare(ctx, source, release, start, end)
}

// MeasureRelease measures the canary's share of the traffic since start, with the source's
// requestsByService or the data plane's counters. ok is false if there are no counters that the source
// can read. An error is then permanent.
func MeasureRelease(ctx context.Context, source metrics.Source, release metrics.Request, start time.Time) (share Share, ok bool, err error) {
	return New(nil).MeasureRelease(ctx, source, release, start)
}

// MeasureRelease is like the function [MeasureRelease], but reads only what is new since its last call for the step.
func (e *Evaluator) MeasureRelease(ctx context.Context, source metrics.Source, release metrics.Request, start time.Time) (share Share, ok bool, err error) {
	end := tally.Later(start.Add(time.Millisecond), metrics.CompleteUntil(source, release.Now))
	defer func() { share.Delay = metrics.DelayOf(source) }()
	by := release.Requests
	if by == nil || len(by.Canary) == 0 {
		share, ok, err = e.sourceShare(ctx, source, release, start, end)
		// A gateway that has not seen the canary may be in front of the mesh that splits.
		if by == nil || err != nil || share.Canary > 0 {
			return share, ok, err
		}
	}
	own, err := e.dataPlaneShare(ctx, source, release, start, end)
	switch {
	case ok && own.Canary == 0 && share.Total > 0:
		return share, true, nil
	case metrics.BadQuery.Describes(err), metrics.AnswerTooLarge.Describes(err):
		return Share{}, false, err
	}
	return own, true, err
}

// sourceShare measures the share with the source's requestsByService.
func (e *Evaluator) sourceShare(ctx context.Context, source metrics.Source, release metrics.Request, start, end time.Time) (share Share, ok bool, err error) {
	services := slices.Concat(release.StableServices, release.CanaryServices)
	query := feed.ShareQuery{Key: fmt.Sprint(services), Source: source, Canary: release.CanaryServices}
	query.Read = func(ctx context.Context, from, to time.Time) (series []metrics.Series, err error) {
		series, ok, err = source.RequestsByService(ctx, release.Namespace, services, from, to)
		return series, err //nolint:wrapcheck // Source errors already describe the query.
	}
	share.Canary, share.Total, err = e.feed.Share(ctx, release, query, start, end)
	return share, ok, err
}

// dataPlaneShare measures the share with release.Requests. It prefers started requests, because a version
// that hangs has too few responses.
func (e *Evaluator) dataPlaneShare(ctx context.Context, source metrics.Source, release metrics.Request, start, end time.Time) (share Share, err error) {
	by, stable, canary := release.Requests, release.StableServices, release.CanaryServices
	if len(by.Canary) > 0 {
		stable, canary = by.Stable, by.Canary
	}
	owners := metrics.ServiceOwners(by, release.Namespace, slices.Concat(stable, canary))
	for _, selectors := range [][]v1alpha1.Selector{by.Started, by.Total} {
		query := feed.ShareQuery{Key: fmt.Sprint(selectors, owners), Source: source, Canary: canary}
		query.Read = func(ctx context.Context, from, to time.Time) (all []metrics.Series, _ error) {
			for _, selector := range selectors {
				series, err := source.Counters(ctx, selector, owners, from, to)
				if err != nil {
					return nil, err //nolint:wrapcheck // Source errors already describe the query.
				}
				all = append(all, series...)
			}
			return all, nil
		}
		if share.Canary, share.Total, err = e.feed.Share(ctx, release, query, start, end); err != nil {
			return Share{}, err
		}
		if share.Total > 0 {
			share.IncludesUnrouted = len(by.Canary) == 0
			break
		}
	}
	return share, nil
}
