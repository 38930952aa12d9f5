package evaluate

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/metrics"
	"github.com/weir-dev/weir/metrics/internal/feed"
	"github.com/weir-dev/weir/metrics/promql"
	"github.com/weir-dev/weir/metrics/tally"
)

// Lately is the period within which every running pod is expected to have been scraped.
const Lately = feed.Lately

// Pods describes how series identify the pods of a workload.
type Pods struct {
	Namespace string
	// Names is a regular expression that matches the pod names.
	Names string
	// Label and NamespaceLabel are the series labels that hold the pod's name and namespace.
	Label, NamespaceLabel string
}

// Lives maps pod names to the times of their first and last scrape.
type Lives map[string][2]time.Time

// Add extends a pod's lifetime to include first and last.
func (l Lives) Add(pod string, first, last time.Time) {
	l[pod] = [2]time.Time{tally.Earlier(first, l[pod][0]), tally.Later(last, l[pod][1])}
}

// By returns the given pods that had started by the given time.
func (l Lives) By(pods []string, at time.Time) []string {
	return slices.DeleteFunc(slices.Clone(pods), func(pod string) bool { return l[pod][0].After(at) })
}

// Finder finds current and deleted pods by their series.
type Finder struct {
	source    metrics.Source
	pods      Pods
	selectors []v1alpha1.Selector
}

// NewFinder returns a Finder that searches "up" and the series used by the templates.
func NewFinder(source metrics.Source, pods Pods, templates []metrics.Template) *Finder {
	return &Finder{source: source, pods: pods, selectors: feed.PodSelectors(templates)}
}

// Near returns the pods that were running at the given time.
func (f *Finder) Near(ctx context.Context, at time.Time) (Lives, error) {
	return f.Between(ctx, at.Add(-Lately), at)
}

// Between returns the pods that were scraped in the interval (start, end]. Once a selector has found
// pods, later calls use only that selector.
func (f *Finder) Between(ctx context.Context, start, end time.Time) (Lives, error) {
	for i, selector := range f.selectors {
		found, err := f.query(ctx, selector, start, end)
		if err != nil {
			return nil, err
		}
		if len(found) > 0 {
			f.selectors = f.selectors[i : i+1]
			return found, nil
		}
	}
	return Lives{}, nil
}

// query returns the workload's pods that have series matching selector.
func (f *Finder) query(ctx context.Context, selector v1alpha1.Selector, start, end time.Time) (Lives, error) {
	parsed, err := promql.ParseSelector(string(selector))
	if err == nil {
		parsed, err = parsed.WithPattern(f.pods.Label, f.pods.Names)
	}
	if err != nil {
		return nil, fmt.Errorf("cannot look for pods: %w", err)
	}
	// The pod names are not known yet, so use the namespace as the owner.
	series, err := f.source.Counters(ctx, v1alpha1.Selector(parsed.String()), metrics.Owners{
		Namespace: f.pods.Namespace, Names: []string{f.pods.Namespace},
		Label: f.pods.NamespaceLabel, NamespaceLabel: f.pods.NamespaceLabel,
	}, start, end)
	if err != nil {
		return nil, fmt.Errorf("cannot look for pods: %w", err)
	}
	found := Lives{}
	for _, s := range series {
		if pod := s.Labels[f.pods.Label]; pod != "" && len(s.Samples) > 0 {
			found.Add(pod, s.Samples[0].Time, s.Samples[len(s.Samples)-1].Time)
		}
	}
	return found, nil
}
