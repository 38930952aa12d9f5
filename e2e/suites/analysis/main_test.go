// Package analysis releases good and bad versions on a real control plane, and lets Weir
// tell them apart: by comparing them with the stable version at the same moments, from
// what a real Prometheus scrapes of real pods under load.
//
// # Chance
//
// A verdict on random failures is wrong now and then: by design one good release in a
// hundred may be rolled back, and what a few stable pods did by chance may hide for a while
// that a version is worse. How often, is for the simulations to say. These tests are about
// the way from a request to a verdict, and leave nothing to chance: the pods spread errors
// and durations evenly over their requests, so that any stretch of them has its share, up
// to a request or two a pod. What is left is the pace of the machine. For that each wait
// may last three times as long as it takes.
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
	// rate of the loads, in requests a second. A hundred take three percent of a core.
	rate = 200
	// past is how long the stable pods serve before the first release: what they do then
	// tells how much pods differ that run the same version.
	past = 15 * time.Second
	// timeout bounds each wait for a state of a release.
	timeout = 3 * time.Minute
	// usual is how long answers take, which is longer than the stalls of a busy machine.
	usual = "100ms*/2"
)

// open deploys a shop at v1 that fails a share of its requests, and gives it a Rollout that is judged
// by the metrics. It returns when the shop has served for long enough.
func open(t *testing.T, namespace string, rate int, errorRate string, steps []v1alpha1.Step, metrics ...v1alpha1.Metric) *framework.Fixture {
	t.Helper()
	f := environment.NewFixture(t, namespace)
	f.Timeout = timeout
	f.Deploy(framework.ShopOptions{Template: func(pods *corev1.PodTemplateSpec) {
		env := &pods.Spec.Containers[0].Env
		for name, value := range behaviour(map[string]string{"ERROR_RATE": errorRate}) {
			*env = append(*env, corev1.EnvVar{Name: name, Value: value})
		}
	}})
	f.LoadGateway(rate)
	f.Create(&v1alpha1.ClusterAnalysisTemplate{ObjectMeta: metav1.ObjectMeta{Name: namespace}, Spec: v1alpha1.AnalysisTemplateSpec{Metrics: metrics}})
	f.Manage(v1alpha1.RolloutSpec{Traffic: framework.RouteRefs(), Steps: steps, Analysis: &v1alpha1.Analysis{
		TemplateRefs: []v1alpha1.TemplateReference{{Kind: "ClusterAnalysisTemplate", Name: namespace}}, WarmUp: "1s",
	}})
	f.Sample(past)
	return f
}

// holdAt returns a held step at a weight, and a last step.
func holdAt(weight int) []v1alpha1.Step {
	return append(framework.HeldSteps(weight), framework.Weight(100))
}

// part runs a subtest on the same shop. If it fails, the shop is not as the next one expects.
func part(t *testing.T, f *framework.Fixture, name string, test func(*framework.Fixture)) {
	t.Helper()
	if !t.Run(name, func(t *testing.T) { test(f.For(t)) }) {
		t.FailNow()
	}
}

// health are errors and durations, compared with those of the stable version.
func health() []v1alpha1.Metric {
	return []v1alpha1.Metric{errorRate(""), {
		Name: "latency", Type: v1alpha1.MetricLatency, Latency: &v1alpha1.LatencyMetric{Histogram: "http_request_duration_seconds"},
	}}
}

// errorRate are failed requests, with or without a limit.
func errorRate(limit string) v1alpha1.Metric {
	return v1alpha1.Metric{Name: "errors", Type: v1alpha1.MetricRatio, Ratio: &v1alpha1.RatioMetric{
		Bad: `http_requests_total{code=~"5.."}`, Total: "http_requests_total", MaxRatio: limit,
	}}
}

// behaviour is the environment of pods that take the usual time and fail nothing, where it
// does not say otherwise.
func behaviour(env map[string]string) map[string]string {
	all := map[string]string{"LATENCY": usual, "EVEN": "true"}
	maps.Copy(all, env)
	return all
}

// versionOf a release: the first one is that of v2.
func versionOf(release int64) string { return fmt.Sprintf("v%d", release+1) }

// release writes the next version into the Deployment and gives the number of its release.
func release(f *framework.Fixture, env map[string]string) int64 {
	f.T.Helper()
	r, err := f.Rollout(f.T.Context())
	f.Must(err)
	n := r.Status.Release.Number + 1
	f.Push(versionOf(n), behaviour(env))
	return n
}
