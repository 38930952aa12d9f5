package ingress

import (
	"slices"
	"strings"
	"testing"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/metrics/promql"
)

func TestCounters(t *testing.T) {
	const (
		nginx   = "__name__=nginx_ingress_controller_requests ingress=front namespace=shop service=web "
		traefik = "__name__=traefik_service_requests_total "
	)
	for _, tc := range []struct {
		controller   Controller
		series, want string
	}{
		{NGINX, nginx + "status=404", "stable refused"},
		{NGINX, nginx + "status=499", "stable failed"},
		{Traefik, traefik + "service=shop-front-web-80@kubernetesingressnginx code=499", "stable failed"},
		{Traefik, traefik + "service=shop-front-web-80@kubernetesingressnginx code=401", "stable refused"},
		{NGINX, nginx + "canary=shop-web-canary-http status=502", "canary failed"},
		{NGINX, nginx + "exported_namespace=shop namespace=edge", "stable"},
		{NGINX, nginx + "exported_namespace=shop exported_service=web", "stable"},
		{NGINX, nginx + "exported_namespace=bank", ""},
		{NGINX, nginx + "service=pay", ""},
		{Traefik, traefik + "service=shop-front-web-80@kubernetesingressnginx code=500", "stable failed"},
		{Traefik, traefik + "service=shop-front-web-http-canary@kubernetesingressnginx", "canary"},
		{Traefik, traefik + "service=shop-front-pay-80@kubernetesingressnginx", ""},
	} {
		p, target := setUp(t)
		p.Checker = fixedChecker{Verdict: Obeys, Controller: tc.controller}
		o, err := p.Observe(t.Context(), target, true)
		must(t, err)
		labels := map[string]string{}
		for label := range strings.FieldsSeq(tc.series) {
			name, value, _ := strings.Cut(label, "=")
			labels[name] = value
		}
		c := o.Requests
		var got []string
		count := func(as string, selectors []v1alpha1.Selector, names []string) {
			for _, text := range selectors {
				selector, err := promql.ParseSelector(string(text))
				must(t, err)
				if selector.With(c.NamespaceLabel, "shop").With(c.ServiceLabel, names...).Matches(labels) {
					got = append(got, as)
				}
			}
		}
		count("stable", c.Total, c.Stable)
		count("canary", c.Total, c.Canary)
		count("failed", c.Failed, slices.Concat(c.Stable, c.Canary))
		count("refused", c.Refused, slices.Concat(c.Stable, c.Canary))
		if strings.Join(got, " ") != tc.want {
			t.Errorf("%s counts as %q, want %q", tc.series, got, tc.want)
		}
	}
	p, target := setUp(t)
	if o, err := p.Observe(t.Context(), target, true); err != nil || o.Requests != nil || o.Uncounted == "" {
		t.Errorf("with an unknown controller: %+v, %v", o, err)
	}
}

// TestUndefinedHost checks that the advice names the flag that ingress-nginx needs to count wildcard hosts.
func TestUndefinedHost(t *testing.T) {
	if got := nginxCounters("shop", nil).Advice; !strings.Contains(got, "--metrics-per-undefined-host") {
		t.Errorf("the advice for missing series does not name the flag: %q", got)
	}
}
