package outages

import (
	"testing"
	"time"

	appsv1 "k8s.io/api/apps/v1"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/e2e/framework"
)

// TestMistypedRoute checks that a new version waits while the Rollout names a missing route, and is
// released in steps once the name is fixed.
func TestMistypedRoute(t *testing.T) {
	t.Parallel()
	f := openShop(t, "mistyped-route", framework.ShopOptions{})
	traffic := framework.RouteRefs()
	traffic.RouteRefs[0].Name = "shops"
	f.Must(f.CreateRolloutOnly(t.Context(), v1alpha1.RolloutSpec{Traffic: traffic, Steps: []v1alpha1.Step{framework.Hold(25, "1h")}}))
	f.Await("the error to be reported", framework.InState(v1alpha1.ReasonInvalidSpec))
	f.Must(f.AwaitDeployment(t.Context(), "new versions to be held", func(d *appsv1.Deployment) bool {
		return d.Labels[v1alpha1.RolloutLabel] != "" && d.Spec.Paused == framework.PausedMode()
	}))
	f.Push("v2", map[string]string{"ERROR_RATE": "1"})
	f.Must(f.AwaitDeployment(t.Context(), "the Deployment's controller to see v2", func(d *appsv1.Deployment) bool {
		return d.Status.ObservedGeneration == d.Generation
	}))
	f.Consistently("the version to wait", 3*time.Second, func(r *v1alpha1.Rollout) bool { return r.Status.Release.Number == 0 })
	if d, err := f.Deployment(t.Context()); err != nil || !d.Spec.Paused || d.Status.UpdatedReplicas > 0 {
		framework.Unsafe(t, "v2 is not held while spec.traffic has an error: %v, %+v", err, d)
	}
	f.NeverServed(framework.ViaGateway, "v2")
	f.Must(f.EditRollout(t.Context(), func(r *v1alpha1.Rollout) { r.Spec.Traffic = framework.RouteRefs() }))
	f.Await("v2 at its step", framework.AtStep(0))
}
