package istio

import (
	"os"
	"strings"
	"testing"
	"time"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/util/intstr"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/e2e/framework"
	"github.com/weir-dev/weir/e2e/sandbox/control"
	"github.com/weir-dev/weir/metrics"
	"github.com/weir-dev/weir/metrics/prometheus"
)

// TestGoldenSignals checks, with the example from the docs, that Istio's metrics roll back a bad
// version, and that a good version is promoted and then watched.
func TestGoldenSignals(t *testing.T) {
	t.Parallel()
	m := open(t, "signals", virtualService)
	m.call("http")
	m.callGRPC("grpc")
	const hold = "hold: 10m"
	example, err := os.ReadFile("../../../../docs/examples/08-golden-signals.yaml")
	m.Must(err)
	if !strings.Contains(string(example), hold) {
		t.Fatalf("the example has no %q to be shortened", hold)
	}
	m.ApplyYAML(strings.Replace(string(example), hold, "hold: 3s", 1))
	m.Await("the Rollout", framework.InState(v1alpha1.ReasonStable))
	m.AwaitObserved()

	m.Push("v2", map[string]string{"ERROR_RATE": "0.2"})
	m.AwaitRollbackBySignal(1)
	m.PromoteAndBreak("v3", 2)
}

// steps returns steps that end when their analysis does.
func steps() []v1alpha1.Step { return []v1alpha1.Step{framework.Weight(20), framework.Weight(100)} }

// TestSignalOfCalls checks that failed gRPC calls count as errors despite HTTP status 200. It uses
// Gateway API routes, so Weir must identify Istio from their status.
func TestSignalOfCalls(t *testing.T) {
	t.Parallel()
	m := open(t, "calls", httpRoute, grpcRoute)
	m.callGRPC("grpc")
	m.Manage(v1alpha1.RolloutSpec{Traffic: byRoutesOfService(), Steps: steps(), Analysis: framework.GoldenSignals()})
	m.Push("v2", map[string]string{"ERROR_RATE": "0.5"})
	m.AwaitRollbackBySignal(1)
	if n := m.counted(`istio_requests_total{request_protocol="grpc",response_code="200",grpc_response_status="13"}`); n == 0 {
		t.Error("no call has failed with code 200: the test shows nothing")
	}
	if n := m.counted(`istio_requests_total{response_code=~"5.."}`); n > 0 {
		t.Errorf("%v calls have failed by their code", n)
	}
	m.Push("v3", nil)
	m.Await("the promotion", framework.Promoted(2))
}

// TestSignalOfUnconnected checks that connection failures count as errors. The canary is ready but
// listens on the wrong port, so only its callers see them.
func TestSignalOfUnconnected(t *testing.T) {
	t.Parallel()
	m := open(t, "unconnected", virtualService)
	m.call("http")
	m.Manage(v1alpha1.RolloutSpec{Traffic: byVirtualService(), Steps: steps(), Analysis: framework.GoldenSignals()})
	m.Must(m.EditDeployment(t.Context(), func(d *appsv1.Deployment) {
		const elsewhere = 9999
		container := &d.Spec.Template.Spec.Containers[0]
		container.Image = "weir.dev/shop:v2"
		container.Env = []corev1.EnvVar{{Name: "VERSION", Value: "v2"}, {Name: "PORT", Value: "9999"}}
		container.ReadinessProbe.HTTPGet.Port = intstr.FromInt32(elsewhere)
	}))
	m.AwaitRollbackBySignal(1)
	if n := m.counted(`istio_requests_total{response_flags="UF"}`); n == 0 {
		t.Error("the caller's proxy has counted no failure to connect")
	}
}

// counted returns the number of requests to the canary that match selector.
func (m *mesh) counted(selector v1alpha1.Selector) float64 {
	m.T.Helper()
	source, err := prometheus.New(v1alpha1.PrometheusSource{URL: framework.PrometheusURL}, nil, prometheus.Options{Dial: control.NewClient(environment.Dir).DialContext})
	m.Must(err)
	defer source.Close()
	now := time.Now()
	series, err := source.Counters(m.T.Context(), selector, metrics.Owners{
		Namespace: m.Namespace, Names: []string{framework.Name + "-canary"}, Label: "destination_service_name", NamespaceLabel: "destination_service_namespace",
	}, now.Add(-10*time.Minute), now)
	m.Must(err)
	sum := 0.0
	for _, s := range series {
		sum += s.Samples[len(s.Samples)-1].Value
	}
	return sum
}

// TestSignalIsRefused checks that a Rollout with mesh signals but no mesh is refused before any release.
func TestSignalIsRefused(t *testing.T) {
	t.Parallel()
	cases := map[string]struct {
		reason    string
		namespace string
		native    bool
		want      string
	}{
		"Native":  {"pods without a route", "native-signal", true, "and no route carries the traffic: write bad and total"},
		"Gateway": {"a gateway that is no mesh's", "gateway-signal", false, "and HTTPRoute/shop is carried by weir.dev/sandbox-gateway, of which no series are known: write bad and total"},
	}
	for name, tc := range cases {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			f := environment.NewFixture(t, tc.namespace)
			f.Deploy(framework.ShopOptions{Native: tc.native, Replicas: 1})
			spec := v1alpha1.RolloutSpec{Analysis: framework.GoldenSignals()}
			if !tc.native {
				spec.Traffic = framework.RouteRefs()
			}
			f.Must(f.CreateRolloutOnly(t.Context(), spec))
			r := f.Await("the refusal", framework.InState(v1alpha1.ReasonInvalidSpec))
			if got := framework.Message(r); !strings.Contains(got, tc.want) || !strings.Contains(got, `signal RequestErrors of metric "request-errors"`) {
				t.Errorf("%s: got %q, want it to say %q", tc.reason, got, tc.want)
			}
		})
	}
}
