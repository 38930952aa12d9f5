package lint_test

import (
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"sync"
	"testing"

	"github.com/weir-dev/weir/charts"
	"github.com/weir-dev/weir/cmd/weir/cli/lint"
)

var chartLinter = sync.OnceValues(func() (*lint.Linter, error) {
	crds, err := fs.Sub(charts.FS, charts.CRDDir)
	if err != nil {
		return nil, err
	}
	warnings, err := charts.FS.ReadFile(charts.WarningsFile)
	if err != nil {
		return nil, err
	}
	return lint.New(crds, warnings)
})

func newLinter(t testing.TB) *lint.Linter {
	t.Helper()
	l, err := chartLinter()
	if err != nil {
		t.Fatal(err)
	}
	return l
}

// check reads and checks a stream.
func check(t *testing.T, l *lint.Linter, r io.Reader) (findings []lint.Finding, checked int) {
	t.Helper()
	objects, err := lint.Read("-", r)
	if err != nil {
		t.Fatal(err)
	}
	return l.Check(t.Context(), objects)
}

// TestExamples checks that the example manifests have no findings.
func TestExamples(t *testing.T) {
	files, err := filepath.Glob("../../../../docs/examples/*.yaml")
	if err != nil || len(files) == 0 {
		t.Fatalf("no examples: %v", err)
	}
	l := newLinter(t)
	for _, name := range files {
		t.Run(filepath.Base(name), func(t *testing.T) {
			file, err := os.Open(name)
			if err != nil {
				t.Fatal(err)
			}
			t.Cleanup(func() { _ = file.Close() })
			findings, checked := check(t, l, file)
			if checked == 0 {
				t.Error("the example has no Weir object")
			}
			for _, f := range findings {
				t.Errorf("%s: %s: %s", f.Object, f.Field, f.Message)
			}
		})
	}
}

