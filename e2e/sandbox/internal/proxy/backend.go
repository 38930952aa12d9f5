package proxy

import (
	"context"
	"errors"
	"fmt"
	"net"
	"net/http"
	"net/netip"
	"sync"
	"sync/atomic"
	"time"
)

var errNoEndpoints = errors.New("no ready endpoint")

// maxAttempts limits the retries caused by endpoints being removed just after they are picked.
const maxAttempts = 10

// reconnectDelay is how long a waiting backend pauses after failing to connect to any endpoint.
const reconnectDelay = 50 * time.Millisecond

// errNotConnected means that no connection was made, so nothing was sent.
var errNotConnected = errors.New("not connected")

// Endpoint is a place to send requests to.
type Endpoint struct {
	// Address is the IP and port.
	Address netip.AddrPort
	// Pod is the name of the pod behind it, if known.
	Pod string
}

// Backend balances requests round-robin over its endpoints. It is safe for concurrent use.
type Backend struct {
	protocols *http.Protocols
	timeout   time.Duration
	turn      atomic.Uint64
	current   atomic.Pointer[[]*endpoint]
	mu        sync.Mutex // held by Set
	// changed is closed by the next Set.
	changed atomic.Pointer[chan struct{}]
}

// NewBackend returns a backend without endpoints, whose endpoints speak
// HTTP/1.1 or, with h2c, HTTP/2 without TLS.
func NewBackend(h2c bool) *Backend {
	b := &Backend{protocols: new(http.Protocols)}
	b.protocols.SetHTTP1(!h2c)
	b.protocols.SetUnencryptedHTTP2(h2c)
	b.current.Store(new([]*endpoint))
	b.changed.Store(new(make(chan struct{})))
	return b
}

// NewWaitingBackend returns a backend that behaves like a mesh proxy's balancer. It skips endpoints that
// it cannot connect to, and waits up to timeout for a reachable one. It does not retry other failures.
func NewWaitingBackend(h2c bool, timeout time.Duration) *Backend {
	b := NewBackend(h2c)
	b.timeout = timeout
	return b
}

// Set replaces the endpoints. Unchanged endpoints keep their connections. Removed endpoints get no new
// requests, and their connections are closed once idle.
func (b *Backend) Set(endpoints []Endpoint) {
	b.mu.Lock()
	defer b.mu.Unlock()
	gone := map[Endpoint]*endpoint{}
	for _, e := range *b.current.Load() {
		gone[e.Endpoint] = e
	}
	next := make([]*endpoint, 0, len(endpoints))
	seen := map[Endpoint]bool{}
	for _, want := range endpoints {
		if seen[want] {
			continue
		}
		seen[want] = true
		e, known := gone[want]
		if known {
			delete(gone, want)
		} else {
			e = newEndpoint(want, b.protocols)
		}
		next = append(next, e)
	}
	// Publish the new list first, so that no request picks an endpoint marked as removed.
	b.current.Store(&next)
	close(*b.changed.Swap(new(make(chan struct{}))))
	for _, e := range gone {
		e.remove()
	}
}

// Endpoints returns the current endpoints.
func (b *Backend) Endpoints() []Endpoint {
	var list []Endpoint
	for _, e := range *b.current.Load() {
		list = append(list, e.Endpoint)
	}
	return list
}

// CloseIdle closes idle connections. Call it when the backend is no longer needed.
func (b *Backend) CloseIdle() {
	for _, e := range *b.current.Load() {
		e.transport.CloseIdleConnections()
	}
}

// send sends a request and returns the last endpoint tried. It tries another endpoint only if nothing
// was sent and the first was removed or, for a waiting backend, unreachable.
func (b *Backend) send(r *http.Request) (*http.Response, Endpoint, error) {
	if b.timeout == 0 {
		return b.try(r)
	}
	timer := time.NewTimer(b.timeout)
	defer timer.Stop()
	for {
		changed := *b.changed.Load()
		response, last, err := b.try(r)
		if err == nil || !errors.Is(err, errNoEndpoints) && !errors.Is(err, errNotConnected) {
			return response, last, err
		}
		select {
		case <-changed:
		case <-time.After(reconnectDelay):
		case <-timer.C:
			return nil, last, err
		case <-r.Context().Done():
			return nil, last, err
		}
	}
}

// try is like send but does not wait for a reachable endpoint.
func (b *Backend) try(r *http.Request) (*http.Response, Endpoint, error) {
	var last Endpoint
	refused := 0
	for range max(maxAttempts, len(*b.current.Load())) {
		endpoints := *b.current.Load()
		if len(endpoints) == 0 {
			return nil, last, errNoEndpoints
		}
		e := endpoints[b.turn.Add(1)%uint64(len(endpoints))]
		last = e.Endpoint
		response, again, err := e.send(r)
		switch {
		case err == nil:
			return response, last, nil
		case r.Context().Err() != nil:
			return nil, last, err
		case b.timeout > 0 && errors.Is(err, errNotConnected):
			if refused++; refused >= len(endpoints) {
				return nil, last, err
			}
		case !again:
			return nil, last, err
		}
	}
	return nil, last, errors.New("every endpoint chosen was removed at that moment")
}

// endpoint is an Endpoint with its connections. Each has a transport of its
// own, so that removal can close its connections and no others.
type endpoint struct {
	Endpoint
	transport *http.Transport
	removed   atomic.Bool
}

func newEndpoint(e Endpoint, protocols *http.Protocols) *endpoint {
	dialer := &net.Dialer{Timeout: 5 * time.Second}
	return &endpoint{Endpoint: e, transport: &http.Transport{
		DialContext: func(ctx context.Context, network, address string) (net.Conn, error) {
			c, err := dialer.DialContext(ctx, network, address)
			if err != nil {
				return nil, fmt.Errorf("cannot connect: %w", err)
			}
			return &conn{Conn: c}, nil
		},
		Protocols:           protocols,
		DisableCompression:  true,
		MaxIdleConnsPerHost: 256,
		IdleConnTimeout:     time.Minute,
	}}
}

// remove marks the endpoint so that no further request is sent to it.
func (e *endpoint) remove() {
	e.removed.Store(true)
	e.transport.CloseIdleConnections()
}
