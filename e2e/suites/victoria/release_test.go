package victoria

import (
	"context"
	"strings"
	"testing"
	"time"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/e2e/framework"
	"github.com/weir-dev/weir/e2e/framework/chart"
)

const (
	thisCluster = `cluster="eu-1"`
	mixture     = `cluster="eu-1" and cluster="us-1"`
)

func TestReleases(t *testing.T) {
	environment := newEnvironment(t)
	t.Run("OneCluster", func(t *testing.T) { oneCluster(deploy(t, environment, "alone")) })
	t.Run("TwoClusters", func(t *testing.T) { twoClusters(deploy(t, environment, "shared")) })
}

func deploy(t *testing.T, environment *framework.Environment, namespace string) *framework.Fixture {
	t.Helper()
	f := environment.NewFixture(t, namespace)
	f.Timeout = 6 * time.Minute
	f.Deploy(framework.ShopOptions{Replicas: 2})
	f.LoadGateway(100)
	return f
}

func halfThenAll() []v1alpha1.Step {
	return []v1alpha1.Step{framework.Weight(50), framework.Weight(100)}
}

// awaitOutput repeats a command for the shop until it has an exit code and prints a text.
func awaitOutput(f *framework.Fixture, command string, wantCode int, want string) {
	f.T.Helper()
	f.Eventually(command+" to print "+want, func(ctx context.Context) error {
		out, code, err := f.CLI(ctx, framework.Admin, command, framework.Name, "--prometheus", f.PrometheusURL)
		return framework.Expect(err == nil && code == wantCode && strings.Contains(out, want), "exit code %d, %v: %s", code, err, out)
	})
}

// promoteThenRollBack waits for the promotion of the first release, and for the rollback of a bad version.
func promoteThenRollBack(f *framework.Fixture) {
	f.T.Helper()
	awaitProof(f)
	f.Push("v3", badVersion)
	awaitFailure(f, 2)
}

var badVersion = map[string]string{"ERROR_RATE": "0.2", "EVEN": "true"}

// awaitProof waits until the analysis has promoted the first release.
func awaitProof(f *framework.Fixture) {
	f.T.Helper()
	if r := f.Await("the promotion", framework.Promoted(1)); r.Status.Release.UnprovenSteps > 0 {
		f.T.Errorf("promoted without a verdict: %s", r.Status.Analysis.Message)
	}
}

// awaitFailure waits until the analysis has rolled back a release at its first step.
func awaitFailure(f *framework.Fixture, number int64) {
	f.T.Helper()
	if s := f.Await("the rollback", framework.RolledBack(number)).Status; s.Analysis.Verdict != v1alpha1.VerdictFail || s.Release.StepIndex > 0 {
		f.T.Errorf("rolled back at step %s: %s", s.Release.Position, s.Release.Message)
	}
}

// oneCluster needs no setting but the address.
func oneCluster(f *framework.Fixture) {
	f.MustKubectl(framework.Admin, "", "wait", "metricsource/default", "--for=condition=Ready", "--timeout=2m")
	awaitOutput(f, "init", 0, "histogram: http_request_duration_seconds")
	f.Manage(v1alpha1.RolloutSpec{Traffic: framework.RouteRefs(), Analysis: f.ErrorAnalysis(), Steps: halfThenAll()})
	f.Push("v2", nil)
	promoteThenRollBack(f)
}

// twoClusters holds a release until the chart's MetricSource selects this cluster.
func twoClusters(f *framework.Fixture) {
	awaitOutput(f, "init", 1, mixture)
	f.Manage(v1alpha1.RolloutSpec{Traffic: framework.RouteRefs(), Analysis: f.ErrorAnalysis(), Steps: halfThenAll()})
	awaitOutput(f, "check", 3, mixture)

	f.Push("v2", nil)
	f.Await("the first step", framework.AtStep(0))
	isHeld := func(r *v1alpha1.Rollout) bool {
		return r.Status.Release.StepIndex == 0 && r.Status.Analysis.Verdict == v1alpha1.VerdictNoData && strings.Contains(r.Status.Analysis.Message, mixture)
	}
	f.Await("the mixture to be named", isHeld)
	f.Consistently("the release is held", 20*time.Second, isHeld)
	if out := f.Weir(0, framework.Admin, "why", framework.Name); !strings.Contains(out, "spec.prometheus.matchers") {
		f.T.Errorf("why names no remedy:\n%s", out)
	}

	example, err := framework.ManualBlock("analysis/metric-sources.md", "matchers: ")
	f.Must(err)
	f.Must(chart.ApplyKind(f.T.Context(), f.Admin, "MetricSource", map[string]any{
		"metricSource": map[string]any{"create": true, "url": framework.PrometheusURL, "matchers": strings.TrimPrefix(example, "matchers: ")},
	}))
	awaitOutput(f, "init", 0, "histogram: http_request_duration_seconds")
	awaitOutput(f, "check", 0, "MetricSource default is ready")
	promoteThenRollBack(f)
}
