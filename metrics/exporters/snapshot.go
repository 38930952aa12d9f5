package exporters

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/prometheus/common/model"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/metrics"
	"github.com/weir-dev/weir/metrics/promql"
)

const (
	// counterRange is long enough to compare a path's rate with that of its probes.
	counterRange = 5 * time.Minute
	// histogramRange is shorter, because only the last sample counts.
	histogramRange = 2 * time.Minute
	// maxMetrics limits the metrics of unknown libraries that Read queries, and fewMetrics those of ReadFew.
	maxMetrics, fewMetrics = 60, 5
)

// A Snapshot holds recent samples of some pods' request metrics.
type Snapshot struct {
	// Series holds counters, gauges, and the counts of histograms.
	Series     []metrics.Series
	Histograms []metrics.Histogram
	// Language is the programming language that the metrics of a runtime suggest, or "".
	Language string
	// Counters names the counters of the app, without those of its runtime, of a mesh and of Kubernetes.
	// [Read] leaves it to [ReadCounters], which is costly for some sources.
	Counters []string
	// IsEmpty is true if [Parse] has read nothing but white space.
	IsEmpty bool
}

// Read queries the pods' metrics whose names suggest served requests. The result is empty unless
// source is a [metrics.NameLister].
func Read(ctx context.Context, source metrics.Source, pods metrics.Owners, now time.Time) (Snapshot, error) {
	return read(ctx, source, pods, now, maxMetrics)
}

// ReadFew is like [Read], but does not search many metrics for the counter of an unknown library.
func ReadFew(ctx context.Context, source metrics.Source, pods metrics.Owners, now time.Time) (Snapshot, error) {
	return read(ctx, source, pods, now, fewMetrics)
}

func read(ctx context.Context, source metrics.Source, pods metrics.Owners, now time.Time, most int) (Snapshot, error) {
	var s Snapshot
	find := func(withOthers bool) ([]string, error) {
		return metrics.FindNames(ctx, source, pods, now, func(name string) bool {
			if base, ok := strings.CutSuffix(name, "_bucket"); ok {
				name = base + "_count"
			}
			known, others := worthReading([]string{name})
			return len(known) > 0 || tellsLanguage(name) || withOthers && len(others) > 0 && !strings.Contains(name, ":") // Rules and clouds use colons.
		})
	}
	names, err := find(most == maxMetrics)
	if metrics.AnswerTooLarge.Describes(err) {
		names, err = find(false)
	}
	if err != nil {
		return s, fmt.Errorf("cannot list the pods' metrics: %w", err)
	}
	s.Language = languageOf(names)
	known, others := worthReading(names)
	if err := s.add(ctx, source, pods, now, known, names); err != nil {
		return s, err
	}
	if found, err := s.recognize(); err == nil && !found[0].isGRPC && (found[0].name != "" || found[0].counter == usualCounter) { // No other counter would be preferred.
		others = append(related(found[0].counter, others, durationName), related(found[0].counter, others, activeName)...)
	}
	if len(others) == 0 || len(others) > most {
		return s, nil
	}
	err = s.add(ctx, source, pods, now, append(others, "up"), names)
	return s.preferOwn(), err
}

// preferOwn keeps only the series of the targets in "up", if those count requests. A gateway may label its series with pods, too.
func (s Snapshot) preferOwn() Snapshot {
	own, targets := s, s.describe("up")[model.InstanceLabel]
	own.Series = slices.DeleteFunc(slices.Clone(s.Series), func(series metrics.Series) bool { return !targets[series.Labels[model.InstanceLabel]] })
	if _, err := own.recognize(); err != nil {
		return s
	}
	return own
}

// add queries the wanted metrics. names lists all that the pods have.
func (s *Snapshot) add(ctx context.Context, source metrics.Source, pods metrics.Owners, now time.Time, wanted, names []string) error {
	for _, name := range wanted {
		series, err := source.Counters(ctx, text(named(name)), pods, now.Add(-counterRange), now)
		if err != nil {
			return fmt.Errorf("cannot read %s: %w", named(name), err)
		}
		s.Series = append(s.Series, series...)
		base, isCount := strings.CutSuffix(name, "_count")
		if !isCount || len(series) == 0 || !series[0].IsHistogram && !slices.Contains(names, base+"_bucket") {
			continue
		}
		histograms, err := source.Histograms(ctx, text(named(base)), pods, now.Add(-histogramRange), now)
		if err != nil {
			return fmt.Errorf("cannot read %s: %w", named(base), err)
		}
		s.Histograms = append(s.Histograms, histograms...)
	}
	return nil
}

// worthReading returns the names that known libraries use, and others that suggest served requests.
func worthReading(names []string) (known, others []string) {
	for _, name := range names {
		if strings.HasSuffix(name, "seconds") {
			name += "_count" // It may be a native histogram.
		}
		plain := underscored(name)
		switch {
		case slices.Contains(known, name) || slices.Contains(others, name):
		case slices.ContainsFunc(libraries, func(l library) bool {
			return plain == l.counter || plain == l.companion || slices.Contains(l.active, plain) || slices.Contains(l.histograms, strings.TrimSuffix(plain, "_count"))
		}):
			known = append(known, name)
		case len(others) < maxMetrics && isAboutRequests(name) && (strings.HasSuffix(name, "_total") || strings.HasSuffix(name, "_count") || activeName.MatchString(name)):
			others = append(others, name)
		}
	}
	return known, others
}

func (s Snapshot) names() []string {
	names := make([]string, len(s.Series))
	for i, series := range s.Series {
		names[i] = series.Labels[model.MetricNameLabel]
	}
	slices.Sort(names)
	return slices.Compact(names)
}

func (s Snapshot) histogramNames() []string {
	names := make([]string, len(s.Histograms))
	for i, h := range s.Histograms {
		names[i] = h.Labels[model.MetricNameLabel]
	}
	slices.Sort(names)
	return slices.Compact(names)
}

// matching returns the series that selector matches.
func (s Snapshot) matching(selector promql.Selector) []metrics.Series {
	return slices.DeleteFunc(slices.Clone(s.Series), func(series metrics.Series) bool { return !selector.Matches(series.Labels) })
}

// describe returns the labels of the named metric.
func (s Snapshot) describe(name string) promql.Metric {
	m := promql.Metric{}
	for _, series := range s.matching(named(name)) {
		m.See(series.Labels)
	}
	return m
}

// sum adds up the last samples of the series that selector matches.
func (s Snapshot) sum(selector promql.Selector) (sum float64) {
	for _, series := range s.matching(selector) {
		if n := len(series.Samples); n > 0 {
			sum += series.Samples[n-1].Value
		}
	}
	return sum
}

func named(name string) promql.Selector { return promql.Selector{}.Named(name) }

func text(s promql.Selector) v1alpha1.Selector { return v1alpha1.Selector(s.String()) }

// observed returns the histograms that selector matches, if they have observations.
func (s Snapshot) observed(selector promql.Selector) []metrics.Histogram {
	return slices.DeleteFunc(slices.Clone(s.Histograms), func(h metrics.Histogram) bool {
		return len(h.Samples) == 0 || h.Samples[len(h.Samples)-1].Count == 0 || !selector.Matches(h.Labels)
	})
}
