package services

import (
	"cmp"
	"context"
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"fmt"
	"slices"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/util/validation"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/rollout/decide"
	"github.com/weir-dev/weir/rollout/fence"
)

const canarySuffix = "-canary"

// CanaryName returns the name of the canary Service for a user's Service.
func CanaryName(service string) string {
	return BoundedName(service, canarySuffix, validation.DNS1035LabelMaxLength)
}

// BoundedName appends a suffix to a name. If the result would exceed limit, it truncates the name and
// adds a hash to keep it unique.
func BoundedName(name, suffix string, limit int) string {
	if len(name)+len(suffix) <= limit {
		return name + suffix
	}
	sum := sha256.Sum256([]byte(name))
	mark := "-" + hex.EncodeToString(sum[:4])
	return name[:limit-len(suffix)-len(mark)] + mark + suffix
}

// EnsureCanary creates or updates the canary Service for a user's Service.
func (c *Client) EnsureCanary(ctx context.Context, effect decide.Effect) error {
	user, err := c.userService(ctx, effect.Name)
	if err != nil {
		return err
	}
	w, err := c.ReadWorkload(ctx)
	if err != nil {
		return err
	}
	want := c.NewCanary(user, effect.Name, effect.Revision)
	if err := c.openNodePorts(ctx, user, want); err != nil {
		return err
	}
	if effect.Revision != c.Rollout.Status.Canary.Revision {
		hideFromMonitoring(want)
	}
	fit := w.fit(user, effect.Revision)
	c.setTargeting(want, fit, fit)
	fence.SetToken(want, c.Rollout.Status.Record.Seq)
	have, err := c.getManaged(ctx, effect.Name)
	if apierrors.IsNotFound(err) {
		return c.Fence.Create(ctx, c.Confirm, want)
	}
	if err != nil {
		return err
	}
	if c.PinOf(have) != effect.Revision {
		if err := c.checkNoWeight(ctx, c.Rollout.Status.Release.Stage != v1alpha1.StageRollingBack); err != nil {
			return err
		}
	}
	before := have.DeepCopy()
	have.Spec.Selector = want.Spec.Selector
	have.Spec.Ports = want.Spec.Ports
	if want.Spec.Type == corev1.ServiceTypeNodePort || user.Spec.Type == corev1.ServiceTypeClusterIP { // It may be kept from an earlier release.
		have.Spec.Type, have.Spec.ExternalTrafficPolicy = cmp.Or(want.Spec.Type, user.Spec.Type), want.Spec.ExternalTrafficPolicy
	}
	have.Labels = want.Labels
	syncAnnotations(have, want.Annotations)
	have.OwnerReferences = want.OwnerReferences
	fence.SetToken(have, c.Rollout.Status.Record.Seq)
	return c.Fence.Patch(ctx, c.Confirm, before, have)
}

// hideFromMonitoring removes the metadata that monitoring discovers a Service by, so that pods behind
// the user's Service are not scraped twice.
func hideFromMonitoring(canary *corev1.Service) {
	kept := append([]string{v1alpha1.GroupVersion.Group}, routingDomains...)
	canary.Labels = filter(canary.Labels, func(key, _ string) bool { return inDomain(key, kept) })
	canary.Annotations = filter(canary.Annotations, func(key, _ string) bool { return !scraped(key) })
}

// openNodePorts gives the canary Service node ports if the user's Service has some and the
// gateway needs them. Otherwise an untested version must not be reachable from outside the cluster.
func (c *Client) openNodePorts(ctx context.Context, user, canary *corev1.Service) error {
	hasNodePorts := user.Spec.Type == corev1.ServiceTypeNodePort ||
		user.Spec.Type == corev1.ServiceTypeLoadBalancer && slices.ContainsFunc(user.Spec.Ports, func(p corev1.ServicePort) bool { return p.NodePort != 0 })
	if !hasNodePorts || c.Routes == nil {
		return nil
	}
	routes, err := c.Routes(ctx)
	if routes.NodePorts {
		canary.Spec.Type, canary.Spec.ExternalTrafficPolicy = corev1.ServiceTypeNodePort, user.Spec.ExternalTrafficPolicy
	}
	return err
}

