package upgrade

import (
	"slices"
	"testing"
	"time"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/e2e/framework"
)

// deployUnkept deploys an idle shop with a checksum of one ConfigMap, and a hash in the name of another. The returned
// function checks that the upgrade has left it alone, and that its very first push afterward cannot reach the stable pods.
func deployUnkept(t *testing.T) (expectKept func()) {
	t.Helper()

	f := environment.NewFixture(t, "kept")
	f.Timeout = timeout
	summed := &corev1.ConfigMap{ObjectMeta: f.Meta(framework.Name), Data: map[string]string{"VERSION": "good"}}
	hashed := &corev1.ConfigMap{ObjectMeta: f.Meta("shop-7h2k5m9b4t"), Data: map[string]string{"DRAIN": "0s"}}
	f.Create(summed)
	f.Create(hashed)

	from := func(c *corev1.ConfigMap) corev1.EnvFromSource {
		return corev1.EnvFromSource{ConfigMapRef: &corev1.ConfigMapEnvSource{LocalObjectReference: corev1.LocalObjectReference{Name: c.Name}}}
	}
	f.Deploy(framework.ShopOptions{Replicas: 2, Native: true, Template: func(template *corev1.PodTemplateSpec) {
		template.Annotations["checksum/config"] = "good"
		template.Spec.Containers[0].Env = nil
		template.Spec.Containers[0].EnvFrom = []corev1.EnvFromSource{from(summed), from(hashed)}
	}})
	f.Manage(v1alpha1.RolloutSpec{Steps: framework.HeldPods("1")})
	pods := f.AllPods()

	return func() {
		t.Helper()

		f.AwaitKept(f.AwaitObserved().Status.Stable.Revision)
		f.Consistently("no release and no restart", 10*time.Second, func(r *v1alpha1.Rollout) bool {
			return r.Status.Release.Number == 0 && r.Status.Release.RestartAt == nil
		})
		if !slices.EqualFunc(pods, f.AllPods(), func(a, b corev1.Pod) bool { return a.UID == b.UID }) {
			t.Error("the upgrade has replaced pods")
		}

		f.Must(framework.Edit(t.Context(), f.Admin, summed, func(c *corev1.ConfigMap) { c.Data["VERSION"] = "bad" }))
		f.Must(f.EditDeployment(t.Context(), func(d *appsv1.Deployment) {
			d.Spec.Template.Annotations["checksum/config"] = "bad"
			d.Spec.Template.Spec.Containers[0].EnvFrom = []corev1.EnvFromSource{from(summed)}
		}))
		f.Delete(hashed)
		f.Await("the first step", framework.AtStep(0))
		f.Abort()

		f.Must(f.Admin.DeleteAllOf(t.Context(), &corev1.Pod{}, client.InNamespace(f.Namespace)))
		f.AwaitVersions("good", "good")
	}
}
