package alltraffic

import (
	"os"
	"path/filepath"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/e2e/framework"
)

// restartWithNewPassword restarts a workload between releases, while its pods fail with the Secret that they have read.
func restartWithNewPassword(t *testing.T, name string, steps []v1alpha1.Step) *framework.Fixture {
	t.Helper()
	f := environment.NewFixture(t, name)
	f.Timeout = 3 * time.Minute
	revoked := filepath.Join(t.TempDir(), "revoked")
	secret := &corev1.Secret{ObjectMeta: f.Meta("db"), StringData: map[string]string{"OUTAGE_FILE": revoked}}
	f.Create(secret)
	f.Deploy(framework.ShopOptions{Replicas: replicas, Template: func(p *corev1.PodTemplateSpec) {
		p.Spec.Containers[0].EnvFrom = []corev1.EnvFromSource{{SecretRef: &corev1.SecretEnvSource{LocalObjectReference: corev1.LocalObjectReference{Name: secret.Name}}}}
	}})
	f.LoadGateway(rate)
	f.Manage(v1alpha1.RolloutSpec{Traffic: framework.RouteRefs(), Steps: steps, Analysis: f.ErrorAnalysis()})

	f.Must(framework.Edit(t.Context(), f.Admin, secret, func(s *corev1.Secret) { s.Data["OUTAGE_FILE"] = []byte(revoked + "-not") }))
	f.Must(os.WriteFile(revoked, nil, 0o600))
	f.MustKubectl(framework.GitOps, "", "set", "env", "deployment/"+framework.Name, "STAKATER_DB_SECRET=2")

	return f
}

// TestRevokedPassword checks that such a restart skips its soak time once the analysis shows that only the old pods fail.
func TestRevokedPassword(t *testing.T) {
	t.Parallel()
	f := restartWithNewPassword(t, "revoked-password", framework.HeldSteps(25))

	f.AwaitEvent("StepStarted", "only the stable version fails")
	f.Sample(scrape) // The new pods start.
	from, to := f.Sample(scrape)
	f.NoneFailedBetween(framework.ViaGateway, from, to)
}

// TestRevokedPasswordAtApproval checks that Weir replaces the failing pods itself if the restart waits for a person.
func TestRevokedPasswordAtApproval(t *testing.T) {
	t.Parallel()
	steps := framework.HeldSteps(25)
	steps[0].Gates.Approvals = []v1alpha1.ApprovalGate{{Name: "lead"}}
	f := restartWithNewPassword(t, "revoked-password-approval", steps)

	f.AwaitEvent(v1alpha1.ReasonStableFailing, "kubectl weir restart")
	f.Await("the stable pods to be replaced during the step", func(r *v1alpha1.Rollout) bool {
		return r.Status.Release.StableFailure != "" && r.Status.Release.RestartAt == nil && framework.ReleaseAtStep(1, 0)(r)
	})
	f.Sample(scrape) // The last old pod ends.
	from, to := f.Sample(scrape)
	f.NoneFailedBetween(framework.ViaGateway, from, to)
}
