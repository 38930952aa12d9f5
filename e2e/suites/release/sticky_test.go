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

// users of a shop with sessions, and the rate of their requests: each has a turn every
// three seconds.
const users, usersRate = 450, 150

// visitors is the name of the load of those users.
const visitors = "users"

// sticky are steps with sessions.
func sticky(steps ...v1alpha1.Step) v1alpha1.RolloutSpec {
	traffic := framework.RouteRefs()
	traffic.SessionAffinity = &v1alpha1.SessionAffinity{}
	return v1alpha1.RolloutSpec{Traffic: traffic, Steps: steps}
}

// kept checks that in a time nobody met two versions, and that the share of the users
// that met one is a weight.
func kept(f *framework.Fixture, version string, weight float64, from, to time.Time) {
	f.T.Helper()
	met, err := f.Loads[visitors].Users(f.T.Context(), version, from, to)
	f.Must(err)
	low, high := load.ShareBounds(weight, met.Of, framework.Deviations)
	f.T.Logf("weight %.2f: of %d users %d met %s, %d of them another version, too", weight, met.Of, met.With, version, met.Both)
	if share := float64(met.With) / float64(met.Of); met.Both > 0 || met.Of < users*9/10 || share < low || share > high {
		framework.Unsafe(f.T, "of %d users %d met %s, not %.3f to %.3f of them, and %d met both versions", met.Of, met.With, version, low, high, met.Both)
	}
}

// TestSticky: within a step nobody meets two versions; with each step the weight is the
// share of the users; who met the new version never meets the old one again; and who
// keeps no cookies is drawn at each request. A rollback takes all of them back, and the
// next release draws them anew.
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
		kept(f, "v2", weight, from, to)
		f.ShareIs(framework.ViaGateway, "v2", weight, from, to)
		f.EndStep(i)
	}
	// Until the handover, in which the user's Service serves both for a moment.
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
	kept(f, "v3", 0.2, from, to)
	f.Abort()
	f.TrafficRestored()
	from, to = f.Sample(3 * time.Second) // Each user has a turn.
	f.ShareIs(visitors, "v3", 0, from, to)
	f.NoneFailed()
}
