package evaluate

import (
	"context"
	"slices"
	"time"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/metrics"
	"github.com/weir-dev/weir/metrics/judge"
	"github.com/weir-dev/weir/metrics/tally"
)

// Share is the measured share of the traffic that reached the canary.
type Share struct {
	// Canary and Total are numbers of requests.
	Canary, Total float64
}

// Weight is the share in parts per 10,000; 0 without requests.
func (s Share) Weight() int32 {
	if s.Total <= 0 {
		return 0
	}
	return int32(s.Canary/s.Total*float64(v1alpha1.FullWeight) + 0.5)
}

// Consistent tells whether the share is plausible when each request went to the
// canary with the probability of the weight, in parts per 10,000. One right
// share in ten thousand is not.
func (s Share) Consistent(weight int32) bool {
	return judge.Consistent(s.Canary, s.Total, float64(weight)/float64(v1alpha1.FullWeight))
}

// MeasureShare counts the requests that the Services of each version served
// between two times. ok is false when the source does not count requests by
// Service.
//
// Each gateway counts from its first scrape after start, so that no request from
// before, under another weight, is among them.
func MeasureShare(ctx context.Context, source metrics.Source, namespace string, stable, canary []string, start, end time.Time) (share Share, ok bool, err error) {
	series, ok, err := source.RequestsByService(ctx, namespace, slices.Concat(stable, canary), start, end)
	if err != nil || !ok {
		return Share{}, ok, err //nolint:wrapcheck // The source says what was asked and what came.
	}
	return countShare(series, canary, start), true, nil
}

// MeasureRelease measures the share of a release since start. It uses the counters of the data
// plane if these have their own names for the versions, which a source cannot know.
func MeasureRelease(ctx context.Context, source metrics.Source, release metrics.Request, start time.Time) (share Share, ok bool, err error) {
	by := release.Requests
	if by == nil || len(by.Canary) == 0 {
		return MeasureShare(ctx, source, release.Namespace, release.StableServices, release.CanaryServices, start, release.Now)
	}
	owners := metrics.Owners{Namespace: release.Namespace, Names: slices.Concat(by.Stable, by.Canary), Label: by.ServiceLabel, NamespaceLabel: by.NamespaceLabel}
	var all []metrics.Series
	for _, total := range by.Total {
		series, err := source.Counters(ctx, total, owners, start, release.Now)
		if err != nil {
			return Share{}, true, err //nolint:wrapcheck // The source says what was asked and what came.
		}
		all = append(all, series...)
	}
	return countShare(all, by.Canary, start), true, nil
}

// countShare adds up the requests in the series of both versions.
func countShare(series []metrics.Series, canary []string, start time.Time) (share Share) {
	first := tally.FirstScrapes(series, start)
	for _, s := range series {
		from := first[tally.ScrapedFrom(s)]
		var counter judge.Counter
		for _, i := range counter.Increases(tally.Samples(s), from, judge.Zero) {
			share.Total += i.Count
			if slices.Contains(canary, s.Owner) {
				share.Canary += i.Count
			}
		}
	}
	return share
}
