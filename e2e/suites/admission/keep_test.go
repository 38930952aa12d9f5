package admission

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"testing"

	appsv1 "k8s.io/api/apps/v1"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/e2e/framework"
)

// refusal returns nil if err is an error with the given text.
func refusal(err error, text string) error {
	switch {
	case err == nil:
		return errors.New("the request was accepted")
	case !strings.Contains(err.Error(), text):
		return fmt.Errorf("want a refusal with %q: %w", text, err)
	}
	return nil
}

// expectRefusal runs kubectl as the administrator, and reports an error unless it fails with the given text.
func (c cluster) expectRefusal(t *testing.T, text, stdin string, args ...string) {
	t.Helper()
	_, _, err := c.Kubectl(t.Context(), framework.Admin, stdin, append([]string{"--namespace", c.namespace}, args...)...)
	if err := refusal(err, text); err != nil {
		t.Errorf("kubectl %v: %v", args, err)
	}
}

// labelChanges are arguments of kubectl label that must not end the hold.
var labelChanges = []string{"weir.dev/rollout-", "weir.dev/rollout=", "weir.dev/rollout=other", "weir.dev/rollout=Off"}

// markRolledBack pauses the Deployment as Weir does after a rollback.
func (c cluster) markRolledBack(t *testing.T) {
	t.Helper()
	c.kubectl(t, framework.Weir, "", "patch", "deployment/web", "-p",
		`{"metadata":{"annotations":{"weir.dev/paused-by":"weir-rollback"}},"spec":{"paused":true}}`)
}

func TestKeepLabel(t *testing.T) {
	t.Parallel()
	c := newDeployment(t)
	for _, change := range labelChanges {
		_, stderr := c.kubectl(t, framework.GitOps, "", "label", "--overwrite", "deployment/web", change)
		if got := c.deployment(t).Labels[v1alpha1.RolloutLabel]; got != "web" || !strings.Contains(stderr, "set it to off") {
			t.Errorf("after %s the label is %q, and the warning %q", change, got, stderr)
		}
	}
	c.awaitSeen(t)
	c.kubectl(t, framework.GitOps, manifest("v1"), "replace", "-f", "-")
	c.hold(t)

	c.edit(t, framework.Weir, func(d *appsv1.Deployment) { d.Labels = nil })
	if got := c.deployment(t).Labels; len(got) > 0 {
		t.Errorf("Weir cannot remove its label: %v", got)
	}
}

func TestKeepAnnotations(t *testing.T) {
	t.Parallel()
	c := newDeployment(t)
	c.hold(t)
	c.markRolledBack(t)
	for _, args := range [][]string{
		{"annotate", "--overwrite", "deployment/web", "weir.dev/paused-by=weir"},
		{"annotate", "deployment/web", "weir.dev/paused-by-"},
		{"annotate", "deployment/web", "weir.dev/handover=abc"},
		{"rollout", "resume", "deployment/web"},
	} {
		c.kubectl(t, framework.GitOps, "", args...)
		d := c.deployment(t)
		if !d.Spec.Paused || d.Annotations[v1alpha1.PausedByAnnotation] != v1alpha1.PausedByRollback || d.Annotations[v1alpha1.HandoverAnnotation] != "" {
			t.Errorf("after kubectl %v: paused %t, annotations %v", args, d.Spec.Paused, d.Annotations)
		}
	}
	c.kubectl(t, framework.GitOps, manifest("v3"), "apply", "-f", "-")
	if got := c.deployment(t).Annotations[v1alpha1.PausedByAnnotation]; got != v1alpha1.PausedByWeir {
		t.Errorf("a new template is paused by %q", got)
	}
}

func testLabelChangeIsRefused(t *testing.T, s *framework.Sandbox) {
	c := newPaused(t, s)
	c.kubectl(t, framework.GitOps, ring("v1", partitioned(held)), "apply", "-f", "-")
	c.setPartition(t, held)
	for _, change := range labelChanges {
		c.expectRefusal(t, "weir.dev/rollout must stay web", "", "label", "--overwrite", "deployment/web", change)
		c.expectRefusal(t, "weir.dev/rollout must stay shop", "", "label", "--overwrite", "statefulset/cassandra", change)
	}
	c.awaitObserved(t)
	c.kubectl(t, framework.GitOps, unlabeledRing("v2", partitioned(held)), "replace", "-f", "-")

	// While a new template is held, the Deployment's controller does not put its own annotation back.
	for range 2 {
		c.awaitSeen(t)
		c.kubectl(t, framework.GitOps, edit(manifest("v2"), "spec:\n  replicas", "spec:\n  paused: true\n  replicas"), "replace", "-f", "-")
		c.kubectl(t, framework.Weir, "", "patch", "deployment/web", "-p",
			`{"metadata":{"labels":{"weir.dev/rollout":"web"},"annotations":{"weir.dev/paused-by":"weir"}}}`)
		c.expectRefusal(t, "weir.dev/rollout must stay web", "", "label", "deployment/web", "weir.dev/rollout-")
	}
}

