package rollout

import (
	"context"
	"slices"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/providers"
	"github.com/weir-dev/weir/rollout/decide"
	"github.com/weir-dev/weir/rollout/internal/services"
)

// PlannedTarget returns what the next release asks of its providers, without routes and Services.
//
// Deprecated: Use [Preflight].
func PlannedTarget(rollout *v1alpha1.Rollout) providers.Target {
	return providers.Target{
		Namespace: rollout.Namespace, Owner: rollout.Name, OwnerUID: string(rollout.UID),
		Planned: plannedRules(rollout), PlannedWeights: plannedWeights(rollout), Session: session(rollout, 0),
	}
}

// CheckPolicies makes the reconciler's checks of policies outside a reconcile. routed names the Services whose
// traffic is split, and copied those that get a canary Service. unread describes the checks that could not be made.
//
// Deprecated: Use [Preflight].
func CheckPolicies(ctx context.Context, policies Policies, rollout *v1alpha1.Rollout, routed, copied []string) (refusals, unread []string) {
	r, o := &Reconciler{Policies: policies}, &observation{rollout: rollout, attached: PolicySet(rollout, nil), input: decide.Input{Fresh: true}}
	for _, name := range copied {
		r.checkCopy(ctx, o, name, services.CanaryName(name), "spec.traffic.routeRefs")
	}
	if preview := rollout.Spec.PreviewServiceName(); preview != "" && len(routed) > 0 {
		r.checkPreview(ctx, o, slices.Sorted(slices.Values(routed)), preview)
	}
	for _, p := range o.input.Problems {
		if p.Field == "" { // A failed read is the fault of no field.
			unread = append(unread, p.Message)
		} else {
			refusals = append(refusals, p.Message)
		}
	}
	return refusals, unread
}
