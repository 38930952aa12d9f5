// Package neighbors releases versions that answer every request well, but differ in their calls to
// other services. Scrapes, the warm-up and evaluations take as long as in production, so all tests
// run at once, at low request rates.
package neighbors

import (
	"context"
	"fmt"
	"maps"
	"os"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/util/intstr"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/e2e/framework"
	"github.com/weir-dev/weir/e2e/framework/chart"
	"github.com/weir-dev/weir/e2e/sandbox/cluster"
	"github.com/weir-dev/weir/e2e/sandbox/load"
)

const (
	// goldenSignals is the chart's template with its default values.
	goldenSignals = "golden-signals"
	// fixedLimit is the same template with a limit for errors and advisory latency. It passes after
	// hundreds of requests instead of thousands.
	fixedLimit = "fixed-limit"
	// rate is the usual load in requests per second.
	rate = 20
	// Before the release, v1 serves half of the load for quietPeriod, which includes its warm-up, and
	// all of it for busyPeriod. At a constant rate, calls for requests would look like polling.
	quietPeriod, busyPeriod = 2 * time.Minute, time.Minute
	// timeout bounds each wait.
	timeout = 6 * time.Minute
)

// environment is shared by all tests, each in its own namespace.
var environment *framework.Environment

func TestMain(m *testing.M) {
	os.Exit(framework.Main(m, "neighbors", []string{"--scrape-interval=15s", "--istio", "--linkerd"}, install))
}

// install installs Weir with both templates.
func install(ctx context.Context, s *framework.Sandbox) (err error) {
	if environment, err = framework.NewEnvironment(ctx, s, framework.Options{WithoutController: true}); err != nil {
		return err
	}
	for _, template := range []map[string]any{
		{"create": true},
		{"create": true, "name": fixedLimit, "maxErrorRatio": "1%", "latencyRole": "Advisory"},
	} {
		values := map[string]any{"analysisTemplates": map[string]any{"goldenSignals": template}}
		if err := chart.Install(ctx, environment.Admin, chart.InstallOptions{WithoutController: true, Values: values}); err != nil {
			return err
		}
	}
	return environment.StartController(ctx, framework.ControllerName,
		"--istiod", cluster.IstiodXDS, "--linkerd-destination", cluster.LinkerdAddress, "--linkerd-policy=")
}

// A mesh describes the proxies and the route of a service mesh.
type mesh struct {
	// caller is the proxy of the load, and sidecar the proxy in each pod of the shop.
	caller, sidecar framework.Proxy
	// inbound and outbound are the ports of a proxy.
	inbound, outbound string
	// route is the format of the shop's route. Its argument is the shop's host.
	route string
}

var (
	istio = mesh{
		caller:  framework.Sidecar("caller"),
		sidecar: framework.Proxy{Name: "istio-proxy", Image: "weir.dev/envoy", Args: []string{"--app-port=8080"}, ReadyPath: "/ready", ReadyPort: 15000},
		inbound: "15006", outbound: framework.SidecarHTTP,
		route: `{apiVersion: networking.istio.io/v1, kind: VirtualService, metadata: {name: shop},
  spec: {hosts: [%[1]s], http: [{retries: {attempts: 0}, route: [{destination: {host: %[1]s}}]}]}}`,
	}
	linkerd = mesh{
		caller: framework.Proxy{Name: "caller", Image: "weir.dev/linkerd-outbound", ReadyPath: "/ready", ReadyPort: 4191},
		sidecar: framework.Proxy{
			Name: "linkerd-proxy", Image: "weir.dev/linkerd-outbound", ReadyPath: "/ready", ReadyPort: 4191,
			Env: []corev1.EnvVar{{Name: "APP", Value: "$(POD_IP):8080"}},
		},
		inbound: "4143", outbound: "4140",
		route: `{apiVersion: linkerd.io/v1alpha2, kind: ServiceProfile, metadata: {name: %s},
  spec: {routes: [{name: buy, condition: {pathRegex: /buy}}]}}`,
	}
)

// A shop calls its neighbor, payments, once for each request at version v1.
type shop struct {
	*framework.Fixture
	// env is the environment of v1.
	env map[string]string
	// addLoad starts half of the load.
	addLoad func(name string)
}

