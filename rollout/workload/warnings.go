package workload

import (
	"context"
	"errors"
	"fmt"
	"slices"

	appsv1 "k8s.io/api/apps/v1"
	policyv1 "k8s.io/api/policy/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/labels"
	"k8s.io/apimachinery/pkg/util/intstr"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/rollout/internal/services"
)

// Warnings describes the settings that make a release less safe without stopping it. Call it once, with
// the live Facts that started the release. On error, it still returns the warnings that it found.
func (c *Client) Warnings(ctx context.Context, rollout *v1alpha1.Rollout, facts Facts) ([]string, error) {
	if s := facts.stateful; s != nil {
		return c.statefulWarnings(ctx, rollout, s)
	}
	s := facts.snapshot
	if s == nil || s.target == nil {
		return nil, nil
	}
	budgets, budgetsErr := c.budgetWarnings(ctx, s.target)
	autoscalers, autoscalersErr := c.autoscalerWarnings(ctx, s.target)
	if rollout.Spec.CapacityType() == v1alpha1.CapacityReplace && rollout.Spec.Traffic == nil {
		budgets, autoscalers = nil, nil // They warn about additional pods.
	}
	vertical, verticalErr := c.verticalWarnings(ctx, s.target)
	quotas, quotasErr := c.quotaWarnings(ctx, rollout, s.target)
	edits := editWarnings(s.templateOf(rollout.Status.Stable.Revision), s.templateOf(""))
	return slices.Concat(needWarnings(s.stableNeeds()), edits, s.nodeWarnings(), incompatibleWarnings(rollout, facts), sharedWarnings(rollout), budgets, autoscalers, vertical, quotas),
		errors.Join(budgetsErr, autoscalersErr, verticalErr, quotasErr)
}

// sharedWarnings returns a warning if the routes' stable backend includes the canary's pods.
func sharedWarnings(rollout *v1alpha1.Rollout) []string {
	if !services.Shared(rollout) {
		return nil
	}
	return []string{"spec.traffic.otherCallers is Shared, so the canary gets its share of the Service's pods on top of each step's weight, " +
		"also through the routes: give the workload a Service of its own and remove the setting"}
}

// incompatibleWarnings warns about Services that cannot select both versions. Without routes, all their callers
// switch at once.
func incompatibleWarnings(rollout *v1alpha1.Rollout, facts Facts) []string {
	var warnings []string
	for _, b := range facts.Backends {
		if services.Switched(rollout) && b.Apart {
			warnings = append(warnings, fmt.Sprintf(
				"Service %q was changed to a port or label that only the new version has, so it cannot select both versions and switches all at once: use a named port and labels that both have", b.Name))
		}
		if rollout.Spec.Traffic == nil && b.Apart {
			warnings = append(warnings, fmt.Sprintf(
				"Service %q was changed to match only the new version, so all its callers switch at once at the promotion: name the port in the Service, or split a route with spec.traffic", b.Name))
		}
	}
	return warnings
}

// budgetWarnings warns about PodDisruptionBudgets that allow more evictions while a canary exists.
func (c *Client) budgetWarnings(ctx context.Context, target *appsv1.Deployment) ([]string, error) {
	budgets := &policyv1.PodDisruptionBudgetList{}
	if err := c.live.List(ctx, budgets, client.InNamespace(target.Namespace)); err != nil {
		return nil, fmt.Errorf("cannot list the PodDisruptionBudgets of namespace %q: %w", target.Namespace, err)
	}
	var warnings []string
	for i := range budgets.Items {
		budget := &budgets.Items[i]
		selector, err := metav1.LabelSelectorAsSelector(budget.Spec.Selector)
		if err != nil {
			return nil, fmt.Errorf("cannot read spec.selector of PodDisruptionBudget %q: %w", budget.Name, err)
		}
		if !selector.Matches(labels.Set(target.Spec.Template.Labels)) {
			continue
		}
		if field, value := growsWithPods(&budget.Spec); value != nil {
			warnings = append(warnings, fmt.Sprintf(
				"PodDisruptionBudget %q has spec.%s %s and counts the canary's pods, so it allows more evictions of stable pods during the release: "+
					"use maxUnavailable with a whole number, such as 1", budget.Name, field, value))
		}
	}
	return warnings, nil
}

// growsWithPods returns the field by which a budget allows more evictions when there are more
// pods, or a nil value. A budget that protects all pods or none does so at any size.
func growsWithPods(spec *policyv1.PodDisruptionBudgetSpec) (field string, value *intstr.IntOrString) {
	switch {
	case spec.MinAvailable != nil:
		field, value = "minAvailable", spec.MinAvailable
	case spec.MaxUnavailable != nil && spec.MaxUnavailable.Type == intstr.String:
		field, value = "maxUnavailable", spec.MaxUnavailable
	}
	if value == nil || slices.Contains([]string{"0", "0%", "100%"}, value.String()) {
		return "", nil
	}
	return field, value
}
