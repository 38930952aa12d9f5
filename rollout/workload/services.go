package workload

import (
	"context"
	"fmt"
	"slices"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/equality"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/rollout/decide"
)

// pin narrows a Service of the user's to one version, and has it fit that. Before the
// adoption that is stable, whose pods are all that it selects anyway; in the adoption it
// may turn to the canary, whose pods are all there. The
// label is for the pin policy, which keeps label and selector whatever others
// write, and for the EndpointSlices, which show by it what was acted on.
func (c *Client) pin(ctx context.Context, basis Basis, effect decide.Effect) error {
	s, err := c.readLive(ctx, basis.Rollout, noPods)
	if err != nil {
		return err
	}
	service, err := c.fenced(ctx, basis, effect.Name)
	if err != nil {
		return err
	}
	switch status := &basis.Rollout.Status; {
	case effect.Raise:
		err = s.checkCanarySize(effect.Size)
	case switched(basis.Rollout) && (effect.Revision == v1alpha1.PinBoth || effect.Revision == pinOf(service)):
		// No endpoint goes away.
	case status.Record.StandIn == effect.Revision:
		if s.hasAvailable(status.Stable.Revision) == nil {
			return unmet("stable revision %q has pods again, so revision %q does not stand in for it", status.Stable.Revision, effect.Revision)
		}
		err = s.hasAvailable(effect.Revision)
	case status.Release.Stage == v1alpha1.StageAdopting:
		err = s.hasAvailable(effect.Revision)
	case status.Release.Stage == v1alpha1.StageRollingBack && s.hasAvailable(effect.Revision) == nil &&
		(effect.Revision == status.Stable.Revision || s.hasAvailable(status.Stable.Revision) != nil):
		// The workload may roll to a third version meanwhile. The canary is about to go, and these pods serve.
	default:
		err = s.onlyActive(effect.Revision)
	}
	if err != nil {
		return err
	}
	if s.target != nil && !s.selectedBy(service) && (!switched(basis.Rollout) || pinOf(service) == "") {
		return unmet("Service %q does not select the pods of Deployment %q", service.Name, s.target.Name)
	}
	before := service.DeepCopy()
	s.fit(service, effect.Revision).put(service, s.fit(service, ""))
	setLabel(service, v1alpha1.RolloutLabel, basis.Rollout.Name)
	narrow(service, effect.Revision)
	if switched(basis.Rollout) {
		basis.stamp(service) // Even if nothing else changes, so that a switch in flight fails.
	}
	if equality.Semantic.DeepEqual(before, service) {
		return nil
	}
	basis.stamp(service)
	return c.patch(ctx, basis, before, service)
}

// hasAvailable makes sure that a revision has available pods.
func (s *snapshot) hasAvailable(revision string) error {
	if slices.ContainsFunc(s.sets, func(set set) bool { return set.hash() == revision && set.Status.AvailableReplicas > 0 }) {
		return nil
	}
	return unmet("revision %q has no available pod", revision)
}

// onlyActive makes sure that no set of the workload has a size but the one that is
// of the revision.
func (s *snapshot) onlyActive(revision string) error {
	if s.target == nil {
		return unmet("Deployment %q does not exist", s.rollout.Spec.WorkloadRef.Name)
	}
	var active []string
	for _, set := range s.sets {
		if set.owner != decide.OwnerWeir && set.size() > 0 {
			active = append(active, set.hash())
		}
	}
	if len(active) > 1 || len(active) == 1 && active[0] != revision {
		return unmet("the active revisions of Deployment %q are %q, not %q alone", s.target.Name, active, revision)
	}
	return nil
}

// widen takes the pin and every mark of Weir's off a Service of the user's.
func (c *Client) widen(ctx context.Context, basis Basis, effect decide.Effect) error {
	if basis.Rollout.Status.Release.Stage != v1alpha1.StageAdopting {
		s, err := c.readLive(ctx, basis.Rollout, noPods)
		if err != nil {
			return err
		}
		for _, set := range s.sets {
			if set.owner == decide.OwnerWeir && !set.empty() {
				return unmet("the canary %q still has pods, which Service %q would take in", set.Name, effect.Name)
			}
		}
	}
	service, err := c.fenced(ctx, basis, effect.Name)
	if err != nil {
		return err
	}
	before := service.DeepCopy()
	if _, apart := service.Annotations[v1alpha1.HeldAnnotation]; apart {
		s, err := c.decisionReads(ctx, basis)
		if err != nil {
			return err
		}
		left := s.fit(service, effect.Revision)
		left.put(service, left)
	}
	unpin(service)
	if equality.Semantic.DeepEqual(before, service) {
		return nil
	}
	return c.patch(ctx, basis, before, service)
}

