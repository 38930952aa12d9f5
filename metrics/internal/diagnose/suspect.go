package diagnose

import (
	"fmt"
	"slices"
	"strings"

	"k8s.io/apimachinery/pkg/util/validation/field"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/metrics/promql"
)

// Suspect finds likely mistakes in a valid template without querying a server, such as selectors that
// match nothing or match both versions. Each error names its field below path.
func Suspect(spec v1alpha1.AnalysisTemplateSpec, path *field.Path) field.ErrorList {
	var errs field.ErrorList
	for i, m := range spec.Metrics {
		at := path.Child("metrics").Index(i)
		errs = append(errs, suspectBy(m, at)...)
		switch {
		case m.Ratio != nil && m.Ratio.Signal == "":
			errs = append(errs, suspectSelector(m.Ratio.Bad, at.Child("ratio", "bad"))...)
			errs = append(errs, suspectSelector(m.Ratio.Total, at.Child("ratio", "total"))...)
			errs = append(errs, suspectSelector(m.Ratio.Refused, at.Child("ratio", "refused"))...)
			errs = append(errs, suspectSelector(m.Ratio.Active, at.Child("ratio", "active"))...)
			errs = append(errs, suspectNames(*m.Ratio, at.Child("ratio", "bad"))...)
		case m.Latency != nil && m.Latency.Signal == "":
			errs = append(errs, suspectSelector(m.Latency.Histogram, at.Child("latency", "histogram"))...)
			errs = append(errs, suspectHistogram(m.Latency.Histogram, at.Child("latency", "histogram"))...)
		case m.Counters != nil:
			errs = append(errs, checkCounterSelectors(m.Counters, at.Child("counters"), suspectSelector)...)
		case m.Neighbors != nil:
			errs = append(errs, checkCallSelectors(*m.Neighbors, at.Child("neighbors"), suspectSelector)...)
		case m.Count != nil:
			errs = append(errs, suspectSelector(m.Count.Events, at.Child("count", "events"))...)
		case m.Gauge != nil:
			errs = append(errs, suspectSelector(m.Gauge.Value, at.Child("gauge", "value"))...)
		case m.Condition != nil:
			errs = append(errs, suspectQuery(m.Condition.Query, at.Child("condition", "query"))...)
		}
	}
	return errs
}

// suspect returns a warning about a valid value.
func suspect(at *field.Path, format string, args ...any) *field.Error {
	return field.Invalid(at, field.OmitValueType{}, fmt.Sprintf(format, args...))
}

// suspectSelector checks a selector to which Weir adds the pod matcher.
func suspectSelector(text v1alpha1.Selector, at *field.Path) field.ErrorList {
	s, _ := promql.ParseSelector(string(text)) // Validate reports errors.
	errs := suspectPatterns(s, at)
	for _, c := range s.Conditions() {
		if matchesServiceName(c) {
			errs = append(errs, suspect(at, "%s may be the name of the Service, and the new version has a different Service: remove it, because Weir selects the pods of each version", c.Label))
		}
	}
	return errs
}

// matchesServiceName reports whether c matches a label that the Prometheus Operator sets to the Service name.
func matchesServiceName(c promql.Condition) bool {
	return c.Equal && (c.Label == "job" || c.Label == "service") && !strings.Contains(c.Value, "{{")
}

// suspectPatterns finds regular expressions that are used with = instead of =~.
func suspectPatterns(s promql.Selector, at *field.Path) field.ErrorList {
	var errs field.ErrorList
	for _, c := range s.Conditions() {
		pods := strings.Contains(c.Value, "{{canaryPods}}") || strings.Contains(c.Value, "{{stablePods}}")
		if c.Equal && (promql.IsPattern(c.Value) || pods) {
			errs = append(errs, suspect(at, "%s=%q finds only that very text: write %s", c.Label, c.Value, c.Pattern))
		}
	}
	return errs
}

// suspectNames warns if the metric names in bad and total seem to differ by a typo.
func suspectNames(m v1alpha1.RatioMetric, at *field.Path) field.ErrorList {
	bad, badErr := promql.ParseSelector(string(m.Bad))
	total, totalErr := promql.ParseSelector(string(m.Total))
	if badErr != nil || totalErr != nil || !isTypo(bad.Name(), total.Name()) {
		return nil
	}
	return field.ErrorList{suspect(at, "%s has nearly the name of %s, which total selects: write one of them in both", bad.Name(), total.Name())}
}

// suspectHistogram warns if a selector picks individual series of a classic histogram.
func suspectHistogram(text v1alpha1.Selector, at *field.Path) field.ErrorList {
	s, _ := promql.ParseSelector(string(text)) // Validate reports errors.
	for _, suffix := range []string{"_bucket", "_count", "_sum"} {
		if name, ok := strings.CutSuffix(s.Name(), suffix); ok {
			return field.ErrorList{suspect(at, "a histogram is named without the suffix %s: write %s", suffix, name)}
		}
	}
	if slices.Contains(s.Needs(), "le") {
		return field.ErrorList{suspect(at, "le selects single buckets: leave it out, since Weir needs them all")}
	}
	return nil
}

// suspectQuery checks the query of a Condition.
func suspectQuery(query string, at *field.Path) field.ErrorList {
	var errs field.ErrorList
	for _, comment := range promql.Comments(query) {
		if strings.ContainsAny(comment, "{[") {
			errs = append(errs, suspect(at, "the comment %q seems to hide a part of the query: a YAML block that begins with > joins its lines, so begin it with |", strings.TrimSpace(comment)))
		}
	}
	for _, s := range promql.Selectors(query) {
		errs = append(errs, suspectPatterns(s, at)...)
		for _, c := range s.Conditions() {
			if matchesServiceName(c) && !strings.HasSuffix(c.Value, "-canary") && !promql.IsOfProxy(s.String()) {
				errs = append(errs, suspect(at, `%s may be the name of the Service, which ends in -canary for the new version: write %s=~"%s(-canary)?"`, c.Label, c.Label, c.Value))
			}
		}
	}
	if problem := versionProblem(query); problem != "" {
		errs = append(errs, suspect(at, "%s", problem))
	}
	for _, d := range promql.Divisions(query) {
		if d.LacksDefault() {
			errs = append(errs, suspect(at, "until the first such event is counted the query has no value, and the release is halted: write (%s or vector(0)) / ..., or use type Ratio, which needs no such event", d.Dividend))
		}
	}
	return errs
}

// versionProblem explains why a query that counts events may miss a bad canary, or returns "".
func versionProblem(query string) string {
	switch {
	case promql.SelectsCanary(query) || !promql.Counts(query):
		return ""
	case promql.IsOfProxy(query):
		return "the query does not select the canary, so it can hide a bad one: " + promql.ProxyAdvice
	}
	narrowed, _ := promql.Narrowed(query, "pod", "{{canaryPods}}") // Counts has parsed the query.
	return `the query counts both versions, so it hides a bad canary and blames the canary for shared outages: add pod=~"{{canaryPods}}" to its selectors (` +
		narrowed + "), or use type Ratio, which compares the versions"
}
