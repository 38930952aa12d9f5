package workload

import (
	"cmp"
	"context"
	"slices"

	corev1 "k8s.io/api/core/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/rollout/decide"
	"github.com/weir-dev/weir/rollout/internal/services"
)

// describe returns the snapshot as input for package services.
func (s *snapshot) describe() *services.Workload {
	w := &services.Workload{
		Rollout: s.rollout, RevisionLabel: HashLabel, Selector: s.selector, Pods: s.pods, Live: s.live,
		Owner: deploymentOwner(s.rollout.Spec.WorkloadRef.Name, s.rollout.Status.Workload.UID),
	}
	if s.target == nil {
		return w
	}
	if selector := s.target.Spec.Selector; selector != nil {
		w.MatchLabels = selector.MatchLabels
	}
	w.Template = &s.target.Spec.Template
	w.Templates = map[string]*corev1.PodTemplateSpec{s.revision(s.digest): w.Template}
	for _, set := range s.sets {
		w.Templates[set.hash()] = cmp.Or(w.Templates[set.hash()], &set.Spec.Template)
	}
	return w
}

// services returns a client for the Services of one effect. It makes no request.
func (c *Client) services(basis Basis) *services.Client {
	var reads services.Reads
	if basis.current {
		reads = basis.Facts.snapshot.services
	}
	return &services.Client{
		Workload: (&snapshot{rollout: basis.Rollout, live: true}).describe(),
		Reader:   c.live, Reads: reads, Fence: &c.fence, Confirm: basis.confirm,
		Routed: basis.Services, Unrouted: basis.Beside, Routes: basis.Routes,
		ReadWorkload: func(ctx context.Context) (*services.Workload, error) {
			s, err := c.decisionReads(ctx, basis)
			if err != nil {
				return nil, err
			}
			return s.describe(), nil
		},
	}
}

// onServices turns a method of services.Client into a performer.
func onServices(perform func(*services.Client, context.Context, decide.Effect) error) performer {
	return func(c *Client, ctx context.Context, basis Basis, effect decide.Effect) error {
		return perform(c.services(basis), ctx, effect)
	}
}

// CanaryServiceName returns the name of the canary Service for a user's Service.
func CanaryServiceName(service string) string { return services.CanaryName(service) }

// CopyLabels returns the labels of a user's object that its copy for the canary may have.
func CopyLabels(labels map[string]string) map[string]string { return services.CopyLabels(labels) }

// SwitchProblems returns the settings of a Service that make it unsafe to switch its selector, even with
// a propagation delay.
func SwitchProblems(s *corev1.Service) []decide.Problem { return services.SwitchProblems(s) }

// LoadBalancerOf names the cloud load balancer that a Service's annotations show to track its pods, or returns "".
func LoadBalancerOf(s *corev1.Service) string { return services.LoadBalancerOf(s) }

// TargetGroupBindings maps Service names to the AWS TargetGroupBindings that send traffic directly to their pods.
func TargetGroupBindings(ctx context.Context, reader client.Reader, namespace string) (map[string]string, error) {
	return services.TargetGroupBindings(ctx, reader, namespace)
}

// pin checks that a revision can take the traffic of a user's Service, and pins the Service to it. That
// is usually the stable revision, whose pods the Service already selects. During adoption it may be the
// fully scaled canary.
func (c *Client) pin(ctx context.Context, basis Basis, effect decide.Effect) error {
	if !basis.current {
		basis.decided = nil
	}
	s, err := c.decisionReads(ctx, basis)
	if err != nil {
		return err
	}
	svc := c.services(basis)
	svc.Workload = s.describe()
	service, err := svc.Get(ctx, effect.Name)
	if err != nil {
		return err
	}
	switch status := &basis.Rollout.Status; {
	case effect.TokenOnly && svc.PinOf(service) != effect.Revision:
		return unmet("Service %q is no longer pinned to %q", service.Name, effect.Revision)
	case effect.From != "" && effect.From != cmp.Or(svc.PinOf(service), v1alpha1.PinBoth):
		return unmet("Service %q no longer selects %q", service.Name, effect.From)
	case effect.Raise:
		err = s.checkCanarySize(effect.Size)
	case services.Switched(basis.Rollout) && (effect.Revision == v1alpha1.PinBoth || effect.Revision == svc.PinOf(service)),
		decide.PropagationDelay(basis.Rollout) > 0 && effect.Revision == v1alpha1.PinBoth:
		// This pin removes no endpoint.
	case servesBoth(status) && (effect.Revision == v1alpha1.PinBoth || s.hasAvailable(effect.Revision) == nil):
		// The Service follows the pods.
	case status.Record.StandIn == effect.Revision:
		if s.canTakeOver(status.Stable.Revision) {
			return unmet("stable revision %q has pods again, so revision %q is not needed as a fallback", status.Stable.Revision, effect.Revision)
		}
		err = s.hasAvailable(effect.Revision)
	case status.Release.Stage == v1alpha1.StageAdopting:
		err = s.hasAvailable(effect.Revision)
	case status.Release.Number == 0 && s.hasAvailable(effect.Revision) == nil && s.hasAvailable(status.Stable.Revision) != nil:
		// Only the canary of a former Rollout serves.
	case status.Release.Stage == v1alpha1.StageRollingBack && s.hasAvailable(effect.Revision) == nil &&
		(effect.Revision == status.Stable.Revision || s.hasAvailable(status.Stable.Revision) != nil):
		// The Deployment may be rolling to a third version, but these pods are available and the canary
		// is about to be deleted.
	default:
		err = s.onlyActive(effect.Revision)
	}
	if err != nil {
		return err
	}
	return svc.Pin(ctx, service, effect.Revision)
}

