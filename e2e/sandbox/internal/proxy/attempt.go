package proxy

import (
	"fmt"
	"io"
	"net"
	"net/http"
	"net/http/httptrace"
	"sync/atomic"
)

// conn counts written bytes, to detect whether a backend may have received part of a request.
type conn struct {
	net.Conn
	written atomic.Int64
}

func (c *conn) Write(p []byte) (int, error) {
	n, err := c.Conn.Write(p)
	c.written.Add(int64(n))
	return n, err //nolint:wrapcheck // net/http looks at the error as the connection made it
}

// connectedKey is the context key of a func(Endpoint) to call when an attempt has a connection.
type connectedKey struct{}

// attempt is one request to one endpoint.
type attempt struct {
	endpoint *endpoint
	body     bool // the request has a body
	h2       bool
	// conn is the connection in use, and start is its byte count before this attempt.
	conn   *conn
	start  int64
	reused bool
}

// gotConn is called by net/http before it sends the request on a connection, including on its internal retries.
func (a *attempt) gotConn(info httptrace.GotConnInfo) {
	sent := a.sent()
	c, ours := info.Conn.(*conn)
	if !ours {
		return
	}
	a.conn, a.start, a.reused = c, c.written.Load(), info.Reused
	if a.h2 {
		return // HTTP/2 connections are shared and must stay open
	}
	// Closing the connection stops net/http before it writes anything. This prevents a second send of
	// the request, or a send to an endpoint that was removed during the dial. In the latter case a
	// request with a body proceeds, because net/http might consume the body before it notices the close.
	if sent || a.endpoint.removed.Load() && !a.body {
		c.Close() //nolint:errcheck // the write that follows fails in any case
	}
}

// sent reports whether the endpoint may have received part of the request.
func (a *attempt) sent() bool { return a.conn != nil && a.conn.written.Load() != a.start }

// unsent reports whether the attempt left the request and its body untouched. With a body, that is
// certain only if no connection was made.
func (a *attempt) unsent() bool { return a.conn == nil || !a.body && !a.sent() }

// send sends a request to the endpoint. On failure, again is true if a retry is allowed: nothing was
// sent, and the endpoint was removed or had closed the reused connection.
func (e *endpoint) send(r *http.Request) (response *http.Response, again bool, err error) {
	a := &attempt{endpoint: e, h2: e.transport.Protocols.UnencryptedHTTP2()}
	trace := &httptrace.ClientTrace{GotConn: a.gotConn}
	if connected, ok := r.Context().Value(connectedKey{}).(func(Endpoint)); ok {
		trace.GotConn = func(info httptrace.GotConnInfo) {
			a.gotConn(info)
			connected(e.Endpoint)
		}
	}
	out := r.WithContext(httptrace.WithClientTrace(r.Context(), trace))
	target := *r.URL
	target.Scheme, target.Host = "http", e.Address.String()
	out.URL = &target
	if r.Body != nil && r.Body != http.NoBody {
		// Keep net/http from closing the body between attempts. The body's owner closes it.
		out.Body, a.body = io.NopCloser(r.Body), true
	}
	response, err = e.transport.RoundTrip(out)
	if err != nil {
		again = a.unsent() && (e.removed.Load() || a.reused)
		if a.conn == nil {
			err = fmt.Errorf("%w: %w", errNotConnected, err)
		}
		return nil, again, fmt.Errorf("cannot send to %s: %w", e.Address, err)
	}
	return response, false, nil
}
