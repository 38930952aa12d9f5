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

// Dial opens a connection. It is where addresses are checked.
type Dial = func(ctx context.Context, network, address string) (net.Conn, error)

// Why the transport gives up.
var (
	errTooLarge = errors.New("the answer is larger than the limit")
	errPartial  = errors.New("a part of the server's cluster does not answer")
	errRedirect = errors.New("the server redirects: spec.prometheus.url must be the address that it redirects to")
)

// newTransport is a transport with TLS and credentials as the configuration
// says, whose every connection, those to a token server among them, is made by
// dial.
func newTransport(cfg config.HTTPClientConfig, dial Dial, timeout time.Duration, maxBytes int64) (http.RoundTripper, error) {
	transport, err := config.NewRoundTripperFromConfig(cfg, "metrics",
		// Longer than a query may take, so that queries end by their own time-out.
		config.WithDialContextFunc(answering(dial, 2*timeout)),
		config.WithUserAgent("weir"),
	)
	if err != nil {
		// The cause may show key material; the kind of mistake it does not.
		return nil, fmt.Errorf("%s: the certificates or the key of tls_config cannot be used", ConfigKey)
	}
	if cfg.OAuth2 != nil {
		// The library fetches tokens without the deadline of the request.
		transport = &prompt{next: transport}
	}
	return bounded{next: transport, maxBytes: maxBytes}, nil
}

// statusKey is the context key of the *int in which bounded stores the HTTP status. The client
// library does not return it.
type statusKey struct{}

// bounded refuses redirects and bodies beyond a limit.
type bounded struct {
	next     http.RoundTripper
	maxBytes int64
}

// CloseIdleConnections is what http.Client looks for.
func (b bounded) CloseIdleConnections() { closeIdle(b.next) }

// closeIdle closes the idle connections of a transport.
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
		response.Body = &wholeBody{ReadCloser: &limitedBody{body: response.Body, left: b.maxBytes}}
		return response, nil
	}
	_ = response.Body.Close() // Nothing of it is wanted.
	return nil, err
}

// limitedBody is a body that ends in errTooLarge, not in silence, when more
// comes than is left.
type limitedBody struct {
	body io.ReadCloser
	left int64
}

// Read implements io.Reader.
func (l *limitedBody) Read(p []byte) (int, error) {
	if l.left < 0 {
		return 0, errTooLarge
	}
	// One byte more than is left tells a body that ends there from one that goes on.
	if int64(len(p)) > l.left+1 {
		p = p[:l.left+1]
	}
	n, err := l.body.Read(p)
	l.left -= int64(n)
	if l.left < 0 {
		return n, errTooLarge
	}
	return n, err //nolint:wrapcheck // Readers are compared with io.EOF.
}

// Close implements io.Closer.
func (l *limitedBody) Close() error { return l.body.Close() } //nolint:wrapcheck // It adds nothing of its own.

// isPartial is how the cluster version of VictoriaMetrics says that an answer leaves something
// out. The client library passes over the field. Within a string of JSON the quotes would be
// escaped.
var isPartial = regexp.MustCompile(`"isPartial"\s{0,4}:\s{0,4}true`)

// longestPartial is the length of the longest match.
const longestPartial = len(`"isPartial":true`) + 8

// wholeBody is a body that ends in errPartial when it says that it is not the whole answer.
type wholeBody struct {
	io.ReadCloser
	// end of what was read before, where a match may have begun.
	end []byte
}

// Read implements io.Reader.
func (w *wholeBody) Read(p []byte) (int, error) {
	n, err := w.ReadCloser.Read(p)
	seam := append(w.end, p[:min(n, longestPartial)]...)
	if isPartial.Match(p[:n]) || isPartial.Match(seam) {
		return n, errPartial
	}
	if n >= longestPartial {
		seam = p[:n]
	}
	w.end = bytes.Clone(seam[max(0, len(seam)-longestPartial):])
	return n, err //nolint:wrapcheck // Readers are compared with io.EOF.
}

// prompt returns when the request's context ends, even if the transport below
// is in something that does not know the context.
type prompt struct {
	next http.RoundTripper
	// inUse is locked for reading during each round trip.
	inUse sync.RWMutex
}

// CloseIdleConnections is what http.Client looks for. The OAuth2 transport does not support it
// during a round trip, so the connections are then left to expire.
func (p *prompt) CloseIdleConnections() {
	if p.inUse.TryLock() {
		defer p.inUse.Unlock()
		closeIdle(p.next)
	}
}

// RoundTrip implements http.RoundTripper.
func (p *prompt) RoundTrip(request *http.Request) (*http.Response, error) {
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
		// What is under way ends by the deadline of its connection.
		go func() {
			if r := <-done; r.response != nil {
				_ = r.response.Body.Close() // Nobody waits for it.
			}
		}()
		return nil, request.Context().Err() //nolint:wrapcheck // Callers compare it.
	}
}

// answering makes connections whose peer must answer each write within a time.
// It bounds what has no deadline of its own, such as the fetch of a token, and
// also how long an idle connection is kept.
func answering(dial Dial, within time.Duration) Dial {
	return func(ctx context.Context, network, address string) (net.Conn, error) {
		conn, err := dial(ctx, network, address)
		if err != nil {
			return nil, err
		}
		return &answeringConn{Conn: conn, within: within}, nil
	}
}

type answeringConn struct {
	net.Conn
	within time.Duration
}

// Write implements net.Conn.
func (c *answeringConn) Write(p []byte) (int, error) {
	if err := c.SetDeadline(time.Now().Add(c.within)); err != nil {
		return 0, err //nolint:wrapcheck // It is the connection's own error.
	}
	return c.Conn.Write(p) //nolint:wrapcheck // As above.
}
