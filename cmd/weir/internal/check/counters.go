package check

import (
	"context"
	"slices"
	"time"

	"github.com/weir-dev/weir/apis/plaintext"
	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/cmd/weir/cli/plan"
	"github.com/weir-dev/weir/cmd/weir/internal/discovery"
	"github.com/weir-dev/weir/metrics"
	"github.com/weir-dev/weir/metrics/exporters"
)

// isWorker reports whether only counters judge pods that answer only probes and scrapes.
func (c *checker) isWorker(fitting []exporters.Analysis) bool {
	return len(c.services) == 0 && !slices.ContainsFunc(c.working, metrics.NeedsPass) && !slices.ContainsFunc(fitting, exporters.Analysis.HasUsers)
}

// counters checks a metric of type Counters.
func (c *checker) counters(ctx context.Context, s *source, m v1alpha1.Metric) (v1alpha1.CheckResult, string) {
	now := metrics.CompleteUntil(s.Source, c.Now)
	if c.workload.RunsOneVersion() {
		return fail, discovery.OneVersion
	}
	err := s.CheckSeriesCount(ctx, s.pods, now)
	if err == nil {
		_, err = s.AllCounters(ctx, s.pods, metrics.QueryRange{Start: now, Step: time.Minute, Count: 1})
	}
	if err != nil {
		return fail, err.Error()
	}
	names, err := exporters.ReadCounters(ctx, s.Source, s.pods, now)
	switch {
	case err != nil: // Some sources cannot list names, which a release does not need.
		return unknown, err.Error()
	case len(names) == 0:
		return fail, "the pods export no counter of their own: count their finished and failed work"
	}
	message := "the pods count " + plaintext.Line(plaintext.List(names, 3))
	if plan.IsRequiredCounters(m) && len(c.Rollout.Status.PromotedCounters) == 0 {
		message += "; trouble holds a release only after one has been promoted with this metric"
	}
	return pass, message
}

// logs checks whether a metric of type Counters would see errors that are only logged.
func (c *checker) logs(ctx context.Context, s *source) (v1alpha1.CheckResult, string) {
	switch name, err := exporters.ReadLogCounter(ctx, s.Source, s.pods, metrics.CompleteUntil(s.Source, c.Now)); {
	case err != nil:
		return unknown, err.Error()
	case name == "":
		return warn, `a version that only logs errors is promoted, because the pods have no counter of logs by level: export one, such as log_messages_total{level="error"}`
	default:
		return pass, plaintext.Line(name) + " counts them by level"
	}
}