// userService reads the user's Service that corresponds to the named canary Service.
func (c *Client) userService(ctx context.Context, name string) (*corev1.Service, error) {
	for _, user := range slices.Concat(c.Routed, c.Unrouted) {
		if CanaryName(user) == name {
			service, err := c.read(ctx, user)
			if err != nil {
				return nil, err
			}
			if len(service.Spec.Selector) == 0 {
				return nil, fence.Unmet("Service %q selects no pods", user)
			}
			return service, nil
		}
	}
	return nil, fence.Unmet("Service %q is not the canary Service of any of %q", name, c.Routed)
}

// NewCanary builds a canary Service: a cluster-internal copy of the user's Service that selects one revision.
func (w *Workload) NewCanary(user *corev1.Service, name, revision string) *corev1.Service {
	selector := w.withoutRevision(user.Spec.Selector)
	taken := w.copied(user)
	canary := &corev1.Service{
		ObjectMeta: metav1.ObjectMeta{
			Namespace:   w.Rollout.Namespace,
			Name:        name,
			Labels:      taken.labels,
			Annotations: taken.annotations,
			// The workload owns the Service, as it owns the canary's pods. A route may still use the
			// Service after a foreground or forced deletion of the Rollout.
			OwnerReferences: []metav1.OwnerReference{w.Owner},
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
	canary.Annotations[copiedAnnotation] = taken.digest() // Hash the maps before adding Weir's entries.
	canary.Labels[v1alpha1.ManagedLabel] = w.Rollout.Name
	canary.Labels[v1alpha1.RolloutLabel] = w.Rollout.Name
	w.SetPin(canary, revision)
	if user.Spec.ClusterIP == corev1.ClusterIPNone {
		canary.Spec.ClusterIP = corev1.ClusterIPNone
	}
	for _, port := range user.Spec.Ports {
		port.NodePort = 0
		canary.Spec.Ports = append(canary.Spec.Ports, port)
	}
	return canary
}

// CheckCanariesExist checks that each routed Service has its canary Service.
func (c *Client) CheckCanariesExist(ctx context.Context) error {
	for _, name := range c.Routed {
		if _, err := c.Get(ctx, CanaryName(name)); err != nil {
			return err
		}
	}
	return nil
}

// DeleteCanary deletes a canary Service. It fails while the routes are split.
func (c *Client) DeleteCanary(ctx context.Context, effect decide.Effect) error {
	canary, err := c.getManaged(ctx, effect.Name)
	if apierrors.IsNotFound(err) {
		return nil
	}
	if err != nil {
		return err
	}
	if err := c.CheckRoutesRestored(ctx); err != nil {
		return err
	}
	return c.Fence.Delete(ctx, c.Confirm, canary, metav1.DeletePropagationBackground)
}

// checkNoWeight checks that the routes send no traffic to the canary, and optionally that they are processed.
func (c *Client) checkNoWeight(ctx context.Context, processed bool) error {
	if c.Routes == nil {
		return nil
	}
	routes, err := c.Routes(ctx)
	if err != nil {
		return err
	}
	if routes.Exposes() || processed && !routes.Processed {
		return fence.Unmet("the routes send %s to the canary, routing rules %t, processed %t",
			v1alpha1.FormatWeight(routes.Weight), routes.Extras || routes.Stray, routes.Processed)
	}
	return nil
}

// CheckNoTraffic checks that the routes send no traffic to the pods of a revision. A stalled process may
// have left pods of an earlier release, which get traffic only if a canary Service selects them.
func (c *Client) CheckNoTraffic(ctx context.Context, hash string) error {
	serves := c.checkNoWeight(ctx, true)
	if serves == nil || !errors.Is(serves, fence.ErrPrecondition) || hash == c.Rollout.Status.Canary.Revision {
		return serves
	}
	for _, name := range c.Routed {
		service := &corev1.Service{}
		err := c.Reader.Get(ctx, c.key(CanaryName(name)), service)
		switch {
		case apierrors.IsNotFound(err):
		case err != nil:
			return fmt.Errorf("cannot read Service %q: %w", CanaryName(name), err)
		case service.Spec.Selector[c.RevisionLabel] == hash:
			return serves
		}
	}
	return nil
}

// CheckRoutesRestored checks that no route refers to a canary Service, and that the data plane has
// applied the routes.
func (c *Client) CheckRoutesRestored(ctx context.Context) error {
	if c.Routes == nil {
		return nil
	}
	routes, err := c.Routes(ctx)
	if err != nil {
		return err
	}
	if routes.Split || !routes.Processed {
		return fence.Unmet("the routes are not as their users wrote them: split %t, processed %t", routes.Split, routes.Processed)
	}
	return nil
}
