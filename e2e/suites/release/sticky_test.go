package release

import (
	"testing"
	"time"

	"sigs.k8s.io/controller-runtime/pkg/client"
	gatewayv1 "sigs.k8s.io/gateway-api/apis/v1"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/e2e/framework"
	"github.com/weir-dev/weir/e2e/sandbox/load"
)

// The number of users with sessions, and their total request rate. Each sends a request every three seconds.
const users, usersRate = 450, 150

// visitors is the name of the load with sessions.
const visitors = "users"

// sticky returns a spec with the given steps and session affinity.
func sticky(steps ...v1alpha1.Step) v1alpha1.RolloutSpec {
	traffic := framework.RouteRefs()
	traffic.SessionAffinity = &v1alpha1.SessionAffinity{}
	return v1alpha1.RolloutSpec{Traffic: traffic, Steps: steps}
}

// expectSticky checks that no user reached two versions in a period, and that the version's share of users
// matches weight.
func expectSticky(f *framework.Fixture, version string, weight float64, from, to time.Time) {
	f.T.Helper()
	met, err := f.Loads[visitors].Users(f.T.Context(), version, from, to)
	f.Must(err)
	low, high := load.ShareBounds(weight, met.Of, framework.Deviations)
	f.T.Logf("weight %.2f: of %d users %d met %s, %d of them another version, too", weight, met.Of, met.With, version, met.Both)
	if share := float64(met.With) / float64(met.Of); met.Both > 0 || met.Of < users*9/10 || share < low || share > high {
		framework.Unsafe(f.T, "of %d users %d met %s, not %.3f to %.3f of them, and %d met both versions", met.Of, met.With, version, low, high, met.Both)
	}
}

// TestSticky checks that each user stays on one version within a step, that the weight sets the share of
// users, and that no user returns to the old version. Requests without cookies are assigned
// individually. A rollback returns all users to stable, and the next release reassigns them.
func TestSticky(t *testing.T) {
	t.Parallel()
	f := openWithoutRollout(t, "sticky", framework.ShopOptions{})
	route := &gatewayv1.HTTPRoute{}
	f.Get(framework.Name, route)
	written := rulesOf(f, []client.Object{route})
	spec := sticky(framework.HeldSteps(20, 60, 100)...)
	spec.Analysis = f.ErrorAnalysis()
	f.Manage(spec)
	l, err := f.UsersOfHost(t.Context(), visitors, f.Host(), users, usersRate)
	f.AddLoad(visitors, l, err)

	f.Push("v2", nil)
	for i, weight := range []float64{0.2, 0.6} {
		from, to := f.During(int32(i), 6500*time.Millisecond)
		expectSticky(f, "v2", weight, from, to)
		f.ShareIs(framework.ViaGateway, "v2", weight, from, to)
		f.EndStep(i)
	}
	// Check only up to the handover, when the Service briefly selects both versions.
	from, to := f.During(2, 3*time.Second)
	f.ShareIs(visitors, "v2", 1, from, to)
	back, err := l.Returned(t.Context(), "v2", to)
	f.Must(err)
	if len(back) > 0 {
		framework.Unsafe(t, "%d users met another version after v2", len(back))
	}
	f.EndStep(2)
	f.Await("the promotion", framework.Promoted(1))
	f.AtRest()
	if now := rulesOf(f, []client.Object{route}); now != written {
		t.Errorf("the route is not as it was written:\n%s\nbut\n%s", written, now)
	}

	f.HoldStep(0)
	f.Push("v3", nil)
	f.Await("v3 at its first step", framework.ReleaseAtStep(2, 0))
	from, to = f.During(0, 6500*time.Millisecond)
	expectSticky(f, "v3", 0.2, from, to)
	f.Abort()
	f.TrafficRestored()
	from, to = f.Sample(3 * time.Second) // Long enough for a request from each user.
	f.ShareIs(visitors, "v3", 0, from, to)
	f.NoneFailed()
}
