package gitops

import (
	"context"
	"errors"
	"testing"
	"time"

	"github.com/argoproj/argo-cd/gitops-engine/pkg/diff"
	"github.com/google/go-cmp/cmp"
	"helm.sh/helm/v4/pkg/chart/common"
	chart "helm.sh/helm/v4/pkg/chart/v2"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/weir-dev/weir/e2e/framework"
)

// versionedShop is a chart whose template has no checksum. The value tool is a label by which a tool
// tracks its objects.
const versionedShop = `
apiVersion: v1
kind: ConfigMap
metadata: {name: web, labels: { {{ .Values.tool }}: shop} }
data: {VERSION: {{ .Values.version }}, DRAIN: 1s}
---
apiVersion: apps/v1
kind: Deployment
metadata: {name: shop, labels: { {{ .Values.tool }}: shop} }
spec:
  replicas: 2
  selector: {matchLabels: {app: shop}}
  template:
    metadata: {labels: {app: shop}}
    spec:
      containers:
        - name: shop
          image: weir.dev/shop:v1
          envFrom: [{configMapRef: {name: web}}]
          readinessProbe: {httpGet: {path: /healthz, port: 8080}, periodSeconds: 1, timeoutSeconds: 10}
---
apiVersion: weir.dev/v1alpha1
kind: Rollout
metadata: {name: shop}
spec:
  workloadRef: {kind: Deployment, name: shop}
  versionedConfigMaps: [web]
  capacity: {scaleDownDelay: 1s}
  steps: [{replicas: 1, gates: {hold: {{ .Values.hold }} }}]
`

// TestVersionedConfigMaps changes only a ConfigMap in Git. One release follows, and neither tool finds
// anything to correct or prune, even after undo.
func TestVersionedConfigMaps(t *testing.T) {
	t.Parallel()
	for name, tool := range map[string]struct {
		label  string
		sync   func(*helm)
		drifts func(*helm) []string
	}{
		"argocd": {"argocd.argoproj.io/instance", func(h *helm) { h.sync("the chart") }, func(h *helm) []string {
			return h.drifts(map[string][]diff.Option{"the default diff": {}, "the API server's diff": {diff.WithServerSideDiff(true)}}, h.rendered())
		}},
		"flux": {"kustomize.toolkit.fluxcd.io/name", (*helm).fluxSync, (*helm).fluxDrifts},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			f := environment.NewFixture(t, "versioned-"+name)
			h := &helm{Fixture: f, config: helmFor(t, f.Kubeconfig(framework.Admin), f.Namespace), chart: &chart.Chart{
				Metadata:  &chart.Metadata{APIVersion: chart.APIVersionV2, Name: framework.Name, Version: "0.1.0"},
				Templates: []*common.File{{Name: "templates/shop.yaml", Data: []byte(versionedShop)}},
			}}
			commit := func(values string) {
				h.set(values)
				tool.sync(h)
			}
			// heal syncs even without a drift, as the drift of another object would make it.
			heal := func(when string) {
				for _, drift := range tool.drifts(h) {
					t.Errorf("%s: %s", when, drift)
				}
				tool.sync(h)
			}
			commit("{version: old, hold: 1s, tool: " + tool.label + "}")
			number := h.AwaitVersioned().Status.Release.Number + 1
			commit("hold: 1h")
			heal("at rest")

			commit("version: new")
			r := h.Await("the step", framework.ReleaseAtStep(number, 0))
			if got, want := r.Status.Release.OtherChanges, "ConfigMap web: key VERSION"; got != want {
				t.Errorf("the change is %q, want %q", got, want)
			}
			canary := h.PodsOf(r.Status.Canary.Revision)
			heal("during the release")
			h.AwaitVersions("old", "old", "new")
			commit("hold: 1s")
			r = h.Await("the promotion", framework.Promoted(number))
			heal("after the promotion")
			h.AwaitVersions("new", "new")
			h.Survived(canary, r.Status.Stable.Revision)
			if got := h.MustKubectl(framework.Admin, "", "get", "configmaps", "-o", "name", "-l", tool.label); got != "configmap/web\n" {
				t.Errorf("the tool takes these for its own:\n%s", got)
			}

			h.Weir(0, framework.Admin, "undo", framework.Name)
			h.Await("the return", framework.Promoted(number+1))
			heal("after undo")
			h.Consistently("no further release", 13*time.Second, framework.Promoted(number+1)) // Weir waits 10 seconds after an edit.
			h.AwaitVersions("old", "old")
		})
	}
}

// fluxApply applies an object as Flux's kustomize-controller does, and updates it with the result.
func (h *helm) fluxApply(obj *unstructured.Unstructured, opts ...client.ApplyOption) error {
	return h.Admin.Apply(h.T.Context(), client.ApplyConfigurationFromUnstructured(obj), append(opts, client.ForceOwnership, client.FieldOwner("kustomize-controller"))...)
}

func (h *helm) fluxSync() {
	h.T.Helper()
	for _, obj := range h.rendered() {
		h.Must(h.fluxApply(obj))
	}
}

// fluxDrifts compares each object with the result of a dry run, as Flux does.
func (h *helm) fluxDrifts() (found []string) {
	h.T.Helper()
	for _, wanted := range h.rendered() {
		var live, dry *unstructured.Unstructured
		h.Eventually("two reads of one version", func(ctx context.Context) error {
			live, dry = wanted.DeepCopy(), wanted.DeepCopy()
			h.Must(errors.Join(h.Admin.Get(ctx, h.Key(live.GetName()), live), h.fluxApply(dry, client.DryRunAll)))
			return framework.Expect(live.GetResourceVersion() == dry.GetResourceVersion(), "%s keeps changing", live.GetKind())
		})
		live.SetManagedFields(nil)
		dry.SetManagedFields(nil)
		if drift := cmp.Diff(live, dry); drift != "" {
			found = append(found, wanted.GetKind()+" has a drift:\n"+drift)
		}
	}
	return found
}
