package versions

import (
	"testing"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/e2e/framework"
)

// testReleases promotes a good version and rolls back a bad one under load. The controller runs outside
// the cluster, with the permissions and policies of the manifest for older clusters.
func testReleases(t *testing.T, s *framework.Sandbox) {
	t.Helper()
	environment, err := framework.NewEnvironment(t.Context(), s, framework.Options{WithoutMutatingPolicies: true, Installed: true})
	framework.Must(t, err)
	f := environment.NewFixture(t, "shop")
	f.Deploy(framework.ShopOptions{Replicas: 2})
	f.LoadGateway(200)
	f.CheckWeights()
	analysis, err := f.ErrorsTemplate(t.Context())
	f.Must(err)
	f.Manage(v1alpha1.RolloutSpec{Traffic: framework.RouteRefs(), Analysis: analysis, Steps: []v1alpha1.Step{framework.Weight(50)}})

	f.Push("v2", nil)
	if r := f.Await("the promotion of v2", framework.Promoted(1)); r.Status.Release.UnprovenSteps > 0 {
		t.Errorf("v2 was promoted without a verdict: %s", r.Status.Analysis.Message)
	}
	f.Push("v3", map[string]string{"ERROR_RATE": "0.3"})
	if r := f.Await("the rollback of v3", framework.RolledBack(2)); r.Status.Analysis.Verdict != v1alpha1.VerdictFail {
		t.Errorf("v3 was rolled back with the verdict %q: %s", r.Status.Analysis.Verdict, r.Status.Release.Message)
	}
	for _, version := range []string{"v1", "v2", "v3"} {
		if f.Log(framework.ViaGateway).All().Of(version).Total() == 0 {
			t.Errorf("%s served no request", version)
		}
	}
	f.NoneFailed("v3")
}
