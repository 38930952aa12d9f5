// Package linkerd runs releases through ServiceProfiles, with Linkerd's destination controller and a test proxy.
package linkerd

import (
	"context"
	"fmt"
	"os"
	"strings"
	"testing"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/e2e/framework"
	"github.com/weir-dev/weir/e2e/sandbox/cluster"
	"github.com/weir-dev/weir/e2e/sandbox/control"
	"github.com/weir-dev/weir/e2e/sandbox/load"
	"github.com/weir-dev/weir/e2e/sandbox/outbound"
)

// environment is shared by all tests; each has a namespace of its own.
var environment *framework.Environment

func TestMain(m *testing.M) {
	os.Exit(framework.Main(m, "linkerd", []string{"--scrape-interval=1s", "--linkerd"}, func(ctx context.Context, s *framework.Sandbox) (err error) {
		environment, err = framework.NewEnvironment(ctx, s, framework.Options{GoldenSignals: true, ErrorLimit: "1%", ControllerArgs: []string{"--linkerd-destination", cluster.LinkerdAddress, "--linkerd-policy="}})
		return err
	}))
}

// oneRoute is the smallest profile spec that proxies follow.
const oneRoute = `{"routes": [{"name": "buy", "condition": {"pathRegex": "/buy"}}]}`

// mesh is a shop whose callers have a proxy.
type mesh struct {
	*framework.Fixture
	// authority is the shop's full host name, and proxy the address of the callers' proxy.
	authority, proxy string
}

// open deploys a shop with a profile, and starts a load through the proxy.
func open(t *testing.T, namespace, profile string) *mesh {
	t.Helper()
	m := &mesh{Fixture: environment.NewFixture(t, namespace), authority: framework.Name + "." + namespace + ".svc.cluster.local"}
	m.Deploy(framework.ShopOptions{Replicas: 2, Native: true})
	m.Create(m.profile(profile))
	m.proxy = m.RunProxy(framework.Proxy{Name: "caller", Image: "weir.dev/linkerd-outbound", ReadyPath: "/ready", ReadyPort: 4191})
	m.LoadProxy("mesh", m.proxy+":4140", m.authority, load.HTTP, 100)
	return m
}

// byProfile refers to the shop's ServiceProfile.
func (m *mesh) byProfile() *v1alpha1.Traffic {
	return &v1alpha1.Traffic{RouteRefs: []v1alpha1.RouteReference{{Kind: "ServiceProfile", Name: m.authority}}}
}

// profile returns the shop's ServiceProfile with the given JSON spec.
func (m *mesh) profile(spec string) *unstructured.Unstructured {
	m.T.Helper()
	u := &unstructured.Unstructured{}
	m.Must(u.UnmarshalJSON([]byte(`{"apiVersion": "linkerd.io/v1alpha2", "kind": "ServiceProfile", "spec": ` + spec + `}`)))
	u.SetNamespace(m.Namespace)
	u.SetName(m.authority)
	return u
}

// awaitWeight waits until the proxy has received the canary's share from Linkerd.
func (m *mesh) awaitWeight(share float64) {
	m.T.Helper()
	m.Eventually(fmt.Sprintf("the proxy to have the weight %v", share), func(ctx context.Context) error {
		targets, err := outbound.Applied(ctx, control.NewClient(m.Dir).DialContext, m.proxy+":4191", m.authority+":80")
		if err != nil {
			return err
		}
		var sum, part float64
		for _, target := range targets {
			sum += float64(target.Weight)
			if strings.HasPrefix(target.Authority, framework.Name+"-canary.") {
				part += float64(target.Weight)
			}
		}
		return framework.Expect(sum > 0 && part == share*sum, "it has %+v", targets)
	})
}
