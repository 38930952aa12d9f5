package gateway

import (
	"context"
	"fmt"
	"log/slog"
	"reflect"
	"slices"
	"sync"

	apiequality "k8s.io/apimachinery/pkg/api/equality"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/client-go/kubernetes"
	"k8s.io/client-go/util/workqueue"
	gwv1 "sigs.k8s.io/gateway-api/apis/v1"
	gatewayclient "sigs.k8s.io/gateway-api/pkg/client/clientset/versioned"
)

// statusWorkers is how many statuses are written at once.
const statusWorkers = 4

// statusWriter updates statuses that differ from the desired status.
type statusWriter struct {
	options
	core    kubernetes.Interface
	client  gatewayclient.Interface
	listers gatewayListers
	queue   workqueue.TypedRateLimitingInterface[objectKey]

	mu sync.Mutex
	// The desired statuses, for the generations that have been translated.
	routes    map[objectKey]routeStatus
	gateways  map[objectKey]gatewayStatus
	classes   map[objectKey]int64
	ingresses map[objectKey]string
}

func newStatusWriter(core kubernetes.Interface, client gatewayclient.Interface, listers gatewayListers, o options) *statusWriter {
	return &statusWriter{
		options: o, core: core, client: client, listers: listers,
		queue: workqueue.NewTypedRateLimitingQueue(workqueue.DefaultTypedControllerRateLimiter[objectKey]()),
	}
}

// want sets the desired statuses.
func (s *statusWriter) want(t *translation, classes map[objectKey]int64) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.enqueueChanged(s.routes, t.routes)
	for key, now := range t.gateways {
		if before, ok := s.gateways[key]; !ok || !reflect.DeepEqual(before, now) {
			s.queue.Add(key)
		}
	}
	for key, now := range classes {
		if before, ok := s.classes[key]; !ok || before != now {
			s.queue.Add(key)
		}
	}
	s.routes, s.gateways, s.classes = t.routes, t.gateways, classes
}

func (s *statusWriter) enqueueChanged(before, now map[objectKey]routeStatus) {
	for key, status := range now {
		if old, ok := before[key]; !ok || !reflect.DeepEqual(old, status) {
			s.queue.Add(key)
		}
	}
}

// check queues an object for a status check. Another client may have changed the status, or the cache
// may just have caught up with a write.
func (s *statusWriter) check(key objectKey) { s.queue.Add(key) }

// run writes statuses until ctx is done.
func (s *statusWriter) run(ctx context.Context) {
	var workers sync.WaitGroup
	for range statusWorkers {
		workers.Go(func() {
			for s.next(ctx) {
			}
		})
	}
	<-ctx.Done()
	s.queue.ShutDown()
	workers.Wait()
}

func (s *statusWriter) next(ctx context.Context) bool {
	key, shutdown := s.queue.Get()
	if shutdown {
		return false
	}
	defer s.queue.Done(key)
	err := s.write(ctx, key)
	switch {
	case err == nil, apierrors.IsNotFound(err):
		s.queue.Forget(key)
	case ctx.Err() != nil:
		// Shutting down. The next gateway process writes the status.
	default:
		// A conflict means that the object has changed since it was read.
		if !apierrors.IsConflict(err) {
			s.log.Error("cannot write a status", slog.String("object", key.String()), slog.Any("error", err))
		}
		s.queue.AddRateLimited(key)
	}
	return true
}

// write updates an object's status if it is out of date.
func (s *statusWriter) write(ctx context.Context, key objectKey) error {
	switch key.kind {
	case kindGatewayClass:
		return s.writeClass(ctx, key)
	case kindGateway:
		return s.writeGateway(ctx, key)
	case kindHTTPRoute:
		return s.writeHTTPRoute(ctx, key)
	case kindIngress:
		return s.writeIngress(ctx, key)
	case kindGRPCRoute:
		return s.writeGRPCRoute(ctx, key)
	}
	return fmt.Errorf("no status of kind %q", key.kind)
}

// wrap attributes a non-nil err to the API server. The caller logs the object's name.
func wrap(err error) error {
	if err == nil {
		return nil
	}
	return fmt.Errorf("API server: %w", err)
}

func (s *statusWriter) writeHTTPRoute(ctx context.Context, key objectKey) error {
	r, err := s.listers.httpRoutes.HTTPRoutes(key.namespace).Get(key.name)
	if err != nil {
		return wrap(err)
	}
	parents, changed := s.parents(key, r.Generation, r.Status.Parents)
	if !changed {
		return nil
	}
	// The copy keeps the cached resource version, so the update cannot overwrite a newer status.
	r = r.DeepCopy()
	r.Status.Parents = parents
	_, err = s.client.GatewayV1().HTTPRoutes(key.namespace).UpdateStatus(ctx, r, metav1.UpdateOptions{})
	return wrap(err)
}

func (s *statusWriter) writeGRPCRoute(ctx context.Context, key objectKey) error {
	r, err := s.listers.grpcRoutes.GRPCRoutes(key.namespace).Get(key.name)
	if err != nil {
		return wrap(err)
	}
	parents, changed := s.parents(key, r.Generation, r.Status.Parents)
	if !changed {
		return nil
	}
	r = r.DeepCopy()
	r.Status.Parents = parents
	_, err = s.client.GatewayV1().GRPCRoutes(key.namespace).UpdateStatus(ctx, r, metav1.UpdateOptions{})
	return wrap(err)
}

