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
	"context"
	"fmt"
	"maps"
	"os"
	"sync"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/e2e/framework"
)

// environment is shared by all tests; each has a namespace of its own.
var environment *framework.Environment

// measuring is held by the releases that are measured, and by whoever takes Prometheus
// away from all of them alone.
var measuring sync.RWMutex

func TestMain(m *testing.M) {
	os.Exit(framework.Main(m, "analysis", []string{"--scrape-interval=1s"}, func(ctx context.Context, s *framework.Sandbox) (err error) {
		environment, err = framework.NewEnvironment(ctx, s, framework.Options{})
		return err
	}))
}

const (
	// rate of the loads, in requests a second. A hundred take three percent of a core.
	rate = 200
	// past is how long the stable pods serve before the first release: what they do then
	// tells how much pods differ that run the same version.
	past = 90 * time.Second
	// timeout bounds each wait for a state of a release.
	timeout = 2 * time.Minute
	// usual is how long answers take, which is longer than the stalls of a busy machine.
	usual = "100ms*/2"
)

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// scene is a shop whose releases are analysed, with its load.
type scene struct {
	*framework.Shop
	t    *testing.T
	load *framework.Load
}

// service is what a shop is like before its first release.
type service struct {
	// rate of its requests a second, of which this share fails.
	rate      int
	errorRate string
	// past is how long it serves.
	past time.Duration
}

// open opens a shop at v1, gives it a Rollout, and returns when it has its past.
func open(t *testing.T, namespace string, service service, spec v1alpha1.RolloutSpec) *scene {
	t.Helper()
	shop, err := environment.NewShop(t.Context(), namespace, framework.ShopOptions{Template: func(pods *corev1.PodTemplateSpec) {
		env := &pods.Spec.Containers[0].Env
		for name, value := range behaviour(map[string]string{"ERROR_RATE": service.errorRate}) {
			*env = append(*env, corev1.EnvVar{Name: name, Value: value})
		}
	}})
	must(t, err)
	s := &scene{Shop: shop, t: t}
	s.EndWith(t)
	s.load, err = shop.LoadThroughGateway(t.Context(), service.rate)
	must(t, err)
	began := time.Now()
	t.Cleanup(func() {
		if _, err := s.load.Stop(context.WithoutCancel(t.Context())); err != nil {
			t.Error(err)
		}
	})
	spec.Traffic = framework.RouteRefs()
	must(t, s.CreateRolloutOnly(t.Context(), spec))
	// Another test may have killed the controller, which is then away for about a minute.
	s.await("the Rollout to be stable", framework.InState(v1alpha1.ReasonStable))
	must(t, s.load.Until(t.Context(), began.Add(service.past)))
	return s
}

// template creates an AnalysisTemplate of the metrics, and gives the analysis that uses it.
func template(t *testing.T, namespace string, list ...v1alpha1.Metric) *v1alpha1.Analysis {
	t.Helper()
	must(t, environment.Admin.Create(t.Context(), &v1alpha1.ClusterAnalysisTemplate{
		ObjectMeta: metav1.ObjectMeta{Name: namespace},
		Spec:       v1alpha1.AnalysisTemplateSpec{Metrics: list},
	}))
	return &v1alpha1.Analysis{
		TemplateRefs: []v1alpha1.TemplateReference{{Kind: "ClusterAnalysisTemplate", Name: namespace}},
		WarmUp:       "1s",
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

// await waits for a state of the Rollout.
func (s *scene) await(what string, ok framework.Condition) *v1alpha1.Rollout {
	s.t.Helper()
	r, err := s.AwaitRollout(s.t.Context(), what, timeout, ok)
	must(s.t, err)
	return r
}

// versionOf a release: the first one is that of v2.
func versionOf(release int64) string { return fmt.Sprintf("v%d", release+1) }

// release writes the next version into the Deployment and gives the number of its release.
func (s *scene) release(env map[string]string) int64 {
	s.t.Helper()
	r, err := s.Rollout(s.t.Context())
	must(s.t, err)
	n := r.Status.Release.Number + 1
	must(s.t, s.Release(s.t.Context(), versionOf(n), behaviour(env)))
	return n
}

// atFirstStep is met when a release has its first exposure verified, and not more.
func atFirstStep(release int64) framework.Condition {
	return func(r *v1alpha1.Rollout) bool { return r.Status.Release.Number == release && framework.AtStep(0)(r) }
}

// records gives, when it is called in the end, all states that the Rollout has had since.
func (s *scene) records() func() []v1alpha1.RolloutStatus {
	s.t.Helper()
	events, err := s.Admin.Watch(s.t.Context(), &v1alpha1.RolloutList{}, client.InNamespace(s.Namespace))
	must(s.t, err)
	seen := make(chan []v1alpha1.RolloutStatus)
	go func() {
		var list []v1alpha1.RolloutStatus
		for event := range events.ResultChan() {
			if r, ok := event.Object.(*v1alpha1.Rollout); ok {
				list = append(list, r.Status)
			}
		}
		seen <- list
	}()
	return func() []v1alpha1.RolloutStatus {
		events.Stop()
		return <-seen
	}
}

// sandbox runs a command of the sandbox.
func (s *scene) sandbox(args ...string) {
	s.t.Helper()
	_, err := s.Run(s.t.Context(), args...)
	must(s.t, err)
}

// in runs a test with the shop as a part of this one.
func (s *scene) in(name string, test func(s *scene)) {
	s.t.Helper()
	if !s.t.Run(name, func(t *testing.T) { test(&scene{Shop: s.Shop, t: t, load: s.load}) }) {
		s.t.FailNow() // The shop is not as the next part presumes.
	}
}

// measure has Prometheus there until the test ends.
func (s *scene) measure() {
	measuring.RLock()
	s.t.Cleanup(measuring.RUnlock)
}
