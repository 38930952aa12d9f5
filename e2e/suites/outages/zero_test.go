package outages

import (
	"strings"
	"testing"
	"time"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/e2e/framework"
	"github.com/weir-dev/weir/e2e/sandbox/load"
)

// TestPushedAtZero pushes a version that fails every request while nobody can meet it.
func TestPushedAtZero(t *testing.T) {
	t.Parallel()
	s := openShop(t, "pushed-at-zero", framework.ShopOptions{})
	step := framework.Weight(5)
	step.Gates = &v1alpha1.Gates{Approvals: []v1alpha1.ApprovalGate{{Name: "leads"}}}
	s.manage(v1alpha1.RolloutSpec{Steps: []v1alpha1.Step{step}})
	s.scale(0)
	s.release("v2", map[string]string{"ERROR_RATE": "1"})
	s.await("the release to wait for pods", func(r *v1alpha1.Rollout) bool {
		return r.Status.Release.Stage == v1alpha1.StageProgressing && strings.Contains(r.Status.WaitingFor, "scaled up from zero")
	})
	s.scale(3)
	s.await("the approval to be asked for", framework.InState(v1alpha1.ReasonWaitingForApproval))
	// The gateway draws a version for each request, so it takes many to tell 5% from 9%.
	more, err := s.LoadOfHost(t.Context(), "more", s.Host(), load.HTTP, 2*rate)
	must(t, err)
	got := s.watchFor(5 * time.Second)
	log, err := more.Stop(t.Context())
	must(t, err)
	for key, n := range log.All() {
		got[key] += n
	}
	if got.Of("v1").Total() < 10*got.Of("v2").Total() {
		t.Errorf("v2, which nobody has approved, has more than its 5%% of the traffic: %v", got)
	}
}
