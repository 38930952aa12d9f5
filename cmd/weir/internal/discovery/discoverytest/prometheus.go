package discoverytest

import (
	"net/http"
	"strings"
	"testing"

	"github.com/weir-dev/weir/metrics/promql/promqltest"
)

const pod = `namespace="shop",pod="web-5d8f-abcde"`

// Series, one on each line.
const (
	Up      = `up{` + pod + "} 1\n"
	FastAPI = Up + `http_requests_total{` + pod + `,handler="/items",status="2xx"} 90
http_requests_total{` + pod + `,handler="/healthz",status="2xx"} 10
http_request_duration_highr_seconds_bucket{` + pod + `,le="0.01"} 50
http_request_duration_highr_seconds_bucket{` + pod + `,le="+Inf"} 100
http_request_duration_highr_seconds_count{` + pod + "} 100\n"
	Gateway = `edge_total{ns="shop",backend="front",code="200"} 90` + "\n"
)

// GatewayFields describes [Gateway] for [Source].
const GatewayFields = `requestsByService: {total: edge_total, failed: 'edge_total{code=~"5..|499"}', serviceLabel: backend, namespaceLabel: ns}`

// queryHandler answers directly, and as the API server's proxy for the namespaces that begin with "monitoring".
func queryHandler(t *testing.T, series string) http.HandlerFunc {
	answer := promqltest.Handler(t, series)
	return func(w http.ResponseWriter, r *http.Request) {
		if r.URL.Path == "/api" || r.URL.Path == "/apis" { // The cluster has no kinds of policy to discover.
			_, _ = w.Write([]byte("{}"))
			return
		}
		if strings.HasPrefix(r.URL.Path, "/openapi/") {
			http.NotFound(w, r)
			return
		}
		if rest, isProxied := strings.CutPrefix(r.URL.Path, "/api/v1/namespaces/"); isProxied && !strings.HasPrefix(rest, "monitoring") {
			w.WriteHeader(http.StatusServiceUnavailable)
			return
		}
		answer(w, r)
	}
}
