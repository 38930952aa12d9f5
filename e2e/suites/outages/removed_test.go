package outages

import (
	"strings"
	"testing"
	"time"

	appsv1 "k8s.io/api/apps/v1"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/e2e/framework"
)

// TestRemovedWithAPush deletes the Rollout at various times around a push, as pruning tools do. That
// version and the next must both roll out.
func TestRemovedWithAPush(t *testing.T) {
	t.Parallel()
	for name, gap := range map[string]time.Duration{"at-once": 0, "a-moment-later": 30 * time.Millisecond, "later": 300 * time.Millisecond} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			f := openIdle(t, "removed-"+name, framework.ShopOptions{Replicas: 3}, v1alpha1.RolloutSpec{})
			f.Push("v2", map[string]string{"START_DELAY": "3s"}) // It must not serve before the deletion.
			time.Sleep(gap)
			f.Delete(&v1alpha1.Rollout{ObjectMeta: f.Meta(framework.Name)})
			awaitRolledOut(f, "v2")
			f.Push("v3", nil)
			awaitRolledOut(f, "v3")
		})
	}
}

// awaitRolledOut waits until the Deployment runs only the given version and has none of Weir's metadata.
func awaitRolledOut(f *framework.Fixture, version string) {
	f.T.Helper()
	f.Must(f.AwaitDeployment(f.T.Context(), "all pods to be of "+version, func(d *appsv1.Deployment) bool {
		marked := d.Labels[v1alpha1.RolloutLabel] != "" || d.Annotations[v1alpha1.PausedByAnnotation] != ""
		return strings.Contains(d.Spec.Template.Spec.Containers[0].Env[0].Value, version) && !d.Spec.Paused && !marked && framework.RolledOut(d)
	}))
}

// TestUsersPause checks that Weir never resumes a Deployment that its user has paused.
func TestUsersPause(t *testing.T) {
	t.Parallel()
	f := openShop(t, "users-pause", framework.ShopOptions{})
	pause := func() { f.Must(f.EditDeployment(t.Context(), func(d *appsv1.Deployment) { d.Spec.Paused = true })) }
	if framework.PausedMode() {
		pause() // With a Rollout it would always be paused.
	}
	manage(f, v1alpha1.RolloutSpec{Steps: []v1alpha1.Step{framework.Hold(50, "1h")}})
	if !framework.PausedMode() {
		pause()
	}
	f.Push("v2", nil)
	r := f.Await("the pause to be respected", framework.InState(v1alpha1.ReasonPaused))
	if d, err := f.Deployment(t.Context()); err != nil || !d.Spec.Paused || r.Status.Release.Number != 0 {
		t.Errorf("the pause is ended, or v2 is released: %v, %s", err, framework.Describe(r))
	}
	args := []string{"rollout", "resume", "deployment/shop"}
	if framework.PausedMode() {
		args = []string{"annotate", "deployment/shop", v1alpha1.PausedByAnnotation + "=" + v1alpha1.PausedByWeir, "--overwrite"}
	}
	if !strings.Contains(framework.Message(r), strings.Join(args[:2], " ")) {
		t.Errorf("the state does not say how to go on: %s", framework.Message(r))
	}
	f.MustKubectl(framework.Admin, "", args...)
	f.Await("v2 at its step", framework.AtStep(0))
}
