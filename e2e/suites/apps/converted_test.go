package apps

import (
	"strings"
	"testing"
	"time"

	"github.com/weir-dev/weir/e2e/framework"
)

// TestConvertedRelease converts a Canary whose steps take five minutes, and releases a good version at 100 requests a
// second. It is not parallel, because it logs how long that takes.
func TestConvertedRelease(t *testing.T) {
	const primary = framework.Name + "-primary"
	s := newService(t, environment)
	s.MustKubectl(framework.Admin, "", "apply", "-f", "testdata/canaries.yaml")
	s.AwaitCRDs(t, time.Minute, "crd/canaries.flagger.app")
	s.applyTemplate("testdata/converted.yaml", map[string]any{"Deployments": []string{framework.Name, primary}, "Host": s.Host()})
	s.AwaitDeploymentNamed(framework.Name)
	s.AwaitDeploymentNamed(primary)
	s.LoadGateway(100)
	old, err := s.LoadOfService(t.Context(), primary, usualRate) // init reads the metrics of Flagger's copy.
	s.AddLoad(primary, old, err)
	s.Sample(time.Minute)

	manifests, _ := s.weirInside("init", framework.Name)
	if t.Log(manifests); strings.Count(manifests, "role: Guardrail") != 2 {
		t.Fatal("want two guardrails")
	}
	s.MustKubectl(framework.Admin, "", "delete", "canary", framework.Name)
	s.ApplyYAML(manifests)
	s.Weir(0, framework.Admin, "status", framework.Name, "--wait")

	pushed := time.Now()
	s.MustKubectl(framework.GitOps, "", "set", "image", "deployment", framework.Name, "shop=weir.dev/shop:v2")
	s.Timeout = releaseTimeout
	r := s.Await("the promotion", framework.Promoted(1))
	t.Logf("promoted after %s", time.Since(pushed).Round(time.Second))
	if r.Status.Release.UnprovenSteps > 0 {
		t.Errorf("some steps went on without a verdict: %s", framework.Describe(r))
	}
}
