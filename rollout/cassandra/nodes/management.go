package nodes

import (
	"cmp"
	"context"
	"net"
	"net/http"
	"strconv"
)

// hasNoProcess reports whether the management API of cass-operator's images says that Cassandra does
// not run. That API is the main process of the container, so Kubernetes does not notice. Any other
// answer, or none, proves nothing.
func hasNoProcess(ctx context.Context, dialer Dialer, target Target) bool {
	ctx, cancel := context.WithTimeout(ctx, dialTimeout)
	defer cancel()
	address := net.JoinHostPort(target.IP, strconv.Itoa(int(target.ManagementPort)))
	request, err := http.NewRequestWithContext(ctx, http.MethodGet, "http://"+address+"/api/v0/lifecycle/pid", nil)
	if err != nil {
		return false
	}
	// A transport follows no redirect.
	response, err := (&http.Transport{DialContext: cmp.Or(target.Dialer, dialer).DialContext, DisableKeepAlives: true}).RoundTrip(request)
	if err != nil {
		return false
	}
	_ = response.Body.Close()
	return response.StatusCode == http.StatusNoContent
}
