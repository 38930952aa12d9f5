package gitops

import (
	"context"
	"fmt"
	"testing"
	"time"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/e2e/framework"
)

// sandboxValues fit the docs' chart to the sandbox, and its release to the length of a test.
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
  steps: [{weight: 50}, {weight: 100}]
  analysis: {templateRefs: [{kind: AnalysisTemplate, name: errors}]}
  capacity: {scaleDownDelay: 2s}
`

func sandboxValuesOf(shop *framework.Shop) string { return fmt.Sprintf(sandboxValues, shop.Host()) }

// story is a shop that Helm installs and upgrades, under load.
type story struct {
	*helm
	*framework.Shop
	mode mode
	load *framework.Load
	// refused counts upgrades that had to be repeated.
	refused int
}

// open installs version v1 of the docs' chart, and waits until Weir looks after it.
func open(t *testing.T, namespace string, m mode) *story {
	t.Helper()
	shop, err := environment.NewNamespace(t.Context(), namespace)
	must(t, err)
	s := &story{helm: newHelm(t, shop), Shop: shop, mode: m}
	s.EndWith(t)
	_, err = s.ErrorsTemplate(t.Context())
	must(t, err)
	s.set(sandboxValuesOf(shop))
	_, err = s.install(t.Context(), m)
	must(t, err)
	s.await("the first version", framework.InState(v1alpha1.ReasonStable))
	s.load, err = s.LoadThroughGateway(t.Context(), 40)
	must(t, err)
	t.Cleanup(func() {
		ctx, cancel := context.WithTimeout(context.Background(), 30*time.Second)
		defer cancel()
		_, _ = s.load.Stop(ctx) // The test has read what it needs.
	})
	return s
}

func (s *story) await(what string, ok framework.Condition) *v1alpha1.Rollout {
	s.t.Helper()
	r, err := s.AwaitRollout(s.t.Context(), what, timeout, ok)
	must(s.t, err)
	return r
}

func good(version string) string { return "image: {repository: weir.dev/shop, tag: " + version + "}" }
func bad(version string) string  { return "image: {repository: " + badImage + ", tag: " + version + "}" }
