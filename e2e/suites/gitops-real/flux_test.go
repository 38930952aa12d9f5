package gitopsreal

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"time"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	"github.com/weir-dev/weir/e2e/framework"
)

// preparedLabel assigns an object to the controllers that are prepared to wait. All other objects go to
// controllers with Flux's default settings.
const preparedLabel = "sharding.fluxcd.io/key"

var fluxOnce sync.Once

// needFlux starts both sets of Flux's controllers, unless another test has.
func needFlux(t testing.TB) {
	t.Helper()
	fluxOnce.Do(func() {
		dirs := map[string]string{}
		for _, name := range []string{"source-controller", "kustomize-controller", "helm-controller"} {
			dir, err := framework.Binary("flux-" + name)
			framework.Must(t, err)
			dirs[name] = dir
			kubectl(t, "", "apply", "--server-side", "-f", filepath.Join(dir, "crds"))
			environment.AwaitCRDs(t, time.Minute, "-f", filepath.Join(dir, "crds"))
		}
		state := filepath.Join(environment.Dir, "flux")
		framework.Must(t, os.MkdirAll(state, 0o700))
		run := func(process, name string, flags ...string) {
			command := append([]string{filepath.Join(dirs[name], "controller"), "--metrics-addr=0", "--health-addr=0"}, flags...)
			framework.Must(t, start(t.Context(), process, []string{"HOME=" + state, "TMPDIR=" + state}, command...))
		}
		const storage = toolsIP + ":9090"
		run("source-controller", "source-controller", "--storage-addr="+storage, "--storage-adv-addr="+storage, "--storage-path="+state)
		for _, name := range []string{"kustomize-controller", "helm-controller"} {
			run(name, name, "--watch-label-selector=!"+preparedLabel)
			run("prepared-"+name, name, append(preparedFlags(t, name), "--watch-label-selector="+preparedLabel)...)
		}
	})
}

// preparedFlags returns the flags that the manual's patch adds to a controller.
func preparedFlags(t testing.TB, controller string) []string {
	t.Helper()
	patch, err := framework.ManualBlock(recipes, "patches:")
	framework.Must(t, err)
	dir := t.TempDir()
	for name, text := range map[string]string{
		"kustomization.yaml": "resources: [flux.yaml]\n" + patch,
		"flux.yaml":          "{apiVersion: apps/v1, kind: Deployment, metadata: {name: " + controller + "}, spec: {template: {spec: {containers: [{args: []}]}}}}",
	} {
		framework.Must(t, os.WriteFile(filepath.Join(dir, name), []byte(text), 0o600))
	}
	return strings.Fields(kubectl(t, "", "create", "--dry-run=client", "-k", dir, "-o", "jsonpath={..args[*]}"))
}

// prepared assigns a Kustomization or HelmRelease to the controllers that are prepared to wait.
func (r *repository) prepared(manifest string) string {
	return merge(r.T, manifest, "metadata: {labels: {"+preparedLabel+": prepared}}")
}

// kustomization returns the manual's Kustomization.
func (r *repository) kustomization() string {
	return r.forCluster(r.block(recipes, "apiVersion: kustomize.toolkit"), "Kustomization")
}

// helmRelease returns the manual's HelmRelease.
func (r *repository) helmRelease() string {
	return r.forCluster(r.block(recipes, "apiVersion: helm.toolkit"), "HelmRelease")
}

// deployWithFlux makes the first commit, and creates a GitRepository and a Kustomization.
func (r *repository) deployWithFlux(kustomization string) {
	r.T.Helper()
	needFlux(r.T)
	logOnFailure(r.T, "source-controller", "kustomize-controller", "helm-controller")
	source := r.rename(`
apiVersion: source.toolkit.fluxcd.io/v1
kind: GitRepository
metadata: {name: web, namespace: prod}
spec: {url: "https://git.example.com/prod", ref: {branch: main}, interval: 1m}`)
	r.commit()
	r.apply(source)
	r.apply(kustomization)
	r.notify = func() { r.reconcile(source) }
}

// reconcile asks Flux to reconcile an object now, and returns the value that status.lastHandledReconcileAt will have.
func (r *repository) reconcile(manifest string) string {
	r.T.Helper()
	now := time.Now().Format(time.RFC3339Nano)
	kubectl(r.T, manifest, "annotate", "--overwrite", "--field-manager=flux", "-f", "-", "reconcile.fluxcd.io/requestedAt="+now)
	return now
}

// awaitReady waits until Flux has seen the last commit, and an object's Ready condition has a status and a reason.
func (r *repository) awaitReady(manifest, status, reason string) {
	r.T.Helper()
	head := r.head()
	r.awaitObject(r.kustomization(), "at "+head, func(obj *unstructured.Unstructured) bool {
		return strings.HasSuffix(field(obj, "status.lastAttemptedRevision"), head)
	})
	r.awaitObject(manifest, fmt.Sprintf("Ready=%s (%s)", status, reason), func(obj *unstructured.Unstructured) bool {
		conditions, _, _ := unstructured.NestedSlice(obj.Object, "status", "conditions")
		for _, item := range conditions {
			if c := item.(map[string]any); c["type"] == "Ready" {
				return c["status"] == status && c["reason"] == reason && c["observedGeneration"] == obj.GetGeneration()
			}
		}
		return false
	})
}
