package ingress

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	networkingv1 "k8s.io/api/networking/v1"
	"k8s.io/apimachinery/pkg/api/equality"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/providers"
	"github.com/weir-dev/weir/providers/ownership"
)

// maxAttempts bounds the writes of one canary Ingress in one call.
const maxAttempts = 12

// Provider is the providers.Router for Ingresses. It keeps no state.
type Provider struct {
	// Client writes, and reads from a cache. Live reads from the API server.
	Client client.Client
	Live   client.Reader
	// Checker is nil if no IngressClass is configured. Weir then has no rights on Ingresses, and
	// the Provider refuses them all without reading them.
	Checker Checker
	// CopyLabels returns the labels that a canary Ingress inherits from the user's Ingress, as a new map.
	CopyLabels func(map[string]string) map[string]string
}

// Lower implements providers.Router. It creates nothing, so a rollback is safe with any controller.
// At weight 0 it deletes a canary Ingress whose controller Weir can no longer check.
func (p *Provider) Lower(ctx context.Context, target providers.Target, weight int32, token int64) error {
	if p.Checker == nil {
		return nil
	}
	w, err := p.begin(ctx, target, token, nil)
	if err != nil {
		return err
	}
	err = w.changeAll(ctx, func(name string) (*networkingv1.Ingress, error) { return w.decreased(name, weight), nil })
	if weight == 0 && target.Extras == nil && isFromWebhook(err) {
		err = w.changeAll(ctx, deleted)
	}
	for _, name := range w.names() {
		if canary := w.canaries[name]; weight == 0 && canary != nil && !p.Checker.Knows(classOf(canary)) {
			err = errors.Join(err, w.change(ctx, name, deleted))
		}
	}
	for _, ref := range target.Routes {
		if w.users[canaryName(target.Owner, ref.Name)] == nil {
			err = errors.Join(err, &providers.NotFoundError{Kind: Kind, Name: ref.Name})
		}
	}
	return err
}

// Raise implements providers.Router.
func (p *Provider) Raise(ctx context.Context, target providers.Target, weight int32, token int64, confirm providers.Confirm) error {
	if p.Checker == nil {
		return notEnabled(target)
	}
	if weight%percent != 0 {
		return refuse(target.Routes[0].Name, rulesField, "weight "+v1alpha1.FormatWeight(weight)+" is not a whole percent", "round it, or use an HTTPRoute")
	}
	target.Releasing = true
	w, err := p.begin(ctx, target, token, confirm)
	if err != nil {
		return err
	}
	if err := p.problems(ctx, &w.view); err != nil {
		return err
	}
	err = w.changeAll(ctx, func(name string) (*networkingv1.Ingress, error) {
		if canary := w.canaries[name]; canary == nil || weightOf(canary) <= weight && !w.isUnexpected(canary) {
			return canary, nil
		}
		return w.decreased(name, weight), nil
	})
	if err != nil {
		return err
	}
	return w.changeAll(ctx, func(name string) (*networkingv1.Ingress, error) {
		user, canary := w.users[name], w.canaries[name]
		// The Ingresses may have been read again after a conflict.
		if err := p.problems(ctx, &w.view); err != nil || user == nil {
			return nil, err
		}
		paths := canaryPaths(user, target.Pairs)
		if canary == nil {
			return copyUpstream(routed(newCanary(target, user, p.CopyLabels(user.Labels)), paths, routing(0, nil), token), user), nil
		}
		return copyUpstream(routed(canary, paths, routing(weight, headerOf(target.Extras)), token), user), nil
	})
}

// Restore implements providers.Router. Older versions of ingress-nginx keep the weight of a deleted
// canary Ingress, so Restore deletes it only once weight 0 is applied. That may take another call.
func (p *Provider) Restore(ctx context.Context, target providers.Target, token int64, confirm providers.Confirm) error {
	if p.Checker == nil {
		return nil
	}
	w, err := p.begin(ctx, target, token, confirm)
	if err != nil {
		return err
	}
	err = w.changeAll(ctx, func(name string) (*networkingv1.Ingress, error) {
		canary := w.canaries[name]
		if canary == nil {
			return nil, nil
		}
		if closed := routing(0, nil); !maps.Equal(routingOf(canary), closed) {
			return routed(canary, pathsOf(canary), closed, token), nil
		}
		if _, report := p.follow(ctx, &w.view, name); !report.InForce {
			return canary, nil
		}
		return nil, nil
	})
	if isFromWebhook(err) {
		return w.changeAll(ctx, deleted)
	}
	return err
}

// isFromWebhook reports whether an admission webhook refused a write or could not be called. Ending a
// release must not depend on the webhook of ingress-nginx, which does not see deletions. Only the
// message distinguishes this error from a transient one.
func isFromWebhook(err error) bool {
	var refusal apierrors.APIStatus
	return errors.As(err, &refusal) && strings.Contains(refusal.Status().Message, `webhook "`)
}

// deleted is the plan that deletes a canary Ingress.
func deleted(string) (*networkingv1.Ingress, error) { return nil, nil }

