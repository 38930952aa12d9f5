// Package istio runs whole releases through Istio's own control plane and a real
// Envoy, as a sidecar of callers and as a gateway.
package istio

import (
	"context"
	"os"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/e2e/framework"
	"github.com/weir-dev/weir/e2e/sandbox/cluster"
	"github.com/weir-dev/weir/e2e/sandbox/load"
)

// environment is shared by all tests, each in its own namespace. Tests that disrupt it are not parallel.
var environment *framework.Environment

func TestMain(m *testing.M) {
	os.Exit(framework.Main(m, "istio", []string{"--scrape-interval=1s", "--istio"}, func(ctx context.Context, s *framework.Sandbox) (err error) {
		environment, err = framework.NewEnvironment(ctx, s, framework.Options{GoldenSignals: true, ErrorLimit: "1%", ControllerArgs: []string{"--istiod", cluster.IstiodXDS}})
		return err
	}))
}

const (
	// rate of each load, in requests a second.
	rate = 60
	// sample is how long requests are counted at a step.
	sample = 3 * time.Second
	// grpcPort is where a caller's sidecar takes requests for Services' port 9000.
	grpcPort = "15090"
)

// mesh is a shop in the mesh, with a caller that has a sidecar.
type mesh struct {
	*framework.Fixture
	// sidecar is the address of the caller's sidecar.
	sidecar string
}

// open deploys a shop that serves HTTP and gRPC, creates the objects, and starts a caller's sidecar.
func open(t *testing.T, namespace string, objects ...string) *mesh {
	t.Helper()
	m := &mesh{Fixture: environment.NewFixture(t, namespace)}
	m.Deploy(framework.ShopOptions{Replicas: 2, Native: true})
	service := &corev1.Service{ObjectMeta: m.Meta(framework.Name)}
	m.Must(framework.Edit(t.Context(), m.Admin, service, func(s *corev1.Service) {
		s.Spec.Ports = append(s.Spec.Ports, corev1.ServicePort{Name: "grpc", Port: 9000, TargetPort: s.Spec.Ports[0].TargetPort})
	}))
	for _, text := range objects {
		m.Create(m.object(text))
	}
	m.sidecar = m.RunProxy(framework.Sidecar("caller", grpcPort+"=9000"))
	return m
}

// object parses YAML into an object in the shop's namespace.
func (m *mesh) object(text string) *unstructured.Unstructured {
	m.T.Helper()
	u, err := m.Object(text)
	m.Must(err)
	return u
}

// call starts an HTTP load through the sidecar.
func (m *mesh) call(name string, headers ...string) {
	m.T.Helper()
	m.LoadProxy(name, m.sidecar+":"+framework.SidecarHTTP, framework.Name, load.HTTP, rate, headers...)
}

// callGRPC starts a gRPC load through the sidecar, on long-lived connections.
func (m *mesh) callGRPC(name string) {
	m.T.Helper()
	m.LoadProxy(name, m.sidecar+":"+grpcPort, framework.Name+":9000", load.GRPC, rate)
}

// virtualService routes to the shop. It disables retries, which would hide failures.
const virtualService = `
apiVersion: networking.istio.io/v1
kind: VirtualService
metadata: {name: shop}
spec:
  hosts: [shop]
  http:
  - name: other
    match: [{uri: {prefix: /other}}]
    route: [{destination: {host: other}}]
  - name: shop
    retries: {attempts: 0}
    timeout: 5s
    corsPolicy: {allowMethods: [GET]}
    route:
    - destination: {host: shop}
`

func byVirtualService() *v1alpha1.Traffic {
	return &v1alpha1.Traffic{RouteRefs: []v1alpha1.RouteReference{{Kind: "VirtualService", Name: framework.Name}}}
}
