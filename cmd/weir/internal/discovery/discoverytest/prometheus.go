package discoverytest

import (
	"encoding/json"
	"net/http"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/prometheus/prometheus/model/labels"
	"github.com/prometheus/prometheus/promql/parser"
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

// queryHandler answers an instant query with the constant series that its first selector matches. It does not aggregate.
func queryHandler(t *testing.T, series string) http.HandlerFunc {
	grammar := parser.NewParser(parser.Options{})
	return func(w http.ResponseWriter, r *http.Request) {
		if rest, isProxied := strings.CutPrefix(r.URL.Path, "/api/v1/namespaces/"); isProxied && !strings.HasPrefix(rest, "monitoring") {
			w.WriteHeader(http.StatusServiceUnavailable)
			return
		}
		r.Body = http.MaxBytesReader(w, r.Body, 1<<20)
		query, err := grammar.ParseExpr(r.FormValue("query"))
		if err != nil {
			t.Error(err)
			return
		}
		at, _ := strconv.ParseFloat(r.FormValue("time"), 64)
		result := []any{at, "1"}
		if selectors := parser.ExtractSelectors(query); len(selectors) > 0 {
			result = []any{}
			for line := range strings.Lines(series) {
				name, value, _ := strings.Cut(strings.TrimSpace(line), " ")
				metric, err := grammar.ParseMetric(name)
				if err != nil {
					t.Error(err)
				}
				switch {
				case slices.ContainsFunc(selectors[0], func(m *labels.Matcher) bool { return !m.Matches(metric.Get(m.Name)) }):
				case query.Type() == parser.ValueTypeMatrix:
					result = append(result, map[string]any{"metric": metric.Map(), "values": [][]any{{int64(at) - 1, value}}})
				default:
					result = append(result, map[string]any{"metric": metric.Map(), "value": []any{at, value}})
				}
			}
		}
		w.Header().Set("Content-Type", "application/json")
		_ = json.NewEncoder(w).Encode(map[string]any{"status": "success", "data": map[string]any{"resultType": query.Type(), "result": result}})
	}
}
