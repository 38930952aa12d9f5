package istio

import (
	"cmp"
	"context"
	"fmt"
	"slices"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/utils/ptr"
	"sigs.k8s.io/controller-runtime/pkg/client"
	gatewayv1 "sigs.k8s.io/gateway-api/apis/v1"

	"github.com/weir-dev/weir/providers"
	"github.com/weir-dev/weir/providers/split"
)

const (
	useWaypoint   = "istio.io/use-waypoint"
	dataplaneMode = "istio.io/dataplane-mode"
	// waypointBound is the condition in which istiod reports whether a Service's waypoint is usable.
	waypointBound = "istio.io/WaypointBound"
	// podSample is how many pods of a Service are read to tell their mode.
	podSample = 5
)

// waypoints finds routes that no proxy follows. In ambient mode only a waypoint routes requests, but
// istiod accepts a route without one.
type waypoints struct{ live client.Reader }

// attached refuses a route that has no gateway and lacks a waypoint.
func (w waypoints) attached(ctx context.Context, routes []*unstructured.Unstructured) error {
	for _, route := range routes {
		names, hasGateway := meshParents(route)
		if hasGateway {
			continue
		}
		refusal, err := w.missing(ctx, route, names)
		if refusal != nil {
			return refusal
		}
		// A route with a token has passed this check, and a failed read must not delay its rollback.
		if err != nil && !split.HasToken(route) && !apierrors.IsForbidden(err) {
			return err
		}
	}
	return nil
}

// warn adds a warning for a route that lacks a waypoint, but that a gateway splits.
func (w waypoints) warn(ctx context.Context, route *unstructured.Unstructured, status *split.Status) {
	if names, hasGateway := meshParents(route); hasGateway {
		if refusal, err := w.missing(ctx, route, names); err == nil && refusal != nil {
			status.Warnings = append(status.Warnings, refusal.Error())
		}
	}
}

// missing describes the first of the named Services that has ambient pods and no usable waypoint, if any.
func (w waypoints) missing(ctx context.Context, route *unstructured.Unstructured, names []string) (*providers.UnsupportedError, error) {
	ctx, cancel := context.WithTimeout(ctx, queryTimeout)
	defer cancel()
	for _, name := range names {
		service, namespace, err := readService(ctx, w.live, client.ObjectKey{Namespace: route.GetNamespace(), Name: name})
		if err != nil {
			return nil, err
		}
		lack, remedy := lacksWaypoint(service, namespace)
		if lack == "" || len(service.Spec.Selector) == 0 {
			continue
		}
		pods := &corev1.PodList{}
		err = w.live.List(ctx, pods, client.InNamespace(service.Namespace), client.MatchingLabels(service.Spec.Selector), client.Limit(podSample))
		if err != nil && namespace.Labels[dataplaneMode] == "ambient" { // A slow list must not stop the users of sidecars.
			return nil, fmt.Errorf("cannot list the pods of Service %q: %w", name, err)
		}
		if len(pods.Items) > 0 && !slices.ContainsFunc(pods.Items, func(p corev1.Pod) bool { return !isAmbient(&p, namespace) }) {
			return &providers.UnsupportedError{
				Object: "Service/" + name, Field: "metadata.labels", Remedy: remedy,
				Problem: fmt.Sprintf("its pods are in Istio's ambient mode and %s, so ambient callers ignore %s %q", lack, route.GetKind(), route.GetName()),
			}, nil
		}
	}
	return nil, nil
}

// readService returns a Service and its namespace. An object that does not exist is empty.
func readService(ctx context.Context, reader client.Reader, key client.ObjectKey) (*corev1.Service, *corev1.Namespace, error) {
	service, namespace := &corev1.Service{}, &corev1.Namespace{}
	if err := reader.Get(ctx, key, service); client.IgnoreNotFound(err) != nil {
		return nil, nil, fmt.Errorf("cannot read Service %q: %w", key.Name, err)
	}
	if err := reader.Get(ctx, client.ObjectKey{Name: key.Namespace}, namespace); client.IgnoreNotFound(err) != nil {
		return nil, nil, fmt.Errorf("cannot read Namespace %q: %w", key.Namespace, err)
	}
	return service, namespace, nil
}

// namesWaypoint reports whether a Service, or else its namespace, asks for a waypoint.
func namesWaypoint(service *corev1.Service, namespace *corev1.Namespace) bool {
	return cmp.Or(service.Labels[useWaypoint], namespace.Labels[useWaypoint], "none") != "none"
}

// lacksWaypoint returns why a Service's requests pass no waypoint. The results are empty if they do.
func lacksWaypoint(service *corev1.Service, namespace *corev1.Namespace) (lack, remedy string) {
	switch bound := meta.FindStatusCondition(service.Status.Conditions, waypointBound); {
	case service.Labels[useWaypoint] == "none":
		return "it has " + useWaypoint + ": none", "name a waypoint in that label"
	case !namesWaypoint(service, namespace):
		return "it has no waypoint", "deploy a waypoint, and name it in the label " + useWaypoint + " of the Service or its namespace"
	case bound != nil && bound.Status == metav1.ConditionFalse:
		return "istiod cannot use its waypoint (" + bound.Message + ")", "correct the waypoint, or the label " + useWaypoint
	default:
		return "", ""
	}
}

// isAmbient reports whether Istio's node agent has captured a pod, or will by its default selectors.
func isAmbient(pod *corev1.Pod, namespace *corev1.Namespace) bool {
	if pod.Annotations["ambient.istio.io/redirection"] == "enabled" {
		return true
	}
	_, injected := pod.Annotations["sidecar.istio.io/status"]
	inject := cmp.Or(pod.Labels["sidecar.istio.io/inject"], namespace.Labels["istio-injection"])
	hasSidecar := injected || inject == "true" || inject == "enabled" ||
		slices.ContainsFunc(slices.Concat(pod.Spec.InitContainers, pod.Spec.Containers), func(c corev1.Container) bool { return c.Name == "istio-proxy" })
	return !hasSidecar && !pod.Spec.HostNetwork && cmp.Or(pod.Labels[dataplaneMode], namespace.Labels[dataplaneMode]) == "ambient"
}

// meshParents returns the Services in a route's namespace whose callers Istio should route by it, and
// whether the route is also bound to a gateway.
func meshParents(object *unstructured.Unstructured) (names []string, hasGateway bool) {
	if object.GroupVersionKind().Group == Group {
		vs, err := decodeService(object)
		if err != nil {
			return nil, false
		}
		gateways := vs.Spec.GetGateways()
		if len(gateways) == 0 || slices.Contains(gateways, mesh) {
			names = services(vs)
		}
		return names, slices.ContainsFunc(gateways, func(g string) bool { return g != mesh })
	}
	var route struct {
		Spec gatewayv1.CommonRouteSpec `json:"spec"`
	}
	if runtime.DefaultUnstructuredConverter.FromUnstructured(object.Object, &route) != nil {
		return nil, false
	}
	own := gatewayv1.Namespace(object.GetNamespace())
	for _, parent := range route.Spec.ParentRefs {
		if ptr.Deref(parent.Kind, "") != "Service" {
			hasGateway = true
		} else if name := string(parent.Name); ptr.Deref(parent.Namespace, own) == own && !slices.Contains(names, name) {
			names = append(names, name)
		}
	}
	return names, hasGateway
}
