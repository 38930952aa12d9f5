package release

import (
	"context"
	"fmt"
	"math/rand/v2"
	"testing"
	"time"

	kstatus "sigs.k8s.io/cli-utils/pkg/kstatus/status"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/e2e/framework"
)

// These tests disrupt shared components, so they are not parallel.

// TestControllerKilled kills the leader at random points of releases. Each new process must have
// acted before it is killed in turn.
func TestControllerKilled(t *testing.T) {
	const kills, process = 10, "weir-short-lease"
	f := open(t, "killed", framework.ShopOptions{}, v1alpha1.RolloutSpec{Steps: []v1alpha1.Step{framework.Hold(25, "1s"), framework.Hold(75, "1s")}})
	// Only this test gets a short lease, because a busy machine may fail to renew one.
	f.Suspend("stop", "start", framework.ControllerName)
	f.Must(f.StartController(t.Context(), process, "--leader-election-lease-duration=3s"))
	t.Cleanup(func() {
		if _, err := f.Run(context.WithoutCancel(t.Context()), "stop", process); err != nil {
			t.Error(err)
		}
	})

	random := rand.New(rand.NewPCG(1, 2))
	killed, released := f.AwaitObserved().Status.Record.Term, int64(0)
	tookOver := func(r *v1alpha1.Rollout) bool { return r.Status.Record.Term != killed }
	ended := func(r *v1alpha1.Rollout) bool {
		return r.Status.Release.Number == released && !r.Status.Release.Stage.UnderWay()
	}
	for range kills {
		// A process records its term only during a release.
		r := f.Await("the new process to act", func(r *v1alpha1.Rollout) bool { return tookOver(r) || ended(r) })
		if ended(r) {
			released++
			f.Push(fmt.Sprintf("v%d", released+1), nil)
			r = f.Await("the next release", func(r *v1alpha1.Rollout) bool { return tookOver(r) && r.Status.Release.Number == released })
		}
		killed = r.Status.Record.Term
		time.Sleep(time.Duration(random.Int64N(int64(1500 * time.Millisecond))))
		f.Control("kill", process)
		f.Control("start", process)
		r, err := f.Rollout(t.Context())
		f.Must(err)
		t.Logf("killed leader %s in release %d, stage %s", killed, r.Status.Release.Number, r.Status.Release.Stage)
	}
	for _, h := range f.Await("the end of the last release", ended).Status.History {
		if h.Result != v1alpha1.ResultPromoted {
			t.Fatalf("release %d ended as %s: %s", h.Number, h.Result, h.Message)
		}
	}
	f.Await("the last promotion", framework.Promoted(released))
	f.AtRest()
	f.NoneFailed()
}

func TestAPIServerRestart(t *testing.T) {
	f := open(t, "apiserver", framework.ShopOptions{}, v1alpha1.RolloutSpec{Steps: waiting(20)})
	f.Push("v2", nil)
	f.Await("the first step", framework.AtStep(0))
	start := f.Suspend("kill", "start", "kube-apiserver")
	from, to := f.Sample(3 * time.Second)
	f.ShareIs(framework.ViaGateway, "v2", 0.2, from, to)
	start()
	f.Eventually("the API server to be ready", f.AwaitAPIServer)
	// The API server rejects writes until it has loaded the admission policies.
	f.Eventually("the end of the step to be written", func(ctx context.Context) error {
		return f.EditRollout(ctx, func(r *v1alpha1.Rollout) { r.Spec.Steps[0].Gates.Hold = "1s" })
	})
	f.Await("the promotion", framework.Promoted(1))
	f.AtRest()
	f.NoneFailed()
}

func TestPrometheusOutage(t *testing.T) {
	f := openWithoutRollout(t, "outage", framework.ShopOptions{})
	f.Manage(v1alpha1.RolloutSpec{
		Traffic: framework.RouteRefs(), Analysis: f.ErrorAnalysis(), Steps: []v1alpha1.Step{framework.Weight(20), framework.Hold(100, "1s")},
	})
	f.Push("v2", nil)
	f.Await("the release to begin", framework.InStage(v1alpha1.StageProgressing)) // None begins during the outage.
	start := f.Suspend("stop", "start", "prometheus")
	r := f.Await("the release to wait for data", func(r *v1alpha1.Rollout) bool {
		return r.Status.Analysis.Verdict == v1alpha1.VerdictNoData && framework.AtStep(0)(r)
	})
	kstatusIs(f, r, kstatus.CurrentStatus)
	f.Consistently("the release to stay at its step without data", 5*time.Second, framework.AtStep(0))
	start()
	f.Await("the promotion", framework.Promoted(1))
	f.AtRest()
	f.NoneFailed()
}
