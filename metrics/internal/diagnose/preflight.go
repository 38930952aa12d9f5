package diagnose

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/prometheus/common/model"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/metrics"
	"github.com/weir-dev/weir/metrics/exporters"
	"github.com/weir-dev/weir/metrics/internal/format"
	"github.com/weir-dev/weir/metrics/internal/leak"
	"github.com/weir-dev/weir/metrics/internal/parse"
	"github.com/weir-dev/weir/metrics/probes"
	"github.com/weir-dev/weir/metrics/promql"
	"github.com/weir-dev/weir/metrics/tally"
)

// EmptyMetric describes a metric that matches no series of a workload's pods.
type EmptyMetric struct {
	// Metric is the metric's name. Why describes the problem and suggests a fix.
	Metric, Why string
	// Sure is true if the metric can never match. Otherwise the workload may just have had no events yet.
	Sure bool
}

// Preflight returns the first metric of a template that would have no data in a release of a workload, or nil.
// known is false if the source has neither scraped the pods nor any series that explains why.
func Preflight(ctx context.Context, source metrics.Source, template metrics.Template, workload metrics.Owners, now time.Time) (empty *EmptyMetric, known bool, err error) {
	if template.SourceType() != v1alpha1.SourcePrometheus {
		return nil, true, nil // Other sources are queried only during a release.
	}
	now = metrics.CompleteUntil(source, now)
	s := Lookup{source: metrics.ForTemplate(source, template), owners: workload, from: now.Add(-recentRange), to: now, read: map[string][]map[string]string{}}
	scraped, err := s.labels(ctx, promql.Selector{}.Named("up"))
	if metrics.MixedSeries.Describes(err) && len(template.Spec.Metrics) > 0 { // A release may not notice: it names each pod.
		return &EmptyMetric{Metric: template.Spec.Metrics[0].Name, Why: err.Error()}, true, nil
	}
	if err != nil {
		return nil, false, err
	}
	s.isUnscraped = len(scraped) == 0
	for _, m := range template.Spec.Metrics {
		s.suggests = m.Ratio != nil || m.Latency != nil
		why, sure, err := s.checkMetric(ctx, template, m)
		if why == "" && err == nil {
			why, err = s.checkBy(ctx, m)
			sure = false // The next version may add the label.
		}
		if err != nil && !tally.TooLarge(err) { // An oversized response shows that the series exist.
			return nil, false, err
		}
		if why != "" {
			if empty = (&EmptyMetric{Metric: m.Name, Why: why, Sure: sure}); m.Neighbors == nil && !metrics.FindsLeak(m) {
				break // A metric that would hold a release matters more.
			}
		}
	}
	return empty, empty != nil || !s.isUnscraped, nil
}

// TryCondition runs the query of a Condition once, with all pods of a workload as both versions. It describes
// the result, and reports whether that is a usable value.
func TryCondition(ctx context.Context, source metrics.Source, template metrics.Template, m v1alpha1.ConditionMetric, workload metrics.Owners, now time.Time) (result string, ok bool, err error) {
	query := Lookup{owners: workload}.expanded(template, m.Query)
	if query == "" {
		return "the placeholders of the query cannot be filled in", false, nil
	}
	point := metrics.QueryRange{Start: metrics.CompleteUntil(source, now).Add(-parse.IngestionDelay), Step: parse.Interval(m), Count: 1}
	values, err := metrics.ForTemplate(source, template).Values(ctx, workload.Namespace, query, point)
	switch {
	case err != nil || len(values) == 0:
		return "", false, err //nolint:wrapcheck // Source errors already describe the query.
	case values[0].Missing != "":
		return "outside a release, " + format.Missing(values[0].Missing), false, nil
	}
	return strings.TrimSuffix("the query gives "+format.Number(values[0].Value)+"; "+versionProblem(m.Query), "; "), true, nil
}

// checkMetric explains why a metric has no data, or returns "". It leaves parse errors to Validate.
func (s Lookup) checkMetric(ctx context.Context, template metrics.Template, m v1alpha1.Metric) (why string, sure bool, err error) {
	switch {
	case m.Ratio != nil && m.Ratio.Signal == "":
		return s.checkRatio(ctx, *m.Ratio)
	case m.Latency != nil && m.Latency.Signal == "":
		return s.checkSelectorText(ctx, m.Latency.Histogram, true)
	case metrics.FindsLeak(m):
		why, err = s.checkLimit(ctx, *m.Gauge)
		return why, false, err
	case m.Gauge != nil:
		return s.checkGauge(ctx, *m.Gauge)
	case m.Neighbors != nil && m.Neighbors.Signal == "":
		why, err = s.checkNeighbors(ctx, *m.Neighbors)
		return why, false, err // The template stays ready, because calls that have no series hold no release.
	case m.Count != nil:
		return s.checkCount(ctx, *m.Count)
	case m.Condition != nil:
		return s.findFirstTypo(ctx, promql.Selectors(s.expanded(template, m.Condition.Query)), nil)
	}
	return "", false, nil
}

