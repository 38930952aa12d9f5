package fleet

import (
	"context"
	"os"
	"strings"
	"testing"
	"time"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/e2e/framework"
)

// TestIncident reverts a version and expedites a fix during a Freeze. Alice is the release manager, Bob
// is on call, and Carol is a developer.
func TestIncident(t *testing.T) {
	t.Parallel()
	f := newTeam(t)
	f.bind("clusterrolebinding", "weir-release-manager", framework.Alice, "create", "freezes.weir.dev")
	f.bind("rolebinding", "weir-expediter", framework.Bob, "expedite", "rollouts.weir.dev")
	f.start(v1alpha1.RolloutSpec{Steps: framework.HeldSteps(50), Expedite: &v1alpha1.Expedite{RevertsWithin: "1h"}})
	f.LoadGateway(lightRate)
	f.Push("v2", nil)
	f.Await("the first step", framework.AtStep(0))

	freeze := []string{"freeze", "sale", "--for", "1h", "--reason", "ask Alice"}
	f.expectText(f.Weir(exitError, framework.Carol, freeze...), "freezes")
	f.expectText(f.Weir(0, framework.Alice, freeze...), "sale")
	f.EndStep(0)
	f.Await("the release in progress to finish", framework.Promoted(1))
	f.HoldStep(0)

	f.Push("v3", nil)
	f.Await("the Freeze", inState(v1alpha1.ReasonFrozen, 1))
	f.AwaitEvent(v1alpha1.ReasonFrozen, "sale")
	f.expectText(f.weir("why", framework.Name), "Freeze sale", "ask Alice", "kubectl weir expedite")
	f.expectText(f.Weir(exitError, framework.Carol, "expedite", framework.Name), "verb expedite")
	f.Weir(exitNotDone, framework.Carol, "status", framework.Name, "--wait", "--timeout", quiet.String())
	f.expectReplicaSets(1)

	f.Push("v1", nil)
	f.Await("the revert", framework.Promoted(2))
	from, to := f.Sample(time.Second)
	f.ShareIs(framework.ViaGateway, "v1", 1, from, to)

	f.Push("v4", nil)
	f.Await("the Freeze", inState(v1alpha1.ReasonFrozen, 2))
	f.Weir(0, framework.Bob, "expedite", framework.Name, "--reason", "INC-42")
	f.Await("the first step of the fix", framework.ReleaseAtStep(3, 0))
	f.AwaitEvent("Expedited", "bob")

	// The next version does not inherit the exemption of the fix.
	f.Push("v5", nil)
	f.AwaitObserved()
	f.weir("promote", framework.Name)
	f.Await("the Freeze", inState(v1alpha1.ReasonFrozen, 3))
	f.expectText(f.weir("history", framework.Name), "bob")
	f.NeverServed(framework.ViaGateway, "v3")
	f.NeverServed(framework.ViaGateway, "v5")
	f.MustKubectl(framework.Alice, "", "delete", "freeze", "sale")
	f.Await("the release after the Freeze", framework.ReleaseAtStep(4, 0))
	f.NoneFailed()
}

// TestFreezeExample checks that the example holds releases only between its times, and only in the
// namespaces that it selects. Nothing but the clock ends it.
func TestFreezeExample(t *testing.T) {
	t.Parallel()
	f := newTeam(t)
	example, err := os.ReadFile("../../../docs/examples/33-freeze.yaml")
	f.Must(err)
	apply := func(start, end time.Time) {
		f.ApplyYAML(strings.NewReplacer(
			"2027-11-25T18:00:00Z", start.Format(time.RFC3339), "2027-11-30T08:00:00Z", end.Format(time.RFC3339),
		).Replace(string(example)))
	}
	isPushWaiting := func(r *v1alpha1.Rollout) bool { return r.Status.Release.QueuedRevision != "" }
	now := time.Now()
	apply(now.Add(time.Hour), now.Add(2*time.Hour))
	f.label("tier=product")
	f.start(v1alpha1.RolloutSpec{Steps: framework.HeldSteps(50)})
	f.Push("v2", nil)
	f.Await("a release before the Freeze", framework.ReleaseAtStep(1, 0))

	apply(now, now.Add(time.Hour))
	f.Push("v3", nil)
	f.Await("the push to wait", isPushWaiting)
	f.label("tier=internal")
	f.Await("a release outside the selector", framework.ReleaseAtStep(2, 0))

	f.label("tier=product")
	f.Push("v4", nil)
	f.Await("the push to wait", isPushWaiting)
	end := time.Now().Add(2 * quiet).Truncate(time.Second)
	apply(now, end)
	f.expectStartAfter(3, end)
}

// expectStartAfter waits for a release, which must not have begun before a time.
func (f team) expectStartAfter(number int64, earliest time.Time) {
	f.T.Helper()
	r := f.Await("the release to begin by itself", framework.ReleaseAtStep(number, 0))
	if start := r.Status.Release.StartTime.Time; start.Before(earliest) {
		framework.Unsafe(f.T, "the release began at %s, before %s", start, earliest)
	}
}

