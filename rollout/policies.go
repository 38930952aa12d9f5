package rollout

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/providers"
	"github.com/weir-dev/weir/rollout/decide"
	"github.com/weir-dev/weir/rollout/internal/services"
)

// Policies knows the policies that a mesh attaches to Services by name. Every reconcile calls it, so it
// should answer from caches.
type Policies interface {
	// Check returns a *providers.UnsupportedError if a policy protects service but not the Service named
	// copyName. Unless live is true, it may skip policies that are not cached.
	Check(ctx context.Context, service client.ObjectKey, copyName string, live bool) error
	// Labels returns at least those labels of a Service that select its waypoint, or false if it is unknown.
	Labels(ctx context.Context, service client.ObjectKey) (map[string]string, bool)
}

// WaypointLabels returns those of a Service's labels that Policies.Labels must have.
func WaypointLabels(labels map[string]string) map[string]string {
	return services.WaypointLabels(labels)
}

// observePolicies checks that no Service of Weir's lets callers bypass a policy, whatever carries the
// traffic. behind names the backends of the routes. It never fails, so that it cannot block a rollback.
func (r *Reconciler) observePolicies(ctx context.Context, o *observation, behind []string) {
	if r.Policies == nil || o.rollout.Spec.Traffic == nil {
		return
	}
	route := o.input.Route
	if o.memory.lastExposed.IsZero() || route != nil && (route.Weight > 0 || route.Extras != "" || route.Stray || !route.Processed) {
		o.memory.lastExposed = r.Now()
	}
	o.input.Access.LastExposed = o.memory.lastExposed
	if o.rollout.Status.Release.Stage == v1alpha1.StageAdopting {
		return // A problem would stop the promotion, whose end is the quickest way to remove the Services.
	}
	routed := o.routedServices(behind)
	if o.provider != nil {
		for _, name := range slices.Concat(routed, o.facts.Unrouted()) {
			canary := services.CanaryName(name)
			r.checkCopy(ctx, o, name, canary, "spec.traffic.routeRefs")
			if slices.ContainsFunc(o.facts.Backends, func(b decide.Backend) bool { return b.Name == canary && b.Exists }) && r.differInWaypoint(ctx, o, name, canary) {
				o.input.Access.Mislabeled = append(o.input.Access.Mislabeled, canary)
			}
		}
	}
	if preview := o.rollout.Spec.PreviewServiceName(); preview != "" && len(routed) > 0 {
		r.checkPreview(ctx, o, routed, preview)
	}
}

// checkPreview checks the preview Service, which has the ports of all routed Services and the waypoint of the first.
func (r *Reconciler) checkPreview(ctx context.Context, o *observation, routed []string, preview string) {
	const field = "spec.traffic.previewServiceName"
	access := &o.input.Access
	for i, name := range routed {
		r.checkCopy(ctx, o, name, preview, field)
		if i > 0 && r.differInWaypoint(ctx, o, routed[0], name) {
			access.Unprotected = append(access.Unprotected, preview)
			o.problem(v1alpha1.ReasonUnsupported, field, fmt.Sprintf(
				"Services %q and %q differ in their istio.io/use-waypoint labels, so the preview Service %q would bypass a waypoint: give both the same labels, or remove %s",
				routed[0], name, preview, field))
		}
	}
	if r.differInWaypoint(ctx, o, routed[0], preview) {
		access.Mislabeled = append(access.Mislabeled, preview)
	}
}

// checkCopy adds a problem unless all policies of a user's Service are known to cover Weir's copy of it.
func (r *Reconciler) checkCopy(ctx context.Context, o *observation, service, copyName, field string) {
	key := client.ObjectKey{Namespace: o.rollout.Namespace, Name: service}
	switch err := cmp.Or(o.attached.CheckService(service, copyName), r.Policies.Check(ctx, key, copyName, o.input.Fresh)); {
	case errors.As(err, new(*providers.UnsupportedError)):
		o.input.Access.Unprotected = append(o.input.Access.Unprotected, copyName)
		o.problem(v1alpha1.ReasonUnsupported, field, err.Error())
	case err != nil:
		o.problem(v1alpha1.ReasonUnsupported, "", fmt.Sprintf("cannot tell whether Service %q would bypass a policy of Service %q: %v", copyName, service, err))
	}
}

// differInWaypoint reports whether two Services exist and select their waypoints differently.
func (r *Reconciler) differInWaypoint(ctx context.Context, o *observation, a, b string) bool {
	ofA, hasA := r.Policies.Labels(ctx, client.ObjectKey{Namespace: o.rollout.Namespace, Name: a})
	ofB, hasB := r.Policies.Labels(ctx, client.ObjectKey{Namespace: o.rollout.Namespace, Name: b})
	return hasA && hasB && !maps.Equal(WaypointLabels(ofA), WaypointLabels(ofB))
}

// routedServices returns the sorted names of the user's Services whose traffic is split. The caches lack
// them between releases, but the status has their ports.
func (o *observation) routedServices(behind []string) []string {
	names := o.facts.Services()
	if refs := o.rollout.Spec.Traffic.ServiceRefs; !o.input.Fresh {
		for _, port := range o.rollout.Status.Traffic.Ports {
			name, _, _ := strings.Cut(port, ":")
			if slices.Contains(refs, v1alpha1.ServiceReference{Name: name}) || len(refs) == 0 && slices.Contains(behind, name) {
				names = append(names, name)
			}
		}
	}
	slices.Sort(names)
	return slices.Compact(names)
}
