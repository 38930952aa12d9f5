// Package analysis releases good and bad versions on a real control plane. Weir compares them with the
// stable version, using metrics that a real Prometheus scrapes from pods under load.
//
// # Randomness
//
// Verdicts on random failures are sometimes wrong. By design, one good release in a hundred may be
// rolled back, and noise among stable pods can hide a regression for a while. The simulations measure
// those rates. These tests cover the path from a request to a verdict, and avoid randomness: pods spread
// errors and latencies evenly, to within a request or two per pod. Only the machine's speed varies, so
// each timeout is three times the usual wait.
package analysis

import (
	"fmt"
	"maps"
	"os"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/e2e/framework"
)

// environment is shared by all tests; each has a namespace of its own. Tests that kill a shared
// process are not parallel, and so run alone.
var environment *framework.Environment

func TestMain(m *testing.M) {
	os.Exit(framework.MainWithWeir(m, &environment, "analysis", framework.Options{}))
}

const (
	// rate is the load in requests per second. A rate of 100 uses 3% of a core.
	rate = 200
	// baselinePeriod is how long stable serves before the first release. This history shows how much pods of the
	// same version differ.
	baselinePeriod = 15 * time.Second
	// timeout bounds each wait for a state of a release.
	timeout = 3 * time.Minute
	// normalLatency is the normal response time. It exceeds the stalls of a busy machine.
	normalLatency = "100ms*/2"
)

// open deploys a shop at v1 with an error rate, and creates a Rollout that analyzes the metrics. It
// returns once there is enough history.
func open(t *testing.T, namespace string, rate int, errorRate string, steps []v1alpha1.Step, metrics ...v1alpha1.Metric) *framework.Fixture {
	t.Helper()
	f := environment.NewFixture(t, namespace)
	f.Timeout = timeout
	f.Deploy(framework.ShopOptions{Template: func(pods *corev1.PodTemplateSpec) {
		env := &pods.Spec.Containers[0].Env
		for name, value := range podEnv(map[string]string{"ERROR_RATE": errorRate}) {
			*env = append(*env, corev1.EnvVar{Name: name, Value: value})
		}
	}})
	f.LoadGateway(rate)
	f.Create(&v1alpha1.ClusterAnalysisTemplate{ObjectMeta: metav1.ObjectMeta{Name: namespace}, Spec: v1alpha1.AnalysisTemplateSpec{Metrics: metrics}})
	f.Manage(v1alpha1.RolloutSpec{Traffic: framework.RouteRefs(), Steps: steps, Analysis: &v1alpha1.Analysis{
		TemplateRefs: []v1alpha1.TemplateReference{{Kind: "ClusterAnalysisTemplate", Name: namespace}}, WarmUp: "1s",
	}})
	f.Sample(baselinePeriod)
	return f
}

// holdAt returns a step that lasts until the test ends it, and a final step.
func holdAt(weight int) []v1alpha1.Step {
	return append(framework.HeldSteps(weight), framework.Weight(100))
}

// part runs a subtest on the shared shop. A failure ends the test, because later subtests depend on the
// shop's state.
func part(t *testing.T, f *framework.Fixture, name string, test func(*framework.Fixture)) {
	t.Helper()
	if !t.Run(name, func(t *testing.T) { test(f.For(t)) }) {
		t.FailNow()
	}
}

// health returns metrics that compare errors and latency with the stable version.
func health() []v1alpha1.Metric {
	return []v1alpha1.Metric{errorRate(""), {
		Name: "latency", Type: v1alpha1.MetricLatency, Latency: &v1alpha1.LatencyMetric{Histogram: "http_request_duration_seconds"},
	}}
}

// errorRate returns a metric of failed requests. The limit may be empty.
func errorRate(limit string) v1alpha1.Metric {
	return v1alpha1.Metric{Name: "errors", Type: v1alpha1.MetricRatio, Ratio: &v1alpha1.RatioMetric{
		Bad: `http_requests_total{code=~"5.."}`, Total: "http_requests_total", MaxRatio: limit,
	}}
}

// podEnv returns env merged over the pods' defaults: normal latency and no errors.
func podEnv(env map[string]string) map[string]string {
	all := map[string]string{"LATENCY": normalLatency, "EVEN": "true"}
	maps.Copy(all, env)
	return all
}

// versionOf returns the version that a release ships. Release 1 ships v2.
func versionOf(release int64) string { return fmt.Sprintf("v%d", release+1) }

// release pushes the next version and returns its release number.
func release(f *framework.Fixture, env map[string]string) int64 {
	f.T.Helper()
	r, err := f.Rollout(f.T.Context())
	f.Must(err)
	n := r.Status.Release.Number + 1
	f.Push(versionOf(n), podEnv(env))
	return n
}