func TestFindings(t *testing.T) {
	const freeze = "apiVersion: weir.dev/v1alpha1\nkind: Freeze\nmetadata: {name: sale}\nspec: {reason: sale, "
	const head = "apiVersion: weir.dev/v1alpha1\nkind: Rollout\nmetadata: {name: web}\nspec:\n  workloadRef: {kind: Deployment, name: web}\n"
	cases := map[string]struct {
		reason, document, field, message string
	}{
		"StepName":        {"a name is explained in words", head + "  steps: [{name: First Step}]\n", "spec.steps[0].name", `"First Step": use lowercase letters`},
		"DateOnly":        {"a time gets an example", freeze + "endTime: '2026-11-30'}", "spec.endTime", `"2026-11-30": write a time such as`},
		"Offset":          {"so does an impossible one", freeze + "endTime: '2026-11-30T08:00:00+20:00'}", "spec.endTime", "write a time such as"},
		"LabelValue":      {"no regular expression follows the examples", freeze + "endTime: '2026-11-30T08:00:00Z', namespaceSelector: {matchLabels: {team: a b}}}", "spec.namespaceSelector", "'12345'): it freezes"},
		"UnknownField":    {"a field that does not exist is a typing error", head + "  step: []\n", "spec.step", "'kubectl explain rollout.spec --api-version=weir.dev/v1alpha1'"},
		"UnknownKind":     {"a kind that this version does not have", "apiVersion: weir.dev/v1alpha1\nkind: Rollut\nmetadata: {name: web}\n", "kind", "use one of AnalysisTemplate, Approval"},
		"UnknownDeep":     {"deep in a list, too", head + "  steps: [{weight: 5, gates: {holt: 5m, hold: 5m}}]\n", "spec.steps[0].gates.holt", "explain rollout.spec.steps.gates "},
		"UnknownVersion":  {"or a version that it does not have", "apiVersion: weir.dev/v9\nkind: Rollout\nmetadata: {name: web}\n", "apiVersion", "write weir.dev/v1alpha1"},
		"WeightsGoDown":   {"a CEL rule of the schema", head + "  steps: [{weight: 10}, {weight: 5}]\n", "spec.steps", "may not go down"},
		"BelowOnePercent": {"an order that the schema cannot check", head + "  steps: [{weight: 0.5%}, {weight: 0.25%}]\n", "spec.steps[1].weight", "may not go down"},
		"Enum":            {"a stock check of the schema", head + "  onFailure: Explode\n", "spec.onFailure", "Unsupported value"},
		"WarmUp":          {"warmUp has an upper limit", head + "  analysis: {templateRefs: [{name: a}], warmUp: 4m1s}\n", "spec.analysis.warmUp", "at most 4m: let pods that need longer warm up before"},
		"Weight":          {"what a pattern refuses is said in words", head + "  steps: [{weight: 5%}]\n", "spec.steps[0].weight", "weight is in percent, from 0 to 100"},
		"Rate":            {"of a rate, too", head + "  analysis: {templateRefs: [{name: a}], falseRollbackRate: 1%}\n", "spec.analysis.falseRollbackRate", "falseRollbackRate is in percent, from 1 to 20"},
		"InList":          {"an object in a list", "apiVersion: v1\nkind: List\nitems:\n- {apiVersion: v1, kind: Service}\n- {apiVersion: weir.dev/v1alpha1, kind: Rollout, metadata: {name: web}, spec: {workloadRef: {kind: Deployment, name: web}, step: []}}\n", "spec.step", "no such field"},
		"WarmUpUnit":      {"an invalid duration produces only one finding", head + "  analysis: {templateRefs: [{name: a}], warmUp: \"600\"}\n", "spec.analysis.warmUp", "a duration is written as 90s"},
		"Query": {
			"a query that does not parse",
			"apiVersion: weir.dev/v1alpha1\nkind: ClusterAnalysisTemplate\nmetadata: {name: lag}\nspec:\n  metrics:\n" +
				"  - {name: lag, type: Condition, condition: {query: 'max(', failWhen: {operator: GreaterThan, value: \"1\"}}}\n",
			"spec.metrics[0].condition.query", "unclosed left parenthesis",
		},
		"Functions": {
			"Weir counts by itself",
			"apiVersion: weir.dev/v1alpha1\nkind: AnalysisTemplate\nmetadata: {name: errors}\nspec:\n  metrics:\n" +
				"  - {name: errors, type: Ratio, ratio: {total: r, bad: 'sum(rate(r{code=~\"5..\"}[5m]))'}}\n",
			"spec.metrics[0].ratio.bad", `write r{code=~"5.."} alone, without functions such as rate() and sum()`,
		},
		"DuplicateRoute": {
			"a list whose keys are unique",
			head + "  traffic: {routeRefs: [{kind: HTTPRoute, name: a}, {kind: HTTPRoute, name: a}]}\n", "spec.traffic.routeRefs[1]", "Duplicate",
		},
	}
	l := newLinter(t)
	for name, tc := range cases {
		t.Run(name, func(t *testing.T) {
			findings, checked := check(t, l, strings.NewReader(tc.document))
			if checked != 1 {
				t.Fatalf("checked %d", checked)
			}
			// Each mistake must produce exactly one finding.
			if len(findings) != 1 || findings[0].Field != tc.field || !strings.Contains(findings[0].Message, tc.message) {
				t.Errorf("%s: want one finding, at %s with %q, got %+v", tc.reason, tc.field, tc.message, findings)
			}
		})
	}
}

