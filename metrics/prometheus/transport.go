package prometheus

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"regexp"
	"sync"
	"time"

	"github.com/prometheus/common/config"
)

// Dial opens a connection. It must reject addresses that are not allowed.
type Dial = func(ctx context.Context, network, address string) (net.Conn, error)

// Errors returned by the transport.
var (
	errTooLarge = errors.New("the answer is larger than the limit")
	errPartial  = errors.New("a part of the server's cluster does not answer")
	errRedirect = errors.New("the server redirects: spec.prometheus.url must be the address that it redirects to")
)

// newTransport returns a transport with the TLS settings and credentials in cfg. It uses dial for all
// connections, including those to a token server.
func newTransport(cfg config.HTTPClientConfig, dial Dial, timeout time.Duration, maxBytes int64) (http.RoundTripper, error) {
	transport, err := config.NewRoundTripperFromConfig(cfg, "metrics",
		// Exceed the query timeout, so that the query times out first.
		config.WithDialContextFunc(withDeadline(dial, 2*timeout)),
		config.WithUserAgent("weir"),
	)
	if err != nil {
		// Omit the underlying error, which may contain key material.
		return nil, fmt.Errorf("%s: the certificates or the key of tls_config cannot be used", ConfigKey)
	}
	if cfg.OAuth2 != nil {
		// The library fetches tokens without the deadline of the request.
		transport = &cancelable{next: transport}
	}
	return bounded{next: transport, maxBytes: maxBytes}, nil
}

// statusKey is the context key of the *int in which bounded stores the HTTP status. The client
// library does not return it.
type statusKey struct{}

// bounded rejects redirects and oversized responses.
type bounded struct {
	next     http.RoundTripper
	maxBytes int64
}

// CloseIdleConnections is called by http.Client.
func (b bounded) CloseIdleConnections() { closeIdle(b.next) }

func closeIdle(transport http.RoundTripper) {
	(&http.Client{Transport: transport}).CloseIdleConnections()
}

// RoundTrip implements http.RoundTripper.
func (b bounded) RoundTrip(request *http.Request) (*http.Response, error) {
	response, err := b.next.RoundTrip(request)
	if err != nil {
		return nil, err //nolint:wrapcheck // http.Client adds the method and the URL.
	}
	if status, ok := request.Context().Value(statusKey{}).(*int); ok {
		*status = response.StatusCode
	}
	switch {
	case response.StatusCode >= 300 && response.StatusCode < 400:
		err = errRedirect
	case response.ContentLength > b.maxBytes:
		err = errTooLarge
	default:
		response.Body = &partialDetector{ReadCloser: &limitedBody{body: response.Body, left: b.maxBytes}}
		return response, nil
	}
	_ = response.Body.Close()
	return nil, err
}

// limitedBody returns errTooLarge instead of silently truncating an oversized body.
type limitedBody struct {
	body io.ReadCloser
	left int64
}

// Read implements io.Reader.
func (l *limitedBody) Read(p []byte) (int, error) {
	if l.left < 0 {
		return 0, errTooLarge
	}
	// Read one extra byte to detect whether the body exceeds the limit.
	if int64(len(p)) > l.left+1 {
		p = p[:l.left+1]
	}
	n, err := l.body.Read(p)
	l.left -= int64(n)
	if l.left < 0 {
		return n, errTooLarge
	}
	return n, err //nolint:wrapcheck // Callers compare the error with io.EOF.
}

// Close implements io.Closer.
func (l *limitedBody) Close() error { return l.body.Close() } //nolint:wrapcheck // There is no context to add.

// isPartial matches the field with which a VictoriaMetrics cluster marks a partial response. The client
// library ignores the field. The pattern cannot match inside a JSON string, where quotes are escaped.
var isPartial = regexp.MustCompile(`"isPartial"\s{0,4}:\s{0,4}true`)

// longestPartial is the length of the longest match.
const longestPartial = len(`"isPartial":true`) + 8

// partialDetector returns errPartial if the body is marked as a partial response.
type partialDetector struct {
	io.ReadCloser
	// end holds the last bytes read, to find matches that span two reads.
	end []byte
}

// Read implements io.Reader.
func (w *partialDetector) Read(p []byte) (int, error) {
	n, err := w.ReadCloser.Read(p)
	seam := append(w.end, p[:min(n, longestPartial)]...)
	if isPartial.Match(p[:n]) || isPartial.Match(seam) {
		return n, errPartial
	}
	if n >= longestPartial {
		seam = p[:n]
	}
	w.end = bytes.Clone(seam[max(0, len(seam)-longestPartial):])
	return n, err //nolint:wrapcheck // Callers compare the error with io.EOF.
}

// cancelable returns as soon as the request's context is done, even if the wrapped transport ignores the context.
type cancelable struct {
	next http.RoundTripper
	// inUse is locked for reading during each round trip.
	inUse sync.RWMutex
}

// CloseIdleConnections is called by http.Client. The OAuth2 transport does not support it during a round
// trip, so the connections are then left to expire.
func (p *cancelable) CloseIdleConnections() {
	if p.inUse.TryLock() {
		defer p.inUse.Unlock()
		closeIdle(p.next)
	}
}

// RoundTrip implements http.RoundTripper.
func (p *cancelable) RoundTrip(request *http.Request) (*http.Response, error) {
	type result struct {
		response *http.Response
		err      error
	}
	done := make(chan result, 1)
	go func() {
		p.inUse.RLock()
		response, err := p.next.RoundTrip(request) //nolint:bodyclose // The reader of the channel closes it.
		p.inUse.RUnlock()
		done <- result{response, err}
	}()
	select {
	case r := <-done:
		return r.response, r.err
	case <-request.Context().Done():
		// The connection's deadline ends the abandoned request.
		go func() {
			if r := <-done; r.response != nil {
				_ = r.response.Body.Close()
			}
		}()
		return nil, request.Context().Err() //nolint:wrapcheck // Callers compare it.
	}
}

// withDeadline wraps dial so that each write resets the connection's deadline. This limits operations that
// have no deadline, such as token requests, and the lifetime of idle connections.
func withDeadline(dial Dial, within time.Duration) Dial {
	return func(ctx context.Context, network, address string) (net.Conn, error) {
		conn, err := dial(ctx, network, address)
		if err != nil {
			return nil, err
		}
		return &deadlineConn{Conn: conn, within: within}, nil
	}
}

type deadlineConn struct {
	net.Conn
	within time.Duration
}

// Write implements net.Conn.
func (c *deadlineConn) Write(p []byte) (int, error) {
	if err := c.SetDeadline(time.Now().Add(c.within)); err != nil {
		return 0, err //nolint:wrapcheck // It is the connection's own error.
	}
	return c.Conn.Write(p) //nolint:wrapcheck // As above.
}
