package lint_test

import (
	"fmt"
	"strings"
	"testing"
)

// TestSourceRules runs the CRDs' rules for the types of sources, and for their Conditions.
func TestSourceRules(t *testing.T) {
	const (
		source   = "MetricSource\nspec: "
		endpoint = "http: {url: 'https://a.test/{{namespace}}?w={{workload}}'}"
		datadog  = "datadog: {url: 'https://a.test', secretRef: {name: a}}"
	)
	template := func(conditions ...string) string {
		text := "AnalysisTemplate\nspec:\n  metrics:\n"
		for i, c := range conditions {
			text += fmt.Sprintf("  - {name: m%d, type: Condition, condition: {%s, failWhen: {operator: LessThan, value: '1'}}}\n", i, c)
		}
		return text
	}
	l := newLinter(t)
	for _, tc := range []struct{ document, want string }{
		{source + "{type: HTTP, " + endpoint + "}", ""},
		{source + "{type: Datadog, " + datadog + "}", ""},
		{source + "{type: HTTP}", "http is required"},
		{source + "{type: Datadog}", "datadog is required"},
		{source + "{type: HTTP, " + endpoint + ", " + datadog + "}", "not allowed for other types"},
		{source + "{type: Datadog, " + endpoint + ", " + datadog + "}", "not allowed for other types"},
		{source + "{type: HTTP, http: {url: 'https://{{namespace}}.test'}}", "http or https URL"},
		{source + "{type: HTTP, http: {url: 'ftp://a.test'}}", "http or https URL"},
		{source + "{type: HTTP, http: {url: 'https://a.test', method: DELETE}}", "Unsupported value"},
		{source + "{type: Datadog, datadog: {url: a.test, secretRef: {name: a}}}", "http or https URL"},
		{template("http: {value: response}"), ""},
		{template("interval: 1m"), "exactly one of query (for Prometheus)"},
		{template("query: up, http: {value: response}"), "exactly one of query (for Prometheus)"},
		{template("datadog: {query: a}, http: {value: response}"), "exactly one of query (for Prometheus)"},
		{template("http: {value: response, queryParams: [{name: a, value: b}, {name: a, value: c}]}"), "Duplicate"},
		{template("http: {value: result}"), "undeclared reference"},
		{template("query: up", "http: {value: response}"), "a template for each source"},
	} {
		findings, _ := check(t, l, strings.NewReader("apiVersion: weir.dev/v1alpha1\nmetadata: {name: a}\nkind: "+tc.document))
		if len(findings) != min(1, len(tc.want)) || tc.want != "" && !strings.Contains(findings[0].Message, tc.want) {
			t.Errorf("%s\ngot %+v, want %q", tc.document, findings, tc.want)
		}
	}
}