// leaveFor has a Service that is held, and whose Rollout is gone, fit the version to which its
// workload goes on by itself: where that was resumed, the one with which it was written.
func (c *Client) leaveFor(ctx context.Context, service *corev1.Service) error {
	if _, apart := service.Annotations[v1alpha1.HeldAnnotation]; !apart {
		return nil
	}
	written := writtenOf(service)
	list := &appsv1.DeploymentList{}
	if err := c.live.List(ctx, list, client.InNamespace(service.Namespace)); err != nil {
		return fmt.Errorf("cannot list the Deployments of namespace %q: %w", service.Namespace, err)
	}
	if slices.ContainsFunc(list.Items, func(d appsv1.Deployment) bool { return !d.Spec.Paused && matches(written.selector, &d.Spec.Template) }) {
		written.put(service, written)
	}
	return nil
}

// hasLostPin reports whether a tool has written the selector of a Service as it is in Git, and
// left the label that stands for its pin.
func hasLostPin(service *corev1.Service) bool {
	label := service.Labels[v1alpha1.PinLabel]
	return label != "" && label != v1alpha1.PinOff && pinOf(service) == ""
}

// unpin takes the pin and every mark of Weir's off a Service of the user's. What it has of
// the version that it was narrowed to, it keeps.
func unpin(service *corev1.Service) {
	delete(service.Annotations, v1alpha1.HeldAnnotation)
	delete(service.Labels, v1alpha1.PinLabel)
	delete(service.Labels, v1alpha1.RolloutLabel)
	delete(service.Annotations, v1alpha1.SeqAnnotation)
	delete(service.Spec.Selector, HashLabel)
}

// ensureBackend makes the canary's twin of a user's Service, or brings it up to
// date.
func (c *Client) ensureBackend(ctx context.Context, basis Basis, effect decide.Effect) error {
	user, err := c.userOf(ctx, basis, effect.Name)
	if err != nil {
		return err
	}
	s, err := c.decisionReads(ctx, basis)
	if err != nil {
		return err
	}
	want := newBackend(user, basis.Rollout, effect.Name, effect.Revision)
	if err := openNodePorts(ctx, basis, user, want); err != nil {
		return err
	}
	if effect.Revision != basis.Rollout.Status.Canary.Revision {
		hideFromMonitoring(want)
	}
	fit := s.fit(user, effect.Revision)
	fit.put(want, fit)
	basis.stamp(want)
	have, err := c.fenced(ctx, basis, effect.Name)
	if apierrors.IsNotFound(err) {
		return c.fence.Create(ctx, basis.confirm, want)
	}
	if err != nil {
		return err
	}
	if have.Labels[v1alpha1.ManagedLabel] != basis.Rollout.Name {
		return unmet("Service %q was not made by Weir for this Rollout", have.Name)
	}
	if have.Spec.Selector[HashLabel] != effect.Revision {
		if err := c.checkNoWeight(ctx, basis); err != nil {
			return err
		}
	}
	before := have.DeepCopy()
	have.Spec.Selector = want.Spec.Selector
	have.Spec.Ports = want.Spec.Ports
	have.Labels = want.Labels
	annotateTwin(have, want.Annotations)
	have.OwnerReferences = want.OwnerReferences
	basis.stamp(have)
	return c.patch(ctx, basis, before, have)
}

// hideFromMonitoring removes what monitoring finds a twin by, which would scrape the pods of the
// user's Service twice.
func hideFromMonitoring(twin *corev1.Service) {
	kept := append([]string{v1alpha1.GroupVersion.Group}, steering...)
	twin.Labels = only(twin.Labels, func(key, _ string) bool { return inDomain(key, kept) })
	twin.Annotations = only(twin.Annotations, func(key, _ string) bool { return !scraped(key) })
}

// openNodePorts makes the twin of a NodePort Service one as well, if the gateway needs that.
// Otherwise an untested version must not be reachable from outside the cluster.
func openNodePorts(ctx context.Context, basis Basis, user, twin *corev1.Service) error {
	if user.Spec.Type != corev1.ServiceTypeNodePort || basis.Routes == nil {
		return nil
	}
	routes, err := basis.Routes(ctx)
	if routes.NodePorts {
		twin.Spec.Type, twin.Spec.ExternalTrafficPolicy = user.Spec.Type, user.Spec.ExternalTrafficPolicy
	}
	return err
}

// userOf reads the user's Service of which name is the twin.
func (c *Client) userOf(ctx context.Context, basis Basis, name string) (*corev1.Service, error) {
	for _, user := range slices.Concat(basis.Services, basis.Beside) {
		if CanaryServiceName(user) == name {
			service := &corev1.Service{}
			if err := c.live.Get(ctx, key(basis.Rollout, user), service); err != nil {
				return nil, fmt.Errorf("cannot read Service %q: %w", user, err)
			}
			if len(service.Spec.Selector) == 0 {
				return nil, unmet("Service %q selects no pods", user)
			}
			return service, nil
		}
	}
	return nil, unmet("Service %q is not the twin of any of %q", name, basis.Services)
}