func TestWarnings(t *testing.T) {
	const head = "apiVersion: weir.dev/v1alpha1\nkind: Rollout\nmetadata: {name: web}\nspec:\n  workloadRef: {kind: Deployment, name: web}\n"
	analysis := func(rest string) string { return head + "  analysis: {templateRefs: [{name: a}]" + rest + "}\n" }
	cases := map[string]struct {
		reason, document, field, message string
	}{
		"Default":        {reason: "the defaults produce no warning", document: head},
		"Analysis":       {reason: "the analysis defaults produce no warning", document: analysis("")},
		"LongEnough":     {reason: "a step that outlasts the warm-up can pass", document: analysis(", warmUp: 4m, timeout: 1h30m")},
		"Timeout":        {"pods are cold until the time is over", analysis(", timeout: 60s"), "spec.analysis.timeout", "cannot pass within 60s, since new pods do not count for the first 60s"},
		"WarmUp":         {"or for longer than the default", analysis(", warmUp: 3m, timeout: 2m"), "spec.analysis.timeout", "within 2m, since new pods do not count for the first 3m"},
		"Step":           {"a step has a time of its own", analysis("") + "  steps: [{weight: 5}, {weight: 10, gates: {analysis: {timeout: 500ms}}}]\n", "spec.steps", "gates.analysis.timeout is not longer than warmUp, which is 60s"},
		"GateOfNothing":  {"a gate waits for metrics that nobody named", head + "  steps: [{weight: 5, gates: {analysis: {require: Pass}}}]\n", "spec.steps", "name metrics in spec.analysis"},
		"Strict":         {"much evidence takes time", analysis(", falseRollbackRate: 0.01%, timeout: 5m"), "spec.analysis.falseRollbackRate", "with 0.01% a failure takes about twice the evidence"},
		"StrictWithTime": {reason: "a strict rate is fine with the default timeout", document: analysis(", falseRollbackRate: 0.01%")},
		"LessStrict":     {reason: "a whole percentage may be written as a number", document: analysis(", falseRollbackRate: 5, timeout: 5m")},
	}
	l := newLinter(t)
	for name, tc := range cases {
		t.Run(name, func(t *testing.T) {
			findings, _ := check(t, l, strings.NewReader(tc.document))
			if tc.field == "" {
				if len(findings) > 0 {
					t.Errorf("%s: got %+v", tc.reason, findings)
				}
				return
			}
			if len(findings) != 1 || !findings[0].Warning || findings[0].Field != tc.field || !strings.Contains(findings[0].Message, tc.message) {
				t.Errorf("%s: want one warning, at %s with %q, got %+v", tc.reason, tc.field, tc.message, findings)
			}
		})
	}
}

