package evaluate

import (
	"cmp"
	"context"
	"fmt"
	"time"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/metrics"
	"github.com/weir-dev/weir/metrics/datadog"
	"github.com/weir-dev/weir/metrics/httpjson"
	"github.com/weir-dev/weir/metrics/internal/placeholder"
	"github.com/weir-dev/weir/metrics/promql"
)

// isExternal reports whether a Condition is for a source other than Prometheus.
func isExternal(m v1alpha1.ConditionMetric) bool { return m.HTTP != nil || m.Datadog != nil }

// placeholdersOf returns the names of the placeholders that a Condition uses.
func placeholdersOf(m v1alpha1.ConditionMetric) []string {
	switch {
	case m.HTTP != nil:
		return httpjson.Placeholders(*m.HTTP)
	case m.Datadog != nil:
		return placeholder.Names(m.Datadog.Query)
	}
	return promql.Placeholders(m.Query)
}

// conditionQuery returns the query for a Condition. Parameters that lack a value get a sample.
func conditionQuery(request metrics.Request, template metrics.Template, m v1alpha1.ConditionMetric) metrics.ConditionQuery {
	values := sampleArgs(template.Spec.Parameters)
	for name, value := range template.Args {
		values["args."+name] = value
	}
	values["namespace"], values["workload"] = request.Namespace, request.Workload
	return metrics.ConditionQuery{
		Request: request, Template: template.Ref, Metric: m, Values: values,
		Interval: intervalOf(m), Count: cmp.Or(int(m.OutOf), defaultOutOf),
	}
}

// external evaluates a Condition that its source measures.
func (e *evaluation) external(ctx context.Context, source metrics.Source, template metrics.Template, metric v1alpha1.ConditionMetric, test conditionTest) (outcome, error) {
	measurer, ok := source.(metrics.ConditionSource)
	if !ok {
		return outcome{}, &metrics.Error{Failure: metrics.BadQuery, Message: "the metric needs a MetricSource of type " + template.SourceType() + ", not Prometheus"}
	}
	m, err := measurer.Measure(ctx, conditionQuery(e.request, template, metric))
	if err != nil {
		return outcome{}, err //nolint:wrapcheck // Source errors already describe the query.
	}
	test.window = m.Window
	o := e.inconclusive(ReasonFewEvaluations, cmp.Or(m.Message, "the first measurement is at "+m.Next.UTC().Format(time.TimeOnly)+" UTC"))
	var latest metrics.Value
	if len(m.Values) > 0 {
		o, latest = e.judgePoints(test, m.Values), m.Values[len(m.Values)-1]
	}
	// Gaps must give NoData, because Inconclusive is enough for a step that requires only NoFailure.
	switch {
	case o.value == v1alpha1.VerdictFail:
	case latest.Missing == metrics.NoSeries && e.request.StepStart.IsZero() && o.value != v1alpha1.VerdictNoData:
	// The canary has only just started, and no step can end yet.
	case latest.Missing != "":
		o = e.noData(latest.Missing, cmp.Or(m.Message, missingText(latest.Missing)), time.Time{})
	case m.Incomplete != "":
		o = e.noData(metrics.StaleData, m.Incomplete, time.Time{})
	}
	o.next = cmp.Or(m.Next, o.next)
	return o, nil
}

// ValidateSource returns an error for the first metric of a valid template that a source cannot
// measure. namespace is empty if it is not known.
func ValidateSource(template metrics.Template, source *v1alpha1.MetricSourceSpec, namespace string) error {
	for _, m := range template.Spec.Metrics {
		if need, have := metrics.SourceType(m), cmp.Or(source.Type, v1alpha1.SourcePrometheus); need != have {
			return fmt.Errorf("metric %s needs a source of type %s, not %s: name one in metricSourceName", m.Name, need, have)
		}
		if m.Condition == nil {
			continue
		}
		if err := validateExternal(template, *m.Condition, namespace, source); err != nil {
			return fmt.Errorf("metric %s: %w", m.Name, err)
		}
	}
	return nil
}

// validateExternal checks a Condition with sample pods. namespace and source are empty if they are not known.
//
//nolint:wrapcheck // The errors name their field, and callers add the metric.
func validateExternal(template metrics.Template, m v1alpha1.ConditionMetric, namespace string, source *v1alpha1.MetricSourceSpec) error {
	q := conditionQuery(metrics.Request{
		Namespace: cmp.Or(namespace, "default"), Workload: "web", CanaryPods: []string{"web-1"}, StablePods: []string{"web-0"},
	}, template, m)
	switch {
	case m.HTTP != nil:
		return httpjson.Validate(q, source.HTTP)
	case m.Datadog != nil && namespace == "":
		return datadog.Validate(q, nil)
	case m.Datadog != nil:
		return datadog.Validate(q, source.Datadog)
	default:
		return nil
	}
}
