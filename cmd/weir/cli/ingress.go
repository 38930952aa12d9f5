package cli

import (
	"context"
	"fmt"
	"strings"

	networkingv1 "k8s.io/api/networking/v1"
	"k8s.io/apimachinery/pkg/api/meta"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/rollout/words"
)

// splitByIngress describes the canary weight of a release's Ingresses. It returns "" for other routes.
func splitByIngress(status *v1alpha1.RolloutStatus) string {
	x := status.Exposure
	if status.Traffic.Provider != v1alpha1.ProviderIngress || !status.Release.Stage.UnderWay() || x.Configured == "" {
		return ""
	}
	if status.Record.Capacity == v1alpha1.CapacityReplace && status.Release.Stage == v1alpha1.StagePromoting {
		return "" // The share follows the pods.
	}
	state := "applied"
	switch ready := meta.FindStatusCondition(status.Conditions, v1alpha1.ConditionReady); {
	case ready != nil && ready.Reason == v1alpha1.ReasonUnsupported:
		state = "not confirmed by the Ingress controller"
	case x.Accepted != x.Configured:
		state = "waiting for the Ingress controller to apply it"
	}
	return fmt.Sprintf("%s %s, %s", strings.Join(status.Traffic.Routes, " and "), x.Configured, state)
}

// deleteCanaryIngresses ends the split of a Rollout's Ingresses.
func (s *session) deleteCanaryIngresses(ctx context.Context, c client.Client, r *v1alpha1.Rollout, dryRun bool) error {
	if r.Status.Traffic.Provider != v1alpha1.ProviderIngress {
		return nil
	}
	var list networkingv1.IngressList
	if err := c.List(ctx, &list, client.InNamespace(r.Namespace), client.MatchingLabels{v1alpha1.ManagedLabel: r.Name}); err != nil {
		return fmt.Errorf("cannot list the canary Ingresses: %w", err)
	}
	for i := range list.Items {
		canary := &list.Items[i]
		if err := s.printf("$ kubectl delete %s\n", words.Reference(r.Namespace, "ingress/"+canary.Name)); err != nil {
			return err
		}
		if dryRun {
			continue
		}
		if err := c.Delete(ctx, canary); client.IgnoreNotFound(err) != nil {
			return fmt.Errorf("cannot delete Ingress %s: %w", canary.Name, err)
		}
	}
	return nil
}
