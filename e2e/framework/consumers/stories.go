package consumers

import (
	"fmt"
	"strings"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/e2e/framework"
)

// PromotesGoodVersion checks that each canary pod gets a partition, that the analysis passes every step,
// and that the tested pods stay.
func (g *Group) PromotesGoodVersion() {
	g.Must(g.EditRollout(g.T.Context(), func(r *v1alpha1.Rollout) {
		for i := range r.Spec.Steps {
			r.Spec.Steps[i].Gates = &v1alpha1.Gates{Hold: framework.UntilEnded}
		}
	}))
	g.Push("v2", nil)
	g.Await("the first step", framework.AtStep(0))
	g.AwaitPartitions("v2", 1)
	g.EndStep(0)
	canary := g.PodsOf(g.Await("the second step", framework.AtStep(1)).Status.Canary.Revision)
	g.AwaitPartitions("v2", 2)
	g.EndStep(1)

	status := g.Await("the promotion", framework.Promoted(1)).Status
	if status.Release.UnprovenSteps > 0 {
		g.T.Errorf("v2 was promoted without a verdict: %s", status.Analysis.Message)
	}
	g.Survived(canary, status.Stable.Revision)
	g.AwaitPartitions("v2", Partitions)
	if _, failed := g.Drain(); len(failed) > 0 {
		framework.Unsafe(g.T, "messages have failed: %v", failed)
	}
}

// RollsBackBadVersion checks that a version that fails messages ends at the first step, that the stable
// version gets its partition back, and that the status says how much the canary has handled.
func (g *Group) RollsBackBadVersion() {
	g.Push("v2", map[string]string{"ERROR_RATE": "0.2"})
	release := g.Await("the rollback", framework.RolledBack(1)).Status.Release
	g.T.Log(release.Message)
	if !strings.Contains(release.Message, "the analysis failed: failures: ") {
		g.T.Error("the message does not name the metric")
	}
	if release.StepIndex != 0 {
		framework.Unsafe(g.T, "the bad version got to step %s", release.Position)
	}
	g.AwaitPartitions("v1", Partitions)
	handled, failed := g.Drain()
	if len(failed) != 1 || failed["v2"] == 0 {
		framework.Unsafe(g.T, "the failed messages are %v, want some of v2 only", failed)
	}
	var reported int
	_, rest, _ := strings.Cut(release.Message, "The canary handled at least ")
	if _, err := fmt.Sscan(rest, &reported); err != nil || reported == 0 || reported > handled["v2"] {
		g.T.Errorf("the message reports %d events, but v2 has handled %d", reported, handled["v2"])
	}
}
