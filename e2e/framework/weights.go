package framework

import (
	"context"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"sigs.k8s.io/controller-runtime/pkg/client"
	gatewayv1 "sigs.k8s.io/gateway-api/apis/v1"

	"github.com/weir-dev/weir/apis/v1alpha1"
)

// CheckWeights watches the Rollout and the HTTPRoutes until the test ends. The test fails if a route
// ever gives the canary more weight than the Rollout's status allows, or has no weight at all.
func (f *Fixture) CheckWeights() {
	f.T.Helper()
	ctx := context.WithoutCancel(f.T.Context())
	rollouts, err := Watch[*v1alpha1.Rollout](ctx, f.Admin, &v1alpha1.RolloutList{}, Named(f.Key(Name))...)
	f.Must(err)
	routes, err := Watch[*gatewayv1.HTTPRoute](ctx, f.Admin, &gatewayv1.HTTPRouteList{}, client.InNamespace(f.Namespace))
	f.Must(err)
	f.T.Cleanup(func() {
		allowed := map[int64]int32{0: 0}
		for _, r := range rollouts.Stop() {
			allowed[r.Status.Record.Seq] = r.Status.Record.DesiredWeight
		}
		for _, route := range routes.Stop() {
			if err := checkWeights(route, allowed); err != nil {
				Unsafe(f.T, "HTTPRoute %s: %v", route.Name, err)
			}
		}
	})
}

// checkWeights compares a route with the weight that the status allowed at each sequence number.
func checkWeights(route *gatewayv1.HTTPRoute, allowed map[int64]int32) error {
	for i, rule := range route.Spec.Rules {
		weight, err := canaryShare(rule.BackendRefs)
		if err != nil {
			return fmt.Errorf("rule %d: %w", i, err)
		}
		if weight == 0 {
			continue
		}
		// Routes may be shared, so the annotation names its Rollout.
		seq, err := strconv.ParseInt(strings.TrimPrefix(route.Annotations[v1alpha1.SeqAnnotation], Name+"="), 10, 64)
		if err != nil {
			return fmt.Errorf("the canary has %d parts of 10,000 without a sequence number: %w", weight, err)
		}
		if limit, seen := allowed[seq]; seen && weight > limit {
			return fmt.Errorf("the canary has %d parts of 10,000 where status %d allowed %d", weight, seq, limit)
		}
	}
	return nil
}

// canaryShare returns the weight of the backends other than the shop's Service, in parts per 10,000. It
// returns 0 for a rule without that Service.
func canaryShare(refs []gatewayv1.HTTPBackendRef) (int32, error) {
	if !slices.ContainsFunc(refs, func(ref gatewayv1.HTTPBackendRef) bool { return ref.Name == Name }) {
		return 0, nil
	}
	var canary, all int64
	for _, ref := range refs {
		weight := int64(1)
		if ref.Weight != nil {
			weight = int64(*ref.Weight)
		}
		all += weight
		if ref.Name != Name {
			canary += weight
		}
	}
	if all == 0 {
		return 0, fmt.Errorf("its backends have no weight at all")
	}
	return int32(canary * int64(v1alpha1.FullWeight) / all), nil
}
