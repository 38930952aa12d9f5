package admission

import (
	"strings"
	"testing"

	"k8s.io/client-go/rest"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/weir-dev/weir/e2e/framework"
)

// TestRolloutWarnings checks that a valid but probably mistaken Rollout is accepted with a warning.
func TestRolloutWarnings(t *testing.T) {
	const (
		head     = "apiVersion: weir.dev/v1alpha1\nkind: Rollout\nmetadata: {name: web}\nspec:\n  workloadRef: {kind: Deployment, name: web}\n"
		analysis = head + "  analysis: {templateRefs: [{name: a}]"
	)
	cases := map[string]struct {
		reason   string
		manifest string
		want     string
	}{
		"Timeout": {"a step cannot pass while its pods are cold",
			analysis + ", warmUp: 4m, timeout: 3m}\n", "spec.analysis.timeout: metrics that compare versions cannot pass within 3m"},
		"Step": {"nor can one with a time of its own",
			analysis + "}\n  steps: [{weight: 5, gates: {analysis: {timeout: 30s}}}]\n", "spec.steps: metrics that compare versions cannot pass in a step"},
		"NoAnalysis": {"a gate needs metrics",
			head + "  steps: [{weight: 5, gates: {analysis: {require: Pass}}}]\n", "spec.steps: gates.analysis has nothing to wait for"},
		"Class": {"a class may have them",
			head + "  rolloutClassName: standard\n  steps: [{weight: 5, gates: {analysis: {require: Pass}}}]\n", ""},
		"Strict": {"much evidence takes time",
			analysis + ", falseRollbackRate: 0.01%, timeout: 5m}\n", "spec.analysis.falseRollbackRate: with 0.01%"},
		"Sound": {"nobody is warned of what is sound",
			analysis + ", warmUp: 4m, falseRollbackRate: 0.01%}\n  steps: [{weight: 5, gates: {analysis: {timeout: 1h30m}}}]\n", ""},
	}
	c := newNamespace(t)
	for name, tc := range cases {
		t.Run(name, func(t *testing.T) {
			_, stderr := c.kubectl(t, framework.GitOps, tc.manifest, "create", "--dry-run=server", "-f", "-")
			if tc.want == "" && strings.Contains(stderr, "Warning") || !strings.Contains(stderr, tc.want) {
				t.Errorf("%s: want a warning %q, got %q", tc.reason, tc.want, stderr)
			}
		})
	}

	// The controller did not write the spec, so its finalizer patches get no warning.
	c.kubectl(t, framework.GitOps, analysis+", warmUp: 4m, timeout: 3m}\n", "create", "-f", "-")
	for user, warned := range map[framework.User]bool{framework.GitOps: true, framework.Weir: false} {
		_, stderr := c.kubectl(t, user, "", "patch", "rollout", "web", "--type=merge", "-p", `{"metadata":{"annotations":{"by":"`+string(user)+`"}}}`)
		if got := strings.Contains(stderr, "spec.analysis.timeout"); got != warned {
			t.Errorf("%s is warned: %t, want %t", user, got, warned)
		}
	}
}

// TestNoWarningForPrograms checks that a program without a field manager is not mistaken for kubectl rollout undo.
func TestNoWarningForPrograms(t *testing.T) {
	t.Parallel()
	c := newDeployment(t)
	config, err := sandbox.Config(framework.GitOps)
	framework.Must(t, err)
	var warnings strings.Builder
	config.WarningHandler = rest.NewWarningWriter(&warnings, rest.WarningWriterOptions{})
	program, err := client.New(config, client.Options{})
	framework.Must(t, err)
	d := c.deployment(t)
	patch := client.MergeFrom(d.DeepCopy())
	d.Spec.Template.Spec.Containers[0].Image = "example/web:v2"
	framework.Must(t, program.Patch(t.Context(), d, patch))
	if !d.Spec.Paused || warnings.Len() > 0 {
		t.Errorf("paused is %t and the warning is %q, want true and none", d.Spec.Paused, warnings.String())
	}
}
