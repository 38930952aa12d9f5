package parse

import (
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
				addRatio(&c, m.Ratio)
			}
		}
	}
	return c, nil
}

func addRatio(c *counters.Config, ratio *v1alpha1.RatioMetric) {
	total := outcomeOf(ratio.Total)
	c.Requests = append(c.Requests, total)
	for _, text := range []v1alpha1.Selector{ratio.Bad, ratio.Refused} {
		// If no outcome tells the bad events from the others, all would be left out.
		if judged := outcomeOf(text); !total.Within(judged) {
			c.Ignore = append(c.Ignore, judged)
		}
	}
}

// outcomeOf returns a selector's name and outcome. For an empty or invalid one, the result matches nothing.
func outcomeOf(text v1alpha1.Selector) promql.Selector {
	s, _ := promql.ParseSelector(string(text))
	s, _ = s.OfOutcome()
	return s
}
