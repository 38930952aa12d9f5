package services

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/rollout/decide"
	"github.com/weir-dev/weir/rollout/fence"
)

// preview is the preview Service of a Rollout, as one pass read it.
type preview struct {
	// name that the status has, or else the spec, empty for none, or that of a stray;
	// made is the Service of that name, nil if Weir has not made it.
	name string
	made *corev1.Service
	// taken says that another Service has the name that the spec asks for.
	taken bool
}

// findPreview finds the preview Service, under the name that is recorded and under the one
// that the spec has: most often they are the same. At rest it may have another: a create of an
// older process may land late.
func (o *Observer) findPreview() preview {
	wanted := o.Rollout.Spec.PreviewServiceName()
	found := preview{name: cmp.Or(o.Rollout.Status.Traffic.PreviewService, wanted)}
	if service := o.Services[found.name]; o.made(service) {
		found.made = service
	}
	if service := o.Services[wanted]; service != nil {
		found.taken = !o.made(service)
	}
	if o.Rollout.Status.Release.Stage.UnderWay() {
		return found
	}
	for _, name := range slices.Sorted(maps.Keys(o.Services)) {
		service := o.Services[name]
		if o.made(service) && OwnedBy(service, o.Rollout) && name != found.name && name != wanted {
			found.name, found.made = name, service
			return found
		}
	}
	return found
}

// OwnedBy tells what goes with the Rollout, as its preview Service does, from what goes with the
// workload.
func OwnedBy(obj metav1.Object, rollout *v1alpha1.Rollout) bool {
	return slices.ContainsFunc(obj.GetOwnerReferences(), func(o metav1.OwnerReference) bool { return o.UID == rollout.UID })
}

// previewFacts are the facts of the preview Service, nil without one.
func (w *Workload) previewFacts(found preview, slicesOf EndpointSlices) *decide.Backend {
	if found.name == "" {
		return nil
	}
	fact := decide.Backend{Name: found.name}
	if found.made != nil {
		fact = w.backend(found.made, slicesOf[found.name])
	}
	return &fact
}

// previewProblems say why the preview Service cannot have its name.
func (w *Workload) previewProblems(found Observation) []decide.Problem {
	name := w.Rollout.Spec.PreviewServiceName()
	message := ""
	switch {
	case name == "":
	case slices.ContainsFunc(found.Backends, func(b decide.Backend) bool { return b.Name == name }):
		message = "previewServiceName %q is already used by a backend of these routes or by its canary Service: give the preview a name of its own"
	case found.preview.taken:
		message = "previewServiceName: Service %q exists and was not made by Weir for this Rollout: give the preview another name, or delete the Service"
	}
	if message == "" {
		return nil
	}
	return []decide.Problem{{
		Reason: v1alpha1.ReasonInvalidSpec, Field: "spec.traffic.previewServiceName", Message: fmt.Sprintf(message, name),
	}}
}

// EnsurePreview makes the preview Service or brings it up to date. One that is there
// is turned also where the user's Services, from which it has its ports, are not.
func (c *Client) EnsurePreview(ctx context.Context, effect decide.Effect) error {
	users, err := c.users(ctx)
	if err != nil {
		return err
	}
	have, err := c.Get(ctx, effect.Name)
	switch {
	case apierrors.IsNotFound(err) && len(users) == 0:
		return fence.Unmet("there is no Service of which Service %q could have the ports", effect.Name)
	case apierrors.IsNotFound(err):
		want := c.NewPreview(users, effect.Name)
		c.SetPin(want, effect.Revision)
		fence.Stamp(want, c.Rollout.Status.Record.Seq)
		return c.Fence.Create(ctx, c.Confirm, want)
	case err != nil:
		return err
	case have.Labels[v1alpha1.ManagedLabel] != c.Rollout.Name:
		return fence.Unmet("Service %q was not made by Weir for this Rollout", have.Name)
	}
	before := have.DeepCopy()
	if len(users) > 0 {
		want := c.NewPreview(users, effect.Name)
		have.Spec.Selector, have.Spec.Ports = want.Spec.Selector, want.Spec.Ports
		have.OwnerReferences = want.OwnerReferences
	}
	c.SetPin(have, effect.Revision)
	fence.Stamp(have, c.Rollout.Status.Record.Seq)
	return c.Fence.Patch(ctx, c.Confirm, before, have)
}

// users are the user's Services that are there and select pods, by name. One that
// selects none any more says nothing of the workload's.
func (c *Client) users(ctx context.Context) ([]*corev1.Service, error) {
	var out []*corev1.Service
	for _, name := range slices.Sorted(slices.Values(c.Routed)) {
		service := &corev1.Service{}
		err := c.Reader.Get(ctx, c.key(name), service)
		switch {
		case apierrors.IsNotFound(err):
		case err != nil:
			return nil, fmt.Errorf("cannot read Service %q: %w", name, err)
		case len(service.Spec.Selector) == 0:
		default:
			out = append(out, service)
		}
	}
	return out, nil
}

// NewPreview is a preview Service that takes all pods of the workload: a Service
// like the first of the user's, with the ports of all. Their labels and annotations
// are left to them: monitoring that finds Services by either would scrape each pod
// twice, between releases too. It goes with the Rollout.
func (w *Workload) NewPreview(users []*corev1.Service, name string) *corev1.Service {
	service := w.NewCanary(users[0], name, "")
	service.Labels = map[string]string{v1alpha1.ManagedLabel: w.Rollout.Name, v1alpha1.RolloutLabel: w.Rollout.Name}
	service.Annotations = nil
	service.OwnerReferences = []metav1.OwnerReference{OwnerReference(w.Rollout)}
	service.Spec.Ports = portsOf(users)
	return service
}

// OwnerReference what goes with the Rollout.
func OwnerReference(rollout *v1alpha1.Rollout) metav1.OwnerReference {
	return metav1.OwnerReference{APIVersion: v1alpha1.GroupVersion.String(), Kind: v1alpha1.KindRollout, Name: rollout.Name, UID: rollout.UID}
}

// portsOf are the ports of several Services. Of two with one number or one name the
// first counts. A port needs no name only where it is alone.
func portsOf(services []*corev1.Service) []corev1.ServicePort {
	var out []corev1.ServicePort
	for _, service := range services {
		for _, port := range service.Spec.Ports {
			port.NodePort = 0
			if port.Name == "" && len(services) > 1 {
				port.Name = fmt.Sprintf("port-%d", port.Port)
			}
			taken := func(have corev1.ServicePort) bool {
				return have.Port == port.Port && have.Protocol == port.Protocol || have.Name == port.Name
			}
			if !slices.ContainsFunc(out, taken) {
				out = append(out, port)
			}
		}
	}
	return out
}

// DeletePreview deletes the preview Service.
func (c *Client) DeletePreview(ctx context.Context, effect decide.Effect) error {
	have, err := c.Get(ctx, effect.Name)
	if apierrors.IsNotFound(err) {
		return nil
	}
	if err != nil {
		return err
	}
	if have.Labels[v1alpha1.ManagedLabel] != c.Rollout.Name {
		return fence.Unmet("Service %q was not made by Weir for this Rollout", have.Name)
	}
	return c.Fence.Delete(ctx, c.Confirm, have, metav1.DeletePropagationBackground)
}
