// Package upgrade upgrades Weir from an earlier commit to the working tree, while releases are under way.
//
// It needs "make previous cassandra" and root. Both controllers are the built binaries, so the ring
// restarts with production timing.
package upgrade

import (
	"context"
	"fmt"
	"os"
	"testing"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/e2e/framework"
	"github.com/weir-dev/weir/e2e/framework/testring"
)

var (
	environment *framework.Environment
	options     = framework.Options{VersionedConfigMaps: true}
)

func TestMain(m *testing.M) {
	image, err := testring.ImageFlag()
	if err != nil {
		fmt.Fprintln(os.Stderr, err)
		os.Exit(1)
	}
	os.Exit(framework.Main(m, "upgrade", []string{"--nodes=1", "--no-audit", image}, func(ctx context.Context, s *framework.Sandbox) (err error) {
		environment, err = framework.NewPreviousEnvironment(ctx, s, options)
		return err
	}))
}

// TestUpgrade upgrades Weir under load, while four Rollouts and a ring are each in the middle of a step. All
// must resume from there. One is aborted and the others finish. Rolled-back versions stay held.
// The plugins of both versions work before and after.
func TestUpgrade(t *testing.T) {
	expectHeld := rollBackTwice(t)
	expectKept := deployUnkept(t)
	ring := startRing(t)
	// The ring waits two minutes for further changes, which leaves time for the others.
	routed, native, approved := startRouted(t), startNative(t), startApproved(t)
	configured := startConfigured(t)
	releases := []*release{routed, native, approved, configured}
	expectApproval := func() {
		expectPlugins(approved.Fixture, framework.Name, exitWaiting, v1alpha1.ReasonWaitingForApproval, "kubectl weir approve "+framework.Name+" "+gate)
	}
	expectApproval()
	ring.awaitSecondNodeDown()
	for _, r := range releases {
		r.remember()
	}
	before := storedObjects(t)

	ring.Logf("upgrading")
	routed.UpgradeWeir(options)
	for _, r := range releases {
		r.expectTakeover()
	}
	ring.expectTakeover()
	for _, lost := range lostFields(before, storedObjects(t)) {
		t.Error(lost)
	}
	from, to := routed.During(middle, sampleTime)
	routed.ShareIs(framework.ViaGateway, "v2", routedWeight/100.0, from, to)
	ring.Logf("upgraded")

	ring.proceed()
	routed.EndStep(middle)
	routed.Await("the last step", framework.AtStep(middle+1))
	routed.Abort()
	routed.Survived(routed.stablePods, routed.before.Status.Stable.Revision)
	routed.TrafficRestored()
	routed.expectSteps(0, 1, 2)
	from, to = routed.Sample(sampleTime)
	routed.ShareIs(framework.ViaGateway, "v2", 0, from, to)

	native.EndStep(middle)
	native.expectPromoted()
	native.expectSteps(0, 1, 2) // The third step has all pods already.

	configured.finishConfigured()

	// The approval from before the upgrade counts, so this one is the last.
	expectApproval()
	approved.PreviousWeir(0, framework.Bob, "approve", framework.Name, gate)
	approved.expectPromoted()
	approved.expectSteps(0, 1, 2, 3)
	expectPlugins(approved.Fixture, framework.Name, exitDone, v1alpha1.ReasonStable, "Stable")

	expectHeld()
	expectKept()
	ring.finish()
	for _, r := range []*release{routed, native, approved} {
		r.NoneFailed()
	}
}
