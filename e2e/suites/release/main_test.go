// Package release runs whole releases on a real control plane: real pods, real
// requests through a gateway and to the Service, a real Prometheus, and the
// controller as users run it.
package release

import (
	"os"
	"testing"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/e2e/framework"
)

// environment is shared by all tests; each has a namespace of its own. Tests that disturb the
// controller, Prometheus or the API server are not parallel, and so run alone.
var environment *framework.Environment

func TestMain(m *testing.M) {
	os.Exit(framework.MainWithWeir(m, &environment, "release", framework.Options{JobGates: true}))
}

// open deploys a shop under load and gives it a Rollout, which names the route if there is one.
func open(t *testing.T, namespace string, shop framework.ShopOptions, spec v1alpha1.RolloutSpec) *framework.Fixture {
	t.Helper()
	f := openWithoutRollout(t, namespace, shop)
	if !shop.Native && spec.Traffic == nil {
		spec.Traffic = framework.RouteRefs()
	}
	f.Manage(spec)
	return f
}

func openWithoutRollout(t *testing.T, namespace string, shop framework.ShopOptions) *framework.Fixture {
	t.Helper()
	f := environment.NewFixture(t, namespace)
	f.DeployUnderLoad(shop)
	return f
}

// timed returns steps that end by themselves, for tests that do not inspect them.
func timed() []v1alpha1.Step {
	return []v1alpha1.Step{framework.Hold(20, "2s"), framework.Hold(60, "2s"), framework.Hold(100, "2s")}
}

// waiting returns a step that lasts until the test ends it, and a short last one.
func waiting(weight int) []v1alpha1.Step {
	return append(framework.HeldSteps(weight), framework.Hold(100, "1s"))
}
