package diagnose

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"

	"k8s.io/apimachinery/pkg/util/validation/field"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/metrics"
	"github.com/weir-dev/weir/metrics/datadog"
	"github.com/weir-dev/weir/metrics/httpjson"
	"github.com/weir-dev/weir/metrics/internal/parse"
	"github.com/weir-dev/weir/metrics/judge"
	"github.com/weir-dev/weir/metrics/promql"
)

// builtin lists the placeholders that are available in every template.
var builtin = []string{"namespace", "workload", "canaryPods", "stablePods"}

// Validate checks a template without querying a server. It reports invalid queries, selectors and
// numbers, and unknown placeholders. Each error names its field below path.
func Validate(spec v1alpha1.AnalysisTemplateSpec, path *field.Path) field.ErrorList {
	var errs field.ErrorList
	for i, p := range spec.Parameters {
		if slices.ContainsFunc(spec.Parameters[:i], func(other v1alpha1.Parameter) bool { return other.Name == p.Name }) {
			errs = append(errs, field.Duplicate(path.Child("parameters").Index(i).Child("name"), p.Name))
		}
	}
	if len(spec.Metrics) == 0 {
		errs = append(errs, field.Required(path.Child("metrics"), "name at least one metric"))
	}
	for i, m := range spec.Metrics {
		at := path.Child("metrics").Index(i)
		if slices.ContainsFunc(spec.Metrics[:i], func(other v1alpha1.Metric) bool { return other.Name == m.Name }) {
			errs = append(errs, field.Duplicate(at.Child("name"), m.Name))
		}
		if own, first := metrics.SourceType(m), metrics.SourceType(spec.Metrics[0]); own != first {
			errs = append(errs, field.Invalid(at, m.Name, fmt.Sprintf("it needs a MetricSource of type %s, and the first metric one of type %s: use a template for each source", own, first)))
		}
		errs = append(errs, validateMetric(m, spec.Parameters, at)...)
	}
	return errs
}

// ValidateArgs reports template arguments that are missing, unknown, or make a query invalid.
func ValidateArgs(spec v1alpha1.AnalysisTemplateSpec, args map[string]string, path *field.Path) field.ErrorList {
	values, err := parse.Arguments(spec.Parameters, args)
	if err != nil {
		return field.ErrorList{field.Invalid(path, field.OmitValueType{}, err.Error())}
	}
	var errs field.ErrorList
	for _, m := range spec.Metrics {
		if m.Condition == nil {
			continue
		}
		if parse.IsExternal(*m.Condition) {
			err = validateExternal(metrics.Template{Spec: spec, Args: args}, *m.Condition, "", &v1alpha1.MetricSourceSpec{})
		} else {
			_, err = promql.Expand(m.Condition.Query, withBuiltin(values))
		}
		if err != nil {
			errs = append(errs, field.Invalid(path, field.OmitValueType{}, fmt.Sprintf("metric %s: %v", m.Name, err)))
		}
	}
	return errs
}

// ValidateScope returns an error for the first Condition of a template that cannot be confined to
// a scope. It skips queries that ValidateArgs refuses.
func ValidateScope(template metrics.Template, scope promql.Scope) error {
	s := Lookup{owners: metrics.Owners{Namespace: scope.Namespace, Workload: "WORKLOAD"}}
	for _, m := range template.Spec.Metrics {
		if m.Condition == nil {
			continue
		}
		if query := s.expanded(template, m.Condition.Query); query != "" {
			if _, err := scope.Confine(query); err != nil {
				return fmt.Errorf("metric %s: %w", m.Name, err)
			}
		}
	}
	return nil
}

// withBuiltin adds realistic sample values for the built-in placeholders.
func withBuiltin(values map[string]string) map[string]string {
	for _, name := range builtin {
		values[name] = "web-1"
	}
	return values
}

