package services

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/rollout/decide"
	"github.com/weir-dev/weir/rollout/fence"
)

// preview is the observed state of a Rollout's preview Service.
type preview struct {
	// name comes from the status, the spec or a leftover Service, and is empty if there is no preview.
	// managed is the Service with that name, or nil if Weir has not created it.
	name    string
	managed *corev1.Service
	// taken is true if another Service has the name that the spec asks for.
	taken bool
}

// findPreview looks up the preview Service by the names in the status and the spec. Between releases it
// also finds leftovers with other names, which a previous leader may have created late.
func (o *Observer) findPreview() preview {
	wanted := o.Rollout.Spec.PreviewServiceName()
	found := preview{name: cmp.Or(o.Rollout.Status.Traffic.PreviewService, wanted)}
	if service := o.Services[found.name]; o.managed(service) {
		found.managed = service
	}
	if service := o.Services[wanted]; service != nil {
		found.taken = !o.managed(service)
	}
	if o.Rollout.Status.Release.Stage.UnderWay() {
		return found
	}
	for _, name := range slices.Sorted(maps.Keys(o.Services)) {
		service := o.Services[name]
		if o.managed(service) && OwnedBy(service, o.Rollout) && name != found.name && name != wanted {
			found.name, found.managed = name, service
			return found
		}
	}
	return found
}

// OwnedBy reports whether the Rollout is an owner of obj.
func OwnedBy(obj metav1.Object, rollout *v1alpha1.Rollout) bool {
	return slices.ContainsFunc(obj.GetOwnerReferences(), func(o metav1.OwnerReference) bool { return o.UID == rollout.UID })
}

// previewFacts returns the facts of the preview Service, or nil if there is none.
func (w *Workload) previewFacts(found preview, slicesOf EndpointSlices) *decide.Backend {
	if found.name == "" {
		return nil
	}
	fact := decide.Backend{Name: found.name}
	if found.managed != nil {
		fact = w.backend(found.managed, slicesOf[found.name])
	}
	return &fact
}

// previewProblems returns a problem if the preview Service's name is already in use.
func (w *Workload) previewProblems(found Observation) []decide.Problem {
	const field = "spec.traffic.previewServiceName"
	name := w.Rollout.Spec.PreviewServiceName()
	switch {
	case name == "":
	case slices.ContainsFunc(found.Backends, func(b decide.Backend) bool { return b.Name == name }):
		return []decide.Problem{invalidSpec(field,
			"previewServiceName %q is already used by a backend of these routes or by its canary Service: give the preview a name of its own", name)}
	case found.preview.taken:
		return []decide.Problem{invalidSpec(field,
			"previewServiceName: Service %q exists and was not made by Weir for this Rollout: give the preview another name, or delete the Service", name)}
	}
	return nil
}

// EnsurePreview creates or updates the preview Service. It can repin an existing preview even if the
// user's Services, which supply the ports, are gone.
func (c *Client) EnsurePreview(ctx context.Context, effect decide.Effect) error {
	userServices, err := c.userServices(ctx)
	if err != nil {
		return err
	}
	have, err := c.getManaged(ctx, effect.Name)
	switch {
	case apierrors.IsNotFound(err) && len(userServices) == 0:
		return fence.Unmet("there is no Service of which Service %q could have the ports", effect.Name)
	case apierrors.IsNotFound(err):
		want := c.NewPreview(userServices, effect.Name)
		c.SetPin(want, effect.Revision)
		fence.SetToken(want, c.Rollout.Status.Record.Seq)
		return c.Fence.Create(ctx, c.Confirm, want)
	case err != nil:
		return err
	}
	before := have.DeepCopy()
	if len(userServices) > 0 {
		want := c.NewPreview(userServices, effect.Name)
		have.Spec.Selector, have.Spec.Ports = want.Spec.Selector, want.Spec.Ports
		have.OwnerReferences = want.OwnerReferences
		maps.DeleteFunc(have.Labels, isWaypointLabel)
		maps.Copy(have.Labels, WaypointLabels(want.Labels))
	}
	c.SetPin(have, effect.Revision)
	fence.SetToken(have, c.Rollout.Status.Record.Seq)
	return c.Fence.Patch(ctx, c.Confirm, before, have)
}

// userServices reads the user's routed Services, sorted by name. It skips those that are missing or have no selector.
func (c *Client) userServices(ctx context.Context) ([]*corev1.Service, error) {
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

// NewPreview builds an unpinned preview Service, owned by the Rollout. It copies the spec of the first
// Service and the ports of all. Of the metadata it copies only the waypoint, because monitoring would otherwise
// scrape each pod twice, even between releases.
func (w *Workload) NewPreview(userServices []*corev1.Service, name string) *corev1.Service {
	service := w.NewCanary(userServices[0], name, "")
	service.Labels = map[string]string{v1alpha1.ManagedLabel: w.Rollout.Name, v1alpha1.RolloutLabel: w.Rollout.Name}
	maps.Copy(service.Labels, WaypointLabels(userServices[0].Labels))
	service.Annotations = nil
	service.OwnerReferences = []metav1.OwnerReference{OwnerReference(w.Rollout)}
	service.Spec.Ports = portsOf(userServices)
	return service
}

// WaypointLabels returns the labels that send a Service's requests through a waypoint of Istio, or nil.
func WaypointLabels(labels map[string]string) map[string]string {
	if found := filter(labels, isWaypointLabel); len(found) > 0 {
		return found
	}
	return nil
}

func isWaypointLabel(key, _ string) bool {
	return strings.HasPrefix(key, "istio.io/use-waypoint") || key == "istio.io/ingress-use-waypoint"
}

// OwnerReference returns a non-controller owner reference to the Rollout.
func OwnerReference(rollout *v1alpha1.Rollout) metav1.OwnerReference {
	return metav1.OwnerReference{APIVersion: v1alpha1.GroupVersion.String(), Kind: v1alpha1.KindRollout, Name: rollout.Name, UID: rollout.UID}
}

// portsOf merges the ports of several Services. If numbers or names collide, the first port wins.
// Unnamed ports get a name, which a Service with several ports requires.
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
	have, err := c.getManaged(ctx, effect.Name)
	if apierrors.IsNotFound(err) {
		return nil
	}
	if err != nil {
		return err
	}
	return c.Fence.Delete(ctx, c.Confirm, have, metav1.DeletePropagationBackground)
}
