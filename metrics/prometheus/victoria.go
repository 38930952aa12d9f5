package prometheus

import (
	"net/http"
	"strings"
	"sync/atomic"
)

// victoria turns off the latency offset of VictoriaMetrics. The offset makes the last 30 seconds of a
// range repeat an older value, so one bad value would count several times. The parameter is sent only
// after a response has identified the server, because other servers may reject it.
type victoria struct {
	next       http.RoundTripper
	identified atomic.Bool
}

// RoundTrip implements http.RoundTripper.
func (v *victoria) RoundTrip(request *http.Request) (*http.Response, error) {
	if v.identified.Load() && strings.HasSuffix(request.URL.Path, "/query_range") {
		request = request.Clone(request.Context())
		query := request.URL.Query()
		query.Set("latency_offset", "1ms")
		request.URL.RawQuery = query.Encode()
	}
	response, err := v.next.RoundTrip(request)
	if err == nil && response.Header.Get("X-Server-Hostname") != "" {
		v.identified.Store(true)
	}
	return response, err //nolint:wrapcheck // http.Client adds the method and the URL.
}
