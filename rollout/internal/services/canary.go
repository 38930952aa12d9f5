package services

import (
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

// canarySuffix ends the names of the canary's Services.
const canarySuffix = "-canary"

// CanaryName is the name of the Service that selects the canary's pods
// beside the user's Service of the given name. A name that would be too long
// is cut, and made unique by a hash of the whole.
func CanaryName(service string) string {
	return BoundedName(service, canarySuffix, validation.DNS1035LabelMaxLength)
}

// BoundedName appends a suffix to a name, within limit characters.
func BoundedName(name, suffix string, limit int) string {
	if len(name)+len(suffix) <= limit {
		return name + suffix
	}
	sum := sha256.Sum256([]byte(name))
	mark := "-" + hex.EncodeToString(sum[:4])
	return name[:limit-len(suffix)-len(mark)] + mark + suffix
}

// EnsureCanary makes the canary's twin of a user's Service, or brings it up to
// date.
func (c *Client) EnsureCanary(ctx context.Context, effect decide.Effect) error {
	user, err := c.userOf(ctx, effect.Name)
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
	c.put(want, fit, fit)
	fence.Stamp(want, c.Rollout.Status.Record.Seq)
	have, err := c.Get(ctx, effect.Name)
	if apierrors.IsNotFound(err) {
		return c.Fence.Create(ctx, c.Confirm, want)
	}
	if err != nil {
		return err
	}
	if have.Labels[v1alpha1.ManagedLabel] != c.Rollout.Name {
		return fence.Unmet("Service %q was not made by Weir for this Rollout", have.Name)
	}
	if have.Spec.Selector[c.RevisionLabel] != effect.Revision {
		if err := c.checkNoWeight(ctx); err != nil {
			return err
		}
	}
	before := have.DeepCopy()
	have.Spec.Selector = want.Spec.Selector
	have.Spec.Ports = want.Spec.Ports
	have.Labels = want.Labels
	annotateTwin(have, want.Annotations)
	have.OwnerReferences = want.OwnerReferences
	fence.Stamp(have, c.Rollout.Status.Record.Seq)
	return c.Fence.Patch(ctx, c.Confirm, before, have)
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
func (c *Client) openNodePorts(ctx context.Context, user, twin *corev1.Service) error {
	if user.Spec.Type != corev1.ServiceTypeNodePort || c.Routes == nil {
		return nil
	}
	routes, err := c.Routes(ctx)
	if routes.NodePorts {
		twin.Spec.Type, twin.Spec.ExternalTrafficPolicy = user.Spec.Type, user.Spec.ExternalTrafficPolicy
	}
	return err
}

// userOf reads the user's Service of which name is the twin.
func (c *Client) userOf(ctx context.Context, name string) (*corev1.Service, error) {
	for _, user := range slices.Concat(c.Routed, c.Unrouted) {
		if CanaryName(user) == name {
			service := &corev1.Service{}
			if err := c.Reader.Get(ctx, c.key(user), service); err != nil {
				return nil, fmt.Errorf("cannot read Service %q: %w", user, err)
			}
			if len(service.Spec.Selector) == 0 {
				return nil, fence.Unmet("Service %q selects no pods", user)
			}
			return service, nil
		}
	}
	return nil, fence.Unmet("Service %q is not the twin of any of %q", name, c.Routed)
}

// NewCanary is the canary's twin of a user's Service: the same ports and ways
// of delivery, inside the cluster only, and of the pods those of one revision.
func (w *Workload) NewCanary(user *corev1.Service, name, revision string) *corev1.Service {
	selector := w.withoutHash(user.Spec.Selector)
	selector[w.RevisionLabel] = revision
	taken := w.copied(user)
	twin := &corev1.Service{
		ObjectMeta: metav1.ObjectMeta{
			Namespace:   w.Rollout.Namespace,
			Name:        name,
			Labels:      taken.labels,
			Annotations: taken.annotations,
			// It goes with the workload, as the canary's pods do. A route may still
			// send traffic to it when the Rollout is deleted in the foreground, or
			// by force.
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
	twin.Annotations[copiedAnnotation] = taken.digest() // Of these maps, before there is anything of Weir's in them.
	twin.Labels[v1alpha1.ManagedLabel] = w.Rollout.Name
	twin.Labels[v1alpha1.RolloutLabel] = w.Rollout.Name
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

// DeleteCanary deletes the canary's twin of a Service.
func (c *Client) DeleteCanary(ctx context.Context, effect decide.Effect) error {
	twin, err := c.Get(ctx, effect.Name)
	if apierrors.IsNotFound(err) {
		return nil
	}
	if err != nil {
		return err
	}
	if twin.Labels[v1alpha1.ManagedLabel] != c.Rollout.Name {
		return fence.Unmet("Service %q was not made by Weir for this Rollout", twin.Name)
	}
	if err := c.CheckRoutesRestored(ctx); err != nil {
		return err
	}
	return c.Fence.Delete(ctx, c.Confirm, twin, metav1.DeletePropagationBackground)
}

// checkNoWeight makes sure that the routes send nothing to the canary.
func (c *Client) checkNoWeight(ctx context.Context) error {
	if c.Routes == nil {
		return nil
	}
	routes, err := c.Routes(ctx)
	if err != nil {
		return err
	}
	if routes.Exposes() || !routes.Processed {
		return fence.Unmet("the routes send %s to the canary, beside the weight %t, processed %t",
			v1alpha1.FormatWeight(routes.Weight), routes.Extras || routes.Stray, routes.Processed)
	}
	return nil
}

// CheckNoTraffic makes sure that the routes send nothing to the pods of a hash.
// What they send to the canary's Services is of no concern to a set of another
// release, which a process that was stopped has made too late.
func (c *Client) CheckNoTraffic(ctx context.Context, hash string) error {
	serves := c.checkNoWeight(ctx)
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

// CheckRoutesRestored makes sure that every route is as its user wrote it, and that
// the data plane has taken note of that: no backend of Weir's is referred to.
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
