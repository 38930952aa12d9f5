package gitopsreal

import (
	"testing"
	"time"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/e2e/framework"
)

// TestRecipes commits a bad version, its fix, and a version that is reverted during its release, under load.
func TestRecipes(t *testing.T) {
	t.Parallel()
	for name, deploy := range map[string]recipe{
		"application": application, "application-waits": waitingApplication,
		"kustomization": kustomization, "kustomization-waits": waitingKustomization,
		"helmrelease": helmRelease, "helmrelease-waits": waitingHelmRelease,
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			r := newRepository(t, name)
			r.ErrorAnalysis()
			tool := deploy(r, approvedSteps+"analysis: {templateRefs: [{name: errors}]}\n")
			r.awaitInstalled(tool)
			r.lint()
			r.LoadGateway(framework.GatewayRate)
			r.CheckWeights()
			push := func(image, tag string) {
				tool.setImage(image, tag)
				r.commit()
			}

			r.MarkFaulty("bad")
			push(framework.BadImage, "bad")
			r.Await("the rollback", framework.RolledBack(1))
			tool.rolledBack()

			push(goodImage, "v2")
			r.awaitRelease(2)
			r.awaitApproval(2)
			tool.releasing()
			// Each tool applies or compares everything at least once in this time.
			began := r.AwaitObserved().Status.Release.VerifiedAt
			r.Consistently("an undisturbed step", 70*time.Second, func(ro *v1alpha1.Rollout) bool {
				return framework.ReleaseAtStep(2, 0)(ro) && ro.Status.Release.VerifiedAt.Equal(began)
			})
			tool.releasing()
			r.expectHook("v2", false)
			r.promote(2)
			tool.stable()
			r.expectHook("v2", tool.hasHook)

			push(goodImage, "v3")
			r.Await("the first step", framework.ReleaseAtStep(3, 0))
			tool.releasing()
			r.revert()
			committed := time.Now()
			r.Await("the end of the step", func(ro *v1alpha1.Rollout) bool { return ro.Status.Release.Stage != v1alpha1.StageProgressing })
			t.Logf("the release ended %s after the revert", time.Since(committed).Round(time.Second))
			r.Await("the stable version", framework.InState(v1alpha1.ReasonStable))
			tool.stable()
			from, to := r.Sample(2 * time.Second)
			r.ShareIs(framework.ViaGateway, "v2", 1, from, to)

			r.expectHook("bad", false)
			r.expectHook("v3", false)
			r.NoneFailed("bad")
			t.Logf("%d requests", r.Log(framework.ViaGateway).All().Total())
		})
	}
}