func validateMetric(m v1alpha1.Metric, parameters []v1alpha1.Parameter, at *field.Path) field.ErrorList {
	given := map[v1alpha1.MetricType]bool{
		v1alpha1.MetricRatio: m.Ratio != nil, v1alpha1.MetricLatency: m.Latency != nil, v1alpha1.MetricCount: m.Count != nil,
		v1alpha1.MetricGauge: m.Gauge != nil, v1alpha1.MetricCondition: m.Condition != nil, v1alpha1.MetricNeighbors: m.Neighbors != nil,
		v1alpha1.MetricCounters: m.Counters != nil || m.Type == v1alpha1.MetricCounters,
	}
	if _, known := given[m.Type]; !known {
		return field.ErrorList{field.NotSupported(at.Child("type"), m.Type, slices.Sorted(maps.Keys(given)))}
	}
	for kind, there := range given {
		if there != (kind == m.Type) {
			return field.ErrorList{field.Invalid(at.Child("type"), m.Type, "the metric must have the field of its type, "+strings.ToLower(string(m.Type))+", and no other")}
		}
	}
	switch m.Type {
	case v1alpha1.MetricRatio:
		return validateRatio(*m.Ratio, at.Child("ratio"))
	case v1alpha1.MetricLatency:
		return validateLatency(*m.Latency, at.Child("latency"))
	case v1alpha1.MetricNeighbors:
		return validateNeighbors(*m.Neighbors, at.Child("neighbors"))
	case v1alpha1.MetricCounters:
		return checkCounterSelectors(m.Counters, at.Child("counters"), validateCounter)
	case v1alpha1.MetricCount:
		return append(validateSelector(m.Count.Events, at.Child("count", "events")), validateTolerance(judge.Events, m.Count.Tolerance, at.Child("count", "tolerance"))...)
	case v1alpha1.MetricGauge:
		return validateGauge(*m.Gauge, at.Child("gauge"))
	default:
		return validateCondition(*m.Condition, parameters, at.Child("condition"))
	}
}

func validateGauge(m v1alpha1.GaugeMetric, at *field.Path) field.ErrorList {
	errs := append(validateSelector(m.Value, at.Child("value")), validateTolerance(judge.Levels, m.Tolerance, at.Child("tolerance"))...)
	if m.Limit == "" {
		return errs
	}
	if m.Worse == v1alpha1.WorseLower {
		errs = append(errs, field.Invalid(at.Child("worse"), m.Worse, "limit is an upper limit: write Higher, or remove limit"))
	}
	if m.Tolerance != nil {
		errs = append(errs, field.Forbidden(at.Child("tolerance"), "limit replaces the comparison: move tolerance to a second metric without limit"))
	}
	return append(errs, validateSelector(m.Limit, at.Child("limit"))...)
}

func validateRatio(m v1alpha1.RatioMetric, at *field.Path) field.ErrorList {
	errs := append(validateTolerance(judge.Errors, m.Tolerance, at.Child("tolerance")), validateBy(m.By, at.Child("by"))...)
	if m.Signal == "" {
		errs = append(errs, validateSelector(m.Bad, at.Child("bad"))...)
		errs = append(errs, validateSelector(m.Total, at.Child("total"))...)
		errs = append(errs, validateUnserved(m, at)...)
	} else {
		errs = append(errs, validateSignal(m.Signal, v1alpha1.SignalRequestErrors, m.Bad+m.Total+m.Refused+m.Active, "bad and total", at.Child("signal"))...)
	}
	if m.MaxRatio != "" {
		if _, err := parse.Percent(m.MaxRatio); err != nil {
			errs = append(errs, field.Invalid(at.Child("maxRatio"), m.MaxRatio, err.Error()))
		}
	}
	return errs
}

// validateUnserved checks the optional selectors of a Ratio.
func validateUnserved(m v1alpha1.RatioMetric, at *field.Path) (errs field.ErrorList) {
	if m.Active != "" {
		errs = validateSelector(m.Active, at.Child("active"))
	}
	if m.Refused == "" {
		return errs
	}
	if both, err := parse.Selectors(m.Refused, m.Total); err == nil && both[0].Name() != both[1].Name() {
		errs = append(errs, field.Invalid(at.Child("refused"), m.Refused, "it must select a part of total: write "+both[0].Named(both[1].Name()).String()))
	}
	return append(errs, validateSelector(m.Refused, at.Child("refused"))...)
}

func validateLatency(m v1alpha1.LatencyMetric, at *field.Path) field.ErrorList {
	errs := append(validateTolerance(judge.Durations, m.Tolerance, at.Child("tolerance")), validateBy(m.By, at.Child("by"))...)
	if m.Signal == "" {
		return append(errs, validateSelector(m.Histogram, at.Child("histogram"))...)
	}
	return append(errs, validateSignal(m.Signal, v1alpha1.SignalRequestDuration, m.Histogram, "a histogram", at.Child("signal"))...)
}

