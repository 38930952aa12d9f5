package fleet

import (
	"context"
	"strconv"
	"testing"
	"time"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/util/intstr"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/e2e/framework"
)

// freeze creates a Freeze for the namespace, and returns a function that ends it.
func (f team) freeze(hold v1alpha1.FreezeScope) (end func()) {
	f.T.Helper()
	f.Weir(0, framework.Admin, "freeze", f.Namespace, "--for", "1h", "--hold", string(hold), "--reason", "sale")
	return func() { f.MustKubectl(framework.Admin, "", "delete", "freeze", f.Namespace) }
}

// expectServing checks that a version answers all requests.
func (f team) expectServing(version string) {
	f.T.Helper()
	from, to := f.Sample(time.Second)
	f.ShareIs(framework.ViaGateway, version, 1, from, to)
}

// TestPushBehindHotfix checks that a frozen push waits behind an expedited release, unless it is expedited too.
func TestPushBehindHotfix(t *testing.T) {
	t.Parallel()
	f := newTeam(t)
	f.start(v1alpha1.RolloutSpec{Steps: framework.HeldSteps(100)})
	f.LoadGateway(lightRate)
	end := f.freeze(v1alpha1.FreezeNewReleases)
	for i, version := range []string{"attempt", "fix"} {
		f.Push(version, nil)
		f.AwaitObserved()
		f.Weir(0, framework.Admin, "expedite", framework.Name, "--release", strconv.Itoa(i+1))
		f.Await("the expedited release", framework.ReleaseAtStep(int64(i+1), 0))
	}

	f.Push("next", nil)
	f.AwaitObserved()
	f.Weir(exitError, framework.Admin, "expedite", framework.Name)
	f.Consistently("the release of the fix", quiet, framework.ReleaseAtStep(2, 0))
	f.expectServing("fix")
	f.expectText(f.weir("why", framework.Name), "waits behind release 2", "Freeze "+f.Namespace)
	f.EndStep(0)
	f.Await("the push to wait for the Freeze", inState(v1alpha1.ReasonFrozen, 2))
	f.expectServing("fix")
	f.NeverServed(framework.ViaGateway, "next")
	end()
	f.Await("the release after the Freeze", framework.Promoted(3))
	f.NoneFailed()
}

// TestUndoInFreeze checks that a developer can go back during a Freeze, although a teammate's push waits.
func TestUndoInFreeze(t *testing.T) {
	t.Parallel()
	f := newTeam(t)
	f.start(v1alpha1.RolloutSpec{Steps: []v1alpha1.Step{framework.Hold(50, "1s")}})
	f.LoadGateway(lightRate)
	f.Push("v2", nil)
	f.Await("the promotion", framework.Promoted(1))
	f.HoldStep(0)
	f.freeze(v1alpha1.FreezeAllProgress)
	f.Push("v3", nil)
	waiting := f.Await("the Freeze", inState(v1alpha1.ReasonFrozen, 1)).Status.Next.Revision

	f.expectText(f.weir("why", framework.Name), "kubectl weir undo", "You may not run expedite:")
	f.expectText(f.weir("undo", framework.Name), waiting, "It gets all traffic as soon as its pods are ready.")
	f.Await("the return", framework.Promoted(2))
	f.expectServing("v1")
	f.expectText(f.weir("undo", framework.Name), "counts as a new version")
	f.Await("v2 to wait", inState(v1alpha1.ReasonFrozen, 2))
	f.NeverServed(framework.ViaGateway, "v3")
	f.NoneFailed()
}

// TestRestartInFreeze checks that restart replaces the stable pods, with and without a version that waits.
// It spreads no edited configuration, and replaces a single pod without an outage.
func TestRestartInFreeze(t *testing.T) {
	t.Parallel()
	f := newTeam(t)
	f.Create(&corev1.ConfigMap{ObjectMeta: f.Meta("web")})
	f.Deploy(framework.ShopOptions{Replicas: 2, Template: func(pod *corev1.PodTemplateSpec) {
		pod.Spec.Containers[0].EnvFrom = []corev1.EnvFromSource{{ConfigMapRef: &corev1.ConfigMapEnvSource{LocalObjectReference: corev1.LocalObjectReference{Name: "web"}}}}
	}})
	f.Manage(v1alpha1.RolloutSpec{Traffic: framework.RouteRefs(), Steps: framework.HeldSteps(50)})
	f.LoadGateway(lightRate)
	f.freeze(v1alpha1.FreezeNewReleases)
	for _, version := range []string{"v1", "v2"} {
		f.Push(version, nil)
		f.expectServing("v1")
		old := f.PodsOf(f.AwaitObserved().Status.Stable.Revision)
		f.weir("restart", framework.Name)
		f.AwaitGone(&old[0])
		f.AwaitGone(&old[1])
	}
	f.Must(f.EditDeployment(t.Context(), func(d *appsv1.Deployment) { d.Spec.Template.Annotations["checksum/config"] = "edited" }))
	f.expectText(f.Weir(exitError, framework.Carol, "restart", framework.Name), "ConfigMap web")
	f.Must(f.EditDeployment(t.Context(), func(d *appsv1.Deployment) { delete(d.Spec.Template.Annotations, "checksum/config") }))
	f.Scale(1)
	f.expectText(f.weir("restart", framework.Name), "is restarted")
	f.NeverServed(framework.ViaGateway, "v2")
	f.NoneFailed()
}

// TestFreezeStopsRollingUpdate checks that AllProgress stops the rolling update that ends a release with Replace.
func TestFreezeStopsRollingUpdate(t *testing.T) {
	t.Parallel()
	const replicas, minReadySeconds = 6, 3
	f := newTeam(t)
	f.Deploy(framework.ShopOptions{Replicas: replicas, Native: true, Deployment: func(d *appsv1.Deployment) {
		d.Spec.Template, d.Spec.MinReadySeconds = template(framework.Name, original), minReadySeconds
		d.Spec.Strategy.RollingUpdate = &appsv1.RollingUpdateDeployment{MaxSurge: new(intstr.FromInt32(0)), MaxUnavailable: new(intstr.FromInt32(1))}
	}})
	f.Manage(v1alpha1.RolloutSpec{Steps: framework.HeldPods("1"), Capacity: &v1alpha1.Capacity{Type: v1alpha1.CapacityReplace}})
	f.pushTo(bumped, framework.Name)
	stable := f.Await("the first step", framework.AtStep(0)).Status.Stable.Revision
	f.EndStep(0)
	f.Must(f.AwaitDeployment(t.Context(), "the rolling update", func(d *appsv1.Deployment) bool { return !d.Spec.Paused && d.Status.UpdatedReplicas > 1 }))

	end := f.freeze(v1alpha1.FreezeAllProgress)
	f.Await("the Freeze", inState(v1alpha1.ReasonFrozen, 1))
	f.Must(f.AwaitDeployment(t.Context(), "the update to stop", func(d *appsv1.Deployment) bool {
		return d.Spec.Paused && d.Status.ObservedGeneration == d.Generation && d.Status.AvailableReplicas == replicas
	}))
	left := len(f.PodsOf(stable))
	framework.Consistently(t, 2*minReadySeconds*time.Second, "the stable pods", func(context.Context) error {
		n := len(f.PodsOf(stable))
		return framework.Expect(n > 0 && n >= left, "%d of %d are left", n, left)
	})
	f.expectText(f.weir("why", framework.Name), "Freeze "+f.Namespace, "continues by itself")
	end()
	f.Await("the promotion", framework.Promoted(1))
}
