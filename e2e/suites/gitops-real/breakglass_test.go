package gitopsreal

import (
	"strings"
	"testing"
	"time"

	appsv1 "k8s.io/api/apps/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/e2e/framework"
)

// TestBreakGlass checks that Flux undoes neither a pause nor the manual's steps without the plugin.
func TestBreakGlass(t *testing.T) {
	t.Parallel()
	r := releaseWithFlux(t, "glass")
	r.Weir(0, framework.Admin, "pause", framework.Name)
	r.syncFlux()
	if !r.AwaitObserved().Spec.Paused {
		t.Error("Flux has ended the pause")
	}
	r.Weir(0, framework.Admin, "resume", framework.Name)

	r.breakGlass("$ kubectl label deployment/web weir.dev/rollout=off")
	r.expectLetGo("v2")

	r.breakGlass("$ kubectl label deployment/web weir.dev/rollout-")
	r.syncFlux()
	r.Must(r.AwaitDeployment(t.Context(), "Weir's label", func(d *appsv1.Deployment) bool { return d.Labels[v1alpha1.RolloutLabel] == framework.Name }))
}

// TestBreakGlassToStable checks the manual's way to keep the stable version while Git has another.
func TestBreakGlassToStable(t *testing.T) {
	t.Parallel()
	r := releaseWithFlux(t, "glass-stable")
	r.expectAdvice(0, "Stop its syncs", "letgo", "--dry-run")
	r.breakGlass("$ kubectl patch kustomization/web")
	r.expectAdvice(0, "Flux still has the template", "abort", "--revert")
	r.Weir(0, framework.Admin, "letgo", framework.Name)
	r.expectLetGo("v1")
}

// TestAdvice follows Weir's advice for a workload that Flux manages.
func TestAdvice(t *testing.T) {
	t.Parallel()
	r := releaseWithFlux(t, "advice")
	for _, next := range []int64{2, 3} {
		r.revert()
		r.Await("the withdrawal", framework.InState(v1alpha1.ReasonStable))
		r.revert()
		r.awaitApproval(next)
	}
	r.expectAdvice(0, "withdrawn 2 times in a row", "why")
	r.expectAdvice(0, "Then revert the change in Git", "why")
	r.expectAdvice(1, "and then revert the change in Git", "undo")

	r.Weir(0, framework.Admin, "abort", framework.Name)
	r.syncFlux()
	r.Await("the rollback", framework.InState(v1alpha1.ReasonRolledBack))
	r.expectAdvice(0, "revert the change in Git: Flux undoes", "why")
	r.revert()
	r.Await("the stable version", framework.InState(v1alpha1.ReasonStable))
}

// releaseWithFlux returns a repository whose version v2 waits for an approval.
func releaseWithFlux(t *testing.T, namespace string) *repository {
	t.Helper()
	r := newRepository(t, namespace)
	flux := kustomization(r, approvedSteps)
	r.awaitInstalled(flux)
	flux.setImage(goodImage, "v2")
	r.commit()
	r.awaitApproval(1)
	flux.releasing()
	return r
}

// breakGlass runs the commands of a block in the manual.
func (r *repository) breakGlass(begin string) {
	r.T.Helper()
	for line := range strings.Lines(r.block("operate/break-glass.md", begin)) {
		command, _, _ := strings.Cut(strings.TrimPrefix(line, "$ kubectl "), "#")
		r.MustKubectl(framework.Admin, "", strings.Fields(strings.ReplaceAll(command, "'", ""))...)
	}
}

// syncFlux has Flux reconcile the Kustomization, and waits for the end of that.
func (r *repository) syncFlux() {
	r.T.Helper()
	at := r.reconcile(r.kustomization())
	r.awaitObject(r.kustomization(), "reconciled", func(obj *unstructured.Unstructured) bool {
		return field(obj, "status.lastHandledReconcileAt") == at
	})
}

// expectLetGo checks that after a sync, the Deployment is not Weir's and serves only a version.
func (r *repository) expectLetGo(version string) {
	r.T.Helper()
	r.syncFlux()
	d := &appsv1.Deployment{}
	if r.Get(framework.Name, d); d.Labels[v1alpha1.RolloutLabel] != v1alpha1.RolloutOff || d.Spec.Paused {
		r.T.Fatalf("after a sync, the Deployment has the labels %v, and paused is %t", d.Labels, d.Spec.Paused)
	}
	r.Must(r.AwaitDeployment(r.T.Context(), "the rolling update", framework.RolledOut))
	r.Await("the end of the release", framework.InState(v1alpha1.ReasonUnsupported))
	r.LoadGateway(framework.GatewayRate)
	from, to := r.Sample(2 * time.Second)
	r.ShareIs(framework.ViaGateway, version, 1, from, to)
}

// expectAdvice checks the exit code of a command for the shop, and that it prints a text and does not advise --revert.
func (r *repository) expectAdvice(code int, text string, command ...string) {
	r.T.Helper()
	out := r.Weir(code, framework.Admin, append(command, framework.Name)...)
	if !strings.Contains(strings.Join(strings.Fields(out), " "), text) || strings.Contains(out, "--revert") {
		r.T.Errorf("%s: want %q and no --revert in:\n%s", command, text, out)
	}
}
