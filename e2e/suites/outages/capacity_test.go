package outages

import (
	"testing"
	"time"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/e2e/framework"
)

// loseStablePods releases v2 up to its first step. Then stable loses all but some of its three pods, and cannot start new ones.
func loseStablePods(t *testing.T, namespace string, step v1alpha1.Step, left int32) *framework.Fixture {
	t.Helper()
	f := environment.NewFixture(t, namespace)
	config := &corev1.ConfigMap{ObjectMeta: f.Meta("config")}
	f.Create(config)
	deploy(f, framework.ShopOptions{Template: func(p *corev1.PodTemplateSpec) {
		p.Spec.Containers[0].EnvFrom = []corev1.EnvFromSource{{ConfigMapRef: &corev1.ConfigMapEnvSource{
			LocalObjectReference: corev1.LocalObjectReference{Name: config.Name},
		}}}
	}})
	manage(f, v1alpha1.RolloutSpec{Steps: []v1alpha1.Step{step}})
	push(f, func(p *corev1.PodSpec) { p.Containers[0].EnvFrom = nil })
	pods := f.PodsOf(f.Await("the first step", framework.AtStep(0)).Status.Stable.Revision)[left:]
	f.Delete(config)
	for i := range pods {
		f.Delete(&pods[i])
	}
	f.Must(f.AwaitDeployment(t.Context(), "stable to lose its pods", func(d *appsv1.Deployment) bool { return d.Status.AvailableReplicas == left }))
	return f
}

func TestRejectedInOutage(t *testing.T) {
	t.Parallel()
	step := framework.Hold(5, "0s")
	step.Gates.Approvals = []v1alpha1.ApprovalGate{{Name: "sre"}}
	f := loseStablePods(t, "rejected-in-outage", step, 0)
	f.Weir(0, framework.Admin, "reject", framework.Name, "sre", "--reason", "not this one")
	r := f.Await("the rollback to end", framework.InStage(v1alpha1.StageAborted))
	if r.Status.Record.StandIn != "" || r.Status.Canary.AvailableReplicas > 0 {
		t.Errorf("the rejected version serves: %s", framework.Message(r))
	}
}

// TestLastStablePodIsSpared pushes v3 while v2 has all traffic. One stable pod must not get the requests of three.
func TestLastStablePodIsSpared(t *testing.T) {
	t.Parallel()
	f := loseStablePods(t, "last-stable-pod", framework.Hold(100, "1h"), 1)
	from, _ := f.Sample(propagation)
	f.Must(f.EditDeployment(t.Context(), func(d *appsv1.Deployment) { d.Spec.Template.Spec.Containers[0].Env[0].Value = "v3" }))
	f.AwaitAnswer(framework.ViaGateway, "v3", from)
	f.ShareIs(framework.ViaGateway, "v1", 0, from, time.Now())
	f.NoneFailed()
}
