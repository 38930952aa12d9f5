package versions

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"testing"

	appsv1 "k8s.io/api/apps/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/weir-dev/weir/e2e/framework"
	"github.com/weir-dev/weir/e2e/framework/chart"
)

// admin returns the administrator's client for the built-in kinds.
func admin(t *testing.T, s *framework.Sandbox) client.WithWatch {
	t.Helper()
	config, err := s.Config(framework.Admin)
	framework.Must(t, err)
	c, err := client.NewWithWatch(config, client.Options{})
	framework.Must(t, err)
	return c
}

// checkInstallation checks a new installation, with or without mutating policies.
func checkInstallation(t *testing.T, s *framework.Sandbox, mutating bool) {
	t.Helper()
	c := admin(t, s)
	checkController(t, c, mutating)
	framework.CheckPolicyTypes(t, s)
	checkHold(t, s, mutating)
	// The API server takes a moment to serve new CRDs.
	framework.Eventually(t, framework.DefaultTimeout, "the examples to be accepted", func(ctx context.Context) error {
		_, _, err := s.Kubectl(ctx, framework.Admin, "", "apply", "--server-side", "--dry-run=server", "-f", "../../../docs/examples")
		return err
	})
}

// checkController checks that the controller's pods are admitted and have the right hold mode.
func checkController(t *testing.T, c client.WithWatch, mutating bool) {
	t.Helper()
	key := client.ObjectKey{Namespace: chart.Namespace, Name: chart.ReleaseName}
	d, err := framework.Await(t.Context(), c, &appsv1.DeploymentList{}, key, framework.DefaultTimeout, func(d *appsv1.Deployment) bool {
		return d.Status.UpdatedReplicas == *d.Spec.Replicas
	})
	if err != nil {
		framework.Must(t, fmt.Errorf("cannot wait for the controller's pods to be created: %w", err))
	}
	want := "--hold=Paused"
	if mutating {
		want = "--hold=AdmissionPolicy"
	}
	if args := d.Spec.Template.Spec.Containers[0].Args; !slices.Contains(args, want) {
		t.Errorf("the controller has the arguments %q, want %s", args, want)
	}
}

// heldDeployment is a Deployment whose new template is held, and its Rollout.
const heldDeployment = `apiVersion: apps/v1
kind: Deployment
metadata: {name: held, labels: {weir.dev/rollout: held}}
spec:
  replicas: 0
  paused: true
  selector: {matchLabels: {app: held}}
  template:
    metadata: {labels: {app: held}}
    spec: {containers: [{name: app, image: example/held}]}
---
apiVersion: weir.dev/v1alpha1
kind: Rollout
metadata: {name: held}
spec:
  workloadRef: {kind: Deployment, name: held}
`

// checkHold checks that the policies let only Weir resume a Deployment.
func checkHold(t *testing.T, s *framework.Sandbox, mutating bool) {
	t.Helper()
	_, _, err := s.Kubectl(t.Context(), framework.Admin, heldDeployment, "apply", "--server-side", "-f", "-")
	framework.Must(t, err)
	// resume prints spec.paused and the field managers.
	resume := func(ctx context.Context, user framework.User) (string, error) {
		out, _, err := s.Kubectl(ctx, user, "", "patch", "deployment/held", "--dry-run=server", "--field-manager=weir", "--show-managed-fields",
			"-p", `{"spec":{"paused":false,"minReadySeconds":1}}`, "-o", "jsonpath={.spec.paused} {.metadata.managedFields[*].manager}")
		return out, err
	}
	framework.Eventually(t, framework.DefaultTimeout, "the hold to be enforced", func(ctx context.Context) error {
		out, err := resume(ctx, framework.Admin)
		if mutating && strings.HasPrefix(out, "true") || !mutating && strings.Contains(fmt.Sprint(err), "spec.paused must stay true") {
			return nil
		}
		return fmt.Errorf("resuming gives %q, %v", out, err) //nolint:errorlint // The error may be nil.
	})
	out, err := resume(t.Context(), framework.Weir)
	framework.Must(t, err)
	if strings.HasPrefix(out, "true") || mutating && strings.Contains(out, "weir") {
		t.Errorf("Weir's write leaves the Deployment paused, or makes Weir a field manager: %q", out)
	}
	kubectl(t, s, "delete", "rollouts.weir.dev/held")
}
