package prometheus

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"time"

	promv1 "github.com/prometheus/client_golang/api/prometheus/v1"
	"github.com/prometheus/common/model"

	"github.com/weir-dev/weir/metrics"
)

// maxCandidates limits the names that one search tries.
const maxCandidates = 200

// Names implements metrics.NameLister.
func (s *Source) Names(ctx context.Context, owners metrics.Owners, at time.Time) ([]string, error) {
	all, owners, err := s.parse("all", owners) // AnyName drops this dummy name below.
	if err != nil {
		return nil, err
	}
	var names []string
	for _, part := range parts(all, owners) {
		vector, err := s.vector(ctx, owners.Namespace, fmt.Sprintf("group by (%s) (%s)", model.MetricNameLabel, part.AnyName()), at)
		if err != nil {
			return nil, err
		}
		for _, sample := range vector {
			names = append(names, string(sample.Metric[model.MetricNameLabel]))
		}
	}
	slices.Sort(names)
	return slices.Compact(names), nil
}

// SearchNames implements metrics.NameSearcher. It lists the names of the whole server, because the stores of
// Google and Azure cannot filter that list by labels, and sends a query for each wanted one.
func (s *Source) SearchNames(ctx context.Context, owners metrics.Owners, at time.Time, wanted func(name string) bool) ([]string, error) {
	selector, owners, err := s.parse("all", owners) // Named replaces this dummy name below.
	if err != nil {
		return nil, err
	}
	var candidates model.LabelValues
	_, err = cmp.Or(s.unconfined, s).do(ctx, owners.Namespace, "", func(ctx context.Context) (_ model.Value, warnings promv1.Warnings, err error) {
		candidates, warnings, _, err = s.api.LabelValues(ctx, model.MetricNameLabel, nil, at.Add(-targetLookback), at)
		return nil, warnings, err //nolint:wrapcheck // The error is translated by do.
	})
	if err != nil {
		return nil, err
	}
	candidates = slices.DeleteFunc(candidates, func(name model.LabelValue) bool { return !wanted(string(name)) })
	if len(candidates) > maxCandidates {
		return nil, tooLarge("the source does not list the metrics of a pod, and has more than %d similar names to try", maxCandidates)
	}
	var names []string
	for _, name := range candidates {
		for _, part := range parts(selector.Named(string(name)), owners) {
			found, err := s.vector(ctx, owners.Namespace, fmt.Sprintf("group(%s)", part), at)
			if err != nil {
				return nil, err
			}
			if len(found) > 0 {
				names = append(names, string(name))
				break
			}
		}
	}
	slices.Sort(names)
	return names, nil
}
