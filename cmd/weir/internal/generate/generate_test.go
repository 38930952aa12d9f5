package generate

import (
	"cmp"
	"errors"
	"fmt"
	"net"
	"strings"
	"testing"
	"time"

	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/cmd/weir/internal/discovery"
	fake "github.com/weir-dev/weir/cmd/weir/internal/discovery/discoverytest"
	"github.com/weir-dev/weir/metrics/exporters"
	"github.com/weir-dev/weir/metrics/prometheus"
)

type testCase struct {
	// objects are added to the workload and its Service.
	objects                                 []string
	workload, series, saved, url, forbidden string
	hasNoService                            bool
	want                                    []string
	// server is the URL of a Prometheus that answers in place of series.
	server string
}

func run(t *testing.T, cases map[string]testCase, common ...string) {
	for name, tc := range cases {
		t.Run(name, func(t *testing.T) {
			objects := append(append(tc.objects, common...), cmp.Or(tc.workload, fake.Deployment))
			if !tc.hasNoService {
				objects = append(objects, fake.Service)
			}
			c := fake.New(t, objects, cmp.Or(tc.series, fake.FastAPI), tc.forbidden)
			c.Flags.URL = tc.url
			if tc.server != "" {
				c.Flags.URL = tc.server
				c.Direct = func(spec v1alpha1.PrometheusSource) (*prometheus.Source, error) {
					return prometheus.New(spec, nil, prometheus.Options{Dial: new(net.Dialer).DialContext})
				}
			}
			w, err := c.Workload(t.Context(), "", client.ObjectKey{Namespace: "shop", Name: "web"})
			if err != nil {
				t.Fatal(err)
			}
			var saved *exporters.Snapshot
			if s, err := exporters.Parse(strings.NewReader(tc.saved)); err == nil && tc.saved != "" {
				saved = &s
			}
			var text []byte
			m, err := For(t.Context(), c, w, saved, time.Now())
			if err == nil {
				text, err = m.YAML()
			}
			if err != nil {
				text = []byte("ERROR " + err.Error())
			}
			if missing, ok := errors.AsType[*discovery.MissingMonitorError](err); ok {
				if text, err = PodMonitor(missing); err != nil {
					t.Fatal(err)
				}
			}
			fake.Expect(t, string(text), tc.want...)
		})
	}
}

const (
	ingress = `{apiVersion: networking.k8s.io/v1, kind: Ingress, metadata: {name: old, namespace: shop},
  spec: {ingressClassName: nginx, rules: [{http: {paths: [{path: /, pathType: Prefix, backend: {service: {name: front, port: {number: 80}}}}]}}]}}`
	ingressCheck   = `{apiVersion: networking.k8s.io/v1, kind: Ingress, metadata: {name: check, namespace: weir, labels: {app.kubernetes.io/name: weir}}, spec: {ingressClassName: nginx}}`
	virtualService = `{apiVersion: networking.istio.io/v1, kind: VirtualService, metadata: {name: mesh, namespace: shop}, spec: {hosts: [front], http: [{route: [{destination: {host: front}}]}]}}`
)

