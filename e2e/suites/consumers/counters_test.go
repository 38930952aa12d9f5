package consumers

import (
	"strings"
	"testing"
	"time"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/e2e/framework"
	"github.com/weir-dev/weir/e2e/framework/consumers"
)

// TestCounters checks that, after one good release, a version that fails a third of its messages is held by a
// counter that no template names. The step has almost no soak time, so it must wait for the comparison by itself.
func TestCounters(t *testing.T) {
	t.Parallel()
	broker := startBroker(t)
	g := consumers.StartExample(environment.NewFixture(t, "counters"), broker, "40-counters.yaml", "hold: 10m", "hold: 1s")
	g.Timeout = 6 * time.Minute
	g.Push("v2", nil)
	if r := g.Await("the promotion", framework.Promoted(1)); len(r.Status.PromotedCounters) != 1 {
		t.Fatalf("promotedCounters = %+v, want one release", r.Status.PromotedCounters)
	}
	g.AwaitPartitions("v2", consumers.Partitions)

	g.Push("v3", map[string]string{"ERROR_RATE": "0.33"})
	r := g.Await("the hold", func(r *v1alpha1.Rollout) bool {
		return framework.State(r) == v1alpha1.ReasonHeld || r.Status.History[0].Number == 2
	})
	if r.Status.Release.Stage != v1alpha1.StageProgressing {
		framework.Unsafe(t, "want the release held, but %s", framework.Describe(r))
	}
	out := g.Weir(0, framework.Admin, "why", framework.Name)
	t.Log(out)
	for _, want := range []string{"looks harmful", `result="failure"}`, "0 on stable", "removes its pods"} {
		if !strings.Contains(strings.Join(strings.Fields(out), " "), want) {
			t.Errorf("why does not say %q", want)
		}
	}
	if got := g.Abort().Status.PromotedCounters; len(got) != 1 {
		t.Errorf("promotedCounters = %+v, want only the first release", got)
	}
}