// TestMetricWarnings checks the warnings for valid metrics that match nothing or mix both versions.
func TestMetricWarnings(t *testing.T) {
	ratio := func(bad, total string) string {
		return "type: Ratio, ratio: {bad: '" + bad + "', total: '" + total + "'}"
	}
	condition := func(query string) string {
		return "type: Condition, condition: {failWhen: {operator: GreaterThan, value: \"1\"}, query: '" + query + "'}"
	}
	cases := map[string]struct {
		reason, metric, field, message string
	}{
		"Sound":      {reason: "a sound metric", metric: ratio(`r{code=~"5.."}`, "r")},
		"SoundQuery": {reason: "a sound query", metric: condition(`(sum(rate(r{pod=~"{{canaryPods}}",code=~"5.."}[1m])) or vector(0)) / sum(rate(r{pod=~"{{canaryPods}}"}[1m]))`)},
		"SoundMean":  {reason: "a mean is not a ratio", metric: condition(`sum(rate(r_sum{pod=~"{{canaryPods}}"}[1m])) / sum(rate(r_count{pod=~"{{canaryPods}}"}[1m]))`)},
		"SoundLag":   {reason: "the lag of a queue belongs to no version", metric: condition(`sum(kafka_consumergroup_lag{consumergroup="a"})`)},
		"Equal":      {"a pattern behind an equals sign", ratio(`r{code="5.."}`, "r"), "ratio.bad", `code="5.." finds only that very text: write code=~"5.."`},
		"EqualQuery": {"in a query, too", condition(`max(m{pod="{{canaryPods}}"})`), "condition.query", `write pod=~"{{canaryPods}}"`},
		"Name":       {"a letter is missing", ratio(`request_total{code=~"5.."}`, "requests_total"), "ratio.bad", "has nearly the name of requests_total"},
		"Bucket":     {"one of the series of a histogram", "type: Latency, latency: {histogram: r_seconds_bucket}", "latency.histogram", "without the suffix _bucket: write r_seconds"},
		"Job":        {"the job is the name of the Service", ratio(`r{job="web",code=~"5.."}`, "r"), "ratio.bad", "remove it"},
		"JobQuery":   {"in a query, too", condition(`max(m{job="web"})`), "condition.query", `write job=~"web(-canary)?"`},
		"Both":       {"a query of a dashboard", condition(`histogram_quantile(0.9, sum by (le) (rate(r_bucket[5m])))`), "condition.query", `add pod=~"{{canaryPods}}"`},
		"Comment":    {"a folded block has put the divisor into a comment", condition(`sum(r{pod=~"{{canaryPods}}",code="503"}) # errors / sum(r{pod=~"{{canaryPods}}"})`), "condition.query", "seems to hide a part of the query"},
		"NoFailure":  {"a service that never fails has no value", condition(`sum(rate(r{pod=~"{{canaryPods}}",code="503"}[1m])) / sum(rate(r{pod=~"{{canaryPods}}"}[1m]))`), "condition.query", "or vector(0)) / ..., or use type Ratio"},
	}
	l := newLinter(t)
	for name, tc := range cases {
		t.Run(name, func(t *testing.T) {
			document := "apiVersion: weir.dev/v1alpha1\nkind: AnalysisTemplate\nmetadata: {name: a}\nspec: {metrics: [{name: a, " + tc.metric + "}]}\n"
			findings, _ := check(t, l, strings.NewReader(document))
			switch {
			case tc.field == "" && len(findings) > 0:
				t.Errorf("%s: got %+v", tc.reason, findings)
			case tc.field != "" && (len(findings) != 1 || !findings[0].Warning || findings[0].Field != "spec.metrics[0]."+tc.field || !strings.Contains(findings[0].Message, tc.message)):
				t.Errorf("%s: want one warning, at %s with %q, got %+v", tc.reason, tc.field, tc.message, findings)
			}
		})
	}
}

func TestForeignDocuments(t *testing.T) {
	l := newLinter(t)
	findings, checked := check(t, l, strings.NewReader("apiVersion: v1\nkind: Service\nmetadata: {name: a}\n---\n---\nkind: x\n"))
	if checked != 0 || len(findings) != 0 {
		t.Errorf("documents of other groups must be skipped: checked %d, findings %v", checked, findings)
	}
	if _, err := lint.Read("-", strings.NewReader("a: [")); err == nil {
		t.Error("want an error for invalid YAML")
	}
}

// TestManual checks that the complete objects in the README and the manual have no findings.
func TestManual(t *testing.T) {
	files, err := filepath.Glob("../../../../docs/*.md")
	if err != nil || len(files) == 0 {
		t.Fatalf("no pages: %v", err)
	}
	nested, _ := filepath.Glob("../../../../docs/*/*.md") // Glob fails only for a malformed pattern.
	files = append(files, nested...)
	l := newLinter(t)
	block := regexp.MustCompile("(?ms)^( *)```yaml\n(.*?)^ *```$")
	for _, name := range append(files, "../../../../README.md") {
		text, err := os.ReadFile(name)
		if err != nil {
			t.Fatal(err)
		}
		for _, match := range block.FindAllStringSubmatch(string(text), -1) {
			if !strings.Contains(match[2], "apiVersion: weir.dev/") || strings.Contains(match[2], "{{ include") {
				continue // Skip fragments and chart templates.
			}
			findings, _ := check(t, l, strings.NewReader(strings.ReplaceAll("\n"+match[2], "\n"+match[1], "\n")))
			for _, f := range findings {
				t.Errorf("%s: %s: %s: %s", filepath.Base(name), f.Object, f.Field, f.Message)
			}
		}
	}
}
