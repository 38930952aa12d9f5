package upgrade

import (
	"testing"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/e2e/framework"
)

// rollBackTwice rolls back v2 and then v3, which stays the Deployment's template. The returned function
// checks that both are still held after the upgrade, under the same revision names.
func rollBackTwice(t *testing.T) (expectHeld func()) {
	t.Helper()
	f := environment.NewFixture(t, "failed")
	f.Timeout = timeout
	f.Deploy(framework.ShopOptions{Replicas: 1, Native: true})
	f.Manage(v1alpha1.RolloutSpec{Steps: framework.HeldSteps(50)})
	ended := func(number int64) framework.Condition {
		return func(r *v1alpha1.Rollout) bool {
			return r.Status.Release.Number == number && r.Status.Release.Stage == v1alpha1.StageAborted
		}
	}
	var revisions []string
	for i, version := range []string{"v2", "v3"} {
		number := int64(i + 1)
		f.Push(version, nil)
		f.Await("the first step", func(r *v1alpha1.Rollout) bool { return r.Status.Release.Number == number && framework.AtStep(0)(r) })
		weir := f.PreviousWeir
		if i > 0 {
			weir = f.Weir
		}
		weir(0, framework.Admin, "abort", framework.Name)
		revisions = append(revisions, f.Await("the rollback", ended(number)).Status.Release.FailedRevision)
	}
	expectPlugins(f, framework.Name, exitFailed, v1alpha1.ReasonRolledBack, "kubectl weir retry")
	return func() {
		t.Helper()
		f.Must(f.EditRollout(t.Context(), func(r *v1alpha1.Rollout) { r.Spec.ProgressDeadline = "1h" }))
		seen := f.Await("the new controller to take over", func(r *v1alpha1.Rollout) bool { return r.Status.ObservedGeneration == r.Generation })
		if got := seen.Status.Release; got.Number != 2 || got.FailedRevision != revisions[1] {
			t.Errorf("the upgrade has made release %d with the failed revision %q of release 2 with %q", got.Number, got.FailedRevision, revisions[1])
		}
		expectPlugins(f, framework.Name, exitFailed, v1alpha1.ReasonRolledBack, "kubectl weir retry")
		f.Push("v2", nil)
		if got := f.Await("the refusal of v2", ended(3)).Status.History[0]; !got.Refused || got.Revision != revisions[0] {
			t.Errorf("revision %s has failed before the upgrade, and now ends as %+v", revisions[0], got)
		}
	}
}