// payments is the format of the neighbor. Above the given calls per second, a third of them fail.
const payments = `
apiVersion: v1
kind: Service
metadata: {name: payments}
spec:
  selector: {app: payments}
  ports: [{name: http, port: 80, targetPort: 8080}]
---
apiVersion: v1
kind: Pod
metadata: {name: payments, labels: {app: payments}}
spec:
  containers:
  - name: payments
    image: weir.dev/shop:v1
    readinessProbe: {httpGet: {path: /healthz, port: 8080}}
    env:
    - {name: LATENCY, value: 100ms*/1.5}
    - {name: EVEN, value: "true"}
    - {name: ERROR_RATE, value: "0.33"}
    - {name: ERRORS_ABOVE, value: "%d"}
`

// newShop starts the neighbor, which can take ten times the shop's usual calls.
func newShop(t *testing.T, namespace string) *shop {
	t.Helper()
	return newShopWithCapacity(t, namespace, 10*rate)
}

// newShopWithCapacity starts the neighbor with a capacity in calls per second.
func newShopWithCapacity(t *testing.T, namespace string, capacity int) *shop {
	t.Helper()
	s := &shop{Fixture: environment.NewFixture(t, namespace)}
	s.Timeout = timeout
	s.ApplyYAML(fmt.Sprintf(payments, capacity))
	pod, err := framework.Await(t.Context(), s.Admin, &corev1.PodList{}, s.Key("payments"), timeout, func(p *corev1.Pod) bool {
		return len(p.Status.ContainerStatuses) > 0 && p.Status.ContainerStatuses[0].Ready
	})
	s.Must(err)
	s.env = map[string]string{"LATENCY": "100ms*/2", "EVEN": "true", "CALLS": s.calls(1), "CALL_VIA": pod.Status.PodIP + ":8080"}
	return s
}

func (s *shop) host(service string) string { return service + "." + s.Namespace + ".svc.cluster.local" }

// calls returns the value of CALLS for n calls per request.
func (s *shop) calls(n int) string { return fmt.Sprintf("%s=%d", s.host("payments"), n) }

// setEnv gives pods the environment of v1.
func (s *shop) setEnv(pods *corev1.PodTemplateSpec) {
	for name, value := range s.env {
		pods.Spec.Containers[0].Env = append(pods.Spec.Containers[0].Env, corev1.EnvVar{Name: name, Value: value})
	}
}

// deployIn deploys the shop in a mesh. The first step of its Rollout lasts until EndStep.
func (s *shop) deployIn(m mesh, template string, rate, weight int) {
	s.T.Helper()
	s.env["CALL_VIA"] = "$(POD_IP):" + m.outbound
	s.Deploy(framework.ShopOptions{Replicas: 2, Native: true, Template: func(pods *corev1.PodTemplateSpec) {
		s.setEnv(pods)
		m.sidecar.Inject(&pods.ObjectMeta, &pods.Spec)
	}})
	s.Must(framework.Edit(s.T.Context(), s.Admin, &corev1.Service{ObjectMeta: s.Meta(framework.Name)}, func(service *corev1.Service) {
		service.Spec.Ports[0].TargetPort = intstr.Parse(m.inbound)
	}))
	route, err := s.Object(fmt.Sprintf(m.route, s.host(framework.Name)))
	s.Must(err)
	s.Create(route)
	proxy := s.RunProxy(m.caller) + ":" + m.outbound
	s.addLoad = func(name string) { s.LoadProxy(name, proxy, s.host(framework.Name), load.HTTP, rate/2) }
	s.Manage(v1alpha1.RolloutSpec{
		Traffic:  &v1alpha1.Traffic{RouteRefs: []v1alpha1.RouteReference{{Kind: route.GetKind(), Name: route.GetName()}}},
		Steps:    append(framework.HeldSteps(weight), framework.Hold(100, "1s")),
		Analysis: &v1alpha1.Analysis{TemplateRefs: []v1alpha1.TemplateReference{{Kind: "ClusterAnalysisTemplate", Name: template}}},
	})
}

// release lets v1 serve, and then pushes v2, which differs in one variable. It returns when v2 got traffic.
func (s *shop) release(variable, value string) (exposedAt time.Time) {
	s.T.Helper()
	s.addLoad("quiet")
	s.Sample(quietPeriod)
	s.addLoad("busy")
	s.Sample(busyPeriod)
	env := maps.Clone(s.env)
	env[variable] = value
	s.Push("v2", env)
	return s.Await("the first step", framework.AtStep(0)).Status.Release.VerifiedAt.Time
}
