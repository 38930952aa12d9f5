package generate

import (
	"net/http"
	"net/http/httptest"
	"os"
	"strings"
	"testing"

	fake "github.com/weir-dev/weir/cmd/weir/internal/discovery/discoverytest"
	"github.com/weir-dev/weir/metrics/promql/promqltest"
)

// ofPod returns the series of a scraped pod. Each argument is a series up to its last label.
func ofPod(starts ...string) string {
	all := fake.Up
	for _, start := range starts {
		all += strings.Replace(fake.Up, "up{", start, 1)
	}
	return all
}

func TestGatewayNamesPods(t *testing.T) {
	const up, gateway = `up{instance="web:80",`, `edge_requests_total{instance="edge:9100",code="200",route="shop",`
	run(t, map[string]testCase{
		"HTTP": {series: ofPod(up, gateway, `web_request_seconds_count{instance="web:80",code="200",`), want: []string{"total: web_request", "!edge_"}},
		"GRPC": {
			series: ofPod(up, gateway, `grpc_server_handled_total{instance="web:80",grpc_code="OK",grpc_service="shop.Cart",`),
			want:   []string{"total: grpc_server", "!edge_"},
		},
		"OnlyGateway": {series: ofPod(up, gateway), want: []string{"total: edge_requests_total"}},
	}, fake.Source(""))
}

func TestCounters(t *testing.T) {
	recorded := func(name string) string {
		text, err := os.ReadFile("../../../../metrics/exporters/testdata/" + name + ".prom")
		if err != nil {
			t.Fatal(err)
		}
		return string(text)
	}
	const alone = "metrics: - name: counters type: Counters ---"
	const unseen = "Warning: a version whose requests fail"
	stored := []string{
		`{apiVersion: weir.dev/v1alpha1, kind: Rollout, metadata: {name: web, namespace: shop}, spec: {workloadRef: {kind: Deployment, name: web}, steps: [{weight: 50}], analysis: {templateRefs: [{name: web}]}}}`,
		`{apiVersion: weir.dev/v1alpha1, kind: AnalysisTemplate, metadata: {name: web, namespace: shop}, spec: {metrics: [{name: all, type: Counters, counters: {work: [jobs_total]}}]}}`,
	}
	probed := ofPod(`http_server_requests_seconds_count{status="200",uri="/healthz",`, "jobs_total{")
	run(t, map[string]testCase{
		"Service": {want: []string{"type: Ratio", "type: Counters", "!worker", "!counters.work"}},
		"Worker": {
			hasNoService: true, saved: recorded("dramatiq"),
			want: []string{alone, "dramatiq_messages_total", "docs/workloads/consumers.md", "counters.work", "!send some", "!judges requests"},
		},
		"WorkerWithService": {
			hasNoService: true, objects: []string{strings.Replace(fake.Service, "port: 80", "name: metrics, port: 80", 1)},
			series: ofPod("jobs_total{", "kube_pod_container_status_restarts_total{"), want: []string{alone, "count jobs_total.", "!" + unseen},
		},
		"MayHaveUsers": {series: ofPod("jobs_total{"), want: []string{alone, "count jobs_total", unseen, "send some"}},
		"CoreDNS":      {saved: recorded("coredns"), want: []string{alone, "coredns_dns_responses_total", unseen, "steps:"}},
		"SeveralCounters": {
			saved: recorded("caddy-not-found"),
			want:  []string{"total: caddy_http_request_duration_seconds_count ", "and not caddy_http_response_duration_seconds_count"},
		},
		"OnlyPod": {
			hasNoService: true, workload: strings.NewReplacer("Deployment", "StatefulSet", "weir.dev/rollout", "app").Replace(fake.Deployment),
			saved: "jobs_total 1", want: []string{"ERROR", "run at least two"},
		},
		"NoLongerAWorker":    {objects: stored, want: []string{"type: Ratio", "the steps were chosen before"}},
		"WorkerWithProbes":   {hasNoService: true, series: probed, want: []string{alone, "count requests by status, but", "run init again", "!No HTTP"}},
		"EmptyFile":          {saved: "\n", want: []string{"ERROR", "--metrics is empty"}},
		"BuiltInMetric":      {saved: recorded("caddy"), want: []string{"such endpoints with a smoke test", "if you can change caddy_"}},
		"ServiceWithoutUser": {series: probed, want: []string{"type: Ratio"}},
		"OnlyRuntime":        {hasNoService: true, series: ofPod("python_gc_collections_total{"), want: []string{"ERROR", "no counter of their own", "!request"}},
		"NoStatus": {
			objects: []string{fake.Route}, saved: recorded("nginx"),
			want: []string{alone, "kind: HTTPRoute", unseen, "add one to nginx_http_requests_total", "gateway's signals", "!send some"},
		},
		"Kept": {hasNoService: true, objects: stored, series: ofPod("jobs_total{"), want: []string{"work: - jobs_total", "!name: counters", "!Warning"}},
	}, fake.Source(""))
}

func TestCountersOfProxy(t *testing.T) {
	const connections, probes = `tcp_open_total{job="linkerd-proxy",`, `request_total{job="linkerd-proxy",`
	run(t, map[string]testCase{
		"OnlyProxy": {hasNoService: true, series: ofPod(connections, probes), want: []string{"ERROR", "no counter of their own"}},
		"SameName":  {hasNoService: true, series: ofPod(connections, probes, "request_total{"), want: []string{"count request_total."}},
	}, fake.Source(""))
}

func TestCountersRefused(t *testing.T) {
	failing := func(series string, status int) string {
		answer := promqltest.Handler(t, series)
		server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			if strings.Contains(r.FormValue("query"), "__name__=~") {
				http.Error(w, `{"status": "error", "errorType": "bad_data", "error": "no patterns"}`, status)
				return
			}
			answer(w, r)
		}))
		t.Cleanup(server.Close)
		return server.URL
	}
	run(t, map[string]testCase{
		"Worker":          {hasNoService: true, server: failing(ofPod("jobs_total{"), http.StatusBadRequest), want: []string{"ERROR", "no patterns"}},
		"Service":         {server: failing(fake.FastAPI, http.StatusBadRequest), want: []string{"type: Ratio", "!type: Counters", "no patterns"}},
		"WorkerInOutage":  {hasNoService: true, server: failing(ofPod("jobs_total{"), http.StatusServiceUnavailable), want: []string{"ERROR", "503", "!cannot compare"}},
		"ServiceInOutage": {server: failing(fake.FastAPI, http.StatusServiceUnavailable), want: []string{"ERROR", "503", "!type: Ratio"}},
	}, fake.Source(""))
}
