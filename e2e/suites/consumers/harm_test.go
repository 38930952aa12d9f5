package consumers

import (
	"testing"
	"time"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/e2e/framework"
	"github.com/weir-dev/weir/e2e/framework/consumers"
)

// TestHarmfulFirstRelease checks that a worker that fails every message is held in its first release, and gets no
// more messages until a person accepts that.
func TestHarmfulFirstRelease(t *testing.T) {
	t.Parallel()
	g := consumers.StartExample(environment.NewFixture(t, "harmful-first"), startBroker(t), "40-counters.yaml",
		"hold: 10m", "hold: 1s", `work: ['spring_kafka_listener_seconds_count{result="success"}']`, "")
	g.Timeout = 11 * time.Minute

	g.Push("v2", map[string]string{"ERROR_RATE": "1"})
	r := g.Await("the hold", func(r *v1alpha1.Rollout) bool {
		return framework.State(r) == v1alpha1.ReasonHeld || framework.Promoted(1)(r)
	})
	if r.Status.Release.Stage != v1alpha1.StageProgressing {
		framework.Unsafe(t, "want the release held, but %s", framework.Describe(r))
		return
	}

	g.AwaitPartitions("v1", consumers.Partitions)
	g.Await("the status to show no pods", func(r *v1alpha1.Rollout) bool {
		return r.Status.Canary.Replicas == 0 && r.Status.Exposure.Configured == "0%"
	})

	g.Weir(0, framework.Admin, "approve", framework.Name, "harm")
	g.Await("the pods to return", func(r *v1alpha1.Rollout) bool {
		return r.Status.Canary.AvailableReplicas > 0 || framework.Promoted(1)(r)
	})
}
