package fleet

import (
	"context"
	"testing"
	"time"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/e2e/framework"
)

// TestServiceChangedWhileFrozen checks that a Service keeps the stable pods if it is changed to select
// only a version that is already waiting.
func TestServiceChangedWhileFrozen(t *testing.T) {
	t.Parallel()
	f := newTeam(t)
	f.Deploy(framework.ShopOptions{Native: true, Replicas: 1})
	f.Manage(v1alpha1.RolloutSpec{})
	f.Weir(0, framework.Admin, "freeze", "retarget", "--for", "1h", "--reason", "sale")
	f.Must(framework.Edit(t.Context(), f.GitOps, &appsv1.Deployment{ObjectMeta: f.Meta(framework.Name)}, func(d *appsv1.Deployment) {
		d.Spec.Template.Labels["edition"] = "next"
	}))
	stable := f.Await("the Freeze", inState(v1alpha1.ReasonFrozen, 0)).Status.Stable.Revision
	time.Sleep(quiet) // The reconciles of the push must not be the ones that find the change.

	service := &corev1.Service{ObjectMeta: f.Meta(framework.Name)}
	f.Must(framework.Edit(t.Context(), f.GitOps, service, func(s *corev1.Service) { s.Spec.Selector["edition"] = "next" }))
	f.Eventually("the Service to select the stable pods", func(ctx context.Context) error {
		if err := f.Admin.Get(ctx, f.Key(framework.Name), service); err != nil {
			return err
		}
		selector := service.Spec.Selector
		return framework.Expect(selector["edition"] == "" && selector[appsv1.DefaultDeploymentUniqueLabelKey] == stable, "it selects %v", selector)
	})
}
