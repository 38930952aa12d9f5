package promql

import "testing"

func TestVersionOfQuery(t *testing.T) {
	for query, want := range map[string]struct{ isOfProxy, selectsCanary bool }{
		`requests_total`:                                      {},
		`requests_total{pod=~"{{canaryPods}}"}`:               {selectsCanary: true},
		`requests_total{job="web-canary"}`:                    {selectsCanary: true},
		`requests_total{job=~"web(-canary)?"}`:                {},
		`requests_total{job!="web-canary"}`:                   {},
		`requests_total{path="/-canary"}`:                     {},
		`bytes_total{direction="receive"}`:                    {},
		`response_total{direction="inbound"}`:                 {},
		`response_total{direction="outbound"}`:                {isOfProxy: true},
		`response_total{dst_service="web-canary"}`:            {true, true},
		`istio_requests_total{reporter="destination"}`:        {},
		`istio_requests_total{reporter="waypoint"}`:           {isOfProxy: true},
		`istio_requests_total{destination_service="web"}`:     {isOfProxy: true},
		`calls{destination_service=~"web|web-canary"}`:        {true, true},
		`calls{destination_service!="web-canary"}`:            {isOfProxy: true},
		`nginx_ingress_controller_requests{canary!=""}`:       {true, true},
		`nginx_ingress_controller_requests{canary=""}`:        {isOfProxy: true},
		`envoy_cluster_upstream_rq{name=~"a_web-canary_.+"}`:  {true, true},
		`up / on () service:traefik_service_requests:rate_1m`: {isOfProxy: true},
	} {
		if isOfProxy, selectsCanary := IsOfProxy(query), SelectsCanary(query); isOfProxy != want.isOfProxy || selectsCanary != want.selectsCanary {
			t.Errorf("%s: IsOfProxy is %t and SelectsCanary %t, want %+v", query, isOfProxy, selectsCanary, want)
		}
	}
}

func TestAddCanaryServices(t *testing.T) {
	for query, want := range map[string]string{
		`a{service="web"}`:                   `a{service=~"web|web-canary"}`,
		`a{service=~"web|api"}`:              `a{service=~"web|api|web-canary|api-canary"}`,
		`a{destination_service="web.shop"}`:  `a{destination_service=~"web\\.shop|web-canary\\.shop"}`,
		`a{service!="web"}`:                  "",
		`a{service=~".+"}`:                   "",
		`a{service=~"[|z]"}`:                 "",
		`a{app="web"}`:                       "",
		`envoy_http_rq{job="edge"}`:          "",
		`nginx_ingress_rq{service="web"}`:    "",
		`a{job="web-canary"} - a{job="web"}`: "",
	} {
		expr, err := grammar.ParseExpr(query)
		if err != nil {
			t.Fatal(err)
		}
		if want == "" {
			want = query
		}
		if AddCanaryServices(expr); expr.String() != want {
			t.Errorf("%s: got %s, want %s", query, expr, want)
		}
	}
}