func testAnnotationChangeIsRefused(t *testing.T, s *framework.Sandbox) {
	c := newPaused(t, s)
	c.markRolledBack(t)
	c.expectRefusal(t, "kubectl weir retry web", "", "annotate", "--overwrite", "deployment/web", "weir.dev/paused-by=weir")
	c.expectRefusal(t, "weir.dev/handover is Weir's", "", "annotate", "deployment/web", "weir.dev/handover=abc")
	c.kubectl(t, framework.Weir, "", "patch", "deployment/web", "-p", `{"metadata":{"annotations":{"weir.dev/handover":"abc"}},"spec":{"paused":false}}`)
	c.expectRefusal(t, "weir.dev/handover is Weir's", "", "annotate", "deployment/web", "weir.dev/handover-")
	c.kubectl(t, framework.GitOps, "", "label", "--overwrite", "deployment/web", "weir.dev/rollout=off")
	c.kubectl(t, framework.GitOps, "", "annotate", "deployment/web", "weir.dev/handover-")
}

// scaleUp scales the Deployment to one pod, and waits until count returns 1.
func (c cluster) scaleUp(t *testing.T, count func(appsv1.DeploymentStatus) int32) {
	t.Helper()
	c.kubectl(t, framework.GitOps, "", "scale", "deployment/web", "--replicas=1")
	framework.Eventually(t, waitTimeout, "the pod", func(context.Context) error {
		if status := c.deployment(t).Status; count(status) != 1 {
			return fmt.Errorf("the status is %+v", status)
		}
		return nil
	})
}

func testUnpausedTemplateIsRefused(t *testing.T, s *framework.Sandbox) {
	c := newNamespaceOf(t, s)
	c.deploy(t)
	c.kubectl(t, framework.GitOps, "", "set", "image", "deployment/web", "app=weir.dev/shop:v2") // Nothing serves yet.
	c.awaitRolled(t)
	c.scaleUp(t, func(s appsv1.DeploymentStatus) int32 { return s.AvailableReplicas })
	c.expectRefusal(t, "spec.paused must be true for a new template", "", "set", "image", "deployment/web", "app=example/web:v3")
	c.kubectl(t, framework.GitOps, edit(manifest("v3"), "spec:\n  replicas", "spec:\n  paused: true\n  replicas"), "apply", "-f", "-")
}

func TestKeepStatus(t *testing.T) {
	t.Parallel()
	testStatusKeepsTheHold(t, sandbox)
}

// The status subresources accept changes to some of the metadata.
func testStatusKeepsTheHold(t *testing.T, s *framework.Sandbox) {
	c := newNamespaceOf(t, s)
	c.deploy(t)
	c.markRolledBack(t)
	c.kubectl(t, framework.GitOps, ring("v1", partitioned(held)), "apply", "-f", "-")
	c.expectRefusal(t, "must leave the annotations", "", "patch", "deployment/web", "--subresource=status", "-p",
		`{"metadata":{"annotations":{"weir.dev/paused-by":"weir"}}}`)
	c.expectRefusal(t, "weir.dev/rollout must stay shop", "", "patch", "statefulset/cassandra", "--subresource=status", "-p",
		`{"metadata":{"labels":null}}`)
	c.kubectl(t, framework.Admin, "", "patch", "deployment/web", "--subresource=status", "-p", `{"metadata":{"labels":null}}`)
	if got := c.deployment(t).Labels[v1alpha1.RolloutLabel]; got != "web" {
		t.Errorf("a write of the status has changed the Deployment's label to %q", got)
	}
}

func TestKeepStrategy(t *testing.T) {
	t.Parallel()
	testStrategyIsKept(t, sandbox)
}

func testStrategyIsKept(t *testing.T, s *framework.Sandbox) {
	c := newNamespaceOf(t, s)
	c.kubectl(t, framework.GitOps, ring("v1", partitioned(held)), "apply", "-f", "-")
	onDelete := []string{"patch", "statefulset/cassandra", "--type=merge", "-p", `{"spec":{"updateStrategy":{"type":"OnDelete","rollingUpdate":null}}}`}
	c.expectRefusal(t, "must be RollingUpdate, not OnDelete", "", onDelete...)
	c.kubectl(t, framework.GitOps, "", "label", "--overwrite", "statefulset/cassandra", "weir.dev/rollout=off")
	c.kubectl(t, framework.GitOps, "", onDelete...)
}