// TestAllProgress checks that a release stays at its step, where it still scales and can be rolled back.
func TestAllProgress(t *testing.T) {
	t.Parallel()
	f := newTeam(t)
	f.start(v1alpha1.RolloutSpec{Steps: framework.HeldSteps(25, 50, 75)})
	f.Push("v2", nil)
	canary := f.Await("the first step", framework.AtStep(0)).Status.Canary.Revision
	freezeAt := func(step int, percent int32) {
		f.Await("the step", atWeight(percent))
		f.Weir(0, framework.Admin, "freeze", "outage", "--for", "1h", "--hold", "AllProgress", "--reason", "database failover")
		f.EndStep(step)
		f.Await("the Freeze", inState(v1alpha1.ReasonFrozen, 1))
		f.Consistently("the step", quiet, atWeight(percent))
	}
	freezeAt(0, 25)
	f.MustKubectl(framework.Admin, "", "delete", "freeze", "outage")
	freezeAt(1, 50)
	f.expectText(f.weir("promote", framework.Name), "waits for Freeze outage")
	f.Consistently("the step after a promote", quiet, atWeight(50))
	f.Scale(4)
	f.Eventually("the canary to scale", func(context.Context) error {
		pods := f.PodsOf(canary)
		return framework.Expect(len(pods) == 2, "it has %d pods", len(pods))
	})
	f.Abort()

	f.expectText(f.weir("retry", framework.Name), "Freeze outage")
	f.Await("the retry to wait", inState(v1alpha1.ReasonFrozen, 1))
	f.HoldStep(0)
	f.MustKubectl(framework.Admin, "", "delete", "freeze", "outage")
	f.Await("the retry", framework.ReleaseAtStep(2, 0))
}

// TestWindows checks that a release begins when a window opens in its time zone, and what happens to
// the release when the window is closed again.
func TestWindows(t *testing.T) {
	t.Parallel()
	f := newTeam(t)
	kathmandu := time.FixedZone("Asia/Kathmandu", (5*60+45)*60)
	window := func(opens time.Time) []v1alpha1.ReleaseWindow {
		opens = opens.In(kathmandu)
		return []v1alpha1.ReleaseWindow{{
			Days: []v1alpha1.Weekday{v1alpha1.Weekday(opens.Format("Mon"))},
			From: opens.Format("15:04"), To: opens.Add(time.Hour).Format("15:04"), TimeZone: kathmandu.String(),
		}}
	}
	tomorrow := time.Now().Add(24 * time.Hour)
	f.createClass(v1alpha1.RolloutClassSpec{Policy: v1alpha1.RolloutPolicy{Windows: window(tomorrow)}})
	f.start(v1alpha1.RolloutSpec{Steps: framework.HeldSteps(25, 50)})
	f.Push("v2", nil)
	r := f.Await("the closed window", inState(v1alpha1.ReasonFrozen, 0))
	f.expectText(r.Status.WaitingFor, "class windows", tomorrow.UTC().Format("2006-01-02T15:04Z"))

	opens := time.Now().Add(time.Minute + quiet).Truncate(time.Minute)
	f.editClass(f.Namespace, func(c *v1alpha1.RolloutClassSpec) { c.Policy.Windows = window(opens) })
	f.Timeout += time.Minute
	f.expectStartAfter(1, opens)

	f.editClass(f.Namespace, func(c *v1alpha1.RolloutClassSpec) {
		c.Policy.Windows, c.Policy.HoldOutsideWindows = window(tomorrow), v1alpha1.FreezeAllProgress
	})
	f.Await("the edit to be observed", func(r *v1alpha1.Rollout) bool { return r.Status.Class.Generation == 3 })
	f.EndStep(0)
	f.Await("the closed window", inState(v1alpha1.ReasonFrozen, 1))
	f.Consistently("the first step", quiet, atWeight(25))
	f.editClass(f.Namespace, func(c *v1alpha1.RolloutClassSpec) { c.Policy.HoldOutsideWindows = "" })
	f.Await("the second step", atWeight(50))
}

// TestStatefulSet checks that a frozen StatefulSet restarts pods only on request, and then takes the
// steps of its class.
func TestStatefulSet(t *testing.T) {
	t.Parallel()
	f := newTeam(t)
	class := limited(1) // Its capacity does not apply to a StatefulSet.
	class.Defaults.Steps = framework.HeldPods("1", "100%")
	f.createClass(class)
	f.Weir(0, framework.Admin, "freeze", "backup", "--for", "1h", "--reason", "backup")
	s := f.NewStatefulSet(2)
	s.Start(v1alpha1.RolloutSpec{})
	s.Push("v2", nil)
	f.Await("the Freeze", inState(v1alpha1.ReasonFrozen, 0))
	f.Consistently("the Freeze", quiet, inState(v1alpha1.ReasonFrozen, 0))
	s.ExpectCreated()
	f.weir("restart", framework.Name)
	s.AwaitPods("v1", "v1")
	s.ExpectCreated("shop-0 v1", "shop-1 v1")
	f.MustKubectl(framework.Admin, "", "delete", "freeze", "backup")
	f.Await("the first step", framework.AtStep(0))
	s.ExpectCreated("shop-1 v2")
}
