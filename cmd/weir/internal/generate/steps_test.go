package generate

import (
	"fmt"
	"net"
	"net/http"
	"net/http/httptest"
	"strconv"
	"strings"
	"testing"
	"time"

	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/cmd/weir/internal/discovery"
	fake "github.com/weir-dev/weir/cmd/weir/internal/discovery/discoverytest"
	"github.com/weir-dev/weir/metrics"
	"github.com/weir-dev/weir/metrics/exporters"
	"github.com/weir-dev/weir/metrics/prometheus"
	"github.com/weir-dev/weir/metrics/promql/promqltest"
)

func TestSteps(t *testing.T) {
	const estimate = "a good release takes about"
	const stored = `{apiVersion: weir.dev/v1alpha1, kind: Rollout, metadata: {name: web, namespace: shop}, spec: {workloadRef: {kind: Deployment, name: web}}}`
	class := []string{
		`{apiVersion: weir.dev/v1alpha1, kind: RolloutClass, metadata: {name: strict}, spec: {defaults: {steps: [{weight: 7}, {weight: 100}]}}}`,
		`{apiVersion: v1, kind: Namespace, metadata: {name: shop, labels: {` + v1alpha1.RolloutClassLabel + `: strict}}}`,
	}
	worker := ofPod("jobs_total{")
	run(t, map[string]testCase{
		"OneSample":    {want: []string{"The traffic is not known", "!steps:"}},
		"Worker":       {hasNoService: true, series: worker, want: []string{"steps: - weight: 50 gates: hold:", estimate}},
		"File":         {saved: `http_requests_total{code="200"} 1`, want: []string{"The traffic is not known", "!steps:", "!" + estimate}},
		"Stored":       {objects: []string{stored}, hasNoService: true, series: worker, want: []string{"!steps:", estimate}},
		"Class":        {objects: class, hasNoService: true, series: worker, want: []string{"those of RolloutClass strict", "!steps:", estimate}},
		"UnknownClass": {forbidden: "RolloutClass", hasNoService: true, series: worker, want: []string{"might replace", "!steps:"}},
	}, fake.Source(""))
}

func TestStepsWithFileAndPrometheus(t *testing.T) {
	others := promqltest.Handler(t, fake.Up)
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if !strings.Contains(r.FormValue("query"), "http_requests_total") {
			others(w, r)
			return
		}
		at, _ := strconv.ParseFloat(r.FormValue("time"), 64)
		w.Header().Set("Content-Type", "application/json")
		_, _ = fmt.Fprintf(w, `{"status": "success", "data": {"resultType": "matrix", "result": [{
			"metric": {"__name__": "http_requests_total", "namespace": "shop", "pod": "web-5d8f-abcde", "code": "200", "path": "/items"},
			"values": [[%.0f, "300"], [%.0f, "600"], [%.0f, "900"]]}]}}`, at-35, at-20, at-5)
	}))
	defer server.Close()
	c := fake.New(t, []string{fake.Deployment, fake.Service, fake.Route, fake.Source("")}, "")
	c.Flags.URL = server.URL
	c.Direct = func(spec v1alpha1.PrometheusSource) (*prometheus.Source, error) {
		return prometheus.New(spec, nil, prometheus.Options{Dial: new(net.Dialer).DialContext})
	}
	w, err := c.Workload(t.Context(), "", client.ObjectKey{Namespace: "shop", Name: "web"})
	if err != nil {
		t.Fatal(err)
	}
	saved, err := exporters.Parse(strings.NewReader(`http_requests_total{code="200",path="/items"} 1`))
	if err != nil {
		t.Fatal(err)
	}
	expect := func(want ...string) {
		t.Helper()
		m, err := For(t.Context(), c, w, &saved, time.Now())
		if err != nil {
			t.Fatal(err)
		}
		fake.Expect(t, strings.Join(m.Messages(), "\n"), want...)
	}
	expect("For 20 requests a second, the steps are", "a good release takes about")

	source, err := c.Open(t.Context(), &v1alpha1.MetricSource{Spec: v1alpha1.MetricSourceSpec{Prometheus: &c.Flags}})
	if err != nil {
		t.Fatal(err)
	}
	defer source.Close()
	guardrail := v1alpha1.AnalysisTemplateSpec{Metrics: []v1alpha1.Metric{{Role: v1alpha1.RoleGuardrail, Ratio: &v1alpha1.RatioMetric{Total: "http_requests_total"}}}}
	if load, err := source.Load(t.Context(), w, discovery.Routing{}, metrics.Template{Spec: guardrail}, time.Now()); load == nil || load.Rate != 20 {
		t.Errorf("with only a guardrail, got the load %+v and %v, want 20 requests a second", load, err)
	}

	server.Close()
	expect("Warning: cannot read the traffic", "The traffic is not known")
}
