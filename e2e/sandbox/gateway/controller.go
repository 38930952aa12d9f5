package gateway

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"reflect"
	"slices"
	"sync"
	"time"

	corev1 "k8s.io/api/core/v1"
	discoveryv1 "k8s.io/api/discovery/v1"
	networkingv1 "k8s.io/api/networking/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/labels"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/client-go/informers"
	"k8s.io/client-go/kubernetes"
	"k8s.io/client-go/tools/cache"
	gwv1 "sigs.k8s.io/gateway-api/apis/v1"
	gatewayclient "sigs.k8s.io/gateway-api/pkg/client/clientset/versioned"
	gatewayinformers "sigs.k8s.io/gateway-api/pkg/client/informers/externalversions"
	gatewaylisters "sigs.k8s.io/gateway-api/pkg/client/listers/apis/v1"

	"github.com/weir-dev/weir/e2e/sandbox/gateway/alb"
	"github.com/weir-dev/weir/e2e/sandbox/internal/proxy"
)

// serviceKey names a Service.
type serviceKey struct{ namespace, name string }

// options configures a controller.
type options struct {
	controllerNames []string
	address         string // reported in the status of Gateways
	port            gwv1.PortNumber
	log             *slog.Logger

	routeDelay, endpointDelay time.Duration
}

// pendingTable is a configuration that waits for the route delay.
type pendingTable struct {
	table  *proxy.Table
	due    time.Time
	unused []*backend // of earlier tables
}

// controller reconciles the data plane and the statuses with the objects in the API server. Only run changes the
// data plane. Other goroutines write statuses, so that a slow API server does not delay routing changes.
type controller struct {
	options
	proxy    *proxy.Proxy
	backends *backends
	statuses *statusWriter

	pending       []pendingTable        // oldest first
	ingressGroups map[string][]alb.Rule // the last valid rules of each group

	core informers.SharedInformerFactory
	gw   gatewayinformers.SharedInformerFactory
	gwv1 gatewayListers

	wake  chan struct{} // signals pending work
	mu    sync.Mutex
	dirty map[serviceKey]bool // Services whose endpoints have changed
	stale bool                // the table must be rebuilt
}

type gatewayListers struct {
	classes    gatewaylisters.GatewayClassLister
	gateways   gatewaylisters.GatewayLister
	httpRoutes gatewaylisters.HTTPRouteLister
	grpcRoutes gatewaylisters.GRPCRouteLister
	grants     gatewaylisters.ReferenceGrantLister
}

func newController(core kubernetes.Interface, gw gatewayclient.Interface, p *proxy.Proxy, o options) (*controller, error) {
	c := &controller{
		options: o, proxy: p,
		core:  informers.NewSharedInformerFactoryWithOptions(core, 0, informers.WithTransform(trim)),
		gw:    gatewayinformers.NewSharedInformerFactoryWithOptions(gw, 0, gatewayinformers.WithTransform(trim)),
		wake:  make(chan struct{}, 1),
		dirty: map[serviceKey]bool{},
	}
	// A factory starts only the informers that have been requested.
	v1 := c.gw.Gateway().V1()
	c.gwv1 = gatewayListers{
		v1.GatewayClasses().Lister(), v1.Gateways().Lister(), v1.HTTPRoutes().Lister(), v1.GRPCRoutes().Lister(), v1.ReferenceGrants().Lister(),
	}
	c.backends = newBackends(c.core.Discovery().V1().EndpointSlices().Lister())
	c.backends.delay, c.backends.due = o.endpointDelay, c.markService
	c.statuses = newStatusWriter(core, gw, c.gwv1, o)
	return c, c.watch()
}

// trim drops managed fields from cached objects.
func trim(object any) (any, error) {
	if o, ok := object.(metav1.Object); ok {
		o.SetManagedFields(nil)
	}
	return object, nil
}

