package simtest

import (
	"fmt"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/rollout/internal/conditions"
)

// CheckHealth checks that a status at rest tells the truth about a workload's available pods. Of those, own are the
// workload's replicas, without canaries and pods that a scale-down removes.
func CheckHealth(st *v1alpha1.RolloutStatus, replicas, available, own int32) error {
	ready, degraded := conditions.Find(st.Conditions, v1alpha1.ConditionReady), conditions.Find(st.Conditions, v1alpha1.ConditionDegraded)
	isDown := ready.Reason == v1alpha1.ReasonServiceDown
	switch {
	case replicas > 0 && available == 0 && (!isDown || ready.Status == metav1.ConditionTrue),
		2*available < replicas && !isDown && degraded.Status != metav1.ConditionTrue,
		own >= replicas && (isDown || degraded.Reason == v1alpha1.ReasonPodsUnavailable):
		return fmt.Errorf("%d of %d pods are available, with Ready %s (%s) and Degraded %q", available, replicas, ready.Status, ready.Reason, degraded.Reason)
	default:
		return nil
	}
}
