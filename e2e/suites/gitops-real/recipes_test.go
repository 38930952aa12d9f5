package gitopsreal

import (
	"context"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"

	batchv1 "k8s.io/api/batch/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/weir-dev/weir/e2e/framework"
)

// A tool is a recipe of the manual in use.
type tool struct {
	// setImage writes a version into the repository, without a commit.
	setImage func(image, tag string)
	// These wait until the tool shows that state for the last commit.
	releasing, stable, rolledBack func()
	// hasHook is true if the Job "after-TAG" must run after the promotion of a version, and only then.
	hasHook bool
	// installed, if set, replaces stable for the first version.
	installed func()
}

// awaitInstalled waits until both Weir and a tool are done with the first version. After an earlier commit,
// Argo CD can skip its hooks, and Flux can keep reporting a canceled health check.
func (r *repository) awaitInstalled(t tool) {
	r.T.Helper()
	if r.awaitFirstVersion(); t.installed != nil {
		t.installed()
	} else {
		t.stable()
	}
}

// A recipe deploys version v1 of the shop, with more fields of the Rollout's spec.
type recipe func(r *repository, spec string) tool

// hook is the format of a Job that must not run before its version is promoted.
const hook = `
apiVersion: batch/v1
kind: Job
metadata:
  name: after-%s
  annotations: {helm.sh/hook: post-upgrade, argocd.argoproj.io/hook: PostSync}
spec:
  template:
    spec:
      restartPolicy: Never
      containers: [{name: migrate, image: weir.dev/shop:v1, command: ["true"]}]
`

func (r *repository) writeShopAndHook(image, tag string) {
	r.writeShop(image, tag)
	r.write("deploy/hook.yaml", fmt.Sprintf(hook, tag))
}

// expectHook checks whether the hook of a version has run.
func (r *repository) expectHook(tag string, want bool) {
	r.T.Helper()
	get := func(ctx context.Context) error { return r.Admin.Get(ctx, r.Key("after-"+tag), &batchv1.Job{}) }
	if want {
		r.Eventually("the hook of "+tag, get)
	} else if err := get(r.T.Context()); err == nil {
		framework.Unsafe(r.T, "the hook of %s ran without a promotion", tag)
	} else {
		r.Must(client.IgnoreNotFound(err))
	}
}

func application(r *repository, spec string) tool {
	r.writeShop(goodImage, "v1")
	r.writeRollout(spec)
	r.deployWithArgoCD(r.application())
	healthy := func(heals int64) {
		r.awaitApplication("Healthy", "Succeeded")
		r.awaitMessage(r.rename("For the current state, run: kubectl weir why web -n prod"))
		r.expectFewHeals(heals)
	}
	return tool{setImage: r.writeShop, releasing: func() { healthy(1) }, stable: func() { healthy(2) }, rolledBack: func() {
		r.awaitApplication("Degraded", "Succeeded")
		r.awaitMessage(fmt.Sprintf("Release %d was rolled back: ", r.AwaitObserved().Status.Release.Number))
		r.expectFewHeals(2)
	}}
}

func waitingApplication(r *repository, spec string) tool {
	r.writeShopAndHook(goodImage, "v1")
	r.writeRollout(spec)
	_, job, _ := strings.Cut(readFile(r.T, root+"docs/examples/22-hook-after-promotion.yaml"), "---\n")
	r.write("deploy/wait.yaml", replace(r.T, r.rename(job), "--timeout=2h", fromManual(r.T, "--timeout=20s")))
	r.deployWithArgoCD(replace(r.T, r.application(), "limit: 5", fromManual(r.T, "limit: 180")))
	return tool{
		setImage: r.writeShopAndHook, hasHook: true,
		releasing:  func() { r.awaitApplication("Healthy", "Running") },
		stable:     func() { r.awaitApplication("Healthy", "Succeeded") },
		rolledBack: func() { r.awaitApplication("Degraded", "Running") },
	}
}