func (s Lookup) checkRatio(ctx context.Context, m v1alpha1.RatioMetric) (why string, sure bool, err error) {
	both, err := parse.Selectors(m.Bad, m.Total)
	if err != nil {
		return "", false, nil //nolint:nilerr // Validate reports this error.
	}
	test := tally.Measure{Bad: both[:1:1], Total: both[1:]}
	if why, sure, err := s.ExplainNoSeries(ctx, test.Total[0], false); why != "" || err != nil {
		return why, sure, err
	}
	if refused, err := promql.ParseSelector(string(m.Refused)); err == nil {
		test.Bad = append(test.Bad, refused)
	}
	if why, sure, err := s.findFirstTypo(ctx, test.Bad, test.Total); why != "" || err != nil {
		return why, sure, err
	}
	s.suggests = false
	return s.checkSelectorText(ctx, m.Active, false)
}

// suggestSelectors returns what to write instead of a selector of requests that the pods do not have, or "". It
// only improves a message, so it ignores errors.
func (s Lookup) suggestSelectors(ctx context.Context, missing promql.Selector, histogram bool) string {
	if !s.suggests || !probes.CountsRequests(map[string]string{model.MetricNameLabel: missing.Name()}) {
		return ""
	}
	snapshot, _ := exporters.ReadFew(ctx, s.source, fewPods(ctx, s.source, s.owners, s.to), s.to)
	fitting, err := exporters.Suggest(snapshot, probes.Default())
	if err != nil {
		return ""
	}
	for _, m := range fitting[0].Metrics {
		switch {
		case m.Ratio != nil && !histogram:
			return fmt.Sprintf("write bad: %s and total: %s", m.Ratio.Bad, m.Ratio.Total)
		case m.Latency != nil && histogram:
			return fmt.Sprintf("write histogram: %s", m.Latency.Histogram)
		}
	}
	for _, spot := range fitting[0].BlindSpots {
		if spot.Kind == exporters.Latency {
			return spot.Message
		}
	}
	return ""
}

func (s Lookup) checkGauge(ctx context.Context, m v1alpha1.GaugeMetric) (why string, sure bool, err error) {
	selector, err := promql.ParseSelector(string(m.Value))
	if err != nil {
		return "", false, nil //nolint:nilerr // Validate reports this error.
	}
	series, err := s.source.Counters(ctx, m.Value, s.owners, s.from, s.to)
	if err != nil || len(series) > 0 {
		return NotGauge(selector, series), true, err
	}
	return s.ExplainNoSeries(ctx, selector, false)
}

// checkCount only checks for typos, because the counter may have no series before its first event.
func (s Lookup) checkCount(ctx context.Context, m v1alpha1.CountMetric) (why string, sure bool, err error) {
	selector, err := promql.ParseSelector(string(m.Events))
	if err != nil {
		return "", false, nil //nolint:nilerr // Validate reports this error.
	}
	why, _, err = s.FindCounterTypo(ctx, selector, nil)
	return why, true, err
}

// expanded expands the placeholders of a query for the workload's pods. It returns "" on error.
func (s Lookup) expanded(template metrics.Template, query string) string {
	values, err := parse.Arguments(template.Spec.Parameters, template.Args)
	if err != nil {
		return ""
	}
	values["namespace"], values["workload"] = s.owners.Namespace, s.owners.Workload
	values["canaryPods"] = promql.PodsOfKind(s.owners.WorkloadKind, s.owners.Workload)
	values["stablePods"] = values["canaryPods"]
	if query, err = promql.Expand(query, values); err != nil {
		return ""
	}
	return query
}

// checkSelectorText is like ExplainNoSeries, but takes an unparsed selector.
func (s Lookup) checkSelectorText(ctx context.Context, text v1alpha1.Selector, histogram bool) (why string, sure bool, err error) {
	selector, err := promql.ParseSelector(string(text))
	if err != nil {
		return "", false, nil //nolint:nilerr // Validate reports this error.
	}
	return s.ExplainNoSeries(ctx, selector, histogram)
}

// findFirstTypo describes the first mistyped selector, or returns "". A selector without
// series is acceptable, because a query may read metrics that the pods do not export.
func (s Lookup) findFirstTypo(ctx context.Context, selectors, total []promql.Selector) (why string, sure bool, err error) {
	for _, selector := range selectors {
		if why, _, err := s.findTypo(ctx, selector, total); why != "" || err != nil {
			return why, true, err
		}
	}
	return "", false, nil
}

// checkLimit explains why a Gauge with a limit cannot find a leak, or returns "".
func (s Lookup) checkLimit(ctx context.Context, m v1alpha1.GaugeMetric) (string, error) {
	if why, _, err := s.checkGauge(ctx, m); why != "" || err != nil || s.isUnscraped {
		return why, err
	}
	series, err := s.source.Counters(ctx, m.Limit, s.owners, s.from, s.to)
	if err != nil || len(leak.Lowest(series)) > 0 {
		return "", err //nolint:wrapcheck // Source errors already describe the query.
	}
	return format.NoLimit(m.Limit), nil
}

// NotGauge explains that a Gauge selects a histogram, or returns "".
func NotGauge(selector promql.Selector, series []metrics.Series) string {
	if slices.ContainsFunc(series, func(s metrics.Series) bool { return s.IsHistogram }) {
		return selector.Name() + " is a histogram, not a gauge: use type Latency"
	}
	return ""
}
