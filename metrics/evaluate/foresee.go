package evaluate

import (
	"context"
	"time"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/metrics"
	"github.com/weir-dev/weir/metrics/promql"
	"github.com/weir-dev/weir/metrics/tally"
)

// Blind is a metric that finds nothing among pods that are scraped.
type Blind struct {
	// Metric is its name, and Why says what it does not find, and what to write instead.
	Metric, Why string
	// Sure says that it never will. Else the workload may have had nothing to count yet.
	Sure bool
}

// Foresee finds the first metric of a template that would be blind in a release of a workload, by
// the pods that it has now, and nil if none would. known is false if the source has no
// sign of the pods and no series that explain why.
func Foresee(ctx context.Context, source metrics.Source, template metrics.Template, namespace, workload string, now time.Time) (blind *Blind, known bool, err error) {
	s := sight{source: forTemplate(source, template), owners: metrics.Owners{Namespace: namespace, Workload: workload}, from: now.Add(-boundsWithin), to: now}
	up, err := promql.ParseSelector("up")
	if err != nil {
		return nil, false, err //nolint:wrapcheck // A constant.
	}
	scraped, err := s.labels(ctx, up)
	if err != nil {
		return nil, false, err
	}
	s.isUnscraped = len(scraped) == 0
	for _, m := range template.Spec.Metrics {
		why, sure, err := s.blind(ctx, template, m)
		if err != nil && !tally.TooLarge(err) { // That much is there.
			return nil, false, err
		}
		if why != "" {
			return &Blind{Metric: m.Name, Why: why, Sure: sure}, true, nil
		}
	}
	return nil, !s.isUnscraped, nil
}

// blind says what a metric does not find. What does not parse is for Validate to say.
func (s sight) blind(ctx context.Context, template metrics.Template, m v1alpha1.Metric) (why string, sure bool, err error) {
	switch {
	case m.Ratio != nil && m.Ratio.Signal == "":
		return s.blindRatio(ctx, *m.Ratio)
	case m.Latency != nil && m.Latency.Signal == "":
		return s.unseenText(ctx, m.Latency.Histogram, true)
	case m.Gauge != nil:
		return s.blindGauge(ctx, *m.Gauge)
	case m.Count != nil:
		return s.blindCount(ctx, *m.Count)
	case m.Condition != nil:
		return s.mistakenQuery(ctx, s.expanded(template, m.Condition.Query))
	}
	return "", false, nil
}

// blindRatio says what a Ratio does not find.
func (s sight) blindRatio(ctx context.Context, m v1alpha1.RatioMetric) (why string, sure bool, err error) {
	test, err := parseRatio([]v1alpha1.Selector{m.Bad}, []v1alpha1.Selector{m.Total}, "")
	if err != nil {
		return "", false, nil //nolint:nilerr // Validate says so.
	}
	if why, sure, err := s.unseen(ctx, test.Total[0], false); why != "" || err != nil {
		return why, sure, err
	}
	why, _, err = s.mistaken(ctx, test.Bad[0], test.Total)
	return why, true, err
}

// blindGauge says what a Gauge does not find.
func (s sight) blindGauge(ctx context.Context, m v1alpha1.GaugeMetric) (why string, sure bool, err error) {
	selector, err := promql.ParseSelector(string(m.Value))
	if err != nil {
		return "", false, nil //nolint:nilerr // Validate says so.
	}
	series, err := s.source.Counters(ctx, m.Value, s.owners, s.from, s.to)
	if err != nil || len(series) > 0 {
		return notGauge(selector, series), true, err
	}
	return s.unseen(ctx, selector, false)
}

// blindCount says what a Count does not find. Its counter may have no series before the first event.
func (s sight) blindCount(ctx context.Context, m v1alpha1.CountMetric) (why string, sure bool, err error) {
	selector, err := promql.ParseSelector(string(m.Events))
	if err != nil {
		return "", false, nil //nolint:nilerr // Validate says so.
	}
	why, _, err = s.mistakenCounter(ctx, selector, nil)
	return why, true, err
}

// expanded is a query about the pods that the workload has now, empty where that cannot be made.
func (s sight) expanded(template metrics.Template, query string) string {
	values, err := arguments(template.Spec.Parameters, template.Args)
	if err != nil {
		return ""
	}
	values["namespace"], values["workload"] = s.owners.Namespace, s.owners.Workload
	values["canaryPods"] = promql.PodsOf(s.owners.Workload)
	values["stablePods"] = values["canaryPods"]
	if query, err = promql.Expand(query, values); err != nil {
		return ""
	}
	return query
}

// unseenText is unseen for a selector that has not been parsed.
func (s sight) unseenText(ctx context.Context, text v1alpha1.Selector, histogram bool) (why string, sure bool, err error) {
	selector, err := promql.ParseSelector(string(text))
	if err != nil {
		return "", false, nil //nolint:nilerr // Validate says so.
	}
	return s.unseen(ctx, selector, histogram)
}

// mistakenQuery says which selector of a query can never find what it is meant to. What it counts
// may be no matter of the pods.
func (s sight) mistakenQuery(ctx context.Context, query string) (why string, sure bool, err error) {
	for _, selector := range promql.Selectors(query) {
		if why, _, err := s.mistaken(ctx, selector, nil); why != "" || err != nil {
			return why, true, err
		}
	}
	return "", false, nil
}