// newBackend is the canary's twin of a user's Service: the same ports and ways
// of delivery, inside the cluster only, and of the pods those of one revision.
func newBackend(user *corev1.Service, rollout *v1alpha1.Rollout, name, revision string) *corev1.Service {
	selector := withoutHash(user.Spec.Selector)
	selector[HashLabel] = revision
	taken := copied(user, rollout)
	twin := &corev1.Service{
		ObjectMeta: metav1.ObjectMeta{
			Namespace:   rollout.Namespace,
			Name:        name,
			Labels:      taken.labels,
			Annotations: taken.annotations,
			// It goes with the workload, as the canary's pods do. A route may still
			// send traffic to it when the Rollout is deleted in the foreground, or
			// by force.
			OwnerReferences: []metav1.OwnerReference{{
				APIVersion: deploymentKind.GroupVersion().String(),
				Kind:       deploymentKind.Kind,
				Name:       rollout.Spec.WorkloadRef.Name,
				UID:        rollout.Status.Workload.UID,
			}},
		},
		Spec: corev1.ServiceSpec{
			Selector:                 selector,
			SessionAffinity:          user.Spec.SessionAffinity,
			SessionAffinityConfig:    user.Spec.SessionAffinityConfig,
			InternalTrafficPolicy:    user.Spec.InternalTrafficPolicy,
			TrafficDistribution:      user.Spec.TrafficDistribution,
			PublishNotReadyAddresses: user.Spec.PublishNotReadyAddresses,
			IPFamilies:               user.Spec.IPFamilies,
			IPFamilyPolicy:           user.Spec.IPFamilyPolicy,
		},
	}
	twin.Annotations[copiedAnnotation] = taken.digest() // Of these maps, before there is anything of Weir's in them.
	twin.Labels[v1alpha1.ManagedLabel] = rollout.Name
	twin.Labels[v1alpha1.RolloutLabel] = rollout.Name
	twin.Labels[v1alpha1.PinLabel] = revision
	if user.Spec.ClusterIP == corev1.ClusterIPNone {
		twin.Spec.ClusterIP = corev1.ClusterIPNone
	}
	for _, port := range user.Spec.Ports {
		port.NodePort = 0
		twin.Spec.Ports = append(twin.Spec.Ports, port)
	}
	return twin
}

// deleteBackend deletes the canary's twin of a Service.
func (c *Client) deleteBackend(ctx context.Context, basis Basis, effect decide.Effect) error {
	twin, err := c.fenced(ctx, basis, effect.Name)
	if apierrors.IsNotFound(err) {
		return nil
	}
	if err != nil {
		return err
	}
	if twin.Labels[v1alpha1.ManagedLabel] != basis.Rollout.Name {
		return unmet("Service %q was not made by Weir for this Rollout", twin.Name)
	}
	if err := c.checkUsersOwn(ctx, basis); err != nil {
		return err
	}
	return c.fence.Delete(ctx, basis.confirm, twin, metav1.DeletePropagationBackground)
}

// checkPinned makes sure that no caller beside the routes can meet the canary:
// every Service of the user's is narrowed to another version, and the endpoint
// controller has acted on it.
func (c *Client) checkPinned(ctx context.Context, basis Basis) error {
	status := &basis.Rollout.Status
	switch {
	case switched(basis.Rollout):
		if decide.AllowedWeight(status) > 0 {
			basis.Services = nil // These may select the canary.
		}
	case basis.Routes == nil || shared(basis.Rollout):
		return nil
	}
	if status.Record.StandIn == status.Canary.Revision && status.Record.StandIn != "" {
		return nil // They are to meet it, since nobody else serves them.
	}
	// That is stable, unless the workload has started another set in its place.
	return c.checkNarrowed(ctx, basis, func(revision string) bool {
		return revision != "" && revision != v1alpha1.PinBoth && revision != status.Canary.Revision
	})
}

// checkGivenBack makes sure that every Service of the user's takes the canary's pods: it is
// wide, or has turned to them.
func (c *Client) checkGivenBack(ctx context.Context, basis Basis) error {
	return c.checkNarrowed(ctx, basis, func(revision string) bool {
		return revision == "" || revision == basis.Rollout.Status.Canary.Revision
	})
}

// checkNarrowed makes sure that every Service of the user's is narrowed to a revision that fits,
// and that its endpoints show it. The revision of a wide Service is empty.
func (c *Client) checkNarrowed(ctx context.Context, basis Basis, fits func(revision string) bool) error {
	names := slices.Concat(basis.Services, basis.Beside)
	slicesOf, err := c.endpointSlices(ctx, &snapshot{rollout: basis.Rollout, live: true}, names)
	if err != nil {
		return err
	}
	for _, name := range names {
		service := &corev1.Service{}
		if err := c.live.Get(ctx, key(basis.Rollout, name), service); err != nil {
			return fmt.Errorf("cannot read Service %q: %w", name, err)
		}
		if have, shown := pinOf(service), seen(slicesOf[name]); have != shown || !fits(have) {
			return unmet("Service %q is narrowed to %q and its endpoints to %q, which does not fit the release", name, have, shown)
		}
	}
	return nil
}

// fenced reads a Service that has no newer stamp than the pass.
func (c *Client) fenced(ctx context.Context, basis Basis, name string) (*corev1.Service, error) {
	service := &corev1.Service{}
	if err := c.live.Get(ctx, key(basis.Rollout, name), service); err != nil {
		return nil, fmt.Errorf("cannot read Service %q: %w", name, err)
	}
	return service, basis.check(service)
}
