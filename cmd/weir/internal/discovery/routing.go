package discovery

import (
	"context"
	"errors"
	"slices"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/cmd/weir/internal/router"
	"github.com/weir-dev/weir/metrics"
	"github.com/weir-dev/weir/providers"
	"github.com/weir-dev/weir/providers/ingress"
	"github.com/weir-dev/weir/providers/istio"
	"github.com/weir-dev/weir/providers/linkerd"
	"github.com/weir-dev/weir/rollout/workload"
)

// Routing is the state of a Rollout's routes.
type Routing struct {
	providers.Observation
	// Backends are the workload's Services behind the routes.
	Backends []corev1.Service
	// Pairs is set only by [Cluster.Recorded].
	Pairs []providers.Pair
	// counters lists the series that the data plane may have.
	counters []*metrics.RequestCounters
	// isRecorded is true if the data plane is a guess from the status.
	isRecorded bool
}

// Observe finds out which of the Services the routes of r lead to, and what counts their requests. r must have some.
func (c *Cluster) Observe(ctx context.Context, r *v1alpha1.Rollout, services []corev1.Service) (Routing, error) {
	refs := r.Spec.Traffic.ServiceRefs
	services = slices.DeleteFunc(slices.Clone(services), func(s corev1.Service) bool {
		return len(refs) > 0 && !slices.Contains(refs, v1alpha1.ServiceReference{Name: s.Name})
	})
	if r.Spec.Provider() == v1alpha1.ProviderIngress {
		return observe(ctx, r, services, c.router(r, ingress.NGINX), c.router(r, ingress.Traefik))
	}
	return observe(ctx, r, services, c.router(r, ""))
}

// router returns a router that takes every Ingress controller for the given product.
func (c *Cluster) router(r *v1alpha1.Rollout, product ingress.Controller) router.ByKind {
	return router.ReadOnly(c, c.RESTMapper(), r.Namespace, router.Assumed{Controller: product})
}

// Recorded returns the routing of r's latest release, even with an error. It follows the status, because the user
// may not be allowed to read routes. It reads only Ingresses, whose series are named after them.
func (c *Cluster) Recorded(ctx context.Context, r *v1alpha1.Rollout) (found Routing, err error) {
	var services []corev1.Service
	var pairs []providers.Pair
	for _, name := range r.Status.Traffic.Services {
		pairs = append(pairs, providers.Pair{Stable: name, Canary: workload.CanaryServiceName(name)})
		for _, name := range []string{name, workload.CanaryServiceName(name)} {
			services = append(services, corev1.Service{ObjectMeta: metav1.ObjectMeta{Namespace: r.Namespace, Name: name}})
		}
	}
	switch by := r.Status.Traffic.Provider; {
	case by == v1alpha1.ProviderService, r.Spec.Traffic == nil:
		return found, nil
	case by == v1alpha1.ProviderIngress:
		found, err = observe(ctx, r, services, c.router(r, ingress.NGINX).Ingresses, c.router(r, ingress.Traefik).Ingresses)
	case by == v1alpha1.ProviderLinkerd:
		found.counters = []*metrics.RequestCounters{new(linkerd.ProfileCounters())}
	default:
		found.counters = []*metrics.RequestCounters{new(istio.Counters()), new(linkerd.RouteCounters())}
	}
	found.Backends, found.Pairs, found.isRecorded = services, pairs, true
	return found, err
}

// observe reads the routes of r, and ignores their problems. The routers must differ only in their counters.
func observe(ctx context.Context, r *v1alpha1.Rollout, services []corev1.Service, routers ...providers.Router) (found Routing, err error) {
	target := providers.Target{Namespace: r.Namespace, Owner: r.Name, Routes: r.Spec.Traffic.RouteRefs, Releasing: true}
	unpaired, _ := routers[0].Observe(ctx, target, false) // The calls below report the error.
	for _, s := range services {
		if slices.Contains(unpaired.Services, s.Name) {
			found.Backends = append(found.Backends, s)
			target.Pairs = append(target.Pairs, providers.Pair{Stable: s.Name, Canary: workload.CanaryServiceName(s.Name)})
		}
	}
	for _, routes := range routers {
		found.Observation, err = routes.Observe(ctx, target, false)
		if err != nil && !errors.As(err, new(*providers.UnsupportedError)) && !errors.As(err, new(*providers.NotFoundError)) {
			return Routing{}, err
		}
		if found.Requests != nil {
			found.counters = append(found.counters, found.Requests)
		}
	}
	return found, nil
}
