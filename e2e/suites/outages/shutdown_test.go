package outages

import (
	"testing"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/utils/ptr"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/e2e/framework"
)

// TestSlowShutdown has pods that take five minutes to end: neither a fix nor the way back waits
// for them.
func TestSlowShutdown(t *testing.T) {
	t.Parallel()
	slow := map[string]string{"DRAIN": "300s"}
	s := openShop(t, "slow-shutdown", framework.ShopOptions{Template: func(p *corev1.PodTemplateSpec) {
		p.Spec.TerminationGracePeriodSeconds = ptr.To[int64](600)
		c := &p.Spec.Containers[0]
		c.Env = append(c.Env, corev1.EnvVar{Name: "DRAIN", Value: slow["DRAIN"]})
	}})
	s.manage(v1alpha1.RolloutSpec{
		Steps:    []v1alpha1.Step{framework.Hold(34, "1h")},
		Capacity: &v1alpha1.Capacity{ScaleDownDelay: "1s"},
	})
	at := func(release int64) framework.Condition {
		return func(r *v1alpha1.Rollout) bool { return r.Status.Release.Number == release && framework.AtStep(0)(r) }
	}
	s.release("v2", slow)
	s.await("v2 at its step", at(1))
	s.release("v3", slow)
	s.await("the fix at its step", at(2))
	_, _, err := s.CLI(t.Context(), framework.Admin, "promote", framework.Name)
	must(t, err)
	s.await("the promotion", framework.Promoted(2))
	s.release("v1", slow)
	s.await("the way back at its step", at(3))
}
