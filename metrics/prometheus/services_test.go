package prometheus

import (
	"os"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	"sigs.k8s.io/yaml"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/metrics"
	"github.com/weir-dev/weir/metrics/promql/promqltest"
)

func readFile(t *testing.T, path string) string {
	t.Helper()
	text, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	return string(text)
}

// TestGatewayRecipes runs the manual's settings, with namespace isolation, on the metrics of real gateways.
// Service web answered 60 requests. Of 20 to web-canary, 5 succeeded, 8 got 404, one got 500, 2 lost their
// connection, and 4 hung until the caller gave up.
func TestGatewayRecipes(t *testing.T) {
	traefik, ofTraefik := readFile(t, "testdata/traefik-3.7.1.prom"), map[string]float64{
		"web share": 60, "web total": 60, "web duration": 60,
		"web-canary share": 20, "web-canary total": 20, "web-canary failed": 7, "web-canary refused": 8, "web-canary duration": 20,
	}
	// Since 3.7.6, a name begins with the router and ends with the backend's index.
	const router = "httproute-shop-web-gw-edge-public-ep-web-0-0123456789abcdef0123-svc-"
	renamed := strings.NewReplacer("shop-web-http-80", router+"shop-web-0", "shop-web-canary-http-80", router+"shop-web-canary-1").Replace(traefik)
	var others string
	for _, name := range []string{"shop-web-admin-http-80", "my-shop-web-http-80", router + "shop-web-http-0", router + "shop-web-2-0", router + "my-shop-web-0"} {
		others += `traefik_service_requests_total{code="500",service="` + name + "@kubernetesgateway\"} 1\n"
	}
	for name, tc := range map[string]struct {
		heading, series string
		want            map[string]float64
	}{
		"Traefik 3.7.1": {"Traefik", others + traefik, ofTraefik},
		"Traefik 3.7.6": {"Traefik", others + renamed, ofTraefik},
		"Envoy 1.40.0": {"Envoy Gateway", readFile(t, "testdata/envoy-1.40.0.prom"), map[string]float64{
			"web share": 60, "web total": 60, "web duration": 60,
			"web-canary share": 20, "web-canary total": 16, "web-canary failed": 3, "web-canary refused": 8, "web-canary duration": 14,
		}},
	} {
		t.Run(name, func(t *testing.T) {
			must := func(err error) {
				t.Helper()
				if err != nil {
					t.Fatal(err)
				}
			}
			_, section, _ := strings.Cut(readFile(t, "../../docs/analysis/metric-sources.md"), "### "+tc.heading)
			s := serve(t, promqltest.Handler(t, tc.series), func(spec *v1alpha1.PrometheusSource, _ *Options) {
				must(yaml.UnmarshalStrict([]byte(strings.TrimPrefix(strings.Split(section, "```")[1], "yaml")), spec))
				spec.NamespaceIsolation = &v1alpha1.NamespaceIsolation{}
			})
			r, end, got := s.spec.RequestsByService, noon.Add(time.Minute), map[string]float64{}
			owners := metrics.Owners{Namespace: "shop", Names: []string{"web", "web-canary"}, Label: r.ServiceLabel, Pattern: r.ServicePattern}
			add := func(field string, series []metrics.Series, err error) {
				must(err)
				for _, one := range series {
					got[one.Owner+" "+field] += one.Samples[0].Value
				}
			}
			for field, selector := range map[string]v1alpha1.Selector{"total": r.Total, "failed": r.Failed, "refused": r.Refused} {
				series, err := s.Counters(t.Context(), selector, owners, noon, end)
				add(field, series, err)
			}
			for field, namespace := range map[string]string{"share": "shop", "in another namespace": "hop"} {
				series, _, err := s.RequestsByService(t.Context(), namespace, owners.Names, noon, end)
				add(field, series, err)
			}
			histograms, err := s.Histograms(t.Context(), r.Duration, owners, noon, end)
			must(err)
			for _, h := range histograms {
				got[h.Owner+" duration"] += h.Samples[0].Count
			}
			if diff := cmp.Diff(tc.want, got); diff != "" {
				t.Errorf("-want, +got:\n%s", diff)
			}
			owners.Pattern = ".*{{service}}.*"
			if _, err := s.Counters(t.Context(), r.Total, owners, noon, end); err == nil {
				t.Error("a pattern other than the source's has escaped the isolation")
			}
		})
	}
}

func TestInvalidRequestsByService(t *testing.T) {
	for want, r := range map[string]v1alpha1.ServiceRequests{
		"failed: selector":            {Failed: "rate(gw[1m])"},
		"refused: other is no subset": {Refused: "other"},
		"is not a regular expression": {ServicePattern: "({{service}}"},
		"has an unknown placeholder":  {ServicePattern: "{{service}}-{{port}}"},
		"namespaceLabel: set it":      {ServicePattern: "{{service}}"},
	} {
		r.Total = "gw"
		_, err := New(v1alpha1.PrometheusSource{URL: "http://prometheus.test", RequestsByService: &r}, nil, Options{Dial: dial})
		if err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("got %v, want %q", err, want)
		}
	}
}
