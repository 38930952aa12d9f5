package linkerd

import (
	"testing"
	"time"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/e2e/framework"
	"github.com/weir-dev/weir/e2e/sandbox/cluster"
)

// TestRelease aborts one release and promotes the next. Linkerd streams each weight, the requests
// follow it, and the ServiceProfile ends as the user wrote it.
func TestRelease(t *testing.T) {
	t.Parallel()
	const routes = `{"routes": [{"name": "buy", "condition": {"pathRegex": "/buy", "method": "POST"}, "timeout": "2s"}]}`
	m := open(t, "profile", routes)
	written := m.Live(m.profile(routes))
	measure := func(step int32, version string, weight float64) {
		t.Helper()
		m.Await("the step", framework.AtStep(step))
		m.awaitWeight(weight)
		from, to := m.During(step, 2*time.Second)
		m.ShareIs("mesh", version, weight, from, to)
	}
	m.Manage(v1alpha1.RolloutSpec{Traffic: m.byProfile(), Steps: framework.HeldSteps(25, 100)})
	m.Push("v2", nil)
	measure(0, "v2", 0.25)
	m.Abort()
	m.awaitWeight(0)
	m.RouteRestored(written)

	m.EndStep(0)
	m.Push("v3", nil)
	measure(1, "v3", 1)
	m.EndStep(1)
	m.Await("the promotion", framework.Promoted(2))
	m.awaitWeight(0)
	m.RouteRestored(written)
	m.NoneFailed()
}

// TestControllerKilled checks that a release waits while the destination controller is down, and then resumes.
func TestControllerKilled(t *testing.T) {
	m := open(t, "outage", oneRoute)
	written := m.Live(m.profile(oneRoute))
	m.ThroughOutage(m.byProfile(), cluster.LinkerdDestination, "mesh")
	m.awaitWeight(0)
	m.RouteRestored(written)
}
