package check

import (
	"context"
	"slices"

	"github.com/weir-dev/weir/apis/plaintext"
	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/cmd/weir/internal/discovery"
	"github.com/weir-dev/weir/metrics"
	"github.com/weir-dev/weir/metrics/exporters"
	"github.com/weir-dev/weir/metrics/promql"
)

// counters checks a metric of type Counters.
func (c *checker) counters(ctx context.Context, s *source, m v1alpha1.Metric) (v1alpha1.CheckResult, string) {
	now := metrics.CompleteUntil(s.Source, c.Now)
	if c.workload.RunsOneVersion() {
		return fail, discovery.OneVersion
	}
	all, err := s.TryCounters(ctx, s.pods, now)
	if err != nil {
		return fail, err.Error()
	}
	names := exporters.CounterNames(all.Counters)
	if len(names) == 0 { // AllCounters leaves out the counters that are zero.
		switch exported, err := exporters.ReadCounters(ctx, s, s.pods, now); {
		case err != nil: // Some sources cannot list names, which a release does not need.
			return unknown, err.Error()
		case len(exported) == 0:
			return fail, "the pods export no counter of their own: count their finished and failed work"
		}
		return warn, "the pods have counted nothing yet: check again when they have done some work"
	}
	message := "the pods count " + plaintext.Line(plaintext.List(names, 3))
	if idle := idleWork(m.Counters, all.Counters); len(idle) > 0 {
		return warn, "counters.work cannot show that work stops, because the pods have not counted " + plaintext.Line(plaintext.List(idle, len(idle))) +
			": correct the name and labels, or check again after such work; " + message
	}
	return pass, message
}

// idleWork returns the selectors of work that match none of the series. m may be nil.
func idleWork(m *v1alpha1.CountersMetric, series []metrics.Series) (idle []string) {
	if m == nil {
		return nil
	}
	for _, text := range m.Work {
		selector, err := promql.ParseSelector(string(text))
		if err != nil || !slices.ContainsFunc(series, func(s metrics.Series) bool { return selector.Matches(s.Labels) }) {
			idle = append(idle, string(text))
		}
	}
	return idle
}

// logs checks whether a metric of type Counters would see errors that are only logged.
func (c *checker) logs(ctx context.Context, s *source) (v1alpha1.CheckResult, string) {
	switch name, err := exporters.ReadLogCounter(ctx, s, s.pods, metrics.CompleteUntil(s.Source, c.Now)); {
	case err != nil:
		return unknown, err.Error()
	case name == "":
		return warn, `a version that only logs errors is promoted, because the pods have no counter of logs by level: export one, such as log_messages_total{level="error"}`
	default:
		return pass, plaintext.Line(name) + " counts them by level"
	}
}