func TestTraffic(t *testing.T) {
	monitor := func(app string) string {
		return `{apiVersion: monitoring.coreos.com/v1, kind: ServiceMonitor, metadata: {name: m, namespace: shop}, spec: {selector: {matchLabels: {app: ` + app + `}}}}`
	}
	metricsService := strings.NewReplacer("front", "metrics", "labels: {app: web}", "labels: {app: metrics}").Replace(fake.Service)
	run(t, map[string]testCase{
		"Routes": {
			objects: []string{fake.Route, strings.NewReplacer("public", "other", "front", "back").Replace(fake.Route), strings.Replace(fake.Route, "HTTPRoute", "GRPCRoute", 1), virtualService},
			want:    []string{"routeRefs: - kind: HTTPRoute name: public - kind: GRPCRoute name: public analysis:", "VirtualService mesh is left out"},
		},
		"ServiceProfile": {
			objects: []string{`{apiVersion: linkerd.io/v1alpha2, kind: ServiceProfile, metadata: {name: front.shop.svc.cluster.local, namespace: shop}, spec: {routes: [{name: all, condition: {method: GET}}]}}`},
			want:    []string{"routeRefs: - kind: ServiceProfile"},
		},
		"NameLikeABoolean":  {objects: []string{strings.Replace(fake.Route, "public", `"no"`, 1)}, want: []string{`name: "no"`}},
		"IngressNotEnabled": {objects: []string{ingress}, want: []string{"serviceRefs: - name: front", "set ingress.nginx"}},
		"RoutesForbidden":   {objects: []string{fake.Route}, forbidden: "HTTPRoute", want: []string{"Warning: routes may be missing: cannot list HTTPRoutes"}},
		"StatefulSet": {
			workload: strings.NewReplacer("Deployment", "StatefulSet", "weir.dev/rollout", "app").Replace(fake.Deployment),
			objects:  []string{fake.Route}, series: strings.ReplaceAll(fake.FastAPI, "5d8f-abcde", "0"), want: []string{"kind: StatefulSet", "!traffic:"},
		},
		"Recreate":      {workload: strings.Replace(fake.Deployment, "spec: {", "spec: {strategy: {type: Recreate}, ", 1), want: []string{"ERROR", "set it to RollingUpdate"}},
		"MonitorMisses": {objects: []string{fake.Route, metricsService, monitor("metrics")}, want: []string{"ServiceMonitor shop/m will miss the canary"}},
		"MonitorFinds":  {objects: []string{fake.Route, metricsService, monitor("web")}, want: []string{"kind: Rollout", "!ServiceMonitor"}},
	}, fake.Source(""))
}

func TestCloudsAndMeshes(t *testing.T) {
	const withoutDelay = `{apiVersion: weir.dev/v1alpha1, kind: Rollout, metadata: {name: web, namespace: shop},
  spec: {workloadRef: {kind: Deployment, name: web}, traffic: {routeRefs: [{kind: Ingress, name: public}]}, propagationDelay: 0s}}`
	enabled := []string{fake.ALBIngress, fake.ALBBinding}
	run(t, map[string]testCase{
		"ALB":            {objects: enabled, want: []string{"routeRefs: - kind: Ingress name: public", "(AWS ALB) 1m", "!cannot tell"}},
		"ClassForbidden": {objects: enabled, forbidden: "IngressClass", want: []string{"kind: Ingress", "Warning: cannot tell"}},
		"DelayOff":       {objects: append(enabled, withoutDelay), want: []string{"Warning: spec.propagationDelay is 0s"}},
		"PlainAndNotEnabled": {
			objects: []string{strings.Replace(fake.ALBIngress, fake.ALBBackend, "{name: front, port: {number: 80}}", 1)},
			want:    []string{"Ingress public is left out", `actions.front: '{"type":"forward"`, "set alb to true", "serviceRefs"},
		},
		"ActionOfAnother": {
			objects: []string{fake.ALBBinding, strings.NewReplacer("weighted", "front", "front", "back", "defaultBackend:", "rules: [{http: {paths: [{backend:", "annotation}}}", "annotation}}}}]}}]").Replace(fake.ALBIngress)},
			want:    []string{"serviceRefs", "!Ingress"},
		},
		"Policy": {objects: []string{virtualService, fake.AmbientNamespace, fake.AuthorizationPolicy}, want: []string{"kind: VirtualService", `add Service "front-canary"`}},
	}, fake.Source(""), fake.ALBClass)
}

