package gitops

import (
	"testing"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/e2e/framework"
)

// sandboxValues adapts the documentation's chart to the sandbox and shortens its release. The first step
// lasts until the test approves it, so Helm would time out if it waited for the release.
const sandboxValues = `
image: {repository: weir.dev/shop, tag: v1}
service: {port: 8080}
livenessProbe: {httpGet: {path: /healthz}}
readinessProbe: {httpGet: {path: /healthz}, periodSeconds: 1}
autoscaling: {enabled: true, minReplicas: 2, maxReplicas: 8}
httpRoute:
  parentRefs: [{name: sandbox, namespace: default}]
  hostnames: [%s]
rollout:
  steps: [{weight: 50, gates: {approvals: [{name: test}]}}, {weight: 100}]
  analysis: {templateRefs: [{kind: AnalysisTemplate, name: errors}]}
  capacity: {scaleDownDelay: 2s}
`

// open installs v1 of the documentation's chart, and waits until Weir manages it.
func open(t *testing.T, namespace string, m mode) *helm {
	t.Helper()
	h := newHelm(t, namespace, m)
	h.ErrorAnalysis()
	h.Must(h.install())
	h.Await("the first version", framework.InState(v1alpha1.ReasonStable))
	h.LoadGateway(framework.GatewayRate)
	return h
}

// promote approves the first step of a release, and waits for its promotion.
func (h *helm) promote(release int64) *v1alpha1.Rollout {
	h.T.Helper()
	h.Await("the approval request", func(r *v1alpha1.Rollout) bool {
		return r.Status.Release.Number == release && framework.State(r) == v1alpha1.ReasonWaitingForApproval
	})
	h.Weir(0, framework.Admin, "approve", framework.Name, "test")
	return h.Await("the promotion", framework.Promoted(release))
}

func good(version string) string { return "image: {repository: weir.dev/shop, tag: " + version + "}" }
func bad(version string) string {
	return "image: {repository: " + framework.BadImage + ", tag: " + version + "}"
}