// watch registers the event handlers.
func (c *controller) watch() error {
	v1, core := c.gw.Gateway().V1(), c.core.Core().V1()
	_, err1 := c.core.Discovery().V1().EndpointSlices().Informer().AddEventHandler(onChange(c.markEndpoints))
	_, err2 := core.Services().Informer().AddEventHandler(onDifference(c.markStale, func(s *corev1.Service) any {
		return []any{s.Spec.Ports, s.Spec.Type, s.UID, s.Annotations[alb.Prefix+"target-type"]}
	}))
	_, err3 := core.Namespaces().Informer().AddEventHandler(onDifference(c.markStale, func(n *corev1.Namespace) any { return n.Labels }))
	_, err4 := v1.ReferenceGrants().Informer().AddEventHandler(onDifference(c.markStale, func(g *gwv1.ReferenceGrant) any { return g.Spec }))
	_, err5 := v1.GatewayClasses().Informer().AddEventHandler(onObject(c, kindGatewayClass))
	_, err6 := v1.Gateways().Informer().AddEventHandler(onObject(c, kindGateway))
	_, err7 := v1.HTTPRoutes().Informer().AddEventHandler(onObject(c, kindHTTPRoute))
	_, err8 := v1.GRPCRoutes().Informer().AddEventHandler(onObject(c, kindGRPCRoute))
	networking := c.core.Networking().V1()
	_, err9 := networking.Ingresses().Informer().AddEventHandler(onDifference(c.markStale, func(i *networkingv1.Ingress) any {
		return []any{i.Spec, i.Annotations, i.DeletionTimestamp}
	}))
	_, err10 := networking.IngressClasses().Informer().AddEventHandler(onChange(func(any) { c.markStale() }))
	return errors.Join(err1, err2, err3, err4, err5, err6, err7, err8, err9, err10)
}

// onChange returns a handler that calls f with the old and new state of each changed object.
func onChange(f func(object any)) cache.ResourceEventHandler {
	return cache.ResourceEventHandlerFuncs{
		AddFunc: f,
		// Pass the old object too, because a slice may be relabeled to another Service.
		UpdateFunc: func(old, now any) { f(old); f(now) },
		DeleteFunc: func(object any) {
			if gone, ok := object.(cache.DeletedFinalStateUnknown); ok {
				object = gone.Obj
			}
			f(object)
		},
	}
}

// onDifference returns a handler that calls f when an object is added or deleted, or when the result of
// part changes.
func onDifference[T any](f func(), part func(T) any) cache.ResourceEventHandler {
	return cache.ResourceEventHandlerFuncs{
		AddFunc: func(any) { f() },
		UpdateFunc: func(old, now any) {
			if !reflect.DeepEqual(part(old.(T)), part(now.(T))) {
				f()
			}
		},
		DeleteFunc: func(any) { f() },
	}
}

// onObject returns the handler for a kind whose status the gateway writes. A new generation triggers a
// rebuild, and any update triggers a status check.
func onObject(c *controller, kind string) cache.ResourceEventHandler {
	check := func(object any) {
		if o, ok := object.(metav1.Object); ok {
			c.statuses.check(objectKey{kind, o.GetNamespace(), o.GetName()})
		}
	}
	return cache.ResourceEventHandlerFuncs{
		AddFunc: func(any) { c.markStale() },
		UpdateFunc: func(old, now any) {
			// An object recreated during a watch gap has a new UID but may have the same generation.
			if old.(metav1.Object).GetGeneration() != now.(metav1.Object).GetGeneration() ||
				old.(metav1.Object).GetUID() != now.(metav1.Object).GetUID() {
				c.markStale()
			}
			check(now)
		},
		DeleteFunc: func(any) { c.markStale() },
	}
}

func (c *controller) markStale() {
	c.mu.Lock()
	c.stale = true
	c.mu.Unlock()
	c.signal()
}

func (c *controller) markEndpoints(object any) {
	if slice, ok := object.(*discoveryv1.EndpointSlice); ok {
		c.markService(serviceKey{slice.Namespace, slice.Labels[discoveryv1.LabelServiceName]})
	}
}

func (c *controller) markService(s serviceKey) {
	c.mu.Lock()
	c.dirty[s] = true
	c.mu.Unlock()
	c.signal()
}

func (c *controller) signal() {
	select {
	case c.wake <- struct{}{}:
	default: // a wakeup is already pending
	}
}

// sync starts the informers and applies the first configuration.
func (c *controller) sync(ctx context.Context) error {
	c.core.Start(ctx.Done())
	c.gw.Start(ctx.Done())
	synced := c.core.WaitForCacheSync(ctx.Done())
	maps.Copy(synced, c.gw.WaitForCacheSync(ctx.Done()))
	for kind, ok := range synced {
		if !ok {
			return fmt.Errorf("cannot list %v: %w", kind, context.Cause(ctx))
		}
	}
	// Discard the work queued by the initial list, because the rebuild covers it.
	c.take()
	c.rebuild(0)
	return nil
}

