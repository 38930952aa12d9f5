package gitopsreal

import (
	"fmt"
	"testing"
	"time"

	appsv1 "k8s.io/api/apps/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/e2e/framework"
)

// TestTenWaits checks that another team's commit is applied while a tool waits for ten approvals.
func TestTenWaits(t *testing.T) {
	for name, deploy := range map[string]recipe{
		"application": waitingApplication, "kustomization": waitingKustomization, "helmrelease": waitingHelmRelease,
	} {
		t.Run(name, func(t *testing.T) {
			const waits = 10
			var teams [waits + 1]*repository
			var tools [waits + 1]tool
			for i := range teams {
				teams[i] = newRepository(t, fmt.Sprint("ten-", name, "-", i))
				tools[i] = deploy(teams[i], approvedSteps)
			}
			for i, r := range teams {
				r.awaitInstalled(tools[i])
			}
			for i, r := range teams[:waits] {
				tools[i].setImage(goodImage, "v2")
				r.commit()
			}
			for i, r := range teams[:waits] {
				r.awaitApproval(1)
				tools[i].releasing()
			}
			tools[waits].setImage(goodImage, "v2")
			teams[waits].commit()
			teams[waits].awaitRelease(1)
		})
	}
}

// TestTimeouts checks that a release outlasts two timeouts of a tool that waits for it.
func TestTimeouts(t *testing.T) {
	t.Parallel()
	for name, tc := range map[string]struct {
		deploy recipe
		// shorten sets a short timeout. timedOut waits for it, and retry does what would follow later.
		shorten, timedOut, retry func(*repository)
	}{
		"application": {
			waitingApplication,
			func(r *repository) { r.patch(r.application(), "spec: {syncPolicy: {retry: {limit: 1}}}") },
			func(r *repository) { r.awaitApplication("Healthy", "Failed") },
			func(r *repository) { r.patch(r.application(), "operation: {sync: {}}") },
		},
		"kustomization": {
			waitingKustomization,
			func(r *repository) { r.patch(r.kustomization(), "spec: {timeout: 30s}") },
			func(r *repository) { r.awaitReady(r.kustomization(), "False", "HealthCheckFailed") },
			func(*repository) {},
		},
		"helmrelease": {
			waitingHelmRelease,
			func(r *repository) { r.edit("deploy/release.yaml", "timeout: 2h", "timeout: 30s") },
			func(r *repository) { r.awaitReady(r.helmRelease(), "False", "UpgradeFailed") },
			func(r *repository) { r.reconcile(r.helmRelease()) },
		},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			r := newRepository(t, "timeout-"+name)
			tool := tc.deploy(r, approvedSteps)
			r.awaitInstalled(tool)
			tool.setImage(goodImage, "v2")
			tc.shorten(r)
			r.commit()
			r.awaitApproval(1)
			tc.timedOut(r)
			tc.retry(r)
			tool.releasing()
			tc.timedOut(r)
			r.expectHook("v2", false)
			r.promote(1)
			tc.retry(r)
			tool.stable()
			r.expectHook("v2", tool.hasHook)
		})
	}
}

// TestAbortFirst checks that a revert reaches an Application whose hook waits for the Rollout's health.
func TestAbortFirst(t *testing.T) {
	t.Parallel()
	r := newRepository(t, "abort-first")
	application(r, approvedSteps+"readyWhen: Promoted").stable()
	r.writeShopAndHook(goodImage, "v2")
	r.commit()
	r.awaitApproval(1)
	r.awaitApplication("Progressing", "Running")
	r.Abort()
	r.awaitObject(r.application(), "past a retry", func(app *unstructured.Unstructured) bool {
		retries, _, _ := unstructured.NestedInt64(app.Object, "status", "operationState", "retryCount")
		return retries > 1
	})
	r.revert()
	r.Await("the stable version", framework.InState(v1alpha1.ReasonStable))
	r.awaitApplication("Healthy", "Succeeded")
	r.expectHook("v2", false)
}

// TestUpgradeAfterRollback checks that a new chart version can scale a workload whose version is rolled
// back. Flux must not undo that, and Weir must not release the version again.
func TestUpgradeAfterRollback(t *testing.T) {
	t.Parallel()
	for name, deploy := range map[string]recipe{"helmrelease": helmRelease, "helmrelease-waits": waitingHelmRelease} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			r := newRepository(t, "scaled-"+name)
			tool := deploy(r, approvedSteps)
			r.awaitInstalled(tool)
			tool.setImage(goodImage, "v2")
			r.commit()
			r.awaitApproval(1)
			r.Abort()
			r.edit("shop/Chart.yaml", "version: 0.1.0", "version: 0.2.0")
			r.edit("shop/values.yaml", "replicaCount: 2", "replicaCount: 3")
			r.commit()
			r.AwaitEvent("ScalingReplicaSet", "from 2 to 3")
			tool.rolledBack()
			r.Consistently("the rollback", 20*time.Second, func(ro *v1alpha1.Rollout) bool {
				return ro.Status.Release.Number == 1 && framework.State(ro) == v1alpha1.ReasonRolledBack
			})
			r.Must(r.AwaitDeployment(t.Context(), "three stable pods", func(d *appsv1.Deployment) bool {
				return d.Status.AvailableReplicas == 3 && d.Status.UpdatedReplicas == 0
			}))
		})
	}
}
