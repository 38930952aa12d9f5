package cli

import (
	"testing"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/weir-dev/weir/apis/v1alpha1"
)

func TestSplitByIngress(t *testing.T) {
	for reason, want := range map[string]string{
		v1alpha1.ReasonStable:      "Ingress/shop 25%, applied",
		v1alpha1.ReasonUnsupported: "Ingress/shop 25%, not confirmed by the Ingress controller",
	} {
		status := &v1alpha1.RolloutStatus{Conditions: []metav1.Condition{{Type: v1alpha1.ConditionReady, Reason: reason}}}
		status.Traffic.Provider, status.Traffic.Routes = v1alpha1.ProviderIngress, []string{"Ingress/shop"}
		status.Release.Stage = v1alpha1.StageProgressing
		status.Exposure.Configured, status.Exposure.Accepted = "25%", "25%"
		if got := splitByIngress(status); got != want {
			t.Errorf("%s: got %q, want %q", reason, got, want)
		}
	}
}
