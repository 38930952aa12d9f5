package gateway

import (
	"net/netip"
	"slices"
	"strings"
	"time"

	corev1 "k8s.io/api/core/v1"
	discoveryv1 "k8s.io/api/discovery/v1"
	"k8s.io/apimachinery/pkg/labels"
	discoverylisters "k8s.io/client-go/listers/discovery/v1"

	"github.com/weir-dev/weir/e2e/sandbox/internal/proxy"
)

// backends caches each backend, with its connections, while a rule refers to it. It is not safe for
// concurrent use.
type backends struct {
	slices discoverylisters.EndpointSliceLister
	// delay is how long a backend takes to use a new endpoint. Then due is called, on another goroutine.
	delay time.Duration
	due   func(serviceKey)

	known map[backendKey]*backend
	used  map[backendKey]bool     // since the last sweep
	open  map[*backend]backendKey // known, or still in a table
}

// backend is like a target group of a cloud load balancer: it registers each endpoint by itself.
type backend struct {
	*proxy.Backend
	usableAt map[proxy.Endpoint]time.Time
}

func newBackends(slices discoverylisters.EndpointSliceLister) *backends {
	return &backends{slices: slices, known: map[backendKey]*backend{}, used: map[backendKey]bool{}, open: map[*backend]backendKey{}}
}

// get returns the backend for key, creating it if necessary.
func (b *backends) get(key backendKey) *proxy.Backend {
	b.used[key] = true
	if known, ok := b.known[key]; ok {
		return known.Backend
	}
	created := &backend{Backend: proxy.NewBackend(key.h2c)}
	b.known[key], b.open[created] = created, key
	b.update(created, key)
	return created.Backend
}

// refresh updates the endpoints of a Service's backends.
func (b *backends) refresh(s serviceKey) {
	for one, key := range b.open {
		if key.namespace == s.namespace && key.service == s.name {
			b.update(one, key)
		}
	}
}

// update gives a backend the endpoints that it has seen ready throughout the delay.
func (b *backends) update(one *backend, key backendKey) {
	now, usableAt := time.Now(), map[proxy.Endpoint]time.Time{}
	var usable []proxy.Endpoint
	for _, e := range b.endpoints(key) {
		at, ok := one.usableAt[e]
		if !ok && b.delay > 0 {
			at = now.Add(b.delay)
			time.AfterFunc(b.delay, func() { b.due(serviceKey{key.namespace, key.service}) })
		}
		if usableAt[e] = at; !at.After(now) {
			usable = append(usable, e)
		}
	}
	one.usableAt = usableAt
	one.Set(usable)
}

// sweep forgets and returns the backends that have not been requested since the last sweep. They follow
// their endpoints until they are closed.
func (b *backends) sweep() (unused []*backend) {
	for key, known := range b.known {
		if !b.used[key] {
			unused = append(unused, known)
			delete(b.known, key)
		}
	}
	clear(b.used)
	return unused
}

// close releases backends that get no more requests. In-flight requests complete normally.
func (b *backends) close(unused []*backend) {
	for _, one := range unused {
		one.CloseIdle()
		delete(b.open, one)
	}
}

// endpoints returns the ready endpoints of a port of a Service, sorted.
func (b *backends) endpoints(key backendKey) []proxy.Endpoint {
	selector := labels.SelectorFromSet(labels.Set{discoveryv1.LabelServiceName: key.service})
	list, err := b.slices.EndpointSlices(key.namespace).List(selector)
	if err != nil {
		return nil // cache listers never fail
	}
	var out []proxy.Endpoint
	for _, slice := range list {
		out = append(out, sliceEndpoints(slice, key.port)...)
	}
	slices.SortFunc(out, func(a, b proxy.Endpoint) int {
		if d := a.Address.Compare(b.Address); d != 0 {
			return d
		}
		return strings.Compare(a.Pod, b.Pod)
	})
	return out
}

// sliceEndpoints returns the ready endpoints of one slice. While a Service's
// slices are rearranged an endpoint may be in two of them.
func sliceEndpoints(slice *discoveryv1.EndpointSlice, portName string) []proxy.Endpoint {
	if slice.AddressType == discoveryv1.AddressTypeFQDN {
		return nil
	}
	port, ok := slicePort(slice, portName)
	if !ok {
		return nil
	}
	var out []proxy.Endpoint
	for _, e := range slice.Endpoints {
		// An unset condition means ready.
		if e.Conditions.Ready != nil && !*e.Conditions.Ready {
			continue
		}
		pod := ""
		if e.TargetRef != nil && e.TargetRef.Kind == "Pod" {
			pod = e.TargetRef.Name
		}
		for _, a := range e.Addresses {
			if addr, err := netip.ParseAddr(a); err == nil {
				out = append(out, proxy.Endpoint{Address: netip.AddrPortFrom(addr, port), Pod: pod})
			}
		}
	}
	return out
}

func slicePort(slice *discoveryv1.EndpointSlice, name string) (uint16, bool) {
	for _, p := range slice.Ports {
		if p.Port == nil || p.Protocol != nil && *p.Protocol != corev1.ProtocolTCP {
			continue
		}
		if p.Name == nil && name == "" || p.Name != nil && *p.Name == name {
			return uint16(*p.Port), true
		}
	}
	return 0, false
}