// fluxTool returns a tool whose Kustomization shows the state, and is ready during a release.
func fluxTool(r *repository, setImage func(image, tag string)) tool {
	ready := func() { r.awaitReady(r.kustomization(), "True", "ReconciliationSucceeded") }
	return tool{setImage: setImage, releasing: ready, stable: ready, rolledBack: func() { r.awaitReady(r.kustomization(), "False", "HealthCheckFailed") }}
}

func kustomization(r *repository, spec string) tool {
	r.writeShop(goodImage, "v1")
	r.writeRollout(spec)
	r.deployWithFlux(r.kustomization())
	return fluxTool(r, r.writeShop)
}

func waitingKustomization(r *repository, spec string) tool {
	r.writeShop(goodImage, "v1")
	r.writeRollout(spec + fromManual(r.T, "readyWhen: Promoted"))
	r.write("deploy/kustomization.yaml", "resources: [shop.yaml, rollout.yaml]\n"+r.block(recipes, "replacements:"))
	r.deployWithFlux(r.prepared(replace(r.T, r.kustomization(), "timeout: 30s", fromManual(r.T, "timeout: 2h"))))
	flux := fluxTool(r, r.writeShop)
	flux.releasing = func() { r.awaitReady(r.kustomization(), "Unknown", "Progressing") }
	return flux
}

// writeHelmRelease writes a HelmRelease at version v1, and returns a function that writes another version.
func (r *repository) writeHelmRelease(manifest string) (setImage func(image, tag string)) {
	setImage = func(image, tag string) {
		r.write("deploy/release.yaml", merge(r.T, manifest, fmt.Sprintf("spec: {values: {image: {repository: %s, tag: %s}}}", image, tag)))
	}
	setImage(goodImage, "v1")
	return setImage
}

func helmRelease(r *repository, spec string) tool {
	r.writeChart(spec, "")
	setImage := r.writeHelmRelease(r.helmRelease())
	r.deployWithFlux(r.kustomization())
	return fluxTool(r, setImage)
}

func waitingHelmRelease(r *repository, spec string) tool {
	r.writeChart(spec, r.block(recipes, "readyWhen: Promoted"))
	r.write("shop/templates/hook.yaml", fmt.Sprintf(hook, "{{ .Values.image.tag }}"))
	manifest := replace(r.T, r.block(recipes, "apiVersion: helm.toolkit"), "disableWait: true", fromManual(r.T, "timeout: 2h"))
	setImage := r.writeHelmRelease(r.prepared(r.forCluster(manifest, "HelmRelease")))
	r.deployWithFlux(r.prepared(merge(r.T, r.kustomization(), "spec: {healthChecks: []}")))
	return tool{
		setImage: setImage, hasHook: true,
		installed:  func() { r.awaitReady(r.helmRelease(), "True", "InstallSucceeded") },
		releasing:  func() { r.awaitReady(r.helmRelease(), "Unknown", "Progressing") },
		stable:     func() { r.awaitReady(r.helmRelease(), "True", "UpgradeSucceeded") },
		rolledBack: func() { r.awaitReady(r.helmRelease(), "False", "UpgradeFailed") },
	}
}

// lint checks that the plugin does not warn of the tools' settings. It reads the live Rollout if that comes from a chart.
func (r *repository) lint() {
	r.T.Helper()
	args := []string{"lint", "-f", filepath.Join(r.dir, "cluster"), "-f", filepath.Join(r.dir, "deploy")}
	if _, err := os.Stat(filepath.Join(r.dir, "deploy", "rollout.yaml")); err != nil {
		r.write("cluster/rendered.yaml", r.MustKubectl(framework.Admin, "", "get", "rollout.weir.dev/shop", "-o", "yaml"))
	}
	weir, err := framework.Binary("weir")
	r.Must(err)
	out, err := exec.CommandContext(r.T.Context(), weir, args...).CombinedOutput()
	if err != nil || regexp.MustCompile("Application|Kustomization|HelmRelease").Match(out) {
		r.T.Errorf("lint objects to the recipe (%v):\n%s", err, out)
	}
}
