package capacity

import (
	"strings"
	"testing"

	appsv1 "k8s.io/api/apps/v1"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/e2e/framework"
)

// TestCommands pauses and reverts a rolling update, and then takes the Deployment from Weir during a step.
func TestCommands(t *testing.T) {
	t.Parallel()
	f := deploy(t, "commands", 3, framework.ShopOptions{Replicas: 3, Native: true, Deployment: withoutSurge(t)})
	applyExample(f, false, framework.HeldSteps(25)...)
	expectAvailable(f, 2)
	expectOutput(f, "no extra pods", "plan", framework.Name, "--rate", "100")
	f.Push("v2", nil)
	r := f.Await("the step", framework.AtStep(0))

	f.Weir(0, framework.Admin, "promote", framework.Name)
	f.Must(f.AwaitDeployment(t.Context(), "a second updated pod", func(d *appsv1.Deployment) bool { return d.Status.UpdatedReplicas >= 2 }))
	expectOutput(f, "rolling update is replacing", "why", framework.Name)
	f.Weir(0, framework.Admin, "pause", framework.Name)
	f.Must(f.AwaitDeployment(t.Context(), "the update to stop", func(d *appsv1.Deployment) bool { return d.Spec.Paused }))
	f.Weir(0, framework.Admin, "abort", framework.Name, "--revert")
	f.Weir(0, framework.Admin, "resume", framework.Name)
	f.Await("the revert", framework.InState(v1alpha1.ReasonStable))
	awaitPods(f, r, 3, 0)
	f.AtRest()

	f.Push("v3", nil)
	f.Await("the step", framework.ReleaseAtStep(2, 0))
	f.Weir(0, framework.Admin, "letgo", framework.Name)
	f.Must(f.AwaitDeployment(t.Context(), "the rolling update", framework.RolledOut))
	expectOnly(f, "v3")
	f.NoneFailed()
}

// expectOutput checks that a command prints a phrase, however it wraps its lines.
func expectOutput(f *framework.Fixture, phrase string, args ...string) {
	f.T.Helper()
	if out := f.Weir(0, framework.Admin, args...); !strings.Contains(strings.Join(strings.Fields(out), " "), phrase) {
		f.T.Errorf("weir %v does not say %q:\n%s", args, phrase, out)
	}
}
