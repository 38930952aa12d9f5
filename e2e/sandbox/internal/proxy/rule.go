// Package proxy is the data plane of the gateway and the outbound proxy. It forwards each request
// according to a rule, which comes from a table or from the caller.
//
// SetTable and Backend.Set affect every request that arrives after they return. In-flight requests
// complete with the old configuration.
package proxy

import (
	"math/rand/v2"
	"net/http"
	"time"

	"github.com/weir-dev/weir/e2e/sandbox/internal/match"
)

// Table maps requests to rules.
type Table = match.Table[*Rule]

// Rule describes how to handle matching requests. It must not change once it is in a table.
type Rule struct {
	// Kind, Namespace, Route and Name identify the rule, as in metric labels. An unnamed rule uses its
	// index as Name.
	Kind, Namespace, Route, Name string
	// Status, if not 0, is the code with which the proxy answers every request itself.
	Status int
	// Backends share the requests by weight.
	Backends []WeightedBackend
	// Mirrors get copies of requests.
	Mirrors []Mirror
	// RequestHeaders and ResponseHeaders change headers.
	RequestHeaders, ResponseHeaders HeaderChange
	// Timeout limits the whole request, including the response. Zero means no limit.
	Timeout time.Duration
}

// WeightedBackend is a backend that receives a share of a rule's requests.
type WeightedBackend struct {
	// Service is the name of the backend in the metrics.
	Service string
	// Weight is this backend's share of the sum of all weights.
	Weight int64
	// Backend is nil when the reference is not valid: its share of requests is
	// answered with 500.
	Backend *Backend
	// RequestHeaders and ResponseHeaders are applied after the rule's header changes.
	RequestHeaders, ResponseHeaders HeaderChange
}

// pick draws a backend by weight, independently for each request. It returns
// false when no backend has a weight.
func (r *Rule) pick() (*WeightedBackend, bool) {
	var total int64
	for i := range r.Backends {
		total += r.Backends[i].Weight
	}
	if total <= 0 {
		return nil, false
	}
	draw := rand.Int64N(total) //nolint:gosec // a draw is no secret
	for i := range r.Backends {
		if draw -= r.Backends[i].Weight; draw < 0 {
			return &r.Backends[i], true
		}
	}
	panic("unreachable: the draw is less than the sum of the weights")
}

// Mirror copies a fraction of requests to another backend.
type Mirror struct {
	// Service is the name of the backend in the metrics.
	Service string
	// Backend receives the copies. Its responses are discarded.
	Backend *Backend
	// Numerator/Denominator is the fraction of requests to copy.
	Numerator, Denominator int64
}

// drawn decides at random whether to mirror a request.
func (m *Mirror) drawn() bool { return rand.Int64N(m.Denominator) < m.Numerator } //nolint:gosec // a draw is no secret

// HeaderChange is a list of changes to headers, made in the order of its
// fields. The zero value changes nothing.
type HeaderChange struct {
	Set, Add http.Header
	Remove   []string
}

func (c HeaderChange) apply(h http.Header) {
	for name, values := range c.Set {
		h[name] = append([]string(nil), values...)
	}
	for name, values := range c.Add {
		h[name] = append(h[name], values...)
	}
	for _, name := range c.Remove {
		h.Del(name)
	}
}
