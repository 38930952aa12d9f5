package lint_test

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/weir-dev/weir/cmd/weir/cli/lint"
)

// TestTypos checks that a typo produces one finding that suggests the fix.
func TestTypos(t *testing.T) {
	const head = "apiVersion: weir.dev/v1alpha1\nkind: Rollout\nmetadata: {name: web}\nspec:\n  workloadRef: {kind: Deployment, name: web}\n"
	const template = "---\napiVersion: weir.dev/v1alpha1\nkind: AnalysisTemplate\nmetadata: {name: checkout-health}\nspec: {metrics: [{name: e, type: Ratio, ratio: {total: r, bad: 'r{code=~\"5..\"}'}}]}\n"
	const deployment = "---\napiVersion: apps/v1\nkind: Deployment\nmetadata: {name: web}\n"
	step := func(s string) string { return head + "  steps: [{weight: 25, " + s + "}]\n" }
	cases := map[string]struct{ document, field, message string }{
		"QuotedWeight":     {head + "  steps: [{weight: \"25\"}]\n", "spec.steps[0].weight", "as a number such as 25"},
		"WeightInPercent":  {head + "  steps: [{weight: 25%}]\n", "spec.steps[0].weight", "as a number such as 25"},
		"HoldWithoutUnit":  {step("gates: {hold: 10}"), "spec.steps[0].gates.hold", "a duration is written as 90s, 10m or 1h30m"},
		"NameOfApproval":   {step("gates: {approvals: [sre]}"), "spec.steps[0].gates.approvals[0]", "write {name: sre}"},
		"NoListOfApproval": {step("gates: {approvals: {name: sre}}"), "spec.steps[0].gates.approvals", "write each of its items after a dash"},
		"QuotedNumber":     {step("gates: {approvals: [{name: sre, minApprovals: \"2\"}]}"), "spec.steps[0].gates.approvals[0].minApprovals", "write 2, without quotes"},
		"QuotedTruth":      {head + "  paused: \"true\"\n", "spec.paused", "write true, without quotes"},
		"PlainText":        {head + "  steps: [{weight: 25, name: 1}]\n", "spec.steps[0].name", `write "1", in quotes`},
		"Letter":           {head + "  step: [{weight: 25}]\n", "spec.step", "is it steps?"},
		"ArgoWeight":       {head + "  steps: [{setWeight: 25}]\n", "spec.steps[0].setWeight", "Weir has weight of a step"},
		"ArgoPause":        {head + "  steps: [{pause: {}}]\n", "spec.steps[0].pause", "gates: {hold: 10m}"},
		"ArgoObject":       {strings.Replace(head, "weir.dev/", "argoproj.io/", 1), "apiVersion", "an object of Argo Rollouts"},
		"Nameless":         {strings.Replace(head, "name: web", "", 1), "metadata.name", "the name is missing"},
		"NameIsNoText":     {strings.Replace(head, "name: web", "name: off", 1), "metadata.name", "which is not a string: write it in quotes"},
		"NameOfTemplate":   {head + "  analysis: {templateRefs: [{name: checkout-heath}]}\n" + template, "spec.analysis.templateRefs[0].name", "is it checkout-health?"},
		"NameOfRoute":      {head + "  traffic: {routeRefs: [{kind: HTTPRoute, name: shpo}]}\n---\napiVersion: gateway.networking.k8s.io/v1\nkind: HTTPRoute\nmetadata: {name: shop}\n", "spec.traffic.routeRefs[0].name", "is it shop?"},
		"NameOfDeployment": {strings.Replace(head, "Deployment, name: web", "Deployment, name: chekout", 1) + strings.Replace(deployment, "web", "checkout", 1), "spec.workloadRef.name", "is it checkout?"},
		"TwoRollouts":      {head + "---\n" + strings.Replace(head, "metadata: {name: web}", "metadata: {name: shop}", 1), "spec.workloadRef", "Rollout web names the same Deployment"},
		"Recreate":         {head + deployment + "spec: {strategy: {type: Recreate}}\n", "spec.workloadRef", "set it to RollingUpdate"},
		"Elsewhere":        {document: head + "  analysis: {templateRefs: [{name: latency}]}\n" + template + strings.Replace(deployment, "name: web", "name: web, namespace: shop", 1)},
	}
	l := newLinter(t)
	for name, tc := range cases {
		t.Run(name, func(t *testing.T) {
			findings, _ := check(t, l, strings.NewReader(tc.document))
			if tc.field == "" {
				if len(findings) > 0 {
					t.Errorf("want nothing, got %+v", findings)
				}
				return
			}
			if len(findings) != 1 || findings[0].Field != tc.field || !strings.Contains(findings[0].Message, tc.message) {
				t.Errorf("want one finding, at %s with %q, got %+v", tc.field, tc.message, findings)
			}
		})
	}
}

