package release

import (
	"strings"
	"testing"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/e2e/framework"
)

// TestQueue checks that frequent pushes cause a warning by default. With onNewVersion Queue, the current
// release is promoted with all its pods before the newest version is released.
func TestQueue(t *testing.T) {
	t.Parallel()
	f := open(t, "queue", framework.ShopOptions{Replicas: 4}, v1alpha1.RolloutSpec{Steps: framework.HeldSteps(50, 100)})
	for i, version := range []string{"v2", "v3", "v4"} {
		f.Push(version, nil)
		f.Await(version+" at the first step", framework.ReleaseAtStep(int64(i+1), 0))
	}
	if why := f.Weir(0, framework.Admin, "why", framework.Name); !strings.Contains(why, "superseded 2 releases") {
		t.Errorf("why does not say that stable is behind:\n%s", why)
	} else {
		f.AwaitEvent("StableBehind", "spec.onNewVersion")
	}

	f.Must(f.EditRollout(t.Context(), func(r *v1alpha1.Rollout) { r.Spec.OnNewVersion = v1alpha1.NewVersionQueue }))
	queued := ""
	for _, version := range []string{"v5", "v6"} {
		f.Push(version, nil)
		r := f.Await(version+" to be queued", func(r *v1alpha1.Rollout) bool {
			return r.Status.Release.QueuedRevision != queued || r.Status.Release.Number != 3
		})
		if queued = r.Status.Release.QueuedRevision; queued == "" {
			t.Fatalf("%s was not queued: %s", version, framework.Describe(r))
		}
	}
	if why := f.Weir(0, framework.Admin, "why", framework.Name); !strings.Contains(why, "Version v6 is queued") {
		t.Errorf("why does not name the queued version:\n%s", why)
	}
	f.EndStep(0)
	canary := f.Await("v4 with all traffic", framework.ReleaseAtStep(3, 1)).Status.Canary.Revision
	pods := f.PodsOf(canary)
	f.HoldStep(0)
	f.EndStep(1)
	r := f.Await("v6 at the first step", framework.ReleaseAtStep(4, 0))
	if st := &r.Status; st.Stable.Revision != canary || st.Canary.Revision != queued || st.History[0].Result != v1alpha1.ResultPromoted {
		t.Errorf("want %s promoted and %s as the canary: %s", canary, queued, framework.Describe(r))
	}
	f.Survived(pods, canary)
	f.NeverServed(framework.ViaService, "v6")

	f.EndStep(0)
	f.Await("the promotion of v6", framework.Promoted(4))
	f.AtRest()
	f.NoneFailed()
	f.NeverServed(framework.ViaGateway, "v5")
}
