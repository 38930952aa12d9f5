package gitops

import (
	"testing"
	"time"

	"github.com/argoproj/argo-cd/gitops-engine/pkg/health"
	"github.com/argoproj/argo-cd/gitops-engine/pkg/sync"
	"github.com/argoproj/argo-cd/gitops-engine/pkg/sync/common"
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

// lastWave is applied when all before it is healthy.
const lastWave = `
apiVersion: v1
kind: ConfigMap
metadata:
  name: last
  annotations: {argocd.argoproj.io/sync-wave: "1"}
`

// rendered is the chart as Argo CD applies it, and an object in a later wave.
func (h *helm) rendered() []*unstructured.Unstructured {
	h.t.Helper()
	install := action.NewInstall(h.config)
	install.ReleaseName, install.Namespace, install.DryRunStrategy = framework.Name, h.shop.Namespace, action.DryRunClient
	made, err := install.RunWithContext(h.t.Context(), h.chart, h.values)
	must(h.t, err)
	objects, err := kube.SplitYAML([]byte(made.(*release.Release).Manifest + "---" + lastWave))
	must(h.t, err)
	for _, obj := range objects {
		obj.SetNamespace(h.shop.Namespace)
	}
	return objects
}

// sync applies objects as Argo CD does, wave by wave, and gives how that ended.
func (h *helm) sync(objects []*unstructured.Unstructured, patience time.Duration) (common.OperationPhase, string) {
	h.t.Helper()
	var (
		config, err = h.shop.Config(framework.Admin)
		kubectl     = newKubectl()
		began       = metav1.Now()
		phase       = common.OperationRunning
		message     string
		results     []common.ResourceSyncResult
	)
	must(h.t, err)
	for time.Since(began.Time) < patience && !phase.Completed() {
		seen := sync.ReconciliationResult{Target: objects}
		for _, obj := range objects {
			live, err := kubectl.GetResource(h.t.Context(), config, obj.GroupVersionKind(), obj.GetName(), h.shop.Namespace)
			if apierrors.IsNotFound(err) {
				live, err = nil, nil
			}
			must(h.t, err)
			seen.Live = append(seen.Live, live)
		}
		context, cleanup, err := sync.NewSyncContext("1", seen, config, config, kubectl, h.shop.Namespace,
			sync.WithLogr(logr.Discard()), sync.WithHealthOverride(readArgoSettings(h.t)),
			sync.WithInitialState(phase, message, results, began),
			sync.WithSyncWaveHook(h.afterWave))
		must(h.t, err)
		context.Sync()
		phase, message, results = context.GetState()
		cleanup()
		time.Sleep(200 * time.Millisecond)
	}
	return phase, message
}

// afterWave waits as long as Argo CD does, so that controllers can look at what has changed. On a
// busy machine Weir takes longer, and until then the Rollout is degraded for what the wave has mended.
func (h *helm) afterWave(common.SyncPhase, int, bool) error {
	time.Sleep(2 * time.Second)
	_, err := h.shop.AwaitRollout(h.t.Context(), "Weir to see the wave", timeout, func(r *v1alpha1.Rollout) bool {
		return !meta.IsStatusConditionFalse(r.Status.Conditions, v1alpha1.ConditionReady)
	})
	return err
}

// TestArgoCDWaves: a sync with several waves ends while the release is under way, and also
// brings the fix after a rollback.
func TestArgoCDWaves(t *testing.T) {
	t.Parallel()
	shop, err := environment.NewNamespace(t.Context(), "waves")
	must(t, err)
	h := newHelm(t, shop)
	s := &story{helm: h, Shop: shop}
	s.set(sandboxValuesOf(shop))
	s.set("{autoscaling: {enabled: false}, replicaCount: 2, rollout: {analysis: null, steps: [{weight: 50, gates: {hold: 1h}}]}}")

	applied := func(what string) {
		t.Helper()
		if phase, message := s.sync(s.rendered(), time.Minute); phase != common.OperationSucceeded {
			t.Fatalf("the sync of %s is %s: %s", what, phase, message)
		}
	}
	healthIs := func(want health.HealthStatusCode) {
		t.Helper()
		r, err := s.Rollout(t.Context())
		must(t, err)
		obj, err := kube.ToUnstructured(r)
		must(t, err)
		obj.SetGroupVersionKind(v1alpha1.GroupVersion.WithKind("Rollout"))
		if got, err := health.GetResourceHealth(obj, readArgoSettings(t)); err != nil || got.Status != want {
			t.Errorf("%s is %v for Argo CD (%v), not %s", framework.Describe(r), got, err, want)
		}
	}
	applied("the first version")
	s.await("the first version", framework.InState(v1alpha1.ReasonStable))
	s.set(good("v2"))
	applied("a version that takes an hour")
	s.await("the first step", framework.AtStep(0))
	healthIs(health.HealthStatusHealthy)
	out, code, err := s.CLI(t.Context(), framework.Admin, "abort", framework.Name)
	must(t, err)
	if code != 0 {
		t.Fatalf("abort leaves with %d: %s", code, out)
	}
	s.await("the rollback", framework.InState(v1alpha1.ReasonRolledBack))
	healthIs(health.HealthStatusDegraded)
	s.set(good("v3"))
	applied("a fix after a rollback")
	s.await("the first step of the fix", framework.AtStep(0))
}
