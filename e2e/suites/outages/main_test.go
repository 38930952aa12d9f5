// Package outages tests releases during cluster incidents: stable loses its pods, nodes are drained, or a push
// changes more than the version. Users must never be worse off with Weir than with a plain Deployment.
package outages

import (
	"os"
	"testing"
	"time"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/e2e/framework"
)

// environment is shared by all tests; each has a namespace of its own.
var environment *framework.Environment

func TestMain(m *testing.M) {
	os.Exit(framework.MainWithWeir(m, &environment, "outages", framework.Options{}))
}

// openShop deploys a shop of three pods, with load through the gateway and without a Rollout.
func openShop(t *testing.T, namespace string, shop framework.ShopOptions) *framework.Fixture {
	t.Helper()
	f := environment.NewFixture(t, namespace)
	deploy(f, shop)
	return f
}

// deploy is openShop for a namespace that the test has prepared.
func deploy(f *framework.Fixture, shop framework.ShopOptions) {
	f.T.Helper()
	shop.Replicas = 3
	f.Deploy(shop)
	f.LoadGateway(framework.GatewayRate)
	f.AwaitAnswer(framework.ViaGateway, "v1", time.Time{})
}

// openIdle deploys a shop without load and gives it a Rollout.
func openIdle(t *testing.T, namespace string, shop framework.ShopOptions, spec v1alpha1.RolloutSpec) *framework.Fixture {
	t.Helper()
	f := environment.NewFixture(t, namespace)
	f.Deploy(shop)
	manage(f, spec)
	return f
}

// manage gives the shop a Rollout that names its route.
func manage(f *framework.Fixture, spec v1alpha1.RolloutSpec) {
	f.T.Helper()
	spec.Traffic = framework.RouteRefs()
	f.Manage(spec)
}
