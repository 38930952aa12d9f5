package services

import (
	"context"
	"fmt"
	"slices"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/equality"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/providers/ownership"
	"github.com/weir-dev/weir/rollout/decide"
	"github.com/weir-dev/weir/rollout/fence"
)

// Pin restricts a user's Service, as returned by [Client.Get], to the pods of a revision, and adapts its
// selector and target ports to them. The caller checks that those pods can take the traffic.
// The pin label makes the pin policy protect the selector, and shows up in the EndpointSlices.
func (c *Client) Pin(ctx context.Context, service *corev1.Service, revision string) error {
	if c.Template != nil && !c.selectedBy(service) && (!Switched(c.Rollout) || c.PinOf(service) == "") {
		return fence.Unmet("Service %q does not select the pods of %s", service.Name, c.title())
	}
	before := service.DeepCopy()
	c.setTargeting(service, c.fit(service, revision), c.fit(service, ""))
	metav1.SetMetaDataLabel(&service.ObjectMeta, v1alpha1.RolloutLabel, c.Rollout.Name)
	c.SetPin(service, revision)
	if Switched(c.Rollout) {
		fence.SetToken(service, c.Rollout.Status.Record.Seq) // Always write the token, so that a switch in flight fails.
	}
	if equality.Semantic.DeepEqual(before, service) {
		return nil
	}
	fence.SetToken(service, c.Rollout.Status.Record.Seq)
	return c.Fence.Patch(ctx, c.Confirm, before, service)
}

// Unpin removes the pin and Weir's metadata from a user's Service. If the selector or target ports were
// overridden, it sets them for the effect's revision.
func (c *Client) Unpin(ctx context.Context, effect decide.Effect) error {
	service, err := c.Get(ctx, effect.Name)
	if err != nil {
		return err
	}
	before := service.DeepCopy()
	if _, incompatible := service.Annotations[v1alpha1.HeldAnnotation]; incompatible {
		w, err := c.ReadWorkload(ctx)
		if err != nil {
			return err
		}
		final := w.fit(service, effect.Revision)
		c.setTargeting(service, final, final)
	}
	c.ClearPin(service)
	if equality.Semantic.DeepEqual(before, service) {
		return nil
	}
	return c.Fence.Patch(ctx, c.Confirm, before, service)
}

// PinOf returns the revision that a Service is pinned to, v1alpha1.PinBoth if a release has it select
// both revisions, or "" if it is unpinned.
func (w *Workload) PinOf(service *corev1.Service) string {
	hash := service.Spec.Selector[w.RevisionLabel]
	if hash == "" && service.Labels[v1alpha1.PinLabel] == v1alpha1.PinBoth {
		return v1alpha1.PinBoth
	}
	return hash
}

// otherRollout returns the name of the Rollout that has pinned a Service, unless that is this one.
func (w *Workload) otherRollout(service *corev1.Service) string {
	if name := service.Labels[v1alpha1.RolloutLabel]; name != w.Rollout.Name && w.PinOf(service) != "" {
		return name
	}
	return ""
}

// SetPin sets a Service's selector and pin label to a revision, in memory. The empty revision selects
// all revisions.
func (w *Workload) SetPin(service *corev1.Service, revision string) {
	if revision == "" {
		delete(service.Spec.Selector, w.RevisionLabel)
		delete(service.Labels, v1alpha1.PinLabel)
		return
	}
	if service.Spec.Selector == nil {
		service.Spec.Selector = map[string]string{}
	}
	service.Spec.Selector[w.RevisionLabel] = revision
	if revision == v1alpha1.PinBoth {
		delete(service.Spec.Selector, w.RevisionLabel)
	}
	metav1.SetMetaDataLabel(&service.ObjectMeta, v1alpha1.PinLabel, revision)
}

// hasLostPin reports whether a Service has the pin label but no revision in its selector. That happens
// when a tool reapplies the selector from Git.
func (w *Workload) hasLostPin(service *corev1.Service) bool {
	label := service.Labels[v1alpha1.PinLabel]
	return label != "" && label != v1alpha1.PinOff && w.PinOf(service) == ""
}

// IsMarked reports whether Weir has created or pinned a Service for the named Rollout. The label with that name
// does not show this, because users set it too, and charts copy it to all their objects.
func IsMarked(service *corev1.Service, rollout string) bool {
	hasMarks := service.Labels[v1alpha1.ManagedLabel] != "" || service.Labels[v1alpha1.PinLabel] != "" || fence.TokenOf(service) > 0
	return hasMarks && service.Labels[v1alpha1.RolloutLabel] == rollout
}

