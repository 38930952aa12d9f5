package discovery

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"

	corev1 "k8s.io/api/core/v1"
	networkingv1 "k8s.io/api/networking/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/metrics"
	"github.com/weir-dev/weir/providers"
	"github.com/weir-dev/weir/providers/alb"
	"github.com/weir-dev/weir/providers/ingress"
	"github.com/weir-dev/weir/providers/istio"
	"github.com/weir-dev/weir/providers/linkerd"
	"github.com/weir-dev/weir/providers/split"
	"github.com/weir-dev/weir/rollout"
	"github.com/weir-dev/weir/rollout/explain"
	"github.com/weir-dev/weir/rollout/workload"
)

// Routing is the state of a Rollout's routes.
type Routing struct {
	providers.Observation
	// Backends are the workload's Services behind the routes.
	Backends []corev1.Service
	// Pairs is set only by [Cluster.Recorded].
	Pairs []providers.Pair
	// Problem says why the controller refuses the routes.
	Problem error
	// IsPartial is true if the controller may find a problem in what the user cannot read. Warnings say what that is.
	IsPartial bool
	// NeedsTest is true if an Ingress controller is tested only when a release starts.
	NeedsTest bool
	// counters lists the series that the data plane may have.
	counters []*metrics.RequestCounters
	// isRecorded is true if the data plane is a guess from the status.
	isRecorded bool
}

func (r *Routing) addProblem(err error) {
	if r.Problem != nil && err != nil {
		r.Problem = fmt.Errorf("%w; %w", r.Problem, err)
	}
	r.Problem = cmp.Or(r.Problem, err)
}

func (r *Routing) addUnread(question string, err error) {
	r.IsPartial, r.Warnings = true, append(r.Warnings, fmt.Sprintf("cannot tell %s: %v", question, err))
}

// Observe reads the routes of r with the controller's providers. r must have some.
func (c *Cluster) Observe(ctx context.Context, r *v1alpha1.Rollout, services []corev1.Service) (Routing, error) {
	traffic, target := r.Spec.Traffic, rollout.PlannedTarget(r)
	target.Routes = traffic.RouteRefs
	services = slices.DeleteFunc(slices.Clone(services), func(s corev1.Service) bool {
		return len(traffic.ServiceRefs) > 0 && !slices.Contains(traffic.ServiceRefs, v1alpha1.ServiceReference{Name: s.Name})
	})
	if r.Spec.Provider() == v1alpha1.ProviderIngress {
		return c.observeIngresses(ctx, r, target, services)
	}
	target.Releasing, target.Starting = true, true
	attached, undiscovered := c.policySet(ctx, r)
	if undiscovered == nil { // Without a set, providers check the kinds that they know.
		target.Policies = attached
	}
	reads := denials{c.Client, map[string]error{}}
	found, err := observe(ctx, target, services, split.New(c.Client, c, parts(reads)...))
	needsFeatures := len(target.Planned) > 0 || target.Session != nil
	found.IsPartial = needsFeatures && len(found.Warnings) > 0 && cmp.Or(reads.byKind["Gateway"], reads.byKind["GatewayClass"]) != nil
	if _, unchecked := attached.Unchecked(); cmp.Or(undiscovered, unchecked) != nil {
		found.addUnread(keepsPolicies, cmp.Or(undiscovered, unchecked))
	}
	if denied := cmp.Or(reads.byKind["Namespace"], reads.byKind["PodList"]); denied != nil {
		found.addUnread("whether the pods are in Istio's ambient mode and lack a waypoint", denied)
	}
	return found, err
}

// observeIngresses gives each Ingress to the provider for its class.
func (c *Cluster) observeIngresses(ctx context.Context, r *v1alpha1.Rollout, target providers.Target, services []corev1.Service) (Routing, error) {
	ingresses := make([]networkingv1.Ingress, len(target.Routes))
	for i, ref := range target.Routes {
		if err := c.Get(ctx, client.ObjectKey{Namespace: r.Namespace, Name: ref.Name}, &ingresses[i]); client.IgnoreNotFound(err) != nil {
			return Routing{}, explain.Cannot("read Ingress "+ref.Name, err)
		}
	}
	aws, ofALB, others := c.albClient(ctx, ingresses), target, target
	ofALB.Routes, others.Routes = nil, nil
	for i, ref := range target.Routes {
		if alb.Serves(&ingresses[i], aws.classes) {
			ofALB.Routes = append(ofALB.Routes, ref)
		} else {
			others.Routes = append(others.Routes, ref)
		}
	}
	if len(ofALB.Routes) == 0 {
		return c.observeCanaryIngresses(ctx, others, services)
	}
	found, err := observe(ctx, ofALB, services, &alb.Provider{Client: aws, Live: aws})
	if err != nil {
		return Routing{}, err
	}
	if aws.checkSetup(ctx, r, &found); len(others.Routes) == 0 {
		return found, nil
	}
	rest, err := c.observeCanaryIngresses(ctx, others, services)
	found.addProblem(rest.Problem)
	found.NeedsTest, found.Routes, found.Warnings = true, append(found.Routes, rest.Routes...), append(found.Warnings, rest.Warnings...)
	found.Backends = named(services, slices.Concat(found.Services, rest.Services))
	return found, err
}

