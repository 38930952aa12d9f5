package outbound

import (
	"context"
	"maps"
	"net/http"
	"net/netip"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/weir-dev/weir/e2e/sandbox/internal/proxy"
	"github.com/weir-dev/weir/e2e/sandbox/outbound/destination"
)

// FailFastTimeout is how long a request waits for an endpoint, as in Linkerd's balancer.
const FailFastTimeout = 3 * time.Second

// Source streams routing updates. destination.Client implements it. Its methods call update sequentially
// until ctx is done.
type Source interface {
	FollowTargets(ctx context.Context, authority string, update func([]destination.Target))
	FollowEndpoints(ctx context.Context, authority string, update func([]destination.Endpoint))
}

// Proxy routes requests according to a Source. It is safe for concurrent use.
type Proxy struct {
	data    *proxy.Proxy
	source  Source
	timeout time.Duration
	// ctx bounds the watches, which outlive the requests that start them.
	ctx context.Context

	mu        sync.Mutex
	logicals  map[string]*logical
	concretes map[string]*concrete
}

// New returns a proxy that follows source until ctx ends. Its metrics are
// registered with registry.
func New(ctx context.Context, source Source, registry prometheus.Registerer) *Proxy {
	data := proxy.New(registry, "sandbox_outbound")
	counters := newResponses(registry)
	data.OnRequest, data.OnResponse = counters.start, counters.count
	return &Proxy{
		data: data, source: source, timeout: FailFastTimeout, ctx: ctx,
		logicals: map[string]*logical{}, concretes: map[string]*concrete{},
	}
}

// logical is an authority as requested by clients, before the traffic split.
type logical struct {
	authority string
	rules     atomic.Pointer[rules]
	ready     chan struct{} // closed when there are rules
}

// rules holds one routing rule per protocol.
type rules struct{ http1, http2 *proxy.Rule }

// of returns the rule for a request.
func (s *rules) of(r *http.Request) *proxy.Rule {
	if r.ProtoMajor == 2 {
		return s.http2
	}
	return s.http1
}

// ServeHTTP routes a request by its Host header.
func (p *Proxy) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	authority, ok := canonical(r.Host)
	if !ok {
		p.data.Serve(w, r, nil)
		return
	}
	l := p.logical(authority)
	if l.rules.Load() == nil {
		ctx, stop := context.WithTimeout(r.Context(), p.timeout)
		defer stop()
		await(ctx, l.ready)
	}
	if current := l.rules.Load(); current != nil {
		p.data.Serve(w, r, current.of(r))
		return
	}
	// No targets arrived in time. An empty backend fails the request with 503.
	p.data.Serve(w, r, newRule(authority, []proxy.WeightedBackend{{Service: authority, Weight: 1, Backend: proxy.NewBackend(false)}}))
}

// inbound is the direction of requests to the pod's own app, and the name of their backend.
const inbound = "inbound"

// Inbound returns a handler that forwards HTTP/1 requests to the pod's own app.
func (p *Proxy) Inbound(app netip.AddrPort) http.Handler {
	backend := proxy.NewBackend(false)
	backend.Set([]proxy.Endpoint{{Address: app}})
	rule := &proxy.Rule{Backends: []proxy.WeightedBackend{{Service: inbound, Weight: 1, Backend: backend}}}
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) { p.data.Serve(w, r, rule) })
}

// await waits until a channel is closed or ctx ends.
func await(ctx context.Context, resolved <-chan struct{}) {
	select {
	case <-resolved:
	case <-ctx.Done():
	}
}

// logical returns the state of a logical authority, and starts watching it on first use.
func (p *Proxy) logical(authority string) *logical {
	p.mu.Lock()
	defer p.mu.Unlock()
	l, ok := p.logicals[authority]
	if !ok {
		l = &logical{authority: authority, ready: make(chan struct{})}
		p.logicals[authority] = l
		go p.source.FollowTargets(p.ctx, authority, func(targets []destination.Target) { p.applyTargets(l, targets) })
	}
	return l
}

// applyTargets applies new targets once their endpoints are known. Until then, requests use the old targets.
func (p *Proxy) applyTargets(l *logical, targets []destination.Target) {
	var http1, http2 []proxy.WeightedBackend
	var all []*concrete
	for _, s := range shares(l.authority, targets) {
		c := p.concrete(s.authority)
		all = append(all, c)
		http1 = append(http1, proxy.WeightedBackend{Service: s.authority, Weight: s.weight, Backend: c.http1})
		http2 = append(http2, proxy.WeightedBackend{Service: s.authority, Weight: s.weight, Backend: c.http2})
	}
	ctx, stop := context.WithTimeout(p.ctx, p.timeout)
	defer stop()
	for _, c := range all {
		await(ctx, c.resolved)
	}
	first := l.rules.Swap(&rules{http1: newRule(l.authority, http1), http2: newRule(l.authority, http2)}) == nil
	if first {
		close(l.ready)
	}
}

func newRule(authority string, backends []proxy.WeightedBackend) *proxy.Rule {
	namespace, name := profileOf(authority)
	return &proxy.Rule{Kind: "ServiceProfile", Namespace: namespace, Route: name, Name: "dstOverrides", Backends: backends}
}

// Describe returns the applied rule for each authority that clients have requested.
func (p *Proxy) Describe() []proxy.Description {
	p.mu.Lock()
	defer p.mu.Unlock()
	list := []proxy.Description{}
	for _, authority := range slices.Sorted(maps.Keys(p.logicals)) {
		if r := p.logicals[authority].rules.Load(); r != nil {
			list = append(list, r.http1.Describe(authority))
		}
	}
	return list
}

// concrete is an authority that receives requests after the traffic split.
type concrete struct {
	http1, http2 *proxy.Backend
	resolved     chan struct{} // closed when its endpoints are known
	once         sync.Once
}

// concrete returns the state of a concrete authority, and starts watching it on first use.
func (p *Proxy) concrete(authority string) *concrete {
	p.mu.Lock()
	defer p.mu.Unlock()
	c, ok := p.concretes[authority]
	if !ok {
		c = &concrete{
			http1: proxy.NewWaitingBackend(false, p.timeout), http2: proxy.NewWaitingBackend(true, p.timeout),
			resolved: make(chan struct{}),
		}
		p.concretes[authority] = c
		go p.source.FollowEndpoints(p.ctx, authority, c.set)
	}
	return c
}

// set applies new endpoints.
func (c *concrete) set(endpoints []destination.Endpoint) {
	var list []proxy.Endpoint
	for _, e := range endpoints {
		list = append(list, proxy.Endpoint{Address: e.Address, Pod: e.Pod})
	}
	c.http1.Set(list)
	c.http2.Set(list)
	c.once.Do(func() { close(c.resolved) })
}
