package dashboard

import (
	"context"
	"net"
	"net/http"
	"net/netip"
	"slices"
	"strings"
)

// maxRequests limits concurrent requests. Each open page sends one every second.
const maxRequests = 100

// readOnlyHandler serves the dashboard without authentication or decisions. It shows the releases that its client can list.
type readOnlyHandler struct {
	// hosts are the allowed host names.
	hosts []string
	slots chan struct{}
	next  http.Handler
}

// ReadOnly returns the handler of the in-cluster dashboard, and watches releases until ctx is done. To
// prevent DNS rebinding, it serves only the given hosts, localhost and IP addresses.
func ReadOnly(ctx context.Context, o Options, hosts []string) http.Handler {
	o.Record = nil
	d := newDashboard(o)
	d.follow(ctx)
	return &readOnlyHandler{hosts: append([]string{"localhost"}, hosts...), slots: make(chan struct{}, maxRequests), next: d.handler()}
}

// ServeHTTP rejects requests for unknown hosts and requests beyond maxRequests.
func (p *readOnlyHandler) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	secure(w)
	if !p.allowsHost(r.Host) {
		http.Error(w, "This page does not know the host name in your URL. If it is right, add it to server.page.hosts in the values of Weir's chart.", http.StatusMisdirectedRequest)
		return
	}
	select {
	case p.slots <- struct{}{}:
		defer func() { <-p.slots }()
		p.next.ServeHTTP(w, r)
	default:
		http.Error(w, "This page has too many visitors. Try again later.", http.StatusServiceUnavailable)
	}
}

// allowsHost reports whether a Host header is allowed, ignoring the port.
func (p *readOnlyHandler) allowsHost(host string) bool {
	if name, _, err := net.SplitHostPort(host); err == nil {
		host = name
	}
	if _, err := netip.ParseAddr(strings.Trim(host, "[]")); err == nil {
		return true
	}
	return slices.Contains(p.hosts, strings.ToLower(host))
}
