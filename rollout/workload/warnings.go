package workload

import (
	"context"
	"errors"
	"fmt"
	"slices"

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
	autoscalers, autoscalersErr := c.autoscalerWarnings(ctx, s.target)
	if rollout.Spec.CapacityType() == v1alpha1.CapacityReplace && rollout.Spec.Traffic == nil {
		autoscalers = nil // They warn about additional pods.
	}
	vertical, verticalErr := c.verticalWarnings(ctx, s.target)
	quotas, quotasErr := c.quotaWarnings(ctx, rollout, s.target)
	return slices.Concat(needWarnings(s.stableNeeds()), s.nodeWarnings(), incompatibleWarnings(rollout, facts), sharedWarnings(rollout), autoscalers, c.unreadScalerWarnings(s.target), vertical, quotas),
		errors.Join(autoscalersErr, verticalErr, quotasErr)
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
