package statefulset

import (
	"testing"
	"time"

	"k8s.io/apimachinery/pkg/api/meta"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/e2e/framework"
)

// TestOnlyPodLacksImage checks that a version which takes the service down is reported, and is rolled back long
// before the default progress deadline.
func TestOnlyPodLacksImage(t *testing.T) {
	t.Parallel()
	s := newSet(t, 1)
	s.Timeout = 3 * time.Minute
	s.Start(v1alpha1.RolloutSpec{})
	s.Manifest.Spec.Template.Spec.Containers[0].Image = "weir.dev/missing:v2"
	s.Apply()
	r := s.Await("the outage", framework.InState(v1alpha1.ReasonServiceDown))
	if !meta.IsStatusConditionFalse(r.Status.Conditions, v1alpha1.ConditionReady) {
		t.Errorf("Ready is not False: %s", framework.Describe(r))
	}
	expectText(t, weir(s, 0, "why"), "No pod is available", "cannot get its image")
	s.AwaitEvent(v1alpha1.ReasonServiceDown, "cannot get its image")
	expectText(t, s.Await("the rollback", framework.RolledBack(1)).Status.Release.Message, "took the last pod")
	s.AwaitPods("v1")
}

// TestOnlyPodCrashes checks that a good restart is no outage, that later crashes are, and that a fix ends them.
func TestOnlyPodCrashes(t *testing.T) {
	t.Parallel()
	s := newSet(t, 1)
	s.Timeout = 4 * time.Minute
	s.Start(v1alpha1.RolloutSpec{Steps: framework.HeldPods("100%")})
	s.EndStep(0)
	s.Push("v2", map[string]string{"CRASH_AFTER": "20s"})
	s.Await("the promotion", framework.Promoted(1))
	if events := s.Events(v1alpha1.ReasonServiceDown); len(events) > 0 {
		t.Errorf("the restart is reported as an outage: %q", events)
	}
	s.Await("the outage after the third crash, whose backoff outlasts the push", func(r *v1alpha1.Rollout) bool {
		return framework.State(r) == v1alpha1.ReasonServiceDown && r.Status.Release.PodFailures.Count >= 3
	})
	next := s.Follow()
	s.Push("v3", nil)
	next("the fix", func(r *v1alpha1.Rollout) bool {
		if r.Status.Release.Number == 2 && (framework.State(r) == v1alpha1.ReasonHeld || meta.IsStatusConditionFalse(r.Status.Conditions, v1alpha1.ConditionReady)) {
			t.Errorf("the fix is held, or would fail its sync: %s", framework.Describe(r))
		}
		return framework.Promoted(2)(r)
	})
	s.AwaitEvent(v1alpha1.ConditionDegraded, "does not stay up")
}