// Splits reports whether a Rollout, which may be gone, has a canary Ingress.
func (p *Provider) Splits(ctx context.Context, namespace, rollout string) (bool, error) {
	canaries, err := p.Abandoned(ctx, namespace, rollout)
	return len(canaries) > 0, err
}

// HasCanary reports whether the cache has a canary Ingress for the target's Ingress of this name.
func (p *Provider) HasCanary(ctx context.Context, target providers.Target, name string) (bool, error) {
	v := &view{Target: target}
	err := v.read(ctx, p.Client)
	return v.canaries[canaryName(target.Owner, name)] != nil, err
}

// Withdraw deletes all of Weir's canary Ingresses of a class. It is for a controller that ignores the
// annotations, where a lower weight would change nothing. It only takes traffic away from canaries, so
// it needs no fencing token.
func Withdraw(ctx context.Context, c client.Client, class string) error {
	var list networkingv1.IngressList
	if err := c.List(ctx, &list, client.HasLabels{v1alpha1.ManagedLabel}); err != nil {
		return fmt.Errorf("cannot list the canary Ingresses: %w", err)
	}
	var failures []error
	for i := range list.Items {
		if canary := &list.Items[i]; classOf(canary) == class {
			if err := c.Delete(ctx, canary); client.IgnoreNotFound(err) != nil {
				failures = append(failures, fmt.Errorf("cannot delete Ingress %s/%s: %w", canary.Namespace, canary.Name, err))
			}
		}
	}
	return errors.Join(failures...)
}

// writer changes the canary Ingresses of a target during one call.
type writer struct {
	view
	provider *Provider
	token    int64
	confirm  providers.Confirm
}

// plan returns the desired state of the named canary Ingress, or nil if it should not exist.
type plan func(name string) (*networkingv1.Ingress, error)

func (p *Provider) begin(ctx context.Context, target providers.Target, token int64, confirm providers.Confirm) (*writer, error) {
	w := &writer{view: view{Target: target}, provider: p, token: token, confirm: confirm}
	return w, w.read(ctx, p.Live)
}

// decreased returns the canary Ingress capped at weight, or nil if it has no paths left. It follows the
// user's paths but adds no Service, because endpoints are checked only before an increase.
func (w *writer) decreased(name string, weight int32) *networkingv1.Ingress {
	canary := w.canaries[name]
	if canary == nil {
		return nil
	}
	services := servicesOf(canary)
	paths := slices.DeleteFunc(w.wanted(canary), func(p path) bool { return !slices.Contains(services, p.backend.Name) })
	if len(paths) == 0 {
		return nil
	}
	header := headerOf(w.Extras)
	if !hasRouting(canary, header) {
		header = nil
	}
	return routed(canary, paths, routing(min(weight, weightOf(canary)), header), w.token)
}

// changeAll applies a plan to each canary Ingress, even if it fails for another.
func (w *writer) changeAll(ctx context.Context, want plan) error {
	var failures []error
	for _, name := range w.names() {
		failures = append(failures, w.change(ctx, name, want))
	}
	return errors.Join(failures...)
}

// change writes a canary Ingress until it is as planned. After a conflict it reads and plans again.
func (w *writer) change(ctx context.Context, name string, want plan) error {
	for range maxAttempts {
		current := w.canaries[name]
		if current != nil && tokenOf(current) > w.token {
			return fmt.Errorf("cannot write Ingress %q: %w: %d, not %d", name, providers.ErrFenced, tokenOf(current), w.token)
		}
		next, err := want(name)
		if err != nil || equality.Semantic.DeepEqual(current, next) {
			return err
		}
		if w.confirm != nil {
			if err := w.confirm(ctx); err != nil {
				return err
			}
		}
		switch err := w.swap(ctx, current, next); {
		case apierrors.IsConflict(err), apierrors.IsAlreadyExists(err), apierrors.IsNotFound(err):
			if err := w.read(ctx, w.provider.Live); err != nil {
				return err
			}
		case err != nil:
			return err
		case next == nil:
			delete(w.canaries, name)
		default:
			w.canaries[name] = next
		}
	}
	return fmt.Errorf("cannot write Ingress %q: another writer or an admission webhook keeps changing it", name)
}

// swap replaces an Ingress unless it has changed since it was read. Nil stands for no Ingress.
func (w *writer) swap(ctx context.Context, current, next *networkingv1.Ingress) (err error) {
	c, manager := w.provider.Client, client.FieldOwner(ownership.Controller)
	switch {
	case current == nil:
		err = c.Create(ctx, next, manager)
	case next == nil:
		err = c.Delete(ctx, current, client.Preconditions{UID: &current.UID, ResourceVersion: &current.ResourceVersion})
	default:
		err = c.Patch(ctx, next, client.MergeFromWithOptions(current, client.MergeFromWithOptimisticLock{}), manager)
	}
	if err != nil {
		return fmt.Errorf("cannot write Ingress %q: %w", cmp.Or(current, next).Name, err)
	}
	return nil
}
