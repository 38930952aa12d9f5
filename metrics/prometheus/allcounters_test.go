package prometheus

import (
	"net/http"
	"net/http/httptest"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/metrics"
	"github.com/weir-dev/weir/metrics/promql/promqltest"
)

func TestAllCountersSkipsProxy(t *testing.T) {
	for target, want := range map[string]int{
		`container="linkerd-proxy"`:                          0,
		`job="linkerd-proxy"`:                                0,
		`job="linkerd/linkerd-proxy"`:                        0,
		`job="mesh",instance="10.0.0.1:4191"`:                0,
		`job="linkerd-demo/worker",instance="10.0.0.1:8080"`: 1,
	} {
		server := httptest.NewServer(promqltest.Handler(t, `request_total{namespace="shop",pod="a",`+target+`} 5`))
		t.Cleanup(server.Close)
		s, err := New(v1alpha1.PrometheusSource{URL: server.URL}, nil, Options{Transport: http.DefaultTransport})
		if err != nil {
			t.Fatal(err)
		}
		all, err := s.AllCounters(t.Context(), shopOwners([]string{"a"}), metrics.QueryRange{Start: noon, Step: time.Minute, Count: 1})
		if err != nil || len(all.Counters) != want {
			t.Errorf("%s: got %d counters and %v, want %d", target, len(all.Counters), err, want)
		}
	}
}

func TestAllCountersKeepsDottedOutcomes(t *testing.T) {
	query := withTransport(t, nil).countersQuery(shopOwners([]string{"a"}))
	for _, want := range []string{`"error_type", "$1", "error.type"`, `"http_response_status_code", "$1", "http.response.status_code"`} {
		if !strings.Contains(query, want) {
			t.Errorf("%s lacks %s", query, want)
		}
	}
	if regexp.MustCompile(`by \([^)]*[".]`).MatchString(query) {
		t.Errorf("Prometheus 2 cannot parse the grouping of %s", query)
	}
}