// run applies changes until ctx is done.
func (c *controller) run(ctx context.Context) {
	var writing sync.WaitGroup
	writing.Go(func() { c.statuses.run(ctx) })
	defer writing.Wait()
	for {
		select {
		case <-ctx.Done():
			return
		case <-c.wake:
		}
		// Update endpoints first. They change often, and a removed pod is about to exit.
		services, stale := c.take()
		for s := range services {
			c.backends.refresh(s)
		}
		if stale {
			c.rebuild(c.routeDelay)
		}
		c.applyDue()
	}
}

// take returns and clears the pending work.
func (c *controller) take() (map[serviceKey]bool, bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	services, stale := c.dirty, c.stale
	c.dirty, c.stale = map[serviceKey]bool{}, false
	return services, stale
}

// rebuild makes a new configuration from the caches, to be applied after delay. Without a delay, it is applied
// before the status updates that report it are queued.
func (c *controller) rebuild(delay time.Duration) {
	w := c.snapshot()
	var failures map[objectKey]string
	w.ingresses, failures = c.translateIngresses()
	t := translate(w)
	c.pending = append(c.pending, pendingTable{t.table, time.Now().Add(delay), c.backends.sweep()})
	time.AfterFunc(delay, c.signal)
	c.applyDue()
	c.statuses.want(t, c.classGenerations())
	c.statuses.wantIngresses(failures)
}

// applyDue applies the configurations whose delay has passed.
func (c *controller) applyDue() {
	for len(c.pending) > 0 && !c.pending[0].due.After(time.Now()) {
		c.proxy.SetTable(c.pending[0].table)
		c.backends.close(c.pending[0].unused)
		c.pending = slices.Delete(c.pending, 0, 1)
	}
}

// snapshot reads all objects from the caches. Cache listers never fail.
func (c *controller) snapshot() *snapshot {
	w := &snapshot{address: c.address, port: c.port, namespaceLabels: c.namespaceLabels}
	w.controllers = map[types.NamespacedName]gwv1.GatewayController{}
	all := labels.Everything()
	// Serve only Gateways of this controller's classes. Deleting a class disables its Gateways,
	// regardless of their status.
	gateways, _ := c.gwv1.gateways.List(all)
	for _, g := range gateways {
		if class, err := c.gwv1.classes.Get(string(g.Spec.GatewayClassName)); err == nil && c.serves(class) {
			w.controllers[types.NamespacedName{Namespace: g.Namespace, Name: g.Name}] = class.Spec.ControllerName
			w.gateways = append(w.gateways, g)
		}
	}
	httpRoutes, _ := c.gwv1.httpRoutes.List(all)
	for _, r := range httpRoutes {
		w.routes = append(w.routes, fromHTTPRoute(r))
	}
	grpcRoutes, _ := c.gwv1.grpcRoutes.List(all)
	for _, r := range grpcRoutes {
		w.routes = append(w.routes, fromGRPCRoute(r))
	}
	grants, _ := c.gwv1.grants.List(all)
	w.resolver = resolver{service: c.service, grants: slices.Clone(grants), backend: c.backends.get}
	return w
}

// classGenerations returns the generations of the gateway's GatewayClasses.
func (c *controller) classGenerations() map[objectKey]int64 {
	out := map[objectKey]int64{}
	classes, _ := c.gwv1.classes.List(labels.Everything())
	for _, class := range classes {
		if c.serves(class) {
			out[objectKey{kind: kindGatewayClass, name: class.Name}] = class.Generation
		}
	}
	return out
}

func (c *controller) serves(class *gwv1.GatewayClass) bool {
	return slices.Contains(c.controllerNames, string(class.Spec.ControllerName))
}

func (c *controller) namespaceLabels(name string) (labels.Set, bool) {
	n, err := c.core.Core().V1().Namespaces().Lister().Get(name)
	if err != nil {
		return nil, false
	}
	return n.Labels, true
}

func (c *controller) service(namespace, name string) (*corev1.Service, bool) {
	s, err := c.core.Core().V1().Services().Lister().Services(namespace).Get(name)
	return s, err == nil
}