// ClearPin removes the pin and Weir's metadata from a Service, in memory. Overridden ports and selector
// labels keep their values, and so does a Rollout's label that the user has set.
func (w *Workload) ClearPin(service *corev1.Service) {
	delete(service.Annotations, v1alpha1.HeldAnnotation)
	delete(service.Labels, v1alpha1.PinLabel)
	if !ownership.IsLabelDeclared(service, v1alpha1.RolloutLabel) {
		delete(service.Labels, v1alpha1.RolloutLabel)
	}
	delete(service.Annotations, v1alpha1.SeqAnnotation)
	delete(service.Spec.Selector, w.RevisionLabel)
}

// CheckPinned checks that callers that bypass the routes cannot reach the canary. Each of the user's
// Services must be pinned to another revision, and its EndpointSlices must show the pin.
func (c *Client) CheckPinned(ctx context.Context) error {
	status, names := &c.Rollout.Status, c.Routed
	switch {
	case Switched(c.Rollout):
		if decide.AllowedWeight(status) > 0 {
			names = nil // Switched Services may now select the canary.
		}
	case c.Routes == nil || Shared(c.Rollout):
		return nil
	}
	if status.Record.StandIn == status.Canary.Revision && status.Record.StandIn != "" {
		return nil // The canary is the fallback revision, so it must serve all callers.
	}
	if decide.EndsIncident(c.Rollout) {
		return nil // All callers may reach the canary.
	}
	// Accept any other revision, because the workload may be running one in place of stable.
	return c.checkPins(ctx, names, func(revision string) bool {
		return revision != "" && revision != v1alpha1.PinBoth && revision != status.Canary.Revision
	})
}

// CheckSelectCanary checks that each of the user's Services is either unpinned or pinned to the canary.
func (c *Client) CheckSelectCanary(ctx context.Context) error {
	return c.checkPins(ctx, c.Routed, func(revision string) bool {
		return revision == "" || revision == c.Rollout.Status.Canary.Revision
	})
}

// checkPins checks that the pins of the named and the unrouted Services satisfy fits and appear in
// their EndpointSlices. An unpinned Service has the empty revision.
func (c *Client) checkPins(ctx context.Context, routedNames []string, fits func(revision string) bool) error {
	names := slices.Concat(routedNames, c.Unrouted)
	slicesOf, err := c.slicesOf(ctx, names)
	if err != nil {
		return err
	}
	for _, name := range names {
		service, err := c.read(ctx, name)
		if apierrors.IsNotFound(err) && fits("") {
			continue // If it returns, it is unpinned.
		}
		if err != nil {
			return err
		}
		if have, shown := c.PinOf(service), appliedPin(slicesOf[name]); have != shown || !fits(have) {
			return fence.Unmet("Service %q is pinned to %q and its endpoints to %q, which does not fit the release", name, have, shown)
		}
	}
	return nil
}

// Get reads a Service. It returns fence.ErrFenced if the Service has a newer fencing token than the Rollout.
func (c *Client) Get(ctx context.Context, name string) (*corev1.Service, error) {
	service, err := c.read(ctx, name)
	if err != nil {
		return nil, err
	}
	return service, fence.Check(service, c.Rollout.Status.Record.Seq)
}

// getManaged is like Get, but fails unless Weir made the Service for this Rollout.
func (c *Client) getManaged(ctx context.Context, name string) (*corev1.Service, error) {
	service, err := c.Get(ctx, name)
	if err == nil && !c.managed(service) {
		return nil, fence.Unmet("Service %q was not made by Weir for this Rollout", name)
	}
	return service, err
}

// read returns a copy of a Service from Reads, or else reads it from the API server.
func (c *Client) read(ctx context.Context, name string) (*corev1.Service, error) {
	switch read, ok := c.Reads[name]; {
	case read.Service != nil:
		return read.Service.DeepCopy(), nil
	case ok:
		return nil, fmt.Errorf("cannot read Service %q: %w", name, apierrors.NewNotFound(corev1.Resource("services"), name))
	}
	service := &corev1.Service{}
	if err := c.Reader.Get(ctx, c.key(name), service); err != nil {
		return nil, fmt.Errorf("cannot read Service %q: %w", name, err)
	}
	return service, nil
}