func TestMetrics(t *testing.T) {
	source := fake.Source("")
	pod := func(owner string) string {
		return fmt.Sprintf(`{apiVersion: v1, kind: Pod, status: {phase: Running},
  metadata: {name: %[1]s-abcde, namespace: shop, labels: {app: web}, ownerReferences: [{kind: ReplicaSet, name: %[1]s, controller: true}]}}`, owner)
	}
	const traefik = `{service="shop-old-front-80@kubernetesingressnginx"`
	const istio = `{reporter="source",destination_service_name="front",destination_service_namespace="shop"`
	run(t, map[string]testCase{
		"Pods": {objects: []string{source}, want: []string{
			`bad: http_requests_total{status=~"5..|499"}`, "histogram: http_request_duration_highr_seconds", "should_instrument_requests_inprogress", "!MetricSource",
		}},
		"Mesh": {
			objects: []string{source, virtualService}, series: "istio_requests_total" + istio + "} 1\nistio_request_duration_milliseconds_bucket" + istio + `,le="+Inf"} 1` +
				"\nistio_request_duration_milliseconds_bucket" + istio + `,le="0.5"} 1`,
			want: []string{"signal: RequestErrors", "signal: RequestDuration", "!not rolled back"},
		},
		"NoClassAccess":  {objects: []string{source}, forbidden: "RolloutClass", want: []string{"kind: Rollout", "Warning: you may not list RolloutClasses"}},
		"MeshNotScraped": {objects: []string{source, virtualService}, want: []string{"kind: VirtualService", "!signal:"}},
		"IngressWithCoarseBuckets": {
			objects: []string{source, ingress, ingressCheck}, series: "traefik_service_requests_total" + traefik + `} 1
traefik_service_request_duration_seconds_bucket` + traefik + `,le="0.1"} 1
traefik_service_request_duration_seconds_bucket` + traefik + `,le="+Inf"} 1`,
			want: []string{"kind: Ingress", "signal: RequestErrors", "a slower version is not rolled back", "!hang"},
		},
		"GatewayAndPods": {
			objects: []string{fake.Source(fake.GatewayFields), fake.Route}, series: fake.FastAPI + fake.Gateway,
			want: []string{"signal: RequestErrors", "refused: http_requests_total", "histogram:", "!Warning"},
		},
		"PodsOfOthers": {
			objects: []string{source, pod("web-5d8f"), pod("web-admin-7c9b")},
			series:  fake.FastAPI + strings.NewReplacer("5d8f", "admin-7c9b", "http_requests_total", "http_server_requests_seconds_count", "handler", "uri").Replace(fake.FastAPI),
			want:    []string{"total: http_requests_total", "!Spring", "!serviceRefs"},
		},
		"SharedBackend": {objects: []string{source, fake.Route, pod("web-admin-7c9b")}, want: []string{"routeRefs", "Service front also selects pod web-admin-7c9b-abcde"}},
		"OwnPods":       {objects: []string{source, pod("web-5d8f")}, want: []string{"serviceRefs"}},
		"NotScraped":    {objects: []string{source}, series: fake.Gateway, want: []string{"ERROR", "http://prometheus.monitoring:9090 has no samples", "give the pods prometheus.io/scrape", "!add a PodMonitor"}},
		"ScrapesFail":   {objects: []string{source}, series: strings.Replace(fake.Up, " 1", " 0", 1), want: []string{"ERROR", "every scrape of Deployment web fails"}},
		"NoRequestYet":  {objects: []string{source}, series: fake.Up, want: []string{"ERROR", "no counter of their own", "if the pods have had no request yet"}},
		"File":          {saved: `{"a\n---\nrequests_total",code="200"} 1`, want: []string{"without a default MetricSource", `total: "{\"a\\n---\\nrequests_total\"}"`}},
	})
}

