package outages

import (
	"strings"
	"testing"
	"time"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/e2e/framework"
	"github.com/weir-dev/weir/e2e/sandbox/load"
)

// TestPushedAtZero pushes a version that fails every request while the Deployment is scaled to zero.
func TestPushedAtZero(t *testing.T) {
	t.Parallel()
	f := openShop(t, "pushed-at-zero", framework.ShopOptions{})
	step := framework.Weight(5)
	step.Gates = &v1alpha1.Gates{Approvals: []v1alpha1.ApprovalGate{{Name: "leads"}}}
	manage(f, v1alpha1.RolloutSpec{Steps: []v1alpha1.Step{step}})
	f.Scale(0)
	f.Push("v2", map[string]string{"ERROR_RATE": "1"})
	f.Await("the release to wait for pods", func(r *v1alpha1.Rollout) bool {
		return r.Status.Release.Stage == v1alpha1.StageProgressing && strings.Contains(r.Status.WaitingFor, "scaled up from zero")
	})
	f.Scale(3)
	f.Await("the approval to be asked for", framework.InState(v1alpha1.ReasonWaitingForApproval))
	// The gateway picks versions at random, so distinguishing 5% from one pod's share takes many requests.
	f.LoadHost("more", f.Host(), load.HTTP, 4*framework.GatewayRate)
	from, to := f.During(0, 4*time.Second)
	f.ShareIs("more", "v2", 0.05, from, to)
}
