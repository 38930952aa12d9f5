package shop

import (
	"context"
	"errors"
	"io"
	"net"
	"net/http"
	"strconv"
	"sync/atomic"
	"time"

	"github.com/prometheus/client_golang/prometheus"
)

// missFactor multiplies the calls of a request that misses the cache.
const missFactor = 5

// Calls configures the calls that the shop makes to its neighbors.
type Calls struct {
	// PerRequest maps each neighbor's host to the number of calls that a request causes.
	PerRequest map[string]int
	// Via is the address to connect to for every host, since the sandbox has no DNS or traffic capture.
	Via string
	// Timeout limits each call.
	Timeout time.Duration
	// CacheItems is the number of equally popular items in a cache that starts empty.
	CacheItems int64
}

// caller calls the neighbors. Its metrics follow OpenTelemetry's conventions for HTTP.
type caller struct {
	Calls
	transport      http.RoundTripper
	draws          *draws
	cached         atomic.Int64
	client, server *prometheus.HistogramVec
}

func newCaller(cfg Config) *caller {
	return &caller{
		Calls: cfg.Calls,
		draws: newDraws(cfg.Even),
		transport: &http.Transport{MaxIdleConnsPerHost: 32, DialContext: func(ctx context.Context, network, _ string) (net.Conn, error) {
			return new(net.Dialer).DialContext(ctx, network, cfg.Calls.Via)
		}},
		client: prometheus.NewHistogramVec(prometheus.HistogramOpts{
			Name: "http_client_request_duration_seconds", Help: "Duration of HTTP client requests.",
		}, []string{"server_address", "http_response_status_code", "error_type"}),
		server: prometheus.NewHistogramVec(prometheus.HistogramOpts{
			Name: "http_server_request_duration_seconds", Help: "Duration of HTTP server requests.",
		}, []string{"http_response_status_code"}),
	}
}

// served counts a request and starts its calls. They run in the background, so the shop's responses
// reveal nothing about them.
func (c *caller) served(ctx context.Context, code int, took time.Duration) {
	if len(c.PerRequest) == 0 {
		return
	}
	c.server.WithLabelValues(strconv.Itoa(code)).Observe(took.Seconds())
	factor := 1
	if item, _ := c.draws.next(); item*float64(c.CacheItems) > float64(c.cached.Load()) {
		c.cached.Add(1)
		factor = missFactor
	}
	for host, n := range c.PerRequest {
		go func() {
			for range n * factor {
				start := time.Now()
				status, errorType := c.call(context.WithoutCancel(ctx), host)
				c.client.WithLabelValues(host, status, errorType).Observe(time.Since(start).Seconds())
			}
		}()
	}
}

// call makes one call, and returns its attributes http.response.status_code and error.type.
func (c *caller) call(ctx context.Context, host string) (status, errorType string) {
	const other = "_OTHER"
	ctx, cancel := context.WithTimeout(ctx, c.Timeout)
	defer cancel()
	request, err := http.NewRequestWithContext(ctx, http.MethodGet, "http://"+host, nil)
	if err != nil {
		return "", other
	}
	response, err := c.transport.RoundTrip(request)
	switch {
	case errors.Is(err, context.DeadlineExceeded):
		return "", "timeout"
	case err != nil:
		return "", other
	}
	defer func() { _ = response.Body.Close() }()
	_, _ = io.Copy(io.Discard, response.Body) // lets the transport reuse the connection
	status = strconv.Itoa(response.StatusCode)
	if response.StatusCode >= http.StatusBadRequest {
		return status, status
	}
	return status, ""
}