// validateSignal checks that a signal fits the metric type and is not combined with selectors.
func validateSignal(signal, want v1alpha1.Signal, selectors v1alpha1.Selector, names string, at *field.Path) field.ErrorList {
	switch {
	case signal != want:
		return field.ErrorList{field.NotSupported(at, signal, []v1alpha1.Signal{want})}
	case selectors != "":
		return field.ErrorList{field.Invalid(at, signal, fmt.Sprintf("it stands for %s: give either signal, or %s", names, names))}
	}
	return nil
}

func validateSelector(text v1alpha1.Selector, at *field.Path) field.ErrorList {
	if _, err := promql.ParseSelector(string(text)); err != nil {
		if within := promql.Selectors(string(text)); len(within) == 1 {
			return field.ErrorList{field.Invalid(at, text, fmt.Sprintf("write %s alone, without functions such as rate() and sum(): Weir counts by itself", within[0]))}
		}
		return field.ErrorList{field.Invalid(at, text, err.Error())}
	}
	return nil
}

func validateTolerance(kind judge.Kind, t *v1alpha1.Tolerance, at *field.Path) field.ErrorList {
	_, err := parse.Tolerance(kind, "", t)
	if err == nil && kind == judge.Durations {
		_, err = parse.Slowdown(t)
	}
	if err != nil {
		return field.ErrorList{field.Invalid(at, *t, err.Error())}
	}
	return nil
}

func validateCondition(m v1alpha1.ConditionMetric, parameters []v1alpha1.Parameter, at *field.Path) field.ErrorList {
	var errs field.ErrorList
	switch {
	case !parse.IsExternal(m):
		errs = validateQuery(m.Query, parameters, at.Child("query"))
	case m.Query != "" || m.HTTP != nil && m.Datadog != nil:
		errs = append(errs, field.Invalid(at, field.OmitValueType{}, "set exactly one of query, datadog and http"))
	default:
		template := metrics.Template{Spec: v1alpha1.AnalysisTemplateSpec{Parameters: parameters}}
		if err := validateExternal(template, m, "", &v1alpha1.MetricSourceSpec{}); err != nil {
			errs = append(errs, field.Invalid(at, field.OmitValueType{}, err.Error()))
		}
	}
	if _, err := parse.FailWhen(m.FailWhen); err != nil {
		errs = append(errs, field.Invalid(at.Child("failWhen"), m.FailWhen.Value, err.Error()))
	}
	if m.Interval != "" {
		if d, err := m.Interval.Parse(); err != nil {
			errs = append(errs, field.Invalid(at.Child("interval"), m.Interval, err.Error()))
		} else if d < parse.MinInterval {
			errs = append(errs, field.Invalid(at.Child("interval"), m.Interval, "it must be at least 1s"))
		}
	}
	failAfter := cmp.Or(m.FailAfter, parse.DefaultFailAfter)
	outOf := cmp.Or(m.OutOf, parse.DefaultOutOf)
	if failAfter < 0 || outOf < 0 || failAfter > outOf {
		errs = append(errs, field.Invalid(at.Child("failAfter"), m.FailAfter,
			fmt.Sprintf("it may not be greater than outOf (%d): such a metric could never fail", outOf)))
	}
	return errs
}

func validateQuery(query string, parameters []v1alpha1.Parameter, at *field.Path) field.ErrorList {
	if err := promql.Check(query); err != nil {
		return field.ErrorList{field.Invalid(at, query, err.Error())}
	}
	values := withBuiltin(parse.SampleArgs(parameters))
	for _, name := range promql.Placeholders(query) {
		if _, ok := values[name]; ok {
			continue
		}
		remedy := "declare it in parameters"
		if !strings.HasPrefix(name, "args.") {
			remedy = "write {{args.NAME}} for parameters; built in are " + strings.Join(slices.Sorted(slices.Values(builtin)), ", ")
		}
		return field.ErrorList{field.Invalid(at, query, fmt.Sprintf("there is no {{%s}}: %s", name, remedy))}
	}
	if _, err := promql.Expand(query, values); err != nil {
		return field.ErrorList{field.Invalid(at, query, err.Error())}
	}
	return nil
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
	q := parse.ConditionQuery(metrics.Request{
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