func TestSource(t *testing.T) {
	server := func(namespace, name, ip string) string {
		return fmt.Sprintf(`{apiVersion: v1, kind: Service, metadata: {name: %s, namespace: %s}, spec: {clusterIP: %q, ports: [{name: reloader, port: 8080}, {name: web, port: 80}]}}`, name, namespace, ip)
	}
	usual, found := server("monitoring", "kube-prometheus", ""), "url: http://kube-prometheus.monitoring.svc:80"
	const policy = `{apiVersion: networking.k8s.io/v1, kind: NetworkPolicy, metadata: {name: weir, namespace: weir, labels: {app.kubernetes.io/name: weir}},
  spec: {podSelector: {matchLabels: {app.kubernetes.io/name: weir}}, egress: [{ports: [{port: 9090}, {port: 80}]},
    {ports: [{port: 8080}], to: [{podSelector: {matchExpressions: [{key: linkerd.io/control-plane-component, operator: Exists}]}}]}]}}`
	const endpoints = `{apiVersion: discovery.k8s.io/v1, kind: EndpointSlice, metadata: {name: a, namespace: monitoring, labels: {kubernetes.io/service-name: kube-prometheus}}, ports: [{name: web, port: 9090}]}`
	closed := strings.Replace(usual, "port: 80}", "port: 81}", 1)
	renamed := strings.NewReplacer("pod=", "kubernetes_pod_name=", "namespace=", "kubernetes_namespace=").Replace(fake.FastAPI)
	run(t, map[string]testCase{
		"Found": {
			objects: []string{usual, endpoints, server("monitoring", "prometheus-operated", "None"), server("monitoring", "prometheus-node-exporter", ""), server("team", "prometheus", "")},
			want:    []string{found, `is-default: "true"`, "!NetworkPolicy", "!metricSourceName"},
		},
		"Blocked":         {objects: []string{usual, strings.Replace(endpoints, "9090", "8428", 1)}, want: []string{found, "does not open port 8428"}},
		"OnlyForLinkerd":  {objects: []string{usual, strings.Replace(endpoints, "9090", "8080", 1)}, want: []string{"does not open port 8080"}},
		"ServicePort":     {objects: []string{closed, endpoints}, want: []string{"does not open port 81,", "EKS"}},
		"ServicePortOnly": {objects: []string{closed}, want: []string{"does not open port 81,"}},
		"BothPorts":       {objects: []string{closed, strings.Replace(endpoints, "9090", "8428", 1)}, want: []string{"does not open port 8428 or 81,"}},
		"None":            {want: []string{"ERROR", "--prometheus URL"}},
		"Several":         {objects: []string{usual, server("monitoring2", "prometheus", "")}, want: []string{"ERROR", "http://prometheus.monitoring2.svc:80 scrapes it"}},
		"Given":           {objects: []string{usual}, url: "http://other.monitoring:9090", want: []string{"url: http://other.monitoring:9090"}},
		"GivenAndDefault": {objects: []string{fake.Source("")}, url: "http://other.monitoring:9090", want: []string{"Warning: releases ask MetricSource main"}},
		"Forwarded":       {objects: []string{usual}, url: "http://localhost:9090", want: []string{found, "!localhost"}},
		"ForwardedOnly":   {url: "http://127.0.0.1:9090", want: []string{"kind: Rollout", "!kind: MetricSource", "Warning: no release starts"}},
		"NotDefault":      {objects: []string{strings.Replace(fake.Source(""), `"true"`, `"false"`, 1)}, want: []string{"metricSourceName: main", "!kind: MetricSource"}},
		"Forbidden":       {objects: []string{usual}, forbidden: "MetricSource", want: []string{"kind: Rollout", "!kind: MetricSource", "ask an administrator"}},
		"OtherLabels":     {objects: []string{usual}, series: renamed, want: []string{"podLabel: kubernetes_pod_name namespaceLabel: kubernetes_namespace", "kind: Rollout"}},
		"WrongLabels":     {objects: []string{fake.Source("")}, series: renamed, want: []string{"ERROR", "set podLabel: kubernetes_pod_name"}},
		"DoesNotAnswer":   {objects: []string{server("team", "prometheus", "")}, want: []string{"ERROR", "services/proxy in namespace team"}},
	}, policy)
}

func TestExistingObjects(t *testing.T) {
	rollout := func(name, workload string) string {
		return fmt.Sprintf(`{apiVersion: weir.dev/v1alpha1, kind: Rollout, metadata: {name: %s, namespace: shop, labels: {team: a}},
  spec: {workloadRef: {kind: Deployment, name: %s}, steps: [{weight: 7}], analysis: {templateRefs: [{name: web}]}}}`, name, workload)
	}
	const template = `{apiVersion: weir.dev/v1alpha1, kind: AnalysisTemplate, metadata: {name: web, namespace: shop},
  spec: {metrics: [{name: errors, type: Ratio, ratio: {bad: typo, total: typo, maxRatio: 2%}}, {name: jobs, type: Count, count: {events: jobs_total}}]}}`
	const class = `{apiVersion: weir.dev/v1alpha1, kind: RolloutClass, metadata: {name: strict}, spec: {defaults: {analysis: {onLowTraffic: Hold, templateRefs: [{name: all}]}}}}`
	run(t, map[string]testCase{
		"Own":    {objects: []string{rollout("web", "web")}, want: []string{"weight: 7", "team: a", "maxRatio: 2%", "jobs_total", "changes the metrics", "keeps metric jobs", "!typo", "!traffic:", "!resourceVersion"}},
		"Shared": {objects: []string{rollout("web", "web"), rollout("api", "api")}, want: []string{"templateRefs: - name: web - name: web-2", "!jobs_total"}},
		"Taken":  {objects: []string{rollout("web", "api")}, want: []string{"kind: Rollout metadata: name: web-2", "!weight: 7"}},
		"Class": {
			objects: []string{class, `{apiVersion: v1, kind: Namespace, metadata: {name: shop, labels: {` + v1alpha1.RolloutClassLabel + `: strict}}}`},
			want:    []string{"onLowTraffic: Hold", "replaces the default of RolloutClass strict"},
		},
	}, fake.Source(""), template)
}
