package capacity

import (
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	appsv1 "k8s.io/api/apps/v1"
	"k8s.io/apimachinery/pkg/util/intstr"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/e2e/framework"
)

// failing is the environment of a version that fails every other request.
var failing = map[string]string{"ERROR_RATE": "0.5", "EVEN": "true"}

// TestRoute runs the example with a bad and a good version, under a quota of 130%. The Deployment has
// the default strategy.
func TestRoute(t *testing.T) {
	t.Parallel()
	f := deploy(t, "route", 13, framework.ShopOptions{Replicas: 10})
	applyExample(f, true)
	expectAvailable(f, 8)
	stable := f.PodsOf(f.AwaitObserved().Status.Stable.Revision)

	f.Push("v2", failing)
	expectRollback(f, 10)

	f.AwaitEvent("RolledBack", "v2 was rolled back. Errors: ")
	defer f.NoWarningsFromNow("FailedCreate")() // The quota counts terminating pods, as in any rolling update.
	versions := f.WatchRollout()
	f.Push("v3", nil)
	r := f.Await("the last step", framework.ReleaseAtStep(2, 1))
	awaitPods(f, r, 10, 3)
	f.Survived(stable, r.Status.Stable.Revision)
	from, to := f.During(1, 3*time.Second)
	f.ShareIs(framework.ViaGateway, "v3", 0.25, from, to)
	f.NeverServed(framework.ViaService, "v3")
	finish(f, r, "v3")
	expectSmooth(f, versions.Stop())
	f.NoneFailed("v2")
}

// TestWithoutRoute releases a bad and a good version under a quota of 100%. In the last step, the
// canary is the larger ReplicaSet.
func TestWithoutRoute(t *testing.T) {
	t.Parallel()
	f := deploy(t, "no-route", 4, framework.ShopOptions{Replicas: 4, Native: true, Deployment: withoutSurge(t)})
	applyExample(f, false, framework.Weight(25), framework.Hold(75, framework.UntilEnded))
	expectAvailable(f, 3)

	f.Push("v2", failing)
	expectRollback(f, 4)

	f.AwaitEvent("RolledBack", "v2 was rolled back. Errors: ")
	defer f.NoWarningsFromNow("FailedCreate")() // The quota counts terminating pods, as in any rolling update.
	versions := f.WatchRollout()
	f.Push("v3", nil)
	r := f.Await("the last step", framework.ReleaseAtStep(2, 1))
	awaitPods(f, r, 1, 3)
	finish(f, r, "v3")
	expectSmooth(f, versions.Stop())
	f.NoneFailed("v2")
}

// finish ends the last step of a release, and checks that the promotion keeps the verified pods.
func finish(f *framework.Fixture, r *v1alpha1.Rollout, version string) {
	f.T.Helper()
	verified := f.PodsOf(r.Status.Canary.Revision)
	f.EndStep(int(r.Status.Release.StepIndex))
	f.Await("the promotion", framework.Promoted(r.Status.Release.Number))
	f.AtRest()
	f.Survived(verified, r.Status.Canary.Revision)
	expectOnly(f, version)
}

// expectSmooth checks that a release passed its analysis before the rolling update, and raised no alarm
// while it waited for pods to terminate.
func expectSmooth(f *framework.Fixture, versions []*v1alpha1.Rollout) {
	f.T.Helper()
	if i := slices.IndexFunc(versions, framework.InStage(v1alpha1.StagePromoting)); i < 0 {
		f.T.Error("there was no rolling update")
	} else if a := versions[i].Status.Analysis; a.Verdict != v1alpha1.VerdictPass {
		framework.Unsafe(f.T, "the rolling update began with the verdict %q: %s", a.Verdict, a.Message)
	}
	if i := slices.IndexFunc(versions, framework.InState(v1alpha1.ReasonHeld)); i >= 0 {
		f.T.Errorf("a release that fits the quota was blocked: %s", framework.Message(versions[i]))
	}
	if notes := f.Events("LessSafe"); len(notes) > 0 {
		f.T.Errorf("a release that fits the quota has warnings: %q", notes)
	}
}

// TestFailureDuringUpdate releases a version that passes its step, and begins to fail when the rolling
// update has given it three of four pods.
func TestFailureDuringUpdate(t *testing.T) {
	t.Parallel()
	for name, tc := range map[string]struct {
		routed bool
		surge  int
	}{"route": {routed: true, surge: 1}, "no-route": {}} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			f := deploy(t, "late-"+name, 4+tc.surge, framework.ShopOptions{Replicas: 4, Native: !tc.routed, Deployment: func(d *appsv1.Deployment) {
				d.Spec.MinReadySeconds = 10 // The update must outlast the analysis.
				d.Spec.Strategy.RollingUpdate = &appsv1.RollingUpdateDeployment{
					MaxSurge: new(intstr.FromInt(tc.surge)), MaxUnavailable: new(intstr.FromInt(1 - tc.surge)),
				}
			}})
			applyExample(f, tc.routed, framework.Weight(25))
			expectAvailable(f, 2)
			fault, start := filepath.Join(f.Dir, "fault-"+name), time.Now()
			f.Push("v2", map[string]string{"OUTAGE_FILE": fault, "EVEN": "true"})
			f.Await("the rolling update", framework.InStage(v1alpha1.StagePromoting))
			f.Must(f.AwaitDeployment(t.Context(), "three updated pods", func(d *appsv1.Deployment) bool { return d.Status.UpdatedReplicas >= 3 }))
			f.NoneFailedSince(start)

			f.Must(os.WriteFile(fault, nil, 0o600))
			expectRollback(f, 4)
			f.NoneFailed("v2")
		})
	}
}

// TestScaleToOne scales down to one pod and back during a step. The Deployment controller alone would
// leave all pods to the canary.
func TestScaleToOne(t *testing.T) {
	t.Parallel()
	f := deploy(t, "scale", 4, framework.ShopOptions{Replicas: 4, Native: true, Deployment: withoutSurge(t)})
	applyExample(f, false, framework.HeldSteps(50)...)
	f.Push("v2", nil)
	r := f.Await("the step", framework.AtStep(0))
	awaitPods(f, r, 2, 2)

	f.Scale(1)
	f.Await("the release to wait", func(r *v1alpha1.Rollout) bool { return strings.Contains(framework.Message(r), "at least 2 replicas") })
	awaitPods(f, r, 1, 0)

	f.Scale(4)
	r = f.Await("the step to begin again", framework.ReleaseAtStep(1, 0))
	awaitPods(f, r, 2, 2)
	finish(f, r, "v2")
	f.NoneFailed()
}
