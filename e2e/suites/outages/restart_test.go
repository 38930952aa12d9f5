package outages

import (
	"context"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/labels"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/e2e/framework"
)

// stillAborted reports whether the first release was aborted, and no other has begun.
func stillAborted(r *v1alpha1.Rollout) bool {
	return r.Status.Release.Number == 1 && r.Status.Release.Stage == v1alpha1.StageAborted
}

// TestRestartAfterRollback restarts the workload while the version that was rolled back is still its
// template: the pods that serve are restarted, and the bad version is not released again.
func TestRestartAfterRollback(t *testing.T) {
	t.Parallel()
	f := openShop(t, "restart-after-rollback", framework.ShopOptions{})
	manage(f, v1alpha1.RolloutSpec{Steps: framework.HeldSteps(25)})
	f.Push("v2", nil)
	f.Await("v2 at its step", framework.AtStep(0))
	stable := f.Abort().Status.Stable.Revision
	restarts(f, stable, func() { f.Weir(0, framework.Admin, "restart", framework.Name) })
	restarts(f, stable, func() {
		f.MustKubectl(framework.GitOps, "", "set", "env", "deployment/"+framework.Name, "STAKATER_DB_SECRET=5d41402a")
	})
	f.Consistently("the bad version to stay rolled back", time.Second, stillAborted)
	f.NoneFailed()
}

// TestChartLabelAfterRollback changes only the chart's label of a version that was aborted, twice. The version stays
// held until a retry, and no stable pod restarts.
func TestChartLabelAfterRollback(t *testing.T) {
	t.Parallel()
	const chart = "helm.sh/chart"
	f := openShop(t, "chart-label", framework.ShopOptions{Template: func(p *corev1.PodTemplateSpec) {
		p.Labels = labels.Merge(p.Labels, labels.Set{chart: "shop-1"})
	}})
	manage(f, v1alpha1.RolloutSpec{Steps: framework.HeldSteps(25)})
	f.Push("v2", nil)
	f.Await("v2 at its step", framework.AtStep(0))
	r := f.Abort()
	stable := f.PodsOf(r.Status.Stable.Revision)
	for _, version := range []string{"shop-2", "shop-3"} {
		failed := r.Status.Release.FailedRevision
		f.Must(f.EditDeployment(t.Context(), func(d *appsv1.Deployment) { d.Spec.Template.Labels[chart] = version }))
		r = f.Await("Weir to see the label", func(r *v1alpha1.Rollout) bool { return r.Status.Release.FailedRevision != failed })
		f.Consistently("the version to stay rolled back", time.Second, stillAborted)
	}
	f.AwaitEvent("StillFailed", chart)
	if why := f.Weir(0, framework.Admin, "why", framework.Name); !strings.Contains(why, chart) {
		t.Errorf("why does not name the label:\n%s", why)
	}
	f.Survived(stable, r.Status.Stable.Revision)
	f.Weir(0, framework.Admin, "retry", framework.Name)
	f.Await("the retry", framework.ReleaseAtStep(2, 0))
}

// TestRestartDuringRelease restarts the workload while a release waits. The stable pods do not wait with it, and
// the plugin also replaces the canary's pod without ending its release.
func TestRestartDuringRelease(t *testing.T) {
	t.Parallel()
	f := openShop(t, "restart-during-release", framework.ShopOptions{})
	manage(f, v1alpha1.RolloutSpec{Steps: framework.HeldSteps(25)})
	f.Push("v2", nil)
	stable := f.Await("v2 at its step", framework.AtStep(0)).Status.Stable.Revision
	restarts(f, stable, func() {
		f.MustKubectl(framework.GitOps, "", "set", "env", "deployment/"+framework.Name, "STAKATER_DB_SECRET=5d41402a")
	})
	canary := f.Await("the restarted v2 at its step", framework.ReleaseAtStep(2, 0)).Status.Canary.Revision
	restarts(f, canary, func() {
		restarts(f, stable, func() { f.Weir(0, framework.Admin, "restart", framework.Name) })
	})
	f.Await("the same release at its step", framework.ReleaseAtStep(2, 0))
	f.NoneFailed()
}

// TestRestartOfOnlyPods restarts the slow pod of each version, whose budget allows no eviction.
func TestRestartOfOnlyPods(t *testing.T) {
	t.Parallel()
	slow := func(p *corev1.PodTemplateSpec) { p.Spec.Containers[0].ReadinessProbe.InitialDelaySeconds = 15 }
	f := openIdle(t, "restart-only-pods", framework.ShopOptions{Replicas: 1, Template: slow}, v1alpha1.RolloutSpec{Steps: framework.HeldSteps(5)})
	f.ApplyYAML(`{apiVersion: policy/v1, kind: PodDisruptionBudget, metadata: {name: all}, spec: {selector: {}, minAvailable: 9}}`)
	f.Push("v2", nil)
	before := f.Await("v2 at its step", framework.AtStep(0)).Status
	f.LoadGateway(framework.GatewayRate)
	restarts(f, before.Canary.Revision, func() {
		restarts(f, before.Stable.Revision, func() { f.Weir(0, framework.Admin, "restart", framework.Name) })
	})
	if events := slices.Concat(f.Events("StableUnavailable"), f.Events("ExposureLowered")); len(events) > 0 {
		t.Errorf("the restart has caused the events %q", events)
	}
	f.NoneFailed()
}

