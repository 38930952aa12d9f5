package istio

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	networkingapi "istio.io/api/networking/v1"
	networkingv1 "istio.io/client-go/pkg/apis/networking/v1"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"sigs.k8s.io/controller-runtime/pkg/client"
)

// queryTimeout bounds the queries for one object, which block a reconcile.
const queryTimeout = time.Second

// mesh is the reserved gateway name for all sidecars.
const mesh = "mesh"

// Proxies reports what istiod serves to sidecars.
type Proxies interface {
	// Served returns, in order, the routes that a sidecar gets from the VirtualService object for a
	// Service and port. An error means that istiod cannot be queried.
	Served(ctx context.Context, service, object client.ObjectKey, port int32) ([]ServedRoute, error)
}

// ServedRoute is a route as a sidecar receives it, normalized for comparison.
type ServedRoute struct {
	// Name of the rule, and of the match if it has one.
	Name string
	// Last is true if the route matches every request, so that istiod omits all later routes.
	Last bool
	// Conditions holds the sorted exact and regex matches of headers and query parameters; see [Condition].
	Conditions []string
	// Weights is keyed by [Destination] and normalized by [Reduce].
	Weights map[string]uint32
	// Mirrors are destinations with their share in parts per million, in order.
	Mirrors []ServedMirror
}

// ServedMirror is where a share of the requests is mirrored to.
type ServedMirror struct {
	Destination string
	Millionths  uint32
}

// Destination returns a key for a host and subset that does not depend on the cluster domain.
func Destination(host, subset string) string {
	host = strings.ToLower(host)
	if before, _, ok := strings.Cut(host, ".svc."); ok {
		host = before + ".svc"
	}
	return host + "|" + subset
}

const (
	// Header marks a condition on a request header.
	Header = "header"
	// Parameter marks a condition on a query parameter.
	Parameter = "parameter"
	// Exact marks a match by equality.
	Exact = "exact"
	// Regular marks a match by regular expression.
	Regular = "regex"
)

// Condition formats a match for comparison. place is Header or Parameter, and kind is Exact or Regular.
func Condition(place, name, kind, value string) string {
	return place + " " + strings.ToLower(name) + " " + kind + " " + value
}

// Reduce deletes zero weights and divides the rest by their greatest common divisor.
func Reduce(weights map[string]uint32) {
	divisor := uint32(0)
	for name, w := range weights {
		if w == 0 {
			delete(weights, name)
			continue
		}
		for a := w; a != 0; {
			divisor, a = a, divisor%a
		}
	}
	for name := range weights {
		weights[name] /= divisor
	}
}

// same reports whether served matches written. istiod omits the routes after a catch-all.
func same(written, served []ServedRoute) bool {
	if len(served) > len(written) || !slices.EqualFunc(served, written[:len(served)], ServedRoute.equal) {
		return false
	}
	return len(served) == len(written) || len(served) > 0 && served[len(served)-1].Last
}

// equal compares all fields except Last, which only istiod knows.
func (s ServedRoute) equal(w ServedRoute) bool {
	return s.Name == w.Name && maps.Equal(s.Weights, w.Weights) &&
		slices.Equal(s.Mirrors, w.Mirrors) && slices.Equal(s.Conditions, w.Conditions)
}

// pending returns why istiod does not serve the object as written, or "".
func (d dialect) pending(ctx context.Context, object *unstructured.Unstructured) string {
	vs, err := decodeService(object)
	if err != nil {
		return err.Error()
	}
	if !reachesAllSidecars(vs) {
		return ""
	}
	asked, found := 0, 0
	for _, name := range services(vs) {
		ports, err := d.ports(ctx, client.ObjectKey{Namespace: vs.Namespace, Name: name})
		if err != nil {
			return err.Error()
		}
		for _, port := range ports {
			written := writtenFor(vs, uint32(port))
			if len(written) == 0 {
				continue
			}
			served, problem := d.compare(ctx, vs, name, port, written)
			if problem != "" {
				return problem
			}
			asked++
			if served {
				found++
			}
		}
	}
	if asked > 0 && found == 0 {
		return "istiod serves nothing of it to sidecars of Weir's namespace: another VirtualService has its hosts, " +
			"or it is hidden from there by spec.exportTo or a Sidecar"
	}
	return ""
}

// compare reports whether istiod serves routes for a Service and port, and returns a message if they
// differ from written. A non-HTTP port has no routes, which is not a problem.
func (d dialect) compare(ctx context.Context, vs *networkingv1.VirtualService, service string, port int32, written []ServedRoute) (bool, string) {
	routes, err := d.proxies.Served(ctx, client.ObjectKey{Namespace: vs.Namespace, Name: service}, client.ObjectKeyFromObject(vs), port)
	switch {
	case err != nil:
		return false, fmt.Sprintf("istiod cannot be asked: %v", err)
	case len(routes) > 0 && !same(written, routes):
		return false, fmt.Sprintf("istiod serves other routes for %s:%d yet", service, port)
	default:
		return len(routes) > 0, ""
	}
}

// decodeService parses a VirtualService, ignoring unknown fields.
func decodeService(object *unstructured.Unstructured) (*networkingv1.VirtualService, error) {
	return decode[networkingv1.VirtualService](object, "it")
}

// reachesAllSidecars reports whether sidecars in every namespace get the routes of vs without delegation.
func reachesAllSidecars(vs *networkingv1.VirtualService) bool {
	spec := &vs.Spec
	if len(spec.GetGateways()) > 0 && !slices.Contains(spec.GetGateways(), mesh) {
		return false
	}
	if len(spec.GetExportTo()) > 0 && !slices.Contains(spec.GetExportTo(), "*") {
		return false
	}
	return !slices.ContainsFunc(spec.GetHttp(), func(r *networkingapi.HTTPRoute) bool { return r.GetDelegate() != nil })
}

// services returns the hosts of vs that are Services in its namespace.
func services(vs *networkingv1.VirtualService) []string {
	var out []string
	for _, host := range vs.Spec.GetHosts() {
		if name := serviceOf(host, vs.Namespace); name != "" && !strings.Contains(name, "*") && !slices.Contains(out, name) {
			out = append(out, name)
		}
	}
	return out
}

// ports returns the TCP ports of a Service, or nil if it does not exist.
func (d dialect) ports(ctx context.Context, key client.ObjectKey) ([]int32, error) {
	service := &corev1.Service{}
	if err := d.live.Get(ctx, key, service); client.IgnoreNotFound(err) != nil {
		return nil, fmt.Errorf("cannot read Service %q: %w", key.Name, err)
	}
	var out []int32
	for _, p := range service.Spec.Ports {
		if p.Protocol == corev1.ProtocolTCP || p.Protocol == "" {
			out = append(out, p.Port)
		}
	}
	return out, nil
}
