package discovery

import (
	"context"
	"errors"
	"fmt"
	"slices"

	corev1 "k8s.io/api/core/v1"
	networkingv1 "k8s.io/api/networking/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/api/meta"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/metrics"
	"github.com/weir-dev/weir/providers"
	"github.com/weir-dev/weir/providers/gatewayapi"
	"github.com/weir-dev/weir/providers/ingress"
	"github.com/weir-dev/weir/providers/istio"
	"github.com/weir-dev/weir/providers/linkerd"
	"github.com/weir-dev/weir/providers/split"
	"github.com/weir-dev/weir/rollout/explain"
	"github.com/weir-dev/weir/rollout/workload"
)

// ofWeir selects the objects of Weir's chart.
var ofWeir = client.MatchingLabels{"app.kubernetes.io/name": "weir"}

func (c *Cluster) parts() []split.Part {
	return []split.Part{gatewayapi.Part(c), istio.Part(c, nil), linkerd.Part(c, nil)}
}

// Routes returns the routes that lead to any of the Services, the most capable kinds first, and an
// error for each kind that cannot be listed.
func (c *Cluster) Routes(ctx context.Context, namespace string, services []corev1.Service) (refs []v1alpha1.RouteReference, unread []error) {
	isOwn := func(name string) bool {
		return slices.ContainsFunc(services, func(s corev1.Service) bool { return s.Name == name })
	}
	for _, part := range c.parts() {
		for _, dialect := range part.Dialects {
			kind := dialect.Kind()
			routes, err := c.listKind(ctx, namespace, kind.GroupVersionKind, kind.Older...)
			if err != nil {
				unread = append(unread, err)
			}
			for _, route := range routes {
				if slices.ContainsFunc(dialect.Rules(&route), func(r split.Rule) bool {
					return slices.ContainsFunc(r.Backends, func(b split.Backend) bool { return isOwn(b.Service) })
				}) {
					refs = append(refs, v1alpha1.RouteReference{Kind: kind.Kind, Name: route.GetName()})
				}
			}
		}
	}
	var list networkingv1.IngressList
	if err := c.List(ctx, &list, client.InNamespace(namespace)); err != nil {
		unread = append(unread, explain.Cannot("list Ingresses", err))
	}
	for _, item := range list.Items {
		if item.Labels[v1alpha1.ManagedLabel] == "" && slices.ContainsFunc(item.Spec.Rules, func(r networkingv1.IngressRule) bool {
			return r.HTTP != nil && slices.ContainsFunc(r.HTTP.Paths, func(p networkingv1.HTTPIngressPath) bool {
				return p.Backend.Service != nil && isOwn(p.Backend.Service.Name)
			})
		}) {
			refs = append(refs, v1alpha1.RouteReference{Kind: ingress.Kind, Name: item.Name})
		}
	}
	return refs, unread
}

// listKind lists a kind in the newest version that the cluster serves. It returns nil if there is none.
func (c *Cluster) listKind(ctx context.Context, namespace string, kind schema.GroupVersionKind, older ...string) ([]unstructured.Unstructured, error) {
	for _, version := range append([]string{kind.Version}, older...) {
		var list unstructured.UnstructuredList
		list.SetGroupVersionKind(schema.GroupVersionKind{Group: kind.Group, Version: version, Kind: kind.Kind + "List"})
		if err := c.List(ctx, &list, client.InNamespace(namespace)); err == nil {
			return list.Items, nil
		} else if !meta.IsNoMatchError(err) && !apierrors.IsNotFound(err) {
			return nil, explain.Cannot("list "+kind.Kind+"s", err)
		}
	}
	return nil, nil
}

// Routing is the state of a Rollout's routes.
type Routing struct {
	providers.Observation
	// Backends are the workload's Services behind the routes.
	Backends []corev1.Service
	// Problem says why the controller refuses the routes.
	Problem error
	// counters lists the series that the data plane may have.
	counters []*metrics.RequestCounters
}

// Observe reads the routes of r with the controller's providers. r must have some.
func (c *Cluster) Observe(ctx context.Context, r *v1alpha1.Rollout, services []corev1.Service) (Routing, error) {
	traffic := r.Spec.Traffic
	routers := []providers.Router{split.New(c.Client, c, c.parts()...)}
	if r.Spec.Provider() == v1alpha1.ProviderIngress {
		var checks networkingv1.IngressList
		if err := c.List(ctx, &checks, ofWeir); err != nil {
			return Routing{}, fmt.Errorf("cannot tell which IngressClasses Weir is set up for: %w", err)
		}
		routers = nil
		for _, controller := range []ingress.Controller{ingress.NGINX, ingress.Traefik} {
			routers = append(routers, &ingress.Provider{Client: c.Client, Live: c, CopyLabels: workload.CopyLabels, Checker: assumed{checks.Items, controller}})
		}
	}
	var found Routing
	target := providers.Target{Namespace: r.Namespace, Owner: r.Name, OwnerUID: string(r.UID), Routes: traffic.RouteRefs}
	unpaired, _ := routers[0].Observe(ctx, target, false) // The calls below report the error.
	for _, s := range services {
		if slices.Contains(unpaired.Services, s.Name) && (len(traffic.ServiceRefs) == 0 || slices.Contains(traffic.ServiceRefs, v1alpha1.ServiceReference{Name: s.Name})) {
			found.Backends = append(found.Backends, s)
			target.Pairs = append(target.Pairs, providers.Pair{Stable: s.Name, Canary: workload.CanaryServiceName(s.Name)})
		}
	}
	for _, router := range routers {
		found.Observation, found.Problem = router.Observe(ctx, target, true)
		if err := found.Problem; apierrors.IsForbidden(err) { // Only a live read looks at policies and Gateways.
			found.Observation, found.Problem = router.Observe(ctx, target, false)
			found.Warnings = append(found.Warnings, "the policies of the routes were not checked: "+err.Error())
		}
		if err := found.Problem; err != nil && !errors.As(err, new(*providers.UnsupportedError)) && !errors.As(err, new(*providers.NotFoundError)) {
			return Routing{}, err
		}
		if found.Requests != nil {
			found.counters = append(found.counters, found.Requests)
		}
	}
	return found, nil
}

// assumed is an ingress.Checker that assumes a product, because only Weir's pod can test a controller.
type assumed struct {
	// checks are the Ingresses that the chart creates for each class in its value ingress.
	checks     []networkingv1.Ingress
	controller ingress.Controller
}

func (a assumed) Knows(class string) bool {
	return slices.ContainsFunc(a.checks, func(i networkingv1.Ingress) bool {
		return i.Spec.IngressClassName != nil && *i.Spec.IngressClassName == class
	})
}

func (a assumed) Follow(context.Context, string, ingress.Subject) ingress.Report {
	return ingress.Report{Verdict: ingress.Obeys, Controller: a.controller, InForce: true}
}
