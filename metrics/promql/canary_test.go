package promql

import "testing"

func TestWithCanary(t *testing.T) {
	split := Split{Namespace: "shop", Stable: "web", Canary: "web-canary"}
	for query, want := range map[string]string{
		`sum(rate(a{job="web"}[2m]))`:                         `sum(rate(a{job=~"web|web-canary"}[2m]))`,
		`a{service=~"api|web"} / b{job="redis"}`:              `a{service=~"api|web|web-canary"} / b{job="redis"}`,
		`a{job=~"web|web-canary"} + b{job="web"}`:             `a{job=~"web|web-canary"} + b{job=~"web|web-canary"}`,
		`a{destination_service="web.shop.svc.cluster.local"}`: `a{destination_service=~"web\\.shop\\.svc\\.cluster\\.local|web-canary\\.shop\\.svc\\.cluster\\.local"}`,
		`a{job=~"web(-canary)?"}`:                             "",
		`a{job=~"web.*"}`:                                     "",
		`a{job="shop/web"}`:                                   "",
		`a{job="rabbitmq", queue="web"}`:                      "",
		`a{job!="web-canary"}`:                                "",
		`a{job="web"} + a{job="web-canary"}`:                  "",
		`nginx_ingress_controller_requests{service="web"}`:    "",
		`a{job="web"`:                                         "",
	} {
		got := WithCanary(query, split)
		if got != want {
			t.Errorf("%s: got %q, want %q", query, got, want)
		}
		if again := WithCanary(got, split); again != "" {
			t.Errorf("%s: the wider query is widened again, to %s", query, again)
		}
	}
}

func TestWithCanaryOfSharedService(t *testing.T) {
	split := Split{Stable: "web", Canary: "web-canary", SelectsAllPods: true}
	for query, isWidened := range map[string]bool{`a{job="web"}`: false, `istio_requests_total{destination_service_name="web"}`: true} {
		if got := WithCanary(query, split); (got != "") != isWidened {
			t.Errorf("%s: got %q", query, got)
		}
	}
}
