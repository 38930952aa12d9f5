package statefulset

import (
	"os"
	"strings"
	"testing"
	"time"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/e2e/framework"
)

// underAnalysis returns a StatefulSet under load, with the manual's example as its Rollout.
func underAnalysis(t *testing.T) *framework.StatefulSet {
	t.Helper()
	s := newSet(t, 3)
	s.Timeout = 4 * time.Minute
	s.Env = map[string]string{"EVEN": "true"} // Pods drain for the default time, so that no request is lost.
	s.SetVersion("v1", nil)
	s.Start(v1alpha1.RolloutSpec{})
	s.LoadService(90)
	example, err := os.ReadFile("../../../docs/examples/27-statefulset.yaml")
	s.Must(err)
	s.ApplyYAML(strings.NewReplacer("search", framework.Name, "warmUp: 2m", "warmUp: 0s").Replace(string(example)))
	s.Sample(15 * time.Second) // The analysis needs a past.
	return s
}

// TestGoodMetrics checks that every step passes by the analysis, including the last, which has no stable pod.
func TestGoodMetrics(t *testing.T) {
	t.Parallel()
	s := underAnalysis(t)
	expectText(t, weir(s, 0, "plan", "--rate=90"), "1 of 3")
	s.Push("v2", nil)
	awaitResult(s, 0)
	s.ExpectCreated("shop-2 v2", "shop-1 v2", "shop-0 v2")
	status := s.Await("the promotion", framework.Promoted(1)).Status
	expectText(t, status.Analysis.Message, "stable before")
	if status.Analysis.Verdict != v1alpha1.VerdictPass || status.Release.UnprovenSteps > 0 || status.History[0].Message != "" {
		framework.Unsafe(t, "promoted without proof: %+v, %+v", status.Analysis, status.History[0])
	}
	s.AtRest()
	s.NoneFailed()
}

// TestBadMetrics checks that a version that fails 20% of its requests gets no further than the first step.
func TestBadMetrics(t *testing.T) {
	t.Parallel()
	s := underAnalysis(t)
	s.Push("v2", map[string]string{"ERROR_RATE": "0.2"})
	awaitResult(s, exitRolledBack)
	if r := s.Await("the rollback", framework.RolledBack(1)); !failedInFirstStep(r) {
		t.Errorf("the analysis did not fail the first step: %s", framework.Describe(r))
	}
	s.ExpectCreated("shop-2 v2", "shop-2 v1")
	expectText(t, weir(s, 0, "why", "--details"), `because of the metric "errors"`, "% bad")
	s.NoneFailed("v2")
}

// TestHoldOnFailure checks that with onFailure Hold, the failed pod keeps its version until an abort.
func TestHoldOnFailure(t *testing.T) {
	t.Parallel()
	s := underAnalysis(t)
	s.Must(s.EditRollout(t.Context(), func(r *v1alpha1.Rollout) { r.Spec.OnFailure = v1alpha1.FailureHold }))
	s.Push("v2", map[string]string{"ERROR_RATE": "0.2"})
	held := func(r *v1alpha1.Rollout) bool {
		return failedInFirstStep(r) && framework.State(r) == v1alpha1.ReasonHeld
	}
	s.Await("the release to halt", held)
	s.Apply()
	s.Consistently("the release stays halted", 3*time.Second, held)
	s.AwaitPods("v1", "v1", "v2")
	s.ExpectCreated("shop-2 v2")
	expectText(t, weir(s, 0, "why"), "shop-2", "abort")
	expectText(t, weir(s, 0, "history"), "pods kept")
	awaitResult(s, exitRolledBack)

	s.AwaitPartition(2)
	weir(s, 0, "restart")
	s.AwaitPods("v1", "v1", "v2")
	s.ExpectCreated("shop-0 v1", "shop-1 v1", "shop-2 v2")
	s.DeletePod("shop-2")
	s.AwaitPods("v1", "v1", "v2")
	s.ExpectCreated("shop-2 v2")

	s.Abort()
	s.AwaitPods("v1", "v1", "v1")
	s.ExpectCreated("shop-2 v1")
	s.NoneFailed("v2")
}

func failedInFirstStep(r *v1alpha1.Rollout) bool {
	return r.Status.Release.Cause == v1alpha1.CauseFailed && r.Status.Analysis.Verdict == v1alpha1.VerdictFail && r.Status.Release.StepIndex == 0
}
