package server

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/netip"
	"net/url"
	"time"

	"k8s.io/client-go/rest"

	"github.com/weir-dev/weir/cmd/weir/egress"
	"github.com/weir-dev/weir/rollout/people"
)

// outsideTimeout bounds a request, from the connection to the end of the answer.
const outsideTimeout = 15 * time.Second

// maxResponse bounds the body of a response. Slack's library reads all of it.
const maxResponse = 1 << 20

// limited is a transport whose responses end in an error beyond maxResponse.
type limited struct{ *http.Transport }

// RoundTrip implements http.RoundTripper.
func (l limited) RoundTrip(request *http.Request) (*http.Response, error) {
	response, err := l.Transport.RoundTrip(request)
	if err == nil {
		response.Body = limitedBody{http.MaxBytesReader(nil, response.Body, maxResponse)}
	}
	return response, err
}

// limitedBody replaces the error of http.MaxBytesReader, which speaks of a request.
type limitedBody struct{ io.ReadCloser }

// Read implements io.Reader.
func (b limitedBody) Read(p []byte) (int, error) {
	n, err := b.ReadCloser.Read(p)
	if _, ok := errors.AsType[*http.MaxBytesError](err); ok {
		err = fmt.Errorf("the answer has more than the limit of %d MiB", maxResponse>>20)
	}
	return n, err
}

// outside is how the server connects to chats. It connects to no address that the guard
// refuses, the API server's among them, and follows no redirect.
type outside struct {
	// dial is the guard's, and proxy that of the options, or nil.
	dial  func(ctx context.Context, network, address string) (net.Conn, error)
	proxy func(*http.Request) (*url.URL, error)
	*http.Client
}

// newOutside makes it. Private addresses are for the URLs in Secrets, which may be those of
// a chat in the cluster, and for a proxy: Slack itself has none.
func newOutside(ctx context.Context, config *rest.Config, proxy string, allowPrivate bool) (*outside, error) {
	deny, err := addressesOf(ctx, config)
	if err != nil {
		return nil, err
	}
	o := &outside{dial: egress.New(egress.Options{AllowPrivate: allowPrivate || proxy != "", Deny: deny}).DialContext}
	if proxy != "" {
		parsed, err := url.Parse(proxy)
		if err != nil {
			return nil, fmt.Errorf("cannot use the proxy: %w", err)
		}
		o.proxy = func(request *http.Request) (*url.URL, error) {
			if people.InCluster(request.URL.Hostname()) {
				return nil, nil // The proxy is for what leaves the cluster.
			}
			return parsed, nil
		}
	}
	o.Client = o.client(&http.Transport{ForceAttemptHTTP2: true, IdleConnTimeout: time.Minute})
	return o, nil
}

// client makes a client of a transport, to which it adds the guard.
func (o *outside) client(transport *http.Transport) *http.Client {
	transport.DialContext, transport.Proxy, transport.TLSHandshakeTimeout = o.dial, o.proxy, outsideTimeout
	return &http.Client{
		Transport: limited{transport}, Timeout: outsideTimeout,
		CheckRedirect: func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse },
	}
}

// trusting is the client for servers that have their certificates from some roots; nil for
// those of the system. Nobody closes what a client for others keeps open, so that is nothing.
func (o *outside) trusting(roots *x509.CertPool) *http.Client {
	if roots == nil {
		return o.Client
	}
	return o.client(&http.Transport{
		ForceAttemptHTTP2: true, DisableKeepAlives: true, TLSClientConfig: &tls.Config{RootCAs: roots, MinVersion: tls.VersionTLS12},
	})
}

// addressesOf gives the addresses of the API server.
func addressesOf(ctx context.Context, config *rest.Config) ([]netip.Prefix, error) {
	server, _, err := rest.DefaultServerUrlFor(config)
	if err != nil {
		return nil, fmt.Errorf("cannot tell where the API server is: %w", err)
	}
	found, err := net.DefaultResolver.LookupNetIP(ctx, "ip", server.Hostname())
	if err != nil {
		return nil, fmt.Errorf("cannot look up the API server: %w", err)
	}
	prefixes := make([]netip.Prefix, len(found))
	for i, address := range found {
		prefixes[i] = netip.PrefixFrom(address.Unmap(), address.Unmap().BitLen())
	}
	return prefixes, nil
}
