package metrics

import (
	"context"
	"time"

	"github.com/weir-dev/weir/apis/v1alpha1"
)

// ConditionSource is a Source that does not run PromQL. It measures Conditions on its own schedule,
// and supports no other type of metric.
type ConditionSource interface {
	Source
	// Measure returns the latest measurements of a Condition. It is called for each evaluation, which
	// may be much more often than once per interval.
	Measure(ctx context.Context, query ConditionQuery) (Measurements, error)
}

// ConditionQuery is one Condition in one release.
type ConditionQuery struct {
	Request Request
	// Template is the Ref of the template that has the metric.
	Template string
	Metric   v1alpha1.ConditionMetric
	// Values holds the unescaped values of the placeholders namespace, workload and args.NAME.
	Values map[string]string
	// Interval and Count are the metric's interval and outOf, or their defaults.
	Interval time.Duration
	Count    int
}

// Measurements is the result of a ConditionQuery.
type Measurements struct {
	// Values holds up to Count measurements, oldest first. It is empty if none is due yet.
	Values []Value
	// Window is the period that each value covers, up to its Time. A value counts for a step only if
	// all of that period is in the step.
	Window time.Duration
	// Message explains the latest value that is Missing. If Values is empty, it may say why.
	Message string
	// Incomplete, if set, explains why measurements that were due are absent from Values. The
	// Condition can then fail, but otherwise has no data.
	Incomplete string
	// Next is when to call Measure again.
	Next time.Time
}

// ConditionsOnly implements Source by refusing every query. A ConditionSource embeds it.
type ConditionsOnly struct{}

var errNeedsPrometheus = &Error{Failure: BadQuery, Message: "the metric needs a MetricSource of type Prometheus: name one in metricSourceName"}

// Values implements Source.
func (ConditionsOnly) Values(context.Context, string, string, QueryRange) ([]Value, error) {
	return nil, errNeedsPrometheus
}

// Counters implements Source.
func (ConditionsOnly) Counters(context.Context, v1alpha1.Selector, Owners, time.Time, time.Time) ([]Series, error) {
	return nil, errNeedsPrometheus
}

// Histograms implements Source.
func (ConditionsOnly) Histograms(context.Context, v1alpha1.Selector, Owners, time.Time, time.Time) ([]Histogram, error) {
	return nil, errNeedsPrometheus
}

// RequestsByService implements Source.
func (ConditionsOnly) RequestsByService(context.Context, string, []string, time.Time, time.Time) ([]Series, bool, error) {
	return nil, false, nil
}

// SourceType returns the type of MetricSource that a metric needs.
func SourceType(m v1alpha1.Metric) string {
	switch {
	case m.Condition != nil && m.Condition.Datadog != nil:
		return v1alpha1.SourceDatadog
	case m.Condition != nil && m.Condition.HTTP != nil:
		return v1alpha1.SourceHTTP
	}
	return v1alpha1.SourcePrometheus
}

// SourceType returns the type of MetricSource that a valid template needs.
func (t Template) SourceType() string {
	if len(t.Spec.Metrics) == 0 {
		return v1alpha1.SourcePrometheus
	}
	return SourceType(t.Spec.Metrics[0])
}
