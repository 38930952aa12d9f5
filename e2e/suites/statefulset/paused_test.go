package statefulset

import (
	"context"
	"slices"
	"testing"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/e2e/framework"
)

// TestBadMetricsInPause checks that a version is rolled back although it was paused before its first pod was ready.
func TestBadMetricsInPause(t *testing.T) {
	t.Parallel()
	for name, steps := range map[string][]v1alpha1.Step{
		"step-has-its-pods": nil,
		"step-lacks-pods":   {framework.Weight(100)},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			s := underAnalysis(t)
			if steps != nil {
				s.Must(s.EditRollout(t.Context(), func(r *v1alpha1.Rollout) { r.Spec.Steps = steps }))
			}

			s.Push("v2", map[string]string{"ERROR_RATE": "1", "START_DELAY": "20s"})
			s.Eventually("the first pod to be replaced", func(context.Context) error {
				return framework.Expect(slices.Contains(s.Created(), "shop-2 v2"), "it has not been")
			})
			weir(s, 0, "pause")

			if r := s.Await("the rollback", framework.RolledBack(1)); !failedInFirstStep(r) {
				t.Errorf("the analysis did not fail the first step: %s", framework.Describe(r))
			}
			s.AwaitPods("v1", "v1", "v1")
			s.ExpectCreated("shop-2 v1")
			s.NoneFailed("v2")
		})
	}
}
