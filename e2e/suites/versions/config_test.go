package versions

import (
	"testing"
	"time"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/e2e/framework"
)

// TestConfigOn130 edits a ConfigMap in place on a cluster that cannot version it. Weir reports the loss, repairs the
// stable pods after the revert, and refuses versionedConfigMaps with the recipe that works there.
func TestConfigOn130(t *testing.T) {
	t.Parallel()
	s := start(t, "1.30", kubernetes130, "--no-prometheus")
	testManifest(t, s, olderManifest, false)
	environment, err := framework.NewEnvironment(t.Context(), s, framework.Options{WithoutMutatingPolicies: true, Installed: true})
	framework.Must(t, err)
	f := environment.NewFixture(t, "shop")
	config := func(version, errorRate string) *corev1.ConfigMap {
		return &corev1.ConfigMap{ObjectMeta: f.Meta("web"), Data: map[string]string{"VERSION": version, "ERROR_RATE": errorRate}}
	}
	push := func(version, errorRate string) {
		f.Must(f.Admin.Update(t.Context(), config(version, errorRate)))
		f.Must(f.EditDeployment(t.Context(), func(d *appsv1.Deployment) { d.Spec.Template.Annotations["checksum/config"] = version }))
	}
	f.Create(config("good", "0"))
	f.Deploy(framework.ShopOptions{Replicas: 2, Template: func(template *corev1.PodTemplateSpec) {
		template.Annotations["checksum/config"] = "good"
		c := &template.Spec.Containers[0]
		c.Env, c.EnvFrom = nil, []corev1.EnvFromSource{{ConfigMapRef: &corev1.ConfigMapEnvSource{LocalObjectReference: corev1.LocalObjectReference{Name: "web"}}}}
	}})
	f.Manage(v1alpha1.RolloutSpec{Steps: framework.HeldPods("1")})
	f.AwaitKept(f.AwaitObserved().Status.Stable.Revision)

	push("bad", "1")
	f.Await("the step", framework.AtStep(0))
	f.AwaitEvent("Degraded", "replaced the stable version's content of ConfigMap web")
	f.Delete(&f.PodsOf(f.Abort().Status.Stable.Revision)[0])
	f.AwaitVersions("good", "bad")
	f.Await("the rollback to name the ConfigMap", framework.Mentions("ConfigMap web"))

	push("good", "0")
	f.AwaitVersions("good", "good")
	f.LoadGateway(20)
	f.AwaitAnswer(framework.ViaGateway, "good", time.Now())
	from, to := f.Sample(2 * time.Second)
	f.NoneFailedBetween(framework.ViaGateway, from, to)

	f.Must(f.EditRollout(t.Context(), func(r *v1alpha1.Rollout) { r.Spec.VersionedConfigMaps = []string{"web"} }))
	f.Await("the refusal", framework.Mentions("versionedConfigMaps", "MutatingAdmissionPolicy", "hash", "keep"))
	d, err := f.Deployment(t.Context())
	f.Must(err)
	if hash := d.Spec.Template.Labels[v1alpha1.ConfigLabel]; hash != "" {
		t.Errorf("the template has the hash %s, which nothing acts on", hash)
	}
}