// TestSaved checks that each example, saved with common editor quirks, is either read like the original
// or rejected with a remedy.
func TestSaved(t *testing.T) {
	ways := map[string]struct {
		save func(string) string
		// refusal is a substring of the expected error, or empty if there is none.
		refusal string
	}{
		"Windows":      {save: func(s string) string { return strings.ReplaceAll(s, "\n", "\r\n") }},
		"ByteOrder":    {save: func(s string) string { return "\ufeff" + s }},
		"SpacesAtEnd":  {save: func(s string) string { return strings.ReplaceAll(s, "\n", "  \n") }},
		"NoLastLine":   {save: func(s string) string { return strings.TrimRight(s, "\n") }},
		"Mac":          {func(s string) string { return strings.ReplaceAll(s, "\n", "\r") }, "save the file with Unix line endings"},
		"Tabs":         {func(s string) string { return strings.ReplaceAll(s, "\n  ", "\n\t") }, "is indented with a tab: use spaces"},
		"Markdown":     {func(s string) string { return "```yaml\n" + s + "```\n" }, "line 1 is a Markdown code fence: remove it"},
		"NoBreakSpace": {func(s string) string { return strings.Replace(s, "kind: ", "kind:\u00a0", 1) }, "has a special space character"},
	}
	files, err := filepath.Glob("../../../../docs/examples/*.yaml")
	if err != nil || len(files) == 0 {
		t.Fatalf("no examples: %v", err)
	}
	l := newLinter(t)
	for _, file := range files {
		text, err := os.ReadFile(file)
		if err != nil {
			t.Fatal(err)
		}
		_, want := check(t, l, strings.NewReader(string(text)))
		for name, way := range ways {
			objects, err := lint.Read("-", strings.NewReader(way.save(string(text))))
			switch {
			case way.refusal != "" && (err == nil || !strings.Contains(err.Error(), way.refusal)):
				t.Errorf("%s, saved as %s: want a refusal with %q, got %v", filepath.Base(file), name, way.refusal, err)
			case way.refusal != "":
			case err != nil:
				t.Errorf("%s, saved as %s: %v", filepath.Base(file), name, err)
			default:
				if findings, checked := l.Check(t.Context(), objects); checked != want || len(findings) > 0 {
					t.Errorf("%s, saved as %s: %d objects, want %d, and %+v", filepath.Base(file), name, checked, want, findings)
				}
			}
		}
	}
}

// TestWrongTypeWithOtherErrors checks that a wrong type is explained even if other errors keep the CEL rules from running.
func TestWrongTypeWithOtherErrors(t *testing.T) {
	findings, _ := check(t, newLinter(t), strings.NewReader("apiVersion: weir.dev/v1alpha1\nkind: Rollout\nmetadata: {name: web}\n"+
		"spec: {workloadRef: {kind: Deplyment, name: web}, steps: [{weight: 5, gates: {hold: 10}}]}\n"))
	for _, f := range findings {
		if f.Field == "spec.steps[0].gates.hold" && strings.Contains(f.Message, "90s, 10m or 1h30m") {
			return
		}
	}
	t.Errorf("no finding explains the duration format: %+v", findings)
}
