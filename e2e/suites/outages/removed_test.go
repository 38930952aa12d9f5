package outages

import (
	"strings"
	"testing"
	"time"

	appsv1 "k8s.io/api/apps/v1"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/e2e/framework"
)

// TestRemovedWithAPush deletes the Rollout at different moments around the push of a version, as
// tools do that prune: the version rolls out, and so does the next one.
func TestRemovedWithAPush(t *testing.T) {
	for name, gap := range map[string]time.Duration{"at-once": 0, "a-moment-later": 30 * time.Millisecond, "later": 300 * time.Millisecond} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			s := openShop(t, "removed-"+name, framework.ShopOptions{})
			s.manage(v1alpha1.RolloutSpec{})
			s.await("stable at rest", framework.InState(v1alpha1.ReasonStable))
			s.release("v2", nil)
			time.Sleep(gap)
			r, err := s.Rollout(t.Context())
			must(t, err)
			must(t, s.Admin.Delete(t.Context(), r))
			s.rolled("v2")
			s.release("v3", nil)
			s.rolled("v3")
		})
	}
}

// rolled waits until the Deployment runs a version alone, with no mark of Weir's.
func (s *scene) rolled(version string) {
	s.t.Helper()
	must(s.t, s.AwaitDeployment(s.t.Context(), "all pods to be of "+version, func(d *appsv1.Deployment) bool {
		marked := d.Labels[v1alpha1.RolloutLabel] != "" || d.Annotations[v1alpha1.PausedByAnnotation] != ""
		return strings.Contains(d.Spec.Template.Spec.Containers[0].Env[0].Value, version) && !d.Spec.Paused && !marked &&
			d.Status.ObservedGeneration == d.Generation && d.Status.UpdatedReplicas == 3 && d.Status.Replicas == 3 && d.Status.AvailableReplicas == 3
	}))
}

// TestUsersPause pauses a Deployment for reasons of its user's own: nothing ends that but the user.
func TestUsersPause(t *testing.T) {
	t.Parallel()
	s := openShop(t, "users-pause", framework.ShopOptions{})
	pause := func() { must(t, s.EditDeployment(t.Context(), func(d *appsv1.Deployment) { d.Spec.Paused = true })) }
	if withoutMutatingPolicies {
		pause() // With a Rollout it would always be paused.
	}
	s.manage(v1alpha1.RolloutSpec{Steps: []v1alpha1.Step{framework.Hold(50, "1h")}})
	s.await("stable at rest", framework.InState(v1alpha1.ReasonStable))
	if !withoutMutatingPolicies {
		pause()
	}
	s.release("v2", nil)
	r := s.await("the pause to be respected", framework.InState(v1alpha1.ReasonPaused))
	if d, err := s.Deployment(t.Context()); err != nil || !d.Spec.Paused || r.Status.Release.Number != 0 {
		t.Errorf("the pause is ended, or v2 is released: %v, %s", err, framework.Describe(r))
	}
	args := []string{"rollout", "resume", "deployment/shop", "-n", s.Namespace}
	if withoutMutatingPolicies {
		args = []string{"annotate", "deployment/shop", v1alpha1.PausedByAnnotation + "=" + v1alpha1.PausedByWeir, "--overwrite", "-n", s.Namespace}
	}
	if !strings.Contains(framework.Message(r), strings.Join(args[:2], " ")) {
		t.Errorf("the state does not say how to go on: %s", framework.Message(r))
	}
	_, _, err := s.Kubectl(t.Context(), framework.Admin, "", args...)
	must(t, err)
	s.await("v2 at its step", framework.AtStep(0))
}
