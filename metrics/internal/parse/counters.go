package parse

import (
	"slices"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/metrics"
	"github.com/weir-dev/weir/metrics/internal/counters"
	"github.com/weir-dev/weir/metrics/promql"
)

// Counters parses the settings of a Counters metric, which may be nil. It leaves out what the request's
// required Ratios judge.
func Counters(r *metrics.Request, metric *v1alpha1.CountersMetric) (c counters.Config, err error) {
	c = counters.Config{Start: r.Start, WarmUp: r.WarmUp, Promoted: r.PromotedCounters}
	if metric != nil {
		if c.Work, err = Selectors(metric.Work...); err != nil {
			return c, err
		}
		if c.Ignore, err = Selectors(metric.Ignore...); err != nil {
			return c, err
		}
	}
	for _, t := range r.Templates {
		for _, m := range t.Spec.Metrics {
			if m.Ratio != nil && m.Ratio.Signal == "" && metrics.NeedsPass(m) {
				addRatio(&c, m.Ratio, t.Spec.Metrics)
			}
		}
	}
	return c, nil
}

// addRatio adds the requests of a Ratio, and leaves out those that it judges. The histogram of a Latency among all
// counts them a second time.
func addRatio(c *counters.Config, ratio *v1alpha1.RatioMetric, all []v1alpha1.Metric) {
	total := outcomeOf(ratio.Total)
	c.Requests = append(c.Requests, total)
	for _, text := range []v1alpha1.Selector{ratio.Bad, ratio.Refused} {
		judged := outcomeOf(text)
		if total.Within(judged) || isPartial(text) { // The sums do not tell these events from the others.
			continue
		}
		if c.Ignore = append(c.Ignore, judged); text == ratio.Bad && judged.Name() == total.Name() {
			c.Statuses = append(c.Statuses, total.Name())
		}
		for _, m := range all {
			if m.Latency != nil && judged.Name() == total.Name() {
				c.Ignore = append(c.Ignore, judged.Named(outcomeOf(m.Latency.Histogram).Name()+"_count"))
			}
		}
	}
}

// isPartial reports whether a selector picks some of a pod's events by more than their outcome, such as one route.
func isPartial(text v1alpha1.Selector) bool {
	s, _ := promql.ParseSelector(string(text))
	_, others := s.OfOutcome()
	whole := []string{"job", "service", "namespace", "container", "app"}
	return slices.ContainsFunc(s.Conditions(), func(c promql.Condition) bool {
		return slices.Contains(others, c.Label) && !slices.Contains(whole, c.Label)
	})
}

// outcomeOf returns a selector's name and outcome. For an empty or invalid one, the result matches nothing.
func outcomeOf(text v1alpha1.Selector) promql.Selector {
	s, _ := promql.ParseSelector(string(text))
	s, _ = s.OfOutcome()
	return s
}
