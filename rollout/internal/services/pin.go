package services

import (
	"context"
	"fmt"
	"slices"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/equality"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/rollout/decide"
	"github.com/weir-dev/weir/rollout/fence"
)

// Pin restricts a user's Service, as returned by [Client.Get], to the pods of a revision, and adapts its
// selector and target ports to them. The caller checks that those pods can take the traffic.
func (c *Client) Pin(ctx context.Context, service *corev1.Service, revision string) error {
	if c.Template != nil && !c.selectedBy(service) && (!Switched(c.Rollout) || c.PinOf(service) == "") {
		return fence.Unmet("Service %q does not select the pods of %s", service.Name, c.title())
	}
	before := service.DeepCopy()
	c.put(service, c.fit(service, revision), c.fit(service, ""))
	metav1.SetMetaDataLabel(&service.ObjectMeta, v1alpha1.RolloutLabel, c.Rollout.Name)
	c.SetPin(service, revision)
	if Switched(c.Rollout) {
		fence.Stamp(service, c.Rollout.Status.Record.Seq) // Even if nothing else changes, so that a switch in flight fails.
	}
	if equality.Semantic.DeepEqual(before, service) {
		return nil
	}
	fence.Stamp(service, c.Rollout.Status.Record.Seq)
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
	if _, apart := service.Annotations[v1alpha1.HeldAnnotation]; apart {
		w, err := c.ReadWorkload(ctx)
		if err != nil {
			return err
		}
		left := w.fit(service, effect.Revision)
		c.put(service, left, left)
	}
	c.ClearPin(service)
	if equality.Semantic.DeepEqual(before, service) {
		return nil
	}
	return c.Fence.Patch(ctx, c.Confirm, before, service)
}

// PinOf is the revision that a Service selects: v1alpha1.PinBoth if Weir has widened it for a
// release, and empty if it is not pinned.
func (w *Workload) PinOf(service *corev1.Service) string {
	hash := service.Spec.Selector[w.RevisionLabel]
	if hash == "" && service.Labels[v1alpha1.PinLabel] == v1alpha1.PinBoth {
		return v1alpha1.PinBoth
	}
	return hash
}

// SetPin a Service to the pods of a revision; of all of the workload, if that is
// empty.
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

// hasLostPin reports whether a tool has written the selector of a Service as it is in Git, and
// left the label that stands for its pin.
func (w *Workload) hasLostPin(service *corev1.Service) bool {
	label := service.Labels[v1alpha1.PinLabel]
	return label != "" && label != v1alpha1.PinOff && w.PinOf(service) == ""
}

// ClearPin takes the pin and every mark of Weir's off a Service of the user's. What it has of
// the version that it was narrowed to, it keeps.
func (w *Workload) ClearPin(service *corev1.Service) {
	delete(service.Annotations, v1alpha1.HeldAnnotation)
	delete(service.Labels, v1alpha1.PinLabel)
	delete(service.Labels, v1alpha1.RolloutLabel)
	delete(service.Annotations, v1alpha1.SeqAnnotation)
	delete(service.Spec.Selector, w.RevisionLabel)
}

// CheckPinned makes sure that no caller beside the routes can meet the canary:
// every Service of the user's is narrowed to another version, and the endpoint
// controller has acted on it.
func (c *Client) CheckPinned(ctx context.Context) error {
	status, names := &c.Rollout.Status, c.Routed
	switch {
	case Switched(c.Rollout):
		if decide.AllowedWeight(status) > 0 {
			names = nil // These may select the canary.
		}
	case c.Routes == nil || Shared(c.Rollout):
		return nil
	}
	if status.Record.StandIn == status.Canary.Revision && status.Record.StandIn != "" {
		return nil // They are to meet it, since nobody else serves them.
	}
	// That is stable, unless the workload has started another set in its place.
	return c.checkNarrowed(ctx, names, func(revision string) bool {
		return revision != "" && revision != v1alpha1.PinBoth && revision != status.Canary.Revision
	})
}

// CheckSelectCanary makes sure that every Service of the user's takes the canary's pods: it is
// wide, or has turned to them.
func (c *Client) CheckSelectCanary(ctx context.Context) error {
	return c.checkNarrowed(ctx, c.Routed, func(revision string) bool {
		return revision == "" || revision == c.Rollout.Status.Canary.Revision
	})
}

// checkNarrowed makes sure that every Service of the user's is narrowed to a revision that fits,
// and that its endpoints show it. The revision of a wide Service is empty.
func (c *Client) checkNarrowed(ctx context.Context, routedNames []string, fits func(revision string) bool) error {
	names := slices.Concat(routedNames, c.Unrouted)
	slicesOf, err := c.endpointSlices(ctx, c.Reader, names)
	if err != nil {
		return err
	}
	for _, name := range names {
		service := &corev1.Service{}
		if err := c.Reader.Get(ctx, c.key(name), service); err != nil {
			return fmt.Errorf("cannot read Service %q: %w", name, err)
		}
		if have, shown := c.PinOf(service), seen(slicesOf[name]); have != shown || !fits(have) {
			return fence.Unmet("Service %q is narrowed to %q and its endpoints to %q, which does not fit the release", name, have, shown)
		}
	}
	return nil
}

// Get reads a Service that has no newer stamp than the pass.
func (c *Client) Get(ctx context.Context, name string) (*corev1.Service, error) {
	service := &corev1.Service{}
	if err := c.Reader.Get(ctx, c.key(name), service); err != nil {
		return nil, fmt.Errorf("cannot read Service %q: %w", name, err)
	}
	return service, fence.Check(service, c.Rollout.Status.Record.Seq)
}
