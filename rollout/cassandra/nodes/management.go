package nodes

import (
	"cmp"
	"context"
	"net"
	"net/http"
	"strconv"
)

// hasNoProcess reports whether cass-operator's management API confirms that Cassandra is not running. Any error
// yields false. Before version 0.1.88 of that API, nothing else shows a failed start. Later versions fail their
// liveness probe instead, and confirm only that Cassandra was never started.
func hasNoProcess(ctx context.Context, dialer Dialer, target Target) bool {
	ctx, cancel := context.WithTimeout(ctx, dialTimeout)
	defer cancel()
	address := net.JoinHostPort(target.IP, strconv.Itoa(int(target.ManagementPort)))
	request, err := http.NewRequestWithContext(ctx, http.MethodGet, "http://"+address+"/api/v0/lifecycle/pid", nil)
	if err != nil {
		return false
	}
	// Unlike a Client, a Transport does not follow redirects.
	response, err := (&http.Transport{DialContext: cmp.Or(target.Dialer, dialer).DialContext, DisableKeepAlives: true}).RoundTrip(request)
	if err != nil {
		return false
	}
	_ = response.Body.Close()
	return response.StatusCode == http.StatusNoContent
}