// TestAbortedUndo checks that the previous version stays within reach.
func TestAbortedUndo(t *testing.T) {
	t.Parallel()
	// A revert takes no steps, so only a slow start leaves time to abort it.
	slow := func(p *corev1.PodTemplateSpec) { p.Spec.Containers[0].ReadinessProbe.InitialDelaySeconds = 15 }
	f := openIdle(t, "aborted-undo", framework.ShopOptions{Replicas: 1, Template: slow}, v1alpha1.RolloutSpec{Steps: framework.HeldSteps(25)})
	f.Push("v2", nil)
	f.Await("v2 at its step", framework.AtStep(0))
	f.Weir(0, framework.Admin, "promote", framework.Name)
	f.Await("the promotion", framework.Promoted(1))
	f.Weir(0, framework.Admin, "undo", framework.Name)
	previous := f.Await("the release of v1", func(r *v1alpha1.Rollout) bool { return r.Status.Release.Number == 2 }).Status.Canary.Revision
	f.Weir(0, framework.Admin, "abort", framework.Name, "--revert")
	f.Await("the stable state", framework.InState(v1alpha1.ReasonStable))
	t.Log(f.Weir(0, framework.Admin, "undo", framework.Name))
	f.Await("v1 again", func(r *v1alpha1.Rollout) bool {
		return r.Status.Release.Number == 3 && r.Status.Canary.Revision == previous
	})
}

// TestRestartMarkRemoved restarts the workload, and removes the restart annotation during the release,
// as Flux does.
func TestRestartMarkRemoved(t *testing.T) {
	t.Parallel()
	f := openShop(t, "restart-mark-removed", framework.ShopOptions{})
	manage(f, v1alpha1.RolloutSpec{Steps: framework.HeldSteps(25)})
	restarts(f, f.AwaitObserved().Status.Stable.Revision, func() {
		f.MustKubectl(framework.Admin, "", "rollout", "restart", "deployment/"+framework.Name)
		f.Await("the restart at its step", framework.AtStep(0))
		f.Must(f.EditDeployment(t.Context(), func(d *appsv1.Deployment) { delete(d.Spec.Template.Annotations, "kubectl.kubernetes.io/restartedAt") }))
	})
	f.Await("the stable state", framework.InState(v1alpha1.ReasonStable))
	f.NoneFailed()
}

// restarts checks that a request replaces all pods of a revision, and leaves no others.
func restarts(f *framework.Fixture, stable string, request func()) {
	f.T.Helper()
	before := f.PodsOf(stable)
	time.Sleep(time.Second) // The times of pods and restarts are in whole seconds.
	request()
	f.Eventually("all pods to be replaced", func(context.Context) error {
		old := slices.DeleteFunc(f.PodsOf(stable), func(p corev1.Pod) bool {
			return !slices.ContainsFunc(before, func(was corev1.Pod) bool { return was.UID == p.UID })
		})
		return framework.Expect(len(old) == 0, "%d old pods are left", len(old))
	})
	f.Await("the restart to end", func(r *v1alpha1.Rollout) bool { return r.Status.Release.RestartAt == nil })
	awaitReady(f, stable, len(before))
}

// TestReloadAfterRollback rotates a password that stable needs to be ready, while the template is still
// the rolled-back version. Stakater's Reloader then sets a variable to restart the pods. Stable must get
// new pods, and the bad version must not be released again.
func TestReloadAfterRollback(t *testing.T) {
	t.Parallel()
	f := environment.NewFixture(t, "reload-after-rollback")
	database := filepath.Join(t.TempDir(), "password")
	f.Must(os.WriteFile(database, []byte("one\n"), 0o600))
	secret := &corev1.Secret{ObjectMeta: f.Meta("db"), StringData: map[string]string{"PASSWORD": "one"}}
	f.Create(secret)
	deploy(f, framework.ShopOptions{Template: func(p *corev1.PodTemplateSpec) {
		c := &p.Spec.Containers[0]
		c.EnvFrom = []corev1.EnvFromSource{{SecretRef: &corev1.SecretEnvSource{LocalObjectReference: corev1.LocalObjectReference{Name: secret.Name}}}}
		c.ReadinessProbe = &corev1.Probe{PeriodSeconds: 1, TimeoutSeconds: 10, ProbeHandler: corev1.ProbeHandler{
			Exec: &corev1.ExecAction{Command: []string{"sh", "-c", `grep -qx "$PASSWORD" ` + database}},
		}}
	}})
	manage(f, v1alpha1.RolloutSpec{Steps: framework.HeldSteps(25)})
	f.Push("v2", nil)
	f.Await("v2 at its step", framework.AtStep(0))
	stable := f.Abort().Status.Stable.Revision
	rolledBack := time.Now()

	f.Must(os.WriteFile(database, []byte("two\n"), 0o600))
	f.Must(framework.Edit(t.Context(), f.Admin, secret, func(s *corev1.Secret) { s.Data["PASSWORD"] = []byte("two") }))
	// Weir reads the status of the ReplicaSet, which follows that of the pods.
	f.Must(f.AwaitDeployment(t.Context(), "stable to be down", func(d *appsv1.Deployment) bool { return d.Status.AvailableReplicas == 0 }))
	f.MustKubectl(framework.GitOps, "", "set", "env", "deployment/"+framework.Name, "STAKATER_DB_SECRET=5d41402a")
	awaitReady(f, stable, 3)
	f.AwaitAnswer(framework.ViaGateway, "v1", time.Now())
	f.Await("the bad version to be still rolled back", stillAborted)
	f.ShareIs(framework.ViaGateway, "v2", 0, rolledBack, time.Now())
}
