package outages

import (
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/utils/ptr"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/e2e/framework"
)

// TestSlowShutdown checks that neither a fix nor a rollback waits for pods that take five minutes to terminate.
func TestSlowShutdown(t *testing.T) {
	t.Parallel()
	slow := map[string]string{"DRAIN": "300s"}
	f := openShop(t, "slow-shutdown", framework.ShopOptions{Template: func(p *corev1.PodTemplateSpec) {
		p.Spec.TerminationGracePeriodSeconds = ptr.To[int64](600)
		c := &p.Spec.Containers[0]
		c.Env = append(c.Env, corev1.EnvVar{Name: "DRAIN", Value: slow["DRAIN"]})
	}})
	manage(f, v1alpha1.RolloutSpec{
		Steps:    []v1alpha1.Step{framework.Hold(34, "1h")},
		Capacity: &v1alpha1.Capacity{ScaleDownDelay: "1s"},
	})
	f.Push("v2", slow)
	f.Await("v2 at its step", framework.ReleaseAtStep(1, 0))
	f.Push("v3", slow)
	f.Await("the fix at its step", framework.ReleaseAtStep(2, 0))
	f.Weir(0, framework.Admin, "promote", framework.Name)
	f.Await("the promotion", framework.Promoted(2))
	f.Push("v1", slow)
	f.Await("the way back at its step", framework.ReleaseAtStep(3, 0))
	f.NoneFailed()
}

// TestOldVersionStaysOut checks that no request reaches the old version once the new one has all
// traffic, although the old pods keep serving while they terminate.
func TestOldVersionStaysOut(t *testing.T) {
	t.Parallel()
	f := openShop(t, "old-stays-out", framework.ShopOptions{})
	manage(f, v1alpha1.RolloutSpec{Steps: framework.HeldSteps(100)})
	f.Push("v2", nil)
	from, _ := f.During(0, time.Second)
	f.EndStep(0)
	f.Await("the promotion", framework.Promoted(1))
	_, to := f.Sample(2 * time.Second)
	f.ShareIs(framework.ViaGateway, "v2", 1, from, to)
	f.NoneFailed()
}
