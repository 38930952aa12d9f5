// Package consumers releases Kafka consumers of franz-go's in-process broker.
package consumers

import (
	"context"
	"os"
	"strings"
	"testing"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/e2e/framework"
	"github.com/weir-dev/weir/e2e/framework/consumers"
)

var environment *framework.Environment

func TestMain(m *testing.M) {
	os.Exit(framework.MainWithWeir(m, &environment, "consumers", framework.Options{}))
}

// start starts a broker, and a group that consumes from it.
func start(t *testing.T, namespace string, edits ...string) *consumers.Group {
	t.Helper()
	broker := startBroker(t)
	return consumers.Start(environment.NewFixture(t, namespace), broker, edits...)
}

func TestPromote(t *testing.T) {
	t.Parallel()
	start(t, "promote").PromotesGoodVersion()
}

func TestRollback(t *testing.T) {
	t.Parallel()
	start(t, "rollback").RollsBackBadVersion()
}

// TestIdleCanary checks that an extra pod, which gets no partition, is held and does not pass for lack of traffic.
func TestIdleCanary(t *testing.T) {
	t.Parallel()
	g := start(t, "idle", "type: Replace", "type: Surge", "warmUp: 1m", "warmUp: 1s\n    timeout: 70s")
	g.Push("v2", map[string]string{"ERROR_RATE": "1"})
	r := g.Await("the timeout", func(r *v1alpha1.Rollout) bool {
		return framework.State(r) == v1alpha1.ReasonHeld || r.Status.Release.StepIndex > 0
	})
	if r.Status.Release.StepIndex > 0 || !strings.Contains(framework.Message(r), "check that work reaches it") {
		framework.Unsafe(t, "want the first step held for lack of work, but %s", framework.Describe(r))
	}
	if message := g.Abort().Status.Release.Message; strings.Contains(message, "handled") {
		t.Errorf("the canary was idle, but the message is %q", message)
	}
	if handled, _ := g.Drain(); handled["v2"] > 0 {
		t.Errorf("the canary has handled %d messages, want none", handled["v2"])
	}
}

// TestPoison checks the explanation for a message that crashes the canary, and then the stable pods.
func TestPoison(t *testing.T) {
	t.Parallel()
	g := start(t, "poison", "- replicas: 1", "- {replicas: 1, gates: {hold: 1h}}")
	g.Push("v2", nil)
	g.Await("the canary to do well", func(r *v1alpha1.Rollout) bool { return r.Status.Analysis.Verdict == v1alpha1.VerdictPass })
	g.Poison(g.AwaitPartitions("v2", 1)[0])
	g.Await("the crash", func(r *v1alpha1.Rollout) bool { return r.Status.Release.PodFailures.Count > 0 })
	g.Weir(0, framework.Admin, "abort", framework.Name)
	var out string
	g.Eventually("why to report both versions", func(context.Context) error {
		out = g.Weir(0, framework.Admin, "why", framework.Name)
		text := strings.Join(strings.Fields(out), " ")
		return framework.Expect(strings.Contains(text, "crashed after the canary did") && strings.Contains(text, "The canary handled at least"), "why says:\n%s", out)
	})
	t.Log(out)
}
