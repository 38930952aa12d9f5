package istio

import (
	"testing"
	"time"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/e2e/framework"
	"github.com/weir-dev/weir/e2e/sandbox/load"
)

// Each simulated user keeps cookies and sends a request every three seconds.
const users, usersRate = 300, 100

// TestSticky checks session affinity through Envoy. The canary's share of users must equal each step's
// weight, and no user may return to stable before the abort.
func TestSticky(t *testing.T) {
	t.Parallel()
	m := open(t, "sticky", virtualService)
	written := m.Live(m.object(virtualService))
	visitors, err := m.UsersThroughProxy(t.Context(), "users", m.sidecar+":"+framework.SidecarHTTP, framework.Name, users, usersRate)
	m.AddLoad("users", visitors, err)
	m.call("others")
	traffic := byVirtualService()
	traffic.SessionAffinity = &v1alpha1.SessionAffinity{CookieName: "shop-version", MaxAge: "1h"}
	m.Manage(v1alpha1.RolloutSpec{
		Traffic: traffic,
		Steps:   framework.HeldSteps(20, 60),
	})
	m.Push("v2", nil)
	for i, weight := range []float64{0.2, 0.6} {
		m.awaitWeight(m.sidecar, int32(i), weight, 80)
		from, to := m.During(int32(i), 7500*time.Millisecond)
		met, err := visitors.Users(t.Context(), "v2", from, to)
		m.Must(err)
		low, high := load.ShareBounds(weight, met.Of, framework.Deviations)
		t.Logf("weight %.2f: of %d users %d met v2, %d of them another version, too", weight, met.Of, met.With, met.Both)
		if share := float64(met.With) / float64(met.Of); met.Both > 0 || met.Of < users*9/10 || share < low || share > high {
			framework.Unsafe(t, "of %d users %d met v2, not %.3f to %.3f of them, and %d met both versions", met.Of, met.With, low, high, met.Both)
		}
		m.ShareIs("others", "v2", weight, from, to)
		if i == 0 { // The second step lasts until the abort.
			m.EndStep(i)
		}
	}
	back, err := visitors.Returned(t.Context(), "v2", time.Now())
	m.Must(err)
	if len(back) > 0 {
		framework.Unsafe(t, "%d users met another version after v2", len(back))
	}
	m.Abort()
	m.RouteRestored(written)
	from, to := m.Sample(time.Second)
	m.ShareIs("users", "v2", 0, from, to)
	m.NoneFailed()
}
