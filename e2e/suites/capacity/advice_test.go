package capacity

import (
	"testing"
	"time"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/e2e/framework"
)

// TestAdvice follows Weir's messages from a release that a quota blocks to its promotion. The first one
// suggests Replace, and the second one refuses the Deployment's default maxSurge.
func TestAdvice(t *testing.T) {
	t.Parallel()
	f := deploy(t, "advice", 2, framework.ShopOptions{Replicas: 2, Native: true})
	f.Manage(v1alpha1.RolloutSpec{Steps: framework.HeldSteps(50)})
	f.Push("v2", nil)
	f.Await("the suggestion", says(v1alpha1.ReasonHeld, "set spec.capacity.type to Replace, then abort and retry"))
	f.AwaitEvent("LessSafe", "spec.capacity.type Replace")

	f.Must(f.EditRollout(t.Context(), func(r *v1alpha1.Rollout) { r.Spec.Capacity.Type = v1alpha1.CapacityReplace }))
	f.Weir(0, framework.Admin, "abort", framework.Name)
	refused := says(v1alpha1.ReasonInvalidSpec, "set maxSurge: 0 and maxUnavailable: 1")
	f.Await("the refusal", func(r *v1alpha1.Rollout) bool { return refused(r) && !r.Status.Release.Stage.UnderWay() })
	f.Consistently("the refusal", 2*time.Second, refused)
	f.NeverServed(framework.ViaService, "v2")

	f.Must(f.EditDeployment(t.Context(), withoutSurge(t)))
	f.Await("the strategy to be accepted", framework.InState(v1alpha1.ReasonRolledBack))
	f.Weir(0, framework.Admin, "retry", framework.Name)
	r := f.Await("the step", framework.ReleaseAtStep(2, 0))
	awaitPods(f, r, 1, 1)
	finish(f, r, "v2")
	f.NoneFailed()
}
