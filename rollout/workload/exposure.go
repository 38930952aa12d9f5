package workload

import (
	"context"
	"fmt"
	"slices"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/metrics/safe"
	"github.com/weir-dev/weir/rollout/decide"
	"github.com/weir-dev/weir/rollout/fence"
	"github.com/weir-dev/weir/rollout/internal/services"
)

// CheckExposure checks, in addition to ConfirmRaise, the preconditions for increasing the canary's
// weight. The user's Services must exclude the canary. The canary must have a fencing token from this
// term, enough available pods, and a ready endpoint in each canary Service. The health of the stable
// pods does not matter, because the release may be the fix for them.
//
// It runs between the read and the write of each route, so it reads as little as possible: only the canary
// ReplicaSet, if the decision's snapshot is current.
func (c *Client) CheckExposure(ctx context.Context, basis Basis, effect decide.Effect) error {
	s := &snapshot{rollout: basis.Rollout, live: true, podsOf: basis.Rollout.Status.Canary.Revision}
	basis.current = c.isCurrent(ctx, basis)
	if effect.AddsBackends() {
		return fence.Missing(c.services(basis).CheckCanariesExist(ctx))
	}
	var slicesOf services.EndpointSlices
	group, groupCtx := safe.WithContext(ctx)
	group.Go(func() error { return c.services(basis).CheckPinned(groupCtx) })
	group.Go(func() error { return c.readCanary(groupCtx, basis, s) })
	group.Go(func() (err error) {
		slicesOf, err = c.services(basis).CanaryEndpoints(groupCtx)
		return err
	})
	if err := group.Wait(); err != nil {
		return fence.Missing(err)
	}
	facts := s.setFacts()
	if len(facts) == 0 { // The ReplicaSet is terminating and has no pods.
		return unmet("ReplicaSet %q is being deleted", s.sets[0].Name)
	}
	set := facts[0]
	if set.Stamp < basis.Rollout.Status.Record.TermSeq {
		return unmet("ReplicaSet %q has fencing token %d from an earlier term", set.Name, set.Stamp)
	}
	if set.Available < max(effect.Size, 1) {
		return unmet("ReplicaSet %q has %d available pods of %d", set.Name, set.Available, effect.Size)
	}
	return s.describe().CheckCanaryEndpoints(basis.Services, slicesOf)
}

// readCanary reads the canary ReplicaSet and its pods.
func (c *Client) readCanary(ctx context.Context, basis Basis, s *snapshot) error {
	status := &s.rollout.Status
	if s.podsOf == "" {
		return unmet("there is no canary")
	}
	canary, pods := &appsv1.ReplicaSet{}, &corev1.PodList{}
	name := replicaSetName(s.rollout.Spec.WorkloadRef.Name, s.podsOf)
	if err := c.live.Get(ctx, key(s.rollout, name), canary); err != nil {
		return fmt.Errorf("cannot read ReplicaSet %q: %w", name, err)
	}
	if canary.Labels[v1alpha1.ManagedLabel] != s.rollout.Name || !slices.Contains(IndexOwners(canary), string(status.Workload.UID)) {
		return unmet("ReplicaSet %q was not made by Weir for this Rollout", name)
	}
	s.sets = []set{{ReplicaSet: canary, owner: decide.OwnerWeir}}
	if basis.current && basis.Facts.snapshot.hasPodsOf(s.sets[0]) {
		s.pods = basis.Facts.snapshot.pods
		return nil
	}
	selector, err := metav1.LabelSelectorAsSelector(canary.Spec.Selector)
	if err != nil {
		return fmt.Errorf("cannot read spec.selector of ReplicaSet %q: %w", name, err)
	}
	if err := c.live.List(ctx, pods, client.InNamespace(s.rollout.Namespace), client.MatchingLabelsSelector{Selector: selector}); err != nil {
		return fmt.Errorf("cannot list the pods of ReplicaSet %q: %w", name, err)
	}
	s.pods = pods.Items
	return nil
}
