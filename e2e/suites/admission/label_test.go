package admission

import (
	"context"
	"strings"
	"testing"

	appsv1 "k8s.io/api/apps/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/e2e/framework"
)

// updatedWithLabel applies a Deployment whose manifest has the label, and then changes its template.
func updatedWithLabel(t *testing.T, s *framework.Sandbox) cluster {
	t.Helper()
	c := newNamespaceOf(t, s)
	c.kubectl(t, framework.GitOps, edit(manifest("v1"), "  name: web\n", "  name: web\n  labels: {weir.dev/rollout: web}\n"), "apply", "-f", "-")
	c.awaitRolled(t)
	c.kubectl(t, framework.GitOps, "", "set", "image", "deployment/web", "app=example/web:v2")
	return c
}

// TestUsersLabel checks that a warning names no Rollout if the label comes from the manifest, since there may be none.
func TestUsersLabel(t *testing.T) {
	t.Parallel()
	c := updatedWithLabel(t, sandbox)
	c.edit(t, framework.Weir, func(d *appsv1.Deployment) { d.Spec.Paused = false })
	c.awaitRolled(t)
	for _, tc := range []struct{ command, outcome string }{{"undo", "not rolled back yet"}, {"resume", "still paused"}} {
		_, text := c.kubectl(t, framework.GitOps, "", "rollout", tc.command, "deployment/web")
		if !strings.Contains(text, tc.outcome) || !strings.Contains(text, "kubectl weir get -n "+c.namespace) || strings.Contains(text, "Rollout") {
			t.Errorf("rollout %s prints %q, want the warning %q without a Rollout's name", tc.command, text, tc.outcome)
		}
	}
}

// testPauseNeedsRollout checks that a Deployment whose manifest has the label must stay paused only if a Rollout names it.
func testPauseNeedsRollout(t *testing.T, s *framework.Sandbox) {
	c := updatedWithLabel(t, s)
	c.kubectl(t, framework.GitOps, "", "patch", "deployment/web", "-p", `{"spec":{"paused":true}}`)
	// resume returns the refusal.
	resume := func(ctx context.Context) string {
		_, stderr, _ := s.Kubectl(ctx, framework.GitOps, "", "patch", "deployment/web", "-n", c.namespace, "--dry-run=server", "-p", `{"spec":{"paused":false}}`)
		return stderr
	}
	for _, workload := range []string{"other", "web"} {
		if text := resume(t.Context()); text != "" {
			t.Errorf("no Rollout names the Deployment, but kubectl prints: %s", text)
		}
		rollout := &v1alpha1.Rollout{ObjectMeta: metav1.ObjectMeta{Namespace: c.namespace, Name: workload}}
		rollout.Spec.WorkloadRef = v1alpha1.WorkloadReference{Kind: v1alpha1.KindDeployment, Name: workload}
		framework.Must(t, c.client(t, framework.Admin).Create(t.Context(), rollout))
	}
	framework.Eventually(t, waitTimeout, "the policy to see the Rollout", func(ctx context.Context) error {
		text := resume(ctx)
		return framework.Expect(strings.Contains(text, "Rollout web releases this Deployment in steps"), "kubectl prints %q", text)
	})
}
