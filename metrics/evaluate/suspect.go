package evaluate

import (
	"fmt"
	"slices"
	"strings"

	"k8s.io/apimachinery/pkg/util/validation/field"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/metrics/promql"
)

// Suspect finds what a valid template says and hardly means, as far as that can be seen without a
// server: such metrics find nothing, or look at both versions. Each error names its field below path.
func Suspect(spec v1alpha1.AnalysisTemplateSpec, path *field.Path) field.ErrorList {
	var errs field.ErrorList
	for i, m := range spec.Metrics {
		at := path.Child("metrics").Index(i)
		switch {
		case m.Ratio != nil && m.Ratio.Signal == "":
			errs = append(errs, suspectSelector(m.Ratio.Bad, at.Child("ratio", "bad"))...)
			errs = append(errs, suspectSelector(m.Ratio.Total, at.Child("ratio", "total"))...)
			errs = append(errs, suspectNames(*m.Ratio, at.Child("ratio", "bad"))...)
		case m.Latency != nil && m.Latency.Signal == "":
			errs = append(errs, suspectSelector(m.Latency.Histogram, at.Child("latency", "histogram"))...)
			errs = append(errs, suspectHistogram(m.Latency.Histogram, at.Child("latency", "histogram"))...)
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

// suspect is an error about a value that is valid.
func suspect(at *field.Path, format string, args ...any) *field.Error {
	return field.Invalid(at, field.OmitValueType{}, fmt.Sprintf(format, args...))
}

// suspectSelector looks at a selector to which the pods of each version are added.
func suspectSelector(text v1alpha1.Selector, at *field.Path) field.ErrorList {
	s, err := promql.ParseSelector(string(text))
	if err != nil {
		return nil // Validate says so.
	}
	errs := suspectPatterns(s, at)
	for _, c := range s.Conditions() {
		if ofService(c) {
			errs = append(errs, suspect(at, "%s may be the name of the Service, and the new version has a different Service: remove it, because Weir selects the pods of each version", c.Label))
		}
	}
	return errs
}

// ofService tells whether a condition is on a label that the Prometheus Operator gives the name of
// the Service.
func ofService(c promql.Condition) bool {
	return c.Equal && (c.Label == "job" || c.Label == "service") && !strings.Contains(c.Value, "{{")
}

// suspectPatterns finds regular expressions that are taken as they are written.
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

// suspectNames finds bad events whose counter has nearly the name of that of all events.
func suspectNames(m v1alpha1.RatioMetric, at *field.Path) field.ErrorList {
	bad, badErr := promql.ParseSelector(string(m.Bad))
	total, totalErr := promql.ParseSelector(string(m.Total))
	if badErr != nil || totalErr != nil || !slipped(bad.Name(), total.Name()) {
		return nil
	}
	return field.ErrorList{suspect(at, "%s has nearly the name of %s, which total selects: write one of them in both", bad.Name(), total.Name())}
}

// suspectHistogram finds the names and labels of the series that a classic histogram consists of.
func suspectHistogram(text v1alpha1.Selector, at *field.Path) field.ErrorList {
	s, err := promql.ParseSelector(string(text))
	if err != nil {
		return nil
	}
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

// suspectQuery looks at a query of one's own.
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
			if ofService(c) {
				errs = append(errs, suspect(at, `%s may be the name of the Service, which ends in -canary for the new version: write %s=~"%s(-canary)?"`, c.Label, c.Label, c.Value))
			}
		}
	}
	if !slices.Contains(promql.Placeholders(query), "canaryPods") && promql.Counts(query) {
		errs = append(errs, suspect(at, `the query counts both versions, so it hides a bad canary and blames the canary for shared outages: add pod=~"{{canaryPods}}" to its selectors%s, or use type Ratio, which compares the versions`, narrowed(query)))
	}
	for _, d := range promql.Divisions(query) {
		if narrower(d) && !promql.Alternative(d.Dividend) {
			errs = append(errs, suspect(at, "until the first such event is counted the query has no value, and the release is held: write (%s or vector(0)) / ..., or use type Ratio, which needs no such event", d.Dividend))
		}
	}
	return errs
}

// narrowed is a query that selects the canary's pods, in words.
func narrowed(query string) string {
	text, err := promql.Narrowed(query, "pod", "{{canaryPods}}")
	if err != nil {
		return ""
	}
	return " (" + text + ")"
}

// narrower tells whether a part is divided by a whole: some events of a counter by all of them.
func narrower(d promql.Division) bool {
	for _, some := range promql.Selectors(d.Dividend) {
		for _, all := range promql.Selectors(d.Divisor) {
			if some.Within(all) && !all.Within(some) {
				return true
			}
		}
	}
	return false
}
