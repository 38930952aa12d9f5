package outages

import (
	"testing"
	"time"

	appsv1 "k8s.io/api/apps/v1"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/e2e/framework"
)

// TestMistypedRoute has a new Rollout name a route that does not exist. The next version waits
// until that is mended, and is released in steps then.
func TestMistypedRoute(t *testing.T) {
	t.Parallel()
	s := openShop(t, "mistyped-route", framework.ShopOptions{})
	traffic := framework.RouteRefs()
	traffic.RouteRefs[0].Name = "shops"
	must(t, s.CreateRolloutOnly(t.Context(), v1alpha1.RolloutSpec{Traffic: traffic, Steps: []v1alpha1.Step{framework.Hold(25, "1h")}}))
	s.await("the error to be told", framework.InState(v1alpha1.ReasonInvalidSpec))
	must(t, s.AwaitDeployment(t.Context(), "new versions to be held", func(d *appsv1.Deployment) bool {
		return d.Labels[v1alpha1.RolloutLabel] != "" && d.Spec.Paused == withoutMutatingPolicies
	}))
	s.release("v2", map[string]string{"ERROR_RATE": "1"})
	if got := s.watchFor(10 * time.Second); got.Of("v2").Total() > 0 || got.Of("v1").Total() == 0 {
		t.Errorf("v2 was released while there was an error in spec.traffic: %v", got)
	}
	must(t, s.EditRollout(t.Context(), func(r *v1alpha1.Rollout) { r.Spec.Traffic = framework.RouteRefs() }))
	s.await("v2 at its step", framework.AtStep(0))
}
