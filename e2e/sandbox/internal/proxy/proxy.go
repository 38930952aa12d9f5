package proxy

import (
	"context"
	"errors"
	"net/http"
	"net/http/httputil"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/weir-dev/weir/e2e/sandbox/internal/match"
)

// Proxy forwards requests to backends. It is safe for concurrent use.
type Proxy struct {
	table   atomic.Pointer[Table]
	reverse httputil.ReverseProxy
	metrics *metrics
	// OnResponse, if non-nil, is called after each request. Set it before serving.
	OnResponse func(Outcome)
	// OnRequest, if non-nil, is called once when a request has a connection to an endpoint. Set it before serving.
	OnRequest func(service string, to Endpoint)
	mirrors   chan struct{} // semaphore for mirrored requests in flight
}

// New returns a proxy with an empty table, which answers every request with
// 404. Its metrics are registered with registry; their names begin with name.
func New(registry prometheus.Registerer, name string) *Proxy {
	p := &Proxy{metrics: newMetrics(registry, name), mirrors: make(chan struct{}, maxMirrors)}
	p.table.Store(match.NewTable[*Rule](nil))
	p.reverse = httputil.ReverseProxy{
		Rewrite:        p.rewrite,
		Transport:      roundTripper{},
		ModifyResponse: modifyResponse,
		ErrorHandler:   handleBackendError,
		BufferPool:     &bufferPool{},
		// Do not buffer streaming responses.
		FlushInterval: -1,
	}
	return p
}

// SetTable applies t to all new requests.
func (p *Proxy) SetTable(t *Table) { p.table.Store(t) }

// Table returns the current table.
func (p *Proxy) Table() *Table { return p.table.Load() }

// Outcome is the result of a request.
type Outcome struct {
	// Service is the chosen backend, if any.
	Service string
	// Endpoint received the request. It is zero if no connection was made.
	Endpoint Endpoint
	// Code is the HTTP status code, 0 if the response was truncated, or 499 if the client disconnected.
	Code int
	// GRPC is true for a gRPC call, and GRPCStatus is the call's status.
	GRPC       bool
	GRPCStatus string
	// Took is the time from the request's arrival to the end of the response.
	Took time.Duration
}

// exchange tracks one request and its response.
type exchange struct {
	start    time.Time
	grpc     bool
	rule     *Rule
	backend  *WeightedBackend // nil if no backend was chosen
	endpoint Endpoint         // zero when the request was sent nowhere
	// connected is true if a connection to the endpoint was made.
	connected bool
	response  *http.Response // the backend's response, if any
	code      int            // HTTP status code sent to the client
	status    string         // gRPC status, if the proxy generated the response
}

type exchangeKey struct{}

func exchangeOf(ctx context.Context) *exchange { return ctx.Value(exchangeKey{}).(*exchange) }

func (x *exchange) service() string {
	if x.backend == nil {
		return ""
	}
	return x.backend.Service
}

// grpcStatus returns the gRPC status sent to the client. It is valid once the response is complete.
func (x *exchange) grpcStatus() string {
	if x.response == nil || x.status != "" {
		return x.status
	}
	if s := x.response.Trailer.Get("Grpc-Status"); s != "" {
		return s
	}
	return x.response.Header.Get("Grpc-Status")
}

// ServeHTTP routes a request using the current table.
func (p *Proxy) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	rule, ok := p.table.Load().Find(r)
	if !ok {
		rule = nil
	}
	p.Serve(w, r, rule)
}

// Serve routes a request using rule. A nil rule results in a 404.
func (p *Proxy) Serve(w http.ResponseWriter, r *http.Request, rule *Rule) {
	x := &exchange{
		start: time.Now(),
		grpc:  strings.HasPrefix(r.Header.Get("Content-Type"), "application/grpc"),
		rule:  &Rule{}, // provides empty metric labels for unmatched requests
	}
	defer func() {
		// ReverseProxy panics to abort the response if the backend fails midway.
		if failure := recover(); failure != nil {
			x.code = 0
			p.observe(x)
			panic(failure)
		}
		p.observe(x)
	}()
	// A backend may respond before it has read the whole request, and net/http would then discard the
	// rest of an HTTP/1 body. HTTP/2 is always full duplex, so ignore the error.
	_ = http.NewResponseController(w).EnableFullDuplex()
	ctx := context.WithValue(r.Context(), exchangeKey{}, x)
	if rule == nil {
		writeError(w, x, http.StatusNotFound, "no route matches this request")
		return
	}
	x.rule = rule
	if rule.Status != 0 {
		writeError(w, x, rule.Status, "the rule has a fixed response")
		return
	}
	var ok bool
	if x.backend, ok = rule.pick(); !ok {
		writeError(w, x, http.StatusInternalServerError, "the rule has no backend with a weight")
		return
	}
	if x.backend.Backend == nil {
		writeError(w, x, http.StatusInternalServerError, "the rule refers to a backend that cannot be used")
		return
	}
	if rule.Timeout > 0 {
		var cancel context.CancelFunc
		ctx, cancel = context.WithTimeout(ctx, rule.Timeout)
		defer cancel()
	}
	if p.OnRequest != nil {
		var once sync.Once
		ctx = context.WithValue(ctx, connectedKey{}, func(to Endpoint) { once.Do(func() { p.OnRequest(x.service(), to) }) })
	}
	p.reverse.ServeHTTP(w, r.WithContext(ctx))
}