// observeCanaryIngresses reads the Ingresses that are split by canary annotations.
func (c *Cluster) observeCanaryIngresses(ctx context.Context, target providers.Target, services []corev1.Service) (Routing, error) {
	var checks networkingv1.IngressList
	if err := c.List(ctx, &checks, ofWeir); err != nil {
		return Routing{}, fmt.Errorf("cannot tell which IngressClasses Weir is set up for: %w", err)
	}
	found, err := observe(ctx, target, services, c.ingressRouters(func(class string) bool {
		// The chart creates an Ingress for each class in its value ingress.
		return slices.ContainsFunc(checks.Items, func(i networkingv1.Ingress) bool {
			return i.Spec.IngressClassName != nil && *i.Spec.IngressClassName == class
		})
	})...)
	found.NeedsTest = true
	return found, err
}

// ingressRouters returns a router for each product that may serve the known classes.
func (c *Cluster) ingressRouters(knows func(class string) bool) (routers []providers.Router) {
	for _, controller := range []ingress.Controller{ingress.NGINX, ingress.Traefik} {
		routers = append(routers, &ingress.Provider{Client: c.Client, Live: c, CopyLabels: workload.CopyLabels, Checker: AssumedChecker{knows, controller}})
	}
	return routers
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
		target := providers.Target{Namespace: r.Namespace, Owner: r.Name, Routes: r.Spec.Traffic.RouteRefs, Releasing: true}
		found, err = observe(ctx, target, services, c.ingressRouters(func(string) bool { return true })...)
	case by == v1alpha1.ProviderLinkerd:
		found.counters = []*metrics.RequestCounters{new(linkerd.ProfileCounters())}
	default:
		found.counters = []*metrics.RequestCounters{new(istio.Counters()), new(linkerd.RouteCounters())}
	}
	found.Backends, found.Pairs, found.isRecorded = services, pairs, true
	return found, err
}

// observe reads the target's routes. The routers must differ only in their counters.
func observe(ctx context.Context, target providers.Target, services []corev1.Service, routers ...providers.Router) (Routing, error) {
	unpaired, _ := routers[0].Observe(ctx, target, false) // The calls below report the error.
	found := Routing{Backends: named(services, unpaired.Services)}
	for _, s := range found.Backends {
		target.Pairs = append(target.Pairs, providers.Pair{Stable: s.Name, Canary: workload.CanaryServiceName(s.Name)})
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

// AssumedChecker is an ingress.Checker that assumes a product, because only Weir's pod can test a controller.
type AssumedChecker struct {
	KnowsClass func(class string) bool
	Controller ingress.Controller
}

// Knows implements ingress.Checker.
func (a AssumedChecker) Knows(class string) bool { return a.KnowsClass(class) }

// Follow implements ingress.Checker.
func (a AssumedChecker) Follow(context.Context, string, ingress.Subject) ingress.Report {
	return ingress.Report{Verdict: ingress.Obeys, Controller: a.Controller, InForce: true}
}

func named(services []corev1.Service, names []string) []corev1.Service {
	return slices.DeleteFunc(slices.Clone(services), func(s corev1.Service) bool { return !slices.Contains(names, s.Name) })
}

// denials is a client that records forbidden reads, because providers skip some checks after one.
type denials struct {
	client.Client
	byKind map[string]error
}

func (d denials) Get(ctx context.Context, key client.ObjectKey, o client.Object, opts ...client.GetOption) error {
	return d.record(o, d.Client.Get(ctx, key, o, opts...))
}

func (d denials) List(ctx context.Context, list client.ObjectList, opts ...client.ListOption) error {
	return d.record(list, d.Client.List(ctx, list, opts...))
}

func (d denials) record(o runtime.Object, err error) error {
	if apierrors.IsForbidden(err) {
		kind, _ := d.GroupVersionKindFor(o) // The read has needed the kind too.
		d.byKind[kind.Kind] = err
	}
	return err
}
