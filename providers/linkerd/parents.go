package linkerd

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strconv"
	"strings"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"sigs.k8s.io/controller-runtime/pkg/client"
	gatewayv1 "sigs.k8s.io/gateway-api/apis/v1"

	"github.com/weir-dev/weir/apis/objects"
)

// opaquePorts is the annotation of a Service that lists the ports on which Linkerd reads no requests.
const opaquePorts = "config.linkerd.io/opaque-ports"

// parent is a Service to which a route is attached, at one port or, with port 0, at all.
type parent struct {
	client.ObjectKey
	port int32
}

// meshed returns the Services for which Linkerd has reported on a Gateway API route.
func meshed(route *unstructured.Unstructured) []parent {
	if route.GroupVersionKind().Group != gatewayv1.GroupName {
		return nil
	}
	var parents []parent
	for _, status := range objects.Children(route.Object, "status", "parents") {
		ref, _ := status["parentRef"].(map[string]any)
		if status["controllerName"] == controllerName && ref["kind"] == "Service" {
			port, _ := ref["port"].(int64)
			parents = append(parents, parent{keyOf(ref, route), int32(port)}.used(route)...)
		}
	}
	return parents
}

// used returns p once for each relevant port. If p has no port, it takes the ports from the route's
// backends for the same Service, if there are any.
func (p parent) used(route *unstructured.Unstructured) []parent {
	if p.port != 0 {
		return []parent{p}
	}
	var parents []parent
	for _, rule := range objects.Children(route.Object, "spec", "rules") {
		for _, backend := range objects.Children(rule, "backendRefs") {
			port, _ := backend["port"].(int64)
			if at := (parent{backendService(backend, route), int32(port)}); at.ObjectKey == p.ObjectKey && port != 0 && !slices.Contains(parents, at) {
				parents = append(parents, at)
			}
		}
	}
	if len(parents) == 0 {
		return []parent{p}
	}
	return parents
}

// keyOf returns the object that a reference in a route names.
func keyOf(ref map[string]any, route *unstructured.Unstructured) client.ObjectKey {
	return client.ObjectKey{Namespace: cmp.Or(objects.Text(ref, "namespace"), route.GetNamespace()), Name: objects.Text(ref, "name")}
}

// backendService returns the Service that a backend of a route names, or an empty key for another kind.
func backendService(backend map[string]any, route *unstructured.Unstructured) client.ObjectKey {
	group, _ := backend["group"].(string)
	if kind := backend["kind"]; kind != nil && kind != "Service" || group != "" && group != "core" {
		return client.ObjectKey{}
	}
	return keyOf(backend, route)
}

// readService returns a Service, which is empty if it does not exist.
func readService(ctx context.Context, live client.Reader, key client.ObjectKey) (*corev1.Service, error) {
	service := &corev1.Service{}
	if err := live.Get(ctx, key, service); client.IgnoreNotFound(err) != nil {
		return service, fmt.Errorf("cannot read Service %q: %w", key.Name, err)
	}
	return service, nil
}

// tcpPorts returns the Service's TCP port with the given number, or all TCP ports if number is 0.
func tcpPorts(service *corev1.Service, number int32) []corev1.ServicePort {
	return slices.DeleteFunc(slices.Clone(service.Spec.Ports), func(p corev1.ServicePort) bool {
		return p.Protocol != "" && p.Protocol != corev1.ProtocolTCP || number != 0 && p.Port != number
	})
}

// unrouted returns why Linkerd ignores a kind of route on a port of a Service, or for 0 on all of
// its ports. The results are empty if it does not. An appProtocol takes precedence over the annotation.
func unrouted(service *corev1.Service, number int32, kind string) (problem, remedy string) {
	for _, port := range tcpPorts(service, number) {
		switch protocol := port.AppProtocol; {
		case protocol == nil && listsPort(service.Annotations[opaquePorts], port.Port):
			problem = fmt.Sprintf("has port %d in the annotation %s, so Linkerd ignores the route", port.Port, opaquePorts)
			remedy = "remove the port from the annotation"
		case protocol == nil, strings.EqualFold(*protocol, "kubernetes.io/h2c"), strings.EqualFold(*protocol, "http") && kind == "HTTPRoute":
			return "", ""
		default:
			problem = fmt.Sprintf("has appProtocol %q on port %d, so Linkerd ignores the route", *protocol, port.Port)
			remedy = "remove appProtocol, or set it to kubernetes.io/h2c for gRPC and HTTP/2, or to http for HTTP/1"
		}
	}
	return problem, remedy
}

// listsPort reports whether a list such as "25,8000-8100" includes a port.
func listsPort(list string, port int32) bool {
	for item := range strings.SplitSeq(list, ",") {
		from, to, isRange := strings.Cut(item, "-")
		if !isRange {
			to = from
		}
		low, lowErr := strconv.Atoi(strings.TrimSpace(from))
		high, highErr := strconv.Atoi(strings.TrimSpace(to))
		if lowErr == nil && highErr == nil && low <= int(port) && int(port) <= high {
			return true
		}
	}
	return false
}