// observe reports a completed request to the metrics and to p.OnResponse.
func (p *Proxy) observe(x *exchange) {
	p.metrics.observe(x)
	if p.OnResponse == nil {
		return
	}
	o := Outcome{Service: x.service(), Code: x.code, GRPC: x.grpc, Took: time.Since(x.start)}
	if x.connected {
		o.Endpoint = x.endpoint
	}
	if x.grpc {
		o.GRPCStatus = x.grpcStatus()
	}
	p.OnResponse(o)
}

// rewrite builds the backend request from the client's request.
func (p *Proxy) rewrite(pr *httputil.ProxyRequest) {
	x := exchangeOf(pr.In.Context())
	// Forward the path and query verbatim, even if net/url would encode them differently.
	pr.Out.URL.RawQuery = pr.In.URL.RawQuery
	pr.Out.Host = pr.In.Host
	pr.Out.Header["X-Forwarded-For"] = pr.In.Header["X-Forwarded-For"]
	pr.SetXForwarded()
	x.rule.RequestHeaders.apply(pr.Out.Header)
	x.backend.RequestHeaders.apply(pr.Out.Header)
	p.mirror(x.rule, pr.Out)
}

// roundTripper sends the request of an exchange to its backend.
type roundTripper struct{}

func (roundTripper) RoundTrip(r *http.Request) (*http.Response, error) {
	x := exchangeOf(r.Context())
	response, endpoint, err := x.backend.Backend.send(r)
	x.endpoint = endpoint
	x.connected = err == nil || !errors.Is(err, errNotConnected) && !errors.Is(err, errNoEndpoints)
	return response, err
}

func modifyResponse(r *http.Response) error {
	x := exchangeOf(r.Request.Context())
	x.rule.ResponseHeaders.apply(r.Header)
	x.backend.ResponseHeaders.apply(r.Header)
	x.response, x.code = r, r.StatusCode
	return nil
}

// statusClientClosed is nginx's code for a request whose client disconnected.
const statusClientClosed = 499

// handleBackendError answers a request that no backend has answered.
func handleBackendError(w http.ResponseWriter, r *http.Request, err error) {
	x := exchangeOf(r.Context())
	switch {
	case errors.Is(r.Context().Err(), context.DeadlineExceeded):
		writeError(w, x, http.StatusGatewayTimeout, "the backend did not answer within the timeout of the rule")
	case r.Context().Err() != nil:
		writeError(w, x, statusClientClosed, "the caller went away")
	case errors.Is(err, errNoEndpoints):
		writeError(w, x, http.StatusServiceUnavailable, "the backend has no ready endpoint")
	default:
		writeError(w, x, http.StatusBadGateway, "the backend did not answer: "+err.Error())
	}
}

// grpcStatus maps an HTTP code generated by the proxy to a gRPC status.
func grpcStatus(code int) string {
	switch code {
	case http.StatusNotFound:
		return "12" // unimplemented
	case http.StatusGatewayTimeout:
		return "4" // deadline exceeded
	case statusClientClosed:
		return "1" // canceled
	default:
		return "14" // unavailable, which GRPCRoute also requires for 500
	}
}

// writeError writes a response generated by the proxy. A gRPC client gets a trailers-only response, but the
// metrics still record the HTTP code.
func writeError(w http.ResponseWriter, x *exchange, code int, message string) {
	x.code = code
	if x.grpc {
		x.status = grpcStatus(code)
		w.Header().Set("Content-Type", "application/grpc")
		w.Header().Set("Grpc-Status", x.status)
		w.Header().Set("Grpc-Message", message)
		w.WriteHeader(http.StatusOK)
		return
	}
	http.Error(w, message, code)
}

// bufferPool reuses the buffers for copying responses.
type bufferPool struct{ pool sync.Pool }

const bufferSize = 32 << 10

func (b *bufferPool) Get() []byte {
	if buffer, ok := b.pool.Get().(*[bufferSize]byte); ok {
		return buffer[:]
	}
	return make([]byte, bufferSize)
}

func (b *bufferPool) Put(buffer []byte) { b.pool.Put((*[bufferSize]byte)(buffer)) }
