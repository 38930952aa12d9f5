package feed

import (
	"context"
	"fmt"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/metrics"
	"github.com/weir-dev/weir/metrics/internal/parse"
)

// Values returns the results of a Condition's query at the given points.
func (e *Evidence) Values(query string, points metrics.QueryRange) ([]metrics.Value, error) {
	return get(e, "values", func(ctx context.Context) ([]metrics.Value, error) {
		values, err := e.source.Values(ctx, e.request.Namespace, query, points)
		if err == nil && len(values) != points.Count {
			err = &metrics.Error{Failure: metrics.SourceUnavailable, Message: fmt.Sprintf("the source has %d values for %d measurements", len(values), points.Count)}
		}
		return values, err
	})
}

// Measurements returns the measurements of a Condition whose source does not run PromQL.
func (e *Evidence) Measurements(template metrics.Template, metric v1alpha1.ConditionMetric) (metrics.Measurements, error) {
	return get(e, "measurements", func(ctx context.Context) (metrics.Measurements, error) {
		source, ok := e.source.(metrics.ConditionSource)
		if !ok {
			return metrics.Measurements{}, &metrics.Error{Failure: metrics.BadQuery, Message: "the metric needs a MetricSource of type " + template.SourceType() + ", not Prometheus"}
		}
		m, err := source.Measure(ctx, parse.ConditionQuery(e.request.Request, template, metric))
		if len(m.Values) > 0 { // They record the error, and the others may prove a failure.
			return m, nil
		}
		return m, err
	})
}
