package generate

import (
	"encoding/json"
	"fmt"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"time"

	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/yaml"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/charts"
	"github.com/weir-dev/weir/cmd/weir/internal/discovery"
	fake "github.com/weir-dev/weir/cmd/weir/internal/discovery/discoverytest"
)

func TestBy(t *testing.T) {
	stored := []string{
		`{apiVersion: weir.dev/v1alpha1, kind: Rollout, metadata: {name: web, namespace: shop}, spec: {workloadRef: {kind: Deployment, name: web}, analysis: {templateRefs: [{name: web}]}}}`,
		`{apiVersion: weir.dev/v1alpha1, kind: AnalysisTemplate, metadata: {name: web, namespace: shop}, spec: {metrics: [{name: errors, type: Ratio, ratio: {bad: a, total: b, by: [tenant]}}]}}`,
	}
	missesCanary := []string{
		virtualService, strings.NewReplacer("front", "metrics", "labels: {app: web}", "labels: {app: metrics}").Replace(fake.Service),
		`{apiVersion: monitoring.coreos.com/v1, kind: ServiceMonitor, metadata: {name: m, namespace: shop}, spec: {selector: {matchLabels: {app: metrics}}}}`,
	}
	mesh := fmt.Sprintf(`istio_requests_total{%[1]s} 1
istio_request_duration_milliseconds_bucket{%[1]s,le="0.5"} 1
istio_request_duration_milliseconds_bucket{%[1]s,le="+Inf"} 1`, `reporter="source",destination_service_name="front",destination_service_namespace="shop"`)
	run(t, map[string]testCase{
		"New":              {want: []string{"by: - handler - name: latency", "!endpoint"}},
		"Kept":             {objects: stored, series: strings.ReplaceAll(fake.FastAPI, "status=", `tenant="a",status=`), want: []string{"by: - tenant - name"}},
		"Gone":             {objects: stored, want: []string{"by: - handler", "!tenant"}},
		"Mesh":             {objects: []string{virtualService}, series: fake.FastAPI + mesh, want: []string{"signal: RequestErrors", "by: - handler", "!histogram:", "!Warning"}},
		"MeshWithoutLabel": {objects: []string{virtualService}, series: strings.NewReplacer("handler", "a", "/healthz", "b").Replace(fake.FastAPI) + mesh, want: []string{"signal:", "!total:"}},
		"MeshMissesCanary": {objects: missesCanary, series: fake.FastAPI + mesh, want: []string{"signal:", "!total:"}},
	}, fake.Source(""))
}

func TestOlderCRD(t *testing.T) {
	crd, err := charts.FS.ReadFile(charts.CRDDir + "/weir.dev_analysistemplates.yaml")
	if err != nil {
		t.Fatal(err)
	}
	for missing, want := range map[string][]string{
		"nothing":  {" by:", "refused:", "type: Counters", "!upgrade"},
		"counters": {"refused:", "!type: Counters", "lack the metric type Counters"},
		"by":       {"! by:", "refused:", "(by): upgrade Weir"},
		"refused":  {" by:", "!refused:", "(refused): upgrade Weir"},
	} {
		t.Run(missing, func(t *testing.T) {
			var older struct {
				Spec struct {
					Versions []struct{ Schema map[string]json.RawMessage }
				}
			}
			if err := yaml.Unmarshal([]byte(strings.ReplaceAll(string(crd), " "+missing+":\n", " other:\n")), &older); err != nil {
				t.Fatal(err)
			}
			mux := http.NewServeMux()
			mux.HandleFunc("/openapi/v3/apis/weir.dev/v1alpha1", func(w http.ResponseWriter, _ *http.Request) {
				_, _ = fmt.Fprintf(w, `{"components": {"schemas": {"dev.weir.v1alpha1.AnalysisTemplate": %s}}}`, older.Spec.Versions[0].Schema["openAPIV3Schema"])
			})
			api := httptest.NewServer(mux)
			defer api.Close()
			c := fake.New(t, []string{fake.Deployment, fake.Source("")}, fake.FastAPI)
			c.API.Host, c.Flags.URL = api.URL, c.API.Host
			w, err := c.Workload(t.Context(), "", client.ObjectKey{Namespace: "shop", Name: "web"})
			if err != nil {
				t.Fatal(err)
			}
			m, err := For(t.Context(), c, w, nil, time.Now())
			if err != nil {
				t.Fatal(err)
			}
			text, err := m.YAML()
			if err != nil {
				t.Fatal(err)
			}
			fake.Expect(t, string(text), want...)
		})
	}
}

func TestRoleInOlderCRD(t *testing.T) {
	for roles, want := range map[string]v1alpha1.MetricRole{"Required, Advisory": "", "Required, Guardrail": v1alpha1.RoleGuardrail, "": v1alpha1.RoleGuardrail} {
		var schema discovery.Schema
		if err := yaml.Unmarshal([]byte("properties: {spec: {properties: {metrics: {items: {properties: {role: {enum: ["+roles+"]}}}}}}}"), &schema); err != nil {
			t.Fatal(err)
		}
		var g generator
		g.Template = &v1alpha1.AnalysisTemplate{Spec: v1alpha1.AnalysisTemplateSpec{Metrics: []v1alpha1.Metric{{Role: v1alpha1.RoleGuardrail}, {}}}}
		g.dropUnknownRoles(schema)
		if got := g.Template.Spec.Metrics[0].Role; got != want || (len(g.Warnings) == 1) != (want == "") {
			t.Errorf("with the roles %q: got %q and the warnings %q, want %q", roles, got, g.Warnings, want)
		}
	}
}
