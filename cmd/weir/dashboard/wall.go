package dashboard

import (
	"context"
	"net"
	"net/http"
	"net/netip"
	"slices"
	"strings"
	"time"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/rollout/explain"
)

// maxVisitors is how many requests are answered at a time. Each open page is one, and costs the
// server a look at all releases each second.
const maxVisitors = 100

// wall is the page for everybody who can reach it. It shows what its client may list, and decides
// nothing.
type wall struct {
	// hosts are the names that lead here.
	hosts []string
	seats chan struct{}
	next  http.Handler
}

// Wall makes the page for a cluster, and follows the releases until the context ends. The names of
// its address are given, since any website could give its own name the address of the page, and then
// read it in a browser that reaches both. Localhost and IP addresses are no such names.
func Wall(ctx context.Context, o Options, hosts []string) (http.Handler, error) {
	o.Record = nil
	o.Explain = func(_ context.Context, r *v1alpha1.Rollout) (explain.Explanation, error) {
		return explain.New(r, time.Now()), nil
	}
	d, err := newDashboard(o)
	if err != nil {
		return nil, err
	}
	d.follow(ctx)
	return &wall{hosts: append([]string{"localhost"}, hosts...), seats: make(chan struct{}, maxVisitors), next: d.handler()}, nil
}

// ServeHTTP refuses requests for another host, and those that are too many.
func (p *wall) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	secure(w)
	if !p.isHere(r.Host) {
		http.Error(w, "This page does not know the host name in your URL. If it is right, add it to server.page.hosts in the values of Weir's chart.", http.StatusMisdirectedRequest)
		return
	}
	select {
	case p.seats <- struct{}{}:
		defer func() { <-p.seats }()
		p.next.ServeHTTP(w, r)
	default:
		http.Error(w, "This page has too many visitors. Try again later.", http.StatusServiceUnavailable)
	}
}

// isHere reports whether a Host header names the page, at whatever port.
func (p *wall) isHere(host string) bool {
	if name, _, err := net.SplitHostPort(host); err == nil {
		host = name
	}
	if _, err := netip.ParseAddr(strings.Trim(host, "[]")); err == nil {
		return true
	}
	return slices.Contains(p.hosts, strings.ToLower(host))
}
