package gitops

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"testing"

	"github.com/argoproj/argo-cd/gitops-engine/pkg/health"
	"github.com/argoproj/argo-cd/gitops-engine/pkg/sync"
	"github.com/argoproj/argo-cd/gitops-engine/pkg/sync/common"
	"github.com/argoproj/argo-cd/gitops-engine/pkg/sync/hook"
	"github.com/argoproj/argo-cd/gitops-engine/pkg/utils/kube"
	"github.com/go-logr/logr"
	"helm.sh/helm/v4/pkg/action"
	release "helm.sh/helm/v4/pkg/release/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/e2e/framework"
)

// lastWave is applied once all earlier sync waves are healthy.
const lastWave = `
apiVersion: v1
kind: ConfigMap
metadata:
  name: last
  annotations: {argocd.argoproj.io/sync-wave: "1"}
`

// rendered returns the chart's objects as Argo CD applies them, plus an object in a later wave.
func (h *helm) rendered() []*unstructured.Unstructured {
	h.T.Helper()
	install := action.NewInstall(h.config)
	install.ReleaseName, install.Namespace, install.DryRunStrategy = framework.Name, h.Namespace, action.DryRunClient
	made, err := install.RunWithContext(h.T.Context(), h.chart, h.values)
	h.Must(err)
	text := made.(*release.Release).Manifest + "---" + lastWave
	for _, hook := range made.(*release.Release).Hooks {
		if slices.Contains(hook.Events, release.HookPostUpgrade) {
			text += "\n---\n" + hook.Manifest
		}
	}
	objects, err := kube.SplitYAML([]byte(text))
	h.Must(err)
	for _, obj := range objects {
		obj.SetNamespace(h.Namespace)
	}
	return objects
}

// sync applies objects as Argo CD does, wave by wave, and checks that the sync succeeds.
func (h *helm) sync(what string) {
	h.T.Helper()
	var err error
	result := h.startSync(h.afterWave)
	h.Eventually("the sync of "+what+" to end", func(context.Context) error {
		err = result()
		return framework.Expect(!errors.Is(err, errRunning), "%v", err)
	})
	if err != nil {
		h.T.Fatalf("the sync of %s: %v", what, err)
	}
}

// startSync returns a function that advances a sync and returns its result so far.
func (h *helm) startSync(afterWave common.SyncWaveHook) (result func() error) {
	h.T.Helper()
	var (
		config, err = h.Config(framework.Admin)
		objects     = h.rendered()
		kubectl     = newKubectl()
		began       = metav1.Now()
		phase       = common.OperationRunning
		message     string
		results     []common.ResourceSyncResult
	)
	h.Must(err)
	advance := func() {
		var seen sync.ReconciliationResult
		for _, obj := range objects {
			live, err := kubectl.GetResource(h.T.Context(), config, obj.GroupVersionKind(), obj.GetName(), h.Namespace)
			if apierrors.IsNotFound(err) {
				live, err = nil, nil
			}
			h.Must(err)
			if hook.IsHook(obj) {
				// As in sync.Reconcile, hooks are not targets, so a live hook is paired with a nil target.
				if seen.Hooks, obj = append(seen.Hooks, obj), nil; live == nil {
					continue
				}
			}
			seen.Target, seen.Live = append(seen.Target, obj), append(seen.Live, live)
		}
		operation, cleanup, err := sync.NewSyncContext("1", seen, config, config, kubectl, h.Namespace,
			sync.WithLogr(logr.Discard()), sync.WithHealthOverride(readArgoSettings(h.T)),
			sync.WithInitialState(phase, message, results, began),
			sync.WithSyncWaveHook(afterWave))
		h.Must(err)
		defer cleanup()
		operation.Sync()
		phase, message, results = operation.GetState()
	}
	return func() error {
		if !phase.Completed() {
			advance()
		}
		switch {
		case !phase.Completed():
			return fmt.Errorf("%w: %s", errRunning, message)
		case phase != common.OperationSucceeded:
			return fmt.Errorf("it is %s: %s", phase, message)
		}
		return nil
	}
}

// afterWave replaces Argo CD's two-second delay by waiting until Weir has observed a wave. Until then,
// the Rollout may still report a problem that the wave has fixed.
func (h *helm) afterWave(common.SyncPhase, int, bool) error {
	h.AwaitObserved()
	h.Await("Weir to see the wave", func(r *v1alpha1.Rollout) bool {
		return !meta.IsStatusConditionFalse(r.Status.Conditions, v1alpha1.ConditionReady)
	})
	return nil
}

// TestArgoCDWaves checks that a sync with several waves ends while the release is under way, and also
// brings the fix after a rollback.
func TestArgoCDWaves(t *testing.T) {
	t.Parallel()
	h := newHelm(t, "waves", plain)
	h.set("{autoscaling: {enabled: false}, replicaCount: 2, rollout: {analysis: null, steps: [{weight: 50, gates: {hold: 1h}}]}}")

	healthIs := func(want health.HealthStatusCode) {
		t.Helper()
		r, err := h.Rollout(t.Context())
		framework.Must(t, err)
		obj, err := kube.ToUnstructured(r)
		framework.Must(t, err)
		obj.SetGroupVersionKind(v1alpha1.GroupVersion.WithKind("Rollout"))
		if got, err := health.GetResourceHealth(obj, readArgoSettings(t)); err != nil || got.Status != want {
			t.Errorf("%s is %v for Argo CD (%v), not %s", framework.Describe(r), got, err, want)
		}
	}
	h.sync("the first version")
	h.Await("the first version", framework.InState(v1alpha1.ReasonStable))
	h.set(good("v2"))
	h.sync("a version that takes an hour")
	h.Await("the first step", framework.AtStep(0))
	healthIs(health.HealthStatusHealthy)
	h.Abort()
	healthIs(health.HealthStatusDegraded)
	h.set(good("v3"))
	h.sync("a fix after a rollback")
	h.Await("the first step of the fix", framework.AtStep(0))
}
