package evaluate

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/metrics"
	"github.com/weir-dev/weir/metrics/promql"
	"github.com/weir-dev/weir/metrics/tally"
)

// Lately is within what time a pod that runs has been scraped.
const Lately = 2 * time.Minute

// Pods are those of a workload, as series name them.
type Pods struct {
	Namespace string
	// Names is a regular expression for theirs.
	Names string
	// Label and NamespaceLabel of the series.
	Label, NamespaceLabel string
}

// Lives are when pods were scraped first and last, by their names.
type Lives map[string][2]time.Time

// Add what is known of a pod.
func (l Lives) Add(pod string, first, last time.Time) {
	if life, ok := l[pod]; ok {
		first, last = tally.Earlier(first, life[0]), tally.Later(last, life[1])
	}
	l[pod] = [2]time.Time{first, last}
}

// By are those of some pods that had begun at a time.
func (l Lives) By(pods []string, at time.Time) []string {
	return slices.DeleteFunc(slices.Clone(pods), func(pod string) bool { return l[pod][0].After(at) })
}

// Finder finds pods by the series that they leave, those that are gone among them.
type Finder struct {
	source metrics.Source
	pods   Pods
	// selectors of series that may tell, the best first.
	selectors []v1alpha1.Selector
}

// NewFinder makes a Finder of pods that are judged by templates.
func NewFinder(source metrics.Source, pods Pods, templates []metrics.Template) *Finder {
	return &Finder{source: source, pods: pods, selectors: podSelectors(templates)}
}

// podSelectors select series that may tell which pods there were, the best first.
func podSelectors(templates []metrics.Template) []v1alpha1.Selector {
	selectors := []v1alpha1.Selector{"up"}
	for _, t := range templates {
		for _, m := range t.Spec.Metrics {
			switch {
			case m.Ratio != nil && m.Ratio.Signal == "":
				selectors = append(selectors, m.Ratio.Total)
			case m.Count != nil:
				selectors = append(selectors, m.Count.Events)
			case m.Gauge != nil:
				selectors = append(selectors, m.Gauge.Value)
			}
		}
	}
	return selectors
}

// Near finds the pods that ran at a time.
func (f *Finder) Near(ctx context.Context, at time.Time) (Lives, error) {
	return f.Between(ctx, at.Add(-Lately), at)
}

// Between finds the pods that were scraped after a time and up to another one. Series that
// have told once are asked from then on.
func (f *Finder) Between(ctx context.Context, start, end time.Time) (Lives, error) {
	for i, selector := range f.selectors {
		found, err := f.ask(ctx, selector, start, end)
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

// ask for all series of a selector in the namespace whose pod may be one of the workload.
func (f *Finder) ask(ctx context.Context, selector v1alpha1.Selector, start, end time.Time) (Lives, error) {
	parsed, err := promql.ParseSelector(string(selector))
	if err == nil {
		parsed, err = parsed.WithPattern(f.pods.Label, f.pods.Names)
	}
	if err != nil {
		return nil, fmt.Errorf("cannot look for pods: %w", err)
	}
	// Whose names are not known yet are asked for by their namespace.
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