// hasAvailable checks that a revision has available pods.
func (s *snapshot) hasAvailable(revision string) error {
	if slices.ContainsFunc(s.sets, func(set set) bool { return set.hash() == revision && set.Status.AvailableReplicas > 0 }) {
		return nil
	}
	return unmet("revision %q has no available pod", revision)
}

// canTakeOver reports whether a revision has at least half of the Deployment's replicas available, and at least one.
func (s *snapshot) canTakeOver(revision string) bool {
	n := int32(1)
	if s.target != nil {
		n = max(n, replicas(s.target.Spec.Replicas))
	}
	return slices.ContainsFunc(s.sets, func(set set) bool { return set.hash() == revision && 2*set.Status.AvailableReplicas >= n })
}

// onlyActive checks that the Deployment has no replicas of any other revision.
func (s *snapshot) onlyActive(revision string) error {
	if s.target == nil {
		return unmet("Deployment %q does not exist", s.rollout.Spec.WorkloadRef.Name)
	}
	var active []string
	for _, set := range s.sets {
		if set.owner != decide.OwnerWeir && !set.isAttached() && set.size() > 0 {
			active = append(active, set.hash())
		}
	}
	if len(active) > 1 || len(active) == 1 && active[0] != revision {
		return unmet("the active revisions of Deployment %q are %q, not %q alone", s.target.Name, active, revision)
	}
	return nil
}

// unpin unpins a user's Service. Except during adoption, it fails if that would bring callers to a canary.
func (c *Client) unpin(ctx context.Context, basis Basis, effect decide.Effect) error {
	svc := c.services(basis)
	if basis.Rollout.Status.Release.Stage == v1alpha1.StageAdopting {
		return svc.Unpin(ctx, effect)
	}

	s, err := c.readLive(ctx, basis.Rollout, noPods)
	if err != nil {
		return err
	}

	i := slices.IndexFunc(s.sets, func(set set) bool {
		return set.owner == decide.OwnerWeir && !set.empty() && set.DeletionTimestamp == nil
	})
	if i < 0 {
		return svc.Unpin(ctx, effect)
	}

	service, err := svc.Get(ctx, effect.Name)
	if err != nil {
		return err
	}

	// A former Rollout may have left the Service on a canary, which cannot go before the Service has other pods.
	if !s.isCanary(svc.PinOf(service)) {
		return unmet("the canary %q still has pods, which Service %q would select", s.sets[i].Name, effect.Name)
	}

	return svc.Unpin(ctx, effect)
}

// isCanary reports whether Weir runs the ReplicaSet of a revision.
func (s *snapshot) isCanary(revision string) bool {
	return slices.ContainsFunc(s.sets, func(set set) bool { return set.owner == decide.OwnerWeir && set.hash() == revision })
}

// checkCanarySize checks that the canary has exactly size pods, all available.
func (s *snapshot) checkCanarySize(size int32) error {
	for _, set := range s.sets {
		if set.hash() == s.rollout.Status.Canary.Revision && set.DeletionTimestamp == nil &&
			set.size() == size && set.Status.Replicas <= size && set.Status.AvailableReplicas >= size {
			return nil
		}
	}
	return unmet("the canary does not have exactly %d available pods", size)
}