// parents returns a route's desired parent statuses and reports whether they differ from have. It
// reports no change until generation has been translated.
func (s *statusWriter) parents(key objectKey, generation int64, have []gwv1.RouteParentStatus) ([]gwv1.RouteParentStatus, bool) {
	s.mu.Lock()
	want, ok := s.routes[key]
	s.mu.Unlock()
	if !ok || want.generation != generation {
		return nil, false
	}
	merged := mergeParents(s.controllerNames, have, want.parents)
	return merged, !apiequality.Semantic.DeepEqual(have, merged)
}

// mergeParents replaces this controller's entries in have with want and keeps the entries of other
// controllers. Unchanged conditions keep their transition time.
func mergeParents(ours []string, have []gwv1.RouteParentStatus, want []parentStatus) []gwv1.RouteParentStatus {
	// The API requires a non-nil list.
	merged := []gwv1.RouteParentStatus{}
	for _, p := range have {
		if !slices.Contains(ours, string(p.ControllerName)) {
			merged = append(merged, p)
		}
	}
	for _, w := range want {
		var before []metav1.Condition
		i := slices.IndexFunc(have, func(p gwv1.RouteParentStatus) bool {
			return p.ControllerName == w.controller && apiequality.Semantic.DeepEqual(p.ParentRef, w.ref)
		})
		if i >= 0 {
			before = have[i].Conditions
		}
		merged = append(merged, gwv1.RouteParentStatus{
			ParentRef: w.ref, ControllerName: w.controller, Conditions: withTransitionTimes(before, w.conditions),
		})
	}
	return merged
}

// withTransitionTimes returns want with transition times, reusing the times of unchanged conditions.
func withTransitionTimes(before, want []metav1.Condition) []metav1.Condition {
	var out []metav1.Condition
	for _, c := range want {
		if old := meta.FindStatusCondition(before, c.Type); old != nil {
			out = append(out, *old)
		}
		meta.SetStatusCondition(&out, c)
	}
	return out
}

func (s *statusWriter) writeGateway(ctx context.Context, key objectKey) error {
	s.mu.Lock()
	want, ok := s.gateways[key]
	s.mu.Unlock()
	g, err := s.listers.gateways.Gateways(key.namespace).Get(key.name)
	if err != nil || !ok || want.generation != g.Generation {
		return wrap(err)
	}
	status := newGatewayStatus(g.Status, want)
	if apiequality.Semantic.DeepEqual(g.Status, status) {
		return nil
	}
	g = g.DeepCopy()
	g.Status = status
	_, err = s.client.GatewayV1().Gateways(key.namespace).UpdateStatus(ctx, g, metav1.UpdateOptions{})
	return wrap(err)
}

// newGatewayStatus returns a Gateway's desired status.
func newGatewayStatus(have gwv1.GatewayStatus, want gatewayStatus) gwv1.GatewayStatus {
	kind := gwv1.IPAddressType
	status := gwv1.GatewayStatus{
		Addresses:  []gwv1.GatewayStatusAddress{{Type: &kind, Value: want.address}},
		Conditions: withTransitionTimes(have.Conditions, want.conditions),
	}
	for _, l := range want.listeners {
		one := gwv1.ListenerStatus{Name: l.name, AttachedRoutes: l.attached, SupportedKinds: []gwv1.RouteGroupKind{}}
		group := gwv1.Group(gwv1.GroupName)
		for _, kind := range l.kinds {
			one.SupportedKinds = append(one.SupportedKinds, gwv1.RouteGroupKind{Group: &group, Kind: gwv1.Kind(kind)})
		}
		var before []metav1.Condition
		if i := slices.IndexFunc(have.Listeners, func(h gwv1.ListenerStatus) bool { return h.Name == l.name }); i >= 0 {
			before = have.Listeners[i].Conditions
		}
		one.Conditions = withTransitionTimes(before, l.conditions)
		status.Listeners = append(status.Listeners, one)
	}
	return status
}

func (s *statusWriter) writeClass(ctx context.Context, key objectKey) error {
	s.mu.Lock()
	generation, ours := s.classes[key]
	s.mu.Unlock()
	class, err := s.listers.classes.Get(key.name)
	if err != nil || !ours || generation != class.Generation {
		return wrap(err)
	}
	want := condition(gwv1.GatewayClassConditionStatusAccepted, true, gwv1.GatewayClassReasonAccepted, "Gateways of this class are served", generation)
	status := gwv1.GatewayClassStatus{
		Conditions:        slices.Clone(class.Status.Conditions),
		SupportedFeatures: supportedFeatures(),
	}
	meta.SetStatusCondition(&status.Conditions, want)
	if apiequality.Semantic.DeepEqual(class.Status, status) {
		return nil
	}
	class = class.DeepCopy()
	class.Status = status
	_, err = s.client.GatewayV1().GatewayClasses().UpdateStatus(ctx, class, metav1.UpdateOptions{})
	return wrap(err)
}
