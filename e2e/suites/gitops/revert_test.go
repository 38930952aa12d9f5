package gitops

import (
	"strings"
	"testing"
	"time"

	"helm.sh/helm/v4/pkg/chart/common"
	chart "helm.sh/helm/v4/pkg/chart/v2"
	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/e2e/framework"
)

// configuredShop is a chart without its ConfigMap.
const configuredShop = `
apiVersion: apps/v1
kind: Deployment
metadata: {name: shop}
spec:
  replicas: 2
  selector: {matchLabels: {app: shop}}
  template:
    metadata:
      labels: {app: shop}
      annotations: {checksum/config: {{ toYaml .Values.config | sha256sum | quote }} }
    spec:
      containers:
        - name: shop
          image: weir.dev/shop:v1
          envFrom: [{configMapRef: {name: {{ include "web.configName" . }} }}]
          readinessProbe: {httpGet: {path: /healthz, port: 8080}, periodSeconds: 1, timeoutSeconds: 10}
---
apiVersion: v1
kind: Service
metadata: {name: shop}
spec: {selector: {app: shop}, ports: [{name: http, port: 80, targetPort: 8080}]}
---
apiVersion: weir.dev/v1alpha1
kind: Rollout
metadata: {name: shop}
spec:
  workloadRef: {kind: Deployment, name: shop}
  capacity: {scaleDownDelay: 1s}
  steps: [{replicas: 1, gates: {hold: 1h}}]
`

// pushBadConfig upgrades a chart to a setting that fails every request, and aborts the release. It then
// deletes the stable pods, as the loss of a node does.
func pushBadConfig(t *testing.T, namespace, configMap string) *helm {
	t.Helper()
	f := environment.NewFixture(t, namespace)
	h := &helm{Fixture: f, config: helmFor(t, f.Kubeconfig(framework.Admin), namespace), mode: waiting, chart: &chart.Chart{
		Metadata:  &chart.Metadata{APIVersion: chart.APIVersionV2, Name: framework.Name, Version: "0.1.0"},
		Templates: []*common.File{{Name: "templates/shop.yaml", Data: []byte(configMap + "\n---" + configuredShop)}},
	}}
	h.set(`config: {VERSION: good, ERROR_RATE: "0"}`)
	h.Must(h.install())
	h.AwaitKept(h.Await("the first version", framework.InState(v1alpha1.ReasonStable)).Status.Stable.Revision)
	h.apply("a bad setting", `config: {VERSION: bad, ERROR_RATE: "1"}`)
	h.Await("the first step", framework.AtStep(0))
	h.Abort()
	h.Must(h.Admin.DeleteAllOf(t.Context(), &corev1.Pod{}, client.InNamespace(namespace)))
	return h
}

// expectHealthy starts a load, of which no request may fail.
func (h *helm) expectHealthy() {
	h.T.Helper()
	h.LoadService(20)
	from, to := h.Sample(2 * time.Second)
	h.NoneFailedBetween(framework.ViaService, from, to)
}

// TestHelmRestoresConfig checks that stable pods keep their content. On an older cluster, helm rollback repairs them.
func TestHelmRestoresConfig(t *testing.T) {
	t.Parallel()
	h := pushBadConfig(t, "helm-config", `{{ define "web.configName" }}web{{ end }}
apiVersion: v1
kind: ConfigMap
metadata: {name: web}
data: {{ toJson .Values.config }}`)
	if framework.PausedMode() {
		h.AwaitEvent("Degraded", "ConfigMap web")
		h.AwaitVersions("bad", "bad")
	} else {
		h.AwaitVersions("good", "good")
	}
	h.Must(h.rollback())
	h.AwaitVersions("good", "good")
	h.Await("the end of the restart", func(r *v1alpha1.Rollout) bool {
		return framework.State(r) == v1alpha1.ReasonStable && r.Status.Release.RestartAt == nil
	})
	h.expectHealthy()
}

// TestHelmKeepsConfig checks that the manual's ConfigMap keeps a bad setting from the stable pods.
func TestHelmKeepsConfig(t *testing.T) {
	t.Parallel()
	configMap, err := framework.ManualBlock("workloads/configmaps.md", `{{- define "web.configName"`)
	framework.Must(t, err)
	h := pushBadConfig(t, "helm-hashed", configMap)
	h.AwaitVersions("good", "good")
	h.expectHealthy()
	h.Must(h.rollback())
	h.Await("the revert", framework.InState(v1alpha1.ReasonStable))
}

// TestRevertWithoutPartition reverts a StatefulSet whose manifest has no partition. Without mutating
// policies, users are warned in advance, and the refusal names a command that works.
func TestRevertWithoutPartition(t *testing.T) {
	t.Parallel()
	s := environment.NewFixture(t, "no-partition").NewStatefulSet(2)
	expectWarning := func(text string, want bool) {
		t.Helper()
		if strings.Contains(text, "1000000") != want {
			t.Errorf("want a warning about the partition: %t, got: %s", want, text)
		}
	}
	apply := func(manifest string) (stderr string, err error) {
		_, stderr, err = s.Kubectl(t.Context(), framework.Carol, manifest, "apply", "--server-side", "--field-manager", string(framework.GitOps), "-f", "-")
		return stderr, err
	}
	strategy := s.Manifest.Spec.UpdateStrategy
	s.Manifest.Spec.UpdateStrategy = appsv1.StatefulSetUpdateStrategy{}
	original := s.YAML(s.Manifest)
	s.Apply()
	s.AwaitPods("v1", "v1")
	warnings, err := apply(s.YAML(s.NewRollout(v1alpha1.RolloutSpec{Steps: framework.HeldPods("1")})))
	s.Must(err)
	expectWarning(warnings, framework.PausedMode())
	s.AtRest()
	expectWarning(s.Weir(0, framework.Carol, "why", framework.Name), framework.PausedMode())

	s.Push("v2", nil)
	s.Await("the first step", framework.AtStep(0))
	refusal, err := apply(original)
	if framework.PausedMode() {
		if !strings.Contains(refusal, "kubectl weir abort shop --revert -n no-partition") || !strings.Contains(refusal, "kubectl weir undo shop") {
			t.Errorf("the refusal names no way back: %s", refusal)
		}
		s.AwaitEvent("LessSafe", "partition")
		s.Weir(0, framework.Carol, "abort", framework.Name, "--revert")
		_, err = apply(original)
	}
	s.Must(err)
	s.AwaitPods("v1", "v1")
	s.AtRest()

	s.Manifest.Spec.UpdateStrategy = strategy
	s.Push("v3", nil)
	s.Await("the first step", framework.ReleaseAtStep(2, 0))
	expectWarning(s.Weir(0, framework.Carol, "why", framework.Name), false)
	s.Push("v1", nil)
	s.AwaitPods("v1", "v1")
}
