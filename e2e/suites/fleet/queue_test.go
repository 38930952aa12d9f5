package fleet

import (
	"context"
	"slices"
	"strings"
	"testing"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/e2e/framework"
	"github.com/weir-dev/weir/e2e/framework/prometheus"
)

// TestBump updates 30 services at once, breaks a third of them, and reverts the update. The limit must
// hold throughout, although the controller is killed while releases begin and end.
func TestBump(t *testing.T) {
	const limit = 4
	f := newTeam(t)
	f.createClass(limited(limit))
	all := f.createServices(30)
	w := f.watchRollouts()
	f.pushTo(bumped, all[:limit]...)
	f.awaitStates(states{v1alpha1.ReasonReleasing: limit, v1alpha1.ReasonStable: 26})
	var bad []string
	for i, name := range all[limit:] {
		version := bumped
		if i%5 >= 3 {
			version, bad = broken, append(bad, name)
			f.failFast(name)
		}
		f.pushTo(version, name)
	}
	f.awaitStates(states{v1alpha1.ReasonReleasing: limit, v1alpha1.ReasonQueued: 26})
	f.expectText(f.weir("fleet", "-A"), "bump 30 0 4/4 26 0")
	if out := f.weir("get", "--waiting"); strings.Count(out, v1alpha1.ReasonQueued) != 26 {
		t.Errorf("want 26 queued Rollouts in:\n%s", out)
	}
	f.expectText(f.weir("why", all[29]), "class bump", "kubectl weir expedite "+all[29])
	f.expectReplicaSets(30 + limit)

	f.editClass(f.Namespace, func(c *v1alpha1.RolloutClassSpec) { c.Defaults.Steps[0].Gates.Hold = "1s" })
	f.AwaitNamed(all[limit+1], "a queued release to begin", func(r *v1alpha1.Rollout) bool { return r.Status.Release.Number == 1 })
	f.Suspend("kill", "start", framework.ControllerName)()
	f.awaitStates(states{v1alpha1.ReasonStable: 20, v1alpha1.ReasonRolledBack: 10})
	f.expectConcurrency(w, limit)
	if events := f.Events(v1alpha1.ReasonQueued); len(events) != 26 {
		t.Errorf("want one event for each of the 26 queued versions, got %d: %q", len(events), events)
	}

	// A revert that took the steps would never end.
	f.editClass(f.Namespace, func(c *v1alpha1.RolloutClassSpec) { *c = limited(limit) })
	w = f.watchRollouts()
	f.pushTo(original, all...)
	for _, name := range all {
		if slices.Contains(bad, name) {
			f.AwaitNamed(name, "the stable version without a release", inState(v1alpha1.ReasonStable, 1))
		} else {
			f.AwaitNamed(name, "the revert", framework.Promoted(2))
		}
		f.AwaitDeploymentNamed(name)
	}
	f.expectConcurrency(w, limit)
	f.expectText(f.weir("fleet", "-A"), "bump 30 30 0/4 0 0")
}

// TestThrottle checks that a class releases one service at a time while five are rolled back, and the
// ways in which a version leaves the queue.
func TestThrottle(t *testing.T) {
	t.Parallel()
	f := newTeam(t)
	f.createClass(limited(5))
	all := f.createServices(9)
	bad, first, urgent, withdrawn, last := all[:5], all[5], all[6], all[7], all[8]
	f.failFast(bad...)
	f.pushTo(broken, bad...)
	f.awaitStates(states{v1alpha1.ReasonRolledBack: 5, v1alpha1.ReasonStable: 4})

	f.pushTo(bumped, first)
	f.AwaitNamed(first, "the only release", framework.AtStep(0))
	f.pushTo(bumped, urgent, withdrawn, last)
	f.awaitStates(states{v1alpha1.ReasonRolledBack: 5, v1alpha1.ReasonReleasing: 1, v1alpha1.ReasonQueued: 3})
	f.expectText(f.weir("fleet", "-A"), "throttle 9 0 1/1 3 5", "one at a time")
	f.awaitSeries(`weir_releases_waiting{class="throttle"} == 3`)

	f.Weir(0, framework.Admin, "expedite", urgent, "--reason", "INC-42")
	f.AwaitNamed(urgent, "the expedited release", framework.AtStep(0))
	f.weir("abort", withdrawn, "--revert")
	f.AwaitNamed(withdrawn, "the stable version without a release", inState(v1alpha1.ReasonStable, 0))
	f.AwaitNamed(last, "the last version to be still queued", inState(v1alpha1.ReasonQueued, 0))

	f.pushTo(original, bad[0])
	f.AwaitNamed(last, "the full limit to return", framework.AtStep(0))
}

// TestApprovalFreesSlot checks that a release has no slot while it waits for a person, and needs one to go on.
func TestApprovalFreesSlot(t *testing.T) {
	t.Parallel()
	f := newTeam(t)
	class := limited(1)
	class.Policy.Approvals = []v1alpha1.ClassApproval{{ApprovalGate: v1alpha1.ApprovalGate{Name: "leads"}, BeforeWeight: 50}}
	f.createClass(class)
	all := f.createServices(2)
	f.pushTo(bumped, all...)
	f.awaitStates(states{v1alpha1.ReasonWaitingForApproval: 2})

	f.Weir(0, framework.Admin, "approve", all[1], "leads")
	f.AwaitNamed(all[1], "the approved release", framework.AtStep(0))
	f.Weir(0, framework.Admin, "approve", all[0], "leads")
	f.awaitStates(states{v1alpha1.ReasonReleasing: 1, v1alpha1.ReasonQueued: 1})
	f.expectText(f.weir("why", all[0]), "Slots in use: 1 of 1", f.Namespace+"/"+all[1])
	f.expectReplicaSets(3)
	f.weir("promote", all[1])
	f.AwaitNamed(all[0], "the slot", framework.AtStep(0))
}

// awaitSeries waits until a PromQL query has a result.
func (f team) awaitSeries(query string) {
	f.T.Helper()
	f.Eventually(query, func(context.Context) error {
		return framework.Expect(len(prometheus.Query(f.Fixture, query)) > 0, "it has no result")
	})
}
