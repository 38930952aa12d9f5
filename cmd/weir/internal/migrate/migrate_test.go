package migrate_test

import (
	"encoding/json"
	"fmt"
	"io/fs"
	"strings"
	"testing"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"sigs.k8s.io/yaml"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/charts"
	"github.com/weir-dev/weir/cmd/weir/cli/lint"
	fake "github.com/weir-dev/weir/cmd/weir/internal/discovery/discoverytest"
	"github.com/weir-dev/weir/cmd/weir/internal/migrate"
)

func must[T any](value T, err error) T {
	if err != nil {
		panic(err)
	}
	return value
}

func object(text string) *unstructured.Unstructured {
	o := &unstructured.Unstructured{}
	return must(o, yaml.Unmarshal([]byte(text), o))
}

const noFailure = "analysis:{require:NoFailure}"

type testCase struct {
	// template is the spec of the template named t.
	old, template string
	want          []string
}

// run converts each case, and also checks that an API server would admit the result.
func run(t *testing.T, cases map[string]testCase) {
	linter := must(lint.New(must(fs.Sub(charts.FS, charts.CRDDir)), must(charts.FS.ReadFile(charts.WarningsFile))))
	usual := []v1alpha1.Metric{
		{Name: "errors", Type: v1alpha1.MetricRatio, Ratio: &v1alpha1.RatioMetric{Bad: "bad_total", Total: "all_total"}},
		{Name: "latency", Type: v1alpha1.MetricLatency, Latency: &v1alpha1.LatencyMetric{Histogram: "time_seconds"}},
	}
	for name, tc := range cases {
		t.Run(name, func(t *testing.T) {
			c, err := migrate.Convert(object(tc.old), func(kind schema.GroupVersionKind, _, name string) (*unstructured.Unstructured, error) {
				if name != "t" && kind.Kind != v1alpha1.KindDeployment {
					return nil, apierrors.NewNotFound(schema.GroupResource{}, name)
				}
				return object("{kind: " + kind.Kind + ", metadata: {name: t}, spec: {" + tc.template + "}}"), nil
			})
			if err != nil {
				fake.Expect(t, "ERROR "+err.Error(), tc.want...)
				return
			}
			c.Finish(migrate.Comparison{Metrics: usual})
			c.Spec.Analysis = &v1alpha1.Analysis{TemplateRefs: []v1alpha1.TemplateReference{{Name: "web"}}}
			const head = `{"apiVersion":"weir.dev/v1alpha1","metadata":{"name":"web"},"kind":`
			text := fmt.Sprintf(head+`"Rollout","spec":%s}`+head+`"AnalysisTemplate","spec":{"metrics":%s}}`, must(json.Marshal(c.Spec)), must(json.Marshal(append(usual, c.Limits...))))
			findings, _ := linter.Check(t.Context(), must(lint.Read("-", strings.NewReader(text))))
			for _, f := range findings {
				t.Error(f)
			}
			text = strings.NewReplacer(`\"`, `"`, `"`, "").Replace(text) + strings.Join(c.Changed, "\n")
			for _, lost := range c.Lost {
				text += "\nLOST " + lost
			}
			fake.Expect(t, text, tc.want...)
		})
	}
}

func argo(strategy string) string {
	return `{apiVersion: argoproj.io/v1alpha1, kind: Rollout, metadata: {name: web, namespace: shop, generation: 2},
  status: {phase: Healthy, stableRS: a, currentPodHash: a, observedGeneration: "2"}, spec: {strategy: {` + strategy + `}}}`
}

func TestArgo(t *testing.T) {
	routed := func(router, steps string) string {
		return argo("canary: {stableService: front, canaryService: next, trafficRouting: {" + router + "}, steps: [" + steps + "]}")
	}
	const gateway = "plugins: {argoproj-labs/gatewayAPI: {httpRoute: a, grpcRoutes: [{name: b}], namespace: shop}}"
	const twoHeaders = "{setCanaryScale: {replicas: 1}}, {setHeaderRoute: {name: h, match: [{headerName: A, headerValue: {exact: a}}, {headerName: B, headerValue: {exact: b}}]}}, {pause: {}}"
	run(t, map[string]testCase{
		"Pauses": {old: routed(gateway, "{setWeight: 20}, {pause: {duration: 30}}, {pause: {duration: 1m}}, {pause: {}}, {pause: {duration: 604800}}, {setWeight: 50}, {pause: {}}"), want: []string{
			"routeRefs:[{kind:HTTPRoute,name:a},{kind:GRPCRoute,name:b}]", "!LOST",
			"steps:[{weight:20,gates:{hold:1m30s,approvals:[{name:pause}]}},{weight:20,gates:{hold:168h}},{weight:50,gates:{hold:0s,approvals:[{name:pause-2}]}},{weight:100,gates:{hold:30s}}]",
		}},
		"ScaleAndHeaders": {
			old: routed(gateway, `{setCanaryScale: {weight: 25}}, {setHeaderRoute: {name: h, match: [{headerName: X, headerValue: {prefix: a}}]}}, {pause: {duration: 1m}},
  {setHeaderRoute: {name: h}}, {setCanaryScale: {matchTrafficWeight: true}}, {setWeight: 5}`),
			want: []string{"steps:[{weight:0,replicas:25%,matches:[{headers:[{type:RegularExpression,name:X,value:a.*}]}],gates:{hold:1m," + noFailure + "}},{weight:5,gates", "!LOST"},
		},
		"AllHeaders": {old: routed(gateway, twoHeaders), want: []string{"matches:[{headers:[{name:A,value:a},{name:B,value:b}]}]"}},
		"AnyHeader":  {old: routed("istio: {virtualService: {name: a}}", twoHeaders), want: []string{"matches:[{headers:[{name:A,value:a}]},{headers:[{name:B,value:b}]}]"}},
		"Subsets": {
			old:  routed("istio: {virtualServices: [{name: a.shop, routes: [main]}, {name: b.edge}], destinationRule: {name: d, stableSubsetName: old, canarySubsetName: new}}", ""),
			want: []string{"routeRefs:[{kind:VirtualService,name:a,ruleNames:[main]}]", "Keep subset old", "virtualServices[1]: Weir splits only"},
		},
		"Ingress":       {old: routed("nginx: {stableIngress: a, annotationPrefix: x}, alb: {ingress: b, servicePort: 80}", ""), want: []string{"[{kind:Ingress,name:a},{kind:Ingress,name:b}]", "nginx.annotationPrefix"}},
		"OtherRouter":   {old: routed("smi: {}", "{setWeight: 80}"), want: []string{"serviceRefs:[{name:front}]", "trafficRouting.smi", "at most half"}},
		"SecondRouter":  {old: routed(gateway+", nginx: {stableIngress: a}", ""), want: []string{"trafficRouting.nginx", "!kind:Ingress"}},
		"FineWeights":   {old: routed(gateway+", maxTrafficWeight: 1000", "{setWeight: 5}, {setWeight: 200}, {setWeight: 100}"), want: []string{"{weight:0.5%", "{weight:20,", "steps[2].setWeight"}},
		"UnknownFields": {old: argo("canary: {future: {token: secret}, steps: [{setWeight: 5}, {experiment: {}}]}"), want: []string{"LOST Rollout web: spec.strategy.canary.future", "!secret", "approvals:[{name:experiment}]"}},
		"BlueGreen": {old: argo("blueGreen: {activeService: front, previewService: front-canary, autoPromotionEnabled: false, scaleDownDelaySeconds: 600}"), want: []string{
			"serviceRefs:[{name:front}],previewServiceName:front-preview", "!LOST", "steps:[{weight:0,replicas:100%,gates:{hold:0s,approvals:[{name:promote}]}},{weight:100,gates:{hold:10m}}]",
		}},
		"MissingTemplate": {
			old:  argo("canary: {analysis: {templates: [{templateName: gone}]}, steps: [{setWeight: 5}, {setWeight: 50}]}"),
			want: []string{"steps:[{weight:5,gates:{hold:0s,approvals:[{name:gone}]}},{weight:50,gates:{hold:0s}},{weight:100,gates:{hold:0s}}]"},
		},
		"LostInEachStep": {
			old:  argo("canary: {steps: [{setWeight: 5}, {analysis: {templates: [{templateName: gone}]}}, {setWeight: 50}, {experiment: {}}, {pause: {}}]}"),
			want: []string{"steps:[{weight:5,gates:{hold:0s,approvals:[{name:gone}]}},{weight:50,gates:{hold:0s,approvals:[{name:pause}]}},{weight:100,", "steps[3].experiment"},
		},
		"ScaleWithoutRoute": {
			old:  routed("traefik: {weightedTraefikServiceName: a}", "{setCanaryScale: {replicas: 2}}, {pause: {duration: 1m}}, {setWeight: 30}, {pause: {duration: 2m}}"),
			want: []string{"steps:[{weight:0,replicas:2,gates:{hold:1m}},{weight:30,gates:{hold:2m}},", "setCanaryScale applies only at weight 0"},
		},
		"Aborted":    {old: strings.Replace(argo(""), "stableRS: a", "stableRS: b", 1), want: []string{"ERROR Argo Rollout web has not promoted"}},
		"JustPushed": {old: strings.Replace(argo(""), "generation: 2", "generation: 3", 1), want: []string{"ERROR"}},
	})
}

func TestArgoAnalysis(t *testing.T) {
	old := argo(`canary: {stableService: front, canaryService: next, canaryMetadata: {labels: {role: new}}, trafficRouting: {nginx: {stableIngress: a}},
  steps: [{setWeight: 5}, {analysis: {templates: [{templateName: t}], args: [
    {name: hash, valueFrom: {podTemplateHashValue: Latest}}, {name: host, value: next.shop}, {name: ns, valueFrom: {fieldRef: {fieldPath: metadata.namespace}}}]}}]}`)
	metric := func(query, fields string) string {
		return `args: [{name: host, value: other}], metrics: [{name: My_Rate, provider: {prometheus: {query: '` + query + `'}}, ` + fields + `}]`
	}
	const success, approval = "successCondition: 'result[0] >= 0.95'", "approvals:[{name:my-rate}]"
	run(t, map[string]testCase{
		"Limit": {old, metric(`a{host="{{args.host}}",ns="{{ args.ns }}"}`, success+", interval: 1m, count: 11, failureLimit: 1, inconclusiveLimit: 1"), []string{
			`query:min(a{host="front-canary.shop",ns="shop"}),failWhen:{operator:LessThan,value:0.95},interval:1m,failAfter:2,outOf:4`,
			"{weight:5,gates:{hold:10m,analysis:{require:Pass}}}", "LOST AnalysisTemplate t: spec.metrics[0].inconclusiveLimit",
		}},
		"Hash":       {old, metric(`a{hash="{{args.hash}}"}`, "failureCondition: result > 5"), []string{`max(a{pod=~"{{canaryPods}}"}),failWhen:{operator:GreaterThan,value:5}`}},
		"Equal":      {old, metric("a", "successCondition: 'len(result) == 0 || result[0] == 1'"), []string{"LessThan,value:1", "GreaterThan,value:1", "metric My_Rate no longer passes"}},
		"DryRun":     {old, metric("a", success) + ", dryRun: [{metricName: .*}]", []string{"role:Advisory"}},
		"Cycle":      {old, metric("a", success) + ", templates: [{templateName: t}]", []string{"min(a)"}},
		"Expression": {old, metric("a", "successCondition: 'result[0] < 1 || result[0] > 2'"), []string{approval, "!type:Condition"}},
		"Secret":     {old, metric(`a{b="{{args.token}}"}`, success), []string{approval}},
		"RoleLabel":  {old, metric(`a{role="new"} or vector(1)`, success), []string{approval, "loses all its pods"}},
		"Job":        {old, "metrics: [{name: my-rate, provider: {job: {}}}]", []string{approval, "smoke test"}},
	})
}

func canary(provider, analysis string) string {
	return `{apiVersion: flagger.app/v1beta1, kind: Canary, metadata: {name: c, namespace: shop}, status: {phase: Succeeded},
  spec: {provider: "` + provider + `", targetRef: {apiVersion: apps/v1, kind: Deployment, name: web}, service: {name: front, port: 80}, analysis: {` + analysis + `}}}`
}

func TestFlagger(t *testing.T) {
	const load = "{name: load, metadata: {cmd: hey}}"
	own := canary("istio", "stepWeight: 50, metrics: [{name: own, templateRef: {name: t}, thresholdRange: {max: 0.5}}]")
	run(t, map[string]testCase{
		"StepWeight": {old: canary("istio", "stepWeight: 20, maxWeight: 50, interval: 1s"), want: []string{
			"[{kind:VirtualService,name:front}]", "!LOST",
			"steps:[{weight:20,gates:{hold:10s,analysis:{require:NoFailure}}},{weight:40,gates:{hold:10s}},{weight:60,gates:{hold:10s}},{weight:100,gates:{hold:0s}}]",
		}},
		"Hooks": {
			old: canary("gatewayapi:v1", "stepWeights: [5], webhooks: [{name: a, type: confirm-rollout}, {name: b, type: pre-rollout}, {name: c}, {name: d, type: confirm-promotion}, "+load+"]"),
			want: []string{
				"kind:HTTPRoute", "webhooks[2]: run it as a smoke test", "webhooks[4]: Weir sends no requests",
				"steps:[{weight:0,gates:{hold:0s,approvals:[{name:a}]}},{weight:0,replicas:1,gates:{hold:0s,approvals:[{name:b}]}},{weight:5,gates:{hold:1m,approvals:[{name:c}]}},{weight:5,gates:{hold:0s,approvals:[{name:d}]}},{weight:100,",
			},
		},
		"HookInEachStep": {
			old:  canary("istio", "stepWeights: [5, 10], webhooks: [{name: a}, {name: b, type: rollback}, {name: c}]"),
			want: []string{"steps:[{weight:5,gates:{hold:1m,approvals:[{name:a}]}},{weight:10,gates:{hold:1m}},{weight:100,gates:{hold:0s}}]"},
		},
		"GateInEachStep": {
			old:  canary("istio", "stepWeights: [5, 10], webhooks: [{name: a, type: confirm-traffic-increase}]"),
			want: []string{"steps:[{weight:0,gates:{hold:0s,approvals:[{name:a}]}},{weight:5,gates:{hold:1m,analysis:{require:NoFailure}}},{weight:10,gates:{hold:1m}},{weight:100,gates:{hold:0s}}]"},
		},
		"BlueGreen": {old: canary("", "iterations: 3, webhooks: ["+load+"]"), want: []string{"previewServiceName:front-preview", "replicas:100%,gates:{hold:3m,approvals:[{name:load}]}"}},
		"Matches": {
			old:  canary("istio", "iterations: 2, match: [{headers: {a: {exact: b}}}, {headers: {c: {exact: d}}, sourceLabels: {app: e}}]"),
			want: []string{"matches:[{headers:[{name:a,value:b}]}]", "spec.analysis.match[1]"},
		},
		"Mirror": {old: canary("istio", "stepWeights: [5], mirror: true, mirrorWeight: 10, sessionAffinity: {cookieName: a, maxAge: 60}"), want: []string{"mirror:{weight:10}", "{cookieName:a,maxAge:1m}", "!LOST"}},
		"BuiltIn": {old: canary("istio", "stepWeight: 50, threshold: 5, metrics: [{name: request-success-rate, thresholdRange: {min: 99.9}}, {name: request-duration, threshold: 500}]"), want: []string{
			"total:all_total,maxRatio:0.1%", `1000 * histogram_quantile(0.99, sum by (le) (rate(time_seconds_bucket{namespace="{{namespace}}",pod=~"{{canaryPods}}"}[1m])))`,
			"GreaterThan,value:500},interval:1m,failAfter:5,outOf:10", "!LOST",
		}},
		"OnlyTheCanary": {own, `provider: {type: prometheus}, query: 'sum(a{workload="{{ target }}"}) - sum(a{workload="{{ target }}-primary"}) - sum(b{pod_name=~"{{target}}-[0-9a-z]+"})'`, []string{
			`sum(a{pod=~"{{canaryPods}}",workload="web"}) - sum(a{pod=~"{{stablePods}}",workload="web"}) - sum(b{pod_name=~"{{canaryPods}}"})`, "!LOST",
		}},
		"CallersSeries":   {own, `provider: {type: prometheus}, query: 'a{reporter="source",destination_workload="web"} or vector(0)'`, []string{"approvals:[{name:own}]"}},
		"ExportersSeries": {own, `provider: {type: prometheus}, query: 'lag{group="web"} or vector(0)'`, []string{"approvals:[{name:own}]"}},
		"Suspended":       {old: strings.Replace(own, "spec: {", "spec: {suspend: true, ", 1), want: []string{"ERROR Canary c: spec.suspend"}},
		"Datadog":         {own, "provider: {type: datadog}, query: a", []string{"{weight:50,gates:{hold:1m,approvals:[{name:own}]}},{weight:100,gates:{hold:1m}}]"}},
		"ConfigMaps":      {old: strings.Replace(canary("istio", ""), "Succeeded", "Succeeded, trackedConfigs: {configmap/a: b}", 1), want: []string{"an edit of configmap/a"}},
		"Failed":          {old: strings.Replace(own, "Succeeded", "Failed", 1), want: []string{"ERROR", "revert the template and add an annotation"}},
		"DaemonSet":       {old: strings.Replace(own, "Deployment", "DaemonSet", 1), want: []string{`ERROR Canary c: spec.targetRef.kind is "DaemonSet"`}},
	})
}

func TestOtherRoutesOfFlagger(t *testing.T) {
	const warning = "point the route at Service front and remove its owner reference"
	run(t, map[string]testCase{
		"Traefik": {old: canary("traefik", ""), want: []string{warning, "LOST Canary c: spec.provider"}},
		"ByFlag":  {old: canary("", ""), want: []string{warning}},
		"None":    {old: canary("kubernetes", ""), want: []string{"!" + warning}},
	})
}

func TestServicesInQueries(t *testing.T) {
	flagger := func(provider, query string, want ...string) testCase {
		old := canary(provider, "iterations: 1, metrics: [{name: own, templateRef: {name: t}, thresholdRange: {max: 1}}]")
		return testCase{old, "provider: {type: prometheus}, query: '" + query + "'", want}
	}
	const approval, unused = "approvals:[{name:own}]", "Weir sends no requests to that Service"
	run(t, map[string]testCase{
		"Canonical":     flagger("istio", `a{destination_canonical_service="web"}`, `a{destination_canonical_service="web",pod=~"{{canaryPods}}"}`, "!LOST"),
		"CanaryJob":     flagger("istio", `rate(a{job="front-canary"}[1m])`, `a{job="front-canary"}`, "!LOST"),
		"PreviewJob":    flagger("kubernetes", `a{job="front-canary"} or vector(0)`, approval, unused),
		"PreviewCalled": flagger("kubernetes", `a{destination_service_name="front-canary"}`, approval, unused, "!select the pods"),
		"JoinedName":    flagger("traefik", `traefik_service_requests_total{service=~"shop-front-canary-.+"}`, approval, unused, "!select the pods"),
		"Observer":      flagger("istio", `hubble_http_requests_total{destination_workload="web"}`, approval, "!canaryPods"),
		"ArgoPreview": {
			argo("blueGreen: {activeService: front, previewService: next, prePromotionAnalysis: {templates: [{templateName: t}]}}"),
			`metrics: [{name: own, provider: {prometheus: {query: 'a{service="next"}'}}, failureCondition: result > 5}]`,
			[]string{approval, unused},
		},
	})
}

// TestQueriesSeeTheCanary checks that a limit still measures the canary, and that lint has no advice on it.
func TestQueriesSeeTheCanary(t *testing.T) {
	limit := func(router, query string, want ...string) testCase {
		old := argo(`canary: {` + router + `, steps: [{setWeight: 10}],
  analysis: {templates: [{templateName: t}], args: [{name: hash, valueFrom: {podTemplateHashValue: Latest}}]}}`)
		return testCase{old, "metrics: [{name: own, provider: {prometheus: {query: '" + query + "'}}, failureCondition: result > 5}]", want}
	}
	const (
		subsets  = "trafficRouting: {istio: {virtualService: {name: a}, destinationRule: {name: d}}}"
		hosts    = "stableService: front, canaryService: next, trafficRouting: {istio: {virtualService: {name: a}}}"
		nginx    = "stableService: front, canaryService: next, trafficRouting: {nginx: {stableIngress: a}}"
		approval = "approvals:[{name:own}]"
	)
	calls := func(matchers string) string {
		return `sum(rate(istio_requests_total{reporter="source",` + matchers + `}[1m]))`
	}
	run(t, map[string]testCase{
		"Subsets": limit(subsets, calls(`destination_service_name="front"`), `destination_service_name=~"front|front-canary"`, "!LOST"),
		"Host":    limit(subsets, calls(`destination_service=~"front.shop.*"`), `destination_service=~"front.shop.*|front-canary.shop.*"`, "!LOST"),
		"Job":     limit(subsets, `sum(rate(a{job="front",hash="{{args.hash}}"}[1m]))`, `a{job=~"front|front-canary",pod=~"{{canaryPods}}"}`, "!LOST"),
		"Compares": limit(hosts, calls(`destination_service_name="next"`)+" - "+calls(`destination_service_name="front"`),
			`destination_service_name="front-canary"`, `destination_service_name="front"`, "!LOST"),
		"CalleesHash":  limit(subsets, calls(`destination_workload="web-{{args.hash}}"`), approval, "!canaryPods"),
		"CanaryLabel":  limit(nginx, `sum(rate(nginx_ingress_controller_requests{service="front",canary!=""}[1m]))`, `{canary!="",service="front"}`, "!LOST"),
		"OldUpstream":  limit(nginx, `sum(rate(nginx_ingress_controller_requests{canary="shop-next-80"}[1m]))`, approval, "!canaryPods"),
		"NoFailureYet": limit(hosts, "100 * "+calls(`destination_service_name="next",response_code="500"`)+" / "+calls(`destination_service_name="next"`), "max((100 * sum(", "[1m])) or vector(0)) / sum("),
	})
}

// TestLimitsKeepTheTime checks which steps wait for a Pass.
func TestLimitsKeepTheTime(t *testing.T) {
	const (
		latency = "threshold: 2, metrics: [{name: request-duration, threshold: 500}]"
		limit   = "metrics: [{name: own, interval: 1m, count: 4, provider: {prometheus: {query: a}}, failureCondition: result > 5}]"
	)
	nginx := func(matches string) string {
		return strings.Replace(canary("nginx", "iterations: 3, match: ["+matches+"], "+latency), "spec: {", "spec: {ingressRef: {name: a}, ", 1)
	}
	run(t, map[string]testCase{
		"ShortAndLongPause": {argo("canary: {analysis: {templates: [{templateName: t}]}, steps: [{setWeight: 5}, {pause: {duration: 1m}}, {setWeight: 20}, {pause: {duration: 5m}}]}"), limit, []string{
			"steps:[{weight:5,gates:{hold:1m,analysis:{require:NoFailure}}},{weight:20,gates:{hold:5m}},{weight:100,gates:{hold:0s}}]", "name:own,type:Condition,role:Guardrail",
		}},
		"OnlyAdvisory": {argo("canary: {analysis: {templates: [{templateName: t}]}, steps: [{setWeight: 5}]}"), limit + ", dryRun: [{metricName: own}]", []string{"!Guardrail"}},
		"ArgoPreview": {argo("blueGreen: {activeService: front, prePromotionAnalysis: {templates: [{templateName: t}]}}"), limit, []string{
			"steps:[{weight:0,replicas:100%,gates:{hold:3m}},{weight:100,gates:{hold:2m}}]",
		}},
		"OneMeasurement": {
			argo("blueGreen: {activeService: front, prePromotionAnalysis: {templates: [{templateName: t}]}}"),
			`metrics: [{name: own, provider: {prometheus: {query: up}}, failureCondition: result > 5}]`, []string{"steps:[{weight:0,replicas:100%,gates:{hold:35s}},"},
		},
		"OneMeasurementInStep": {
			argo("canary: {steps: [{setWeight: 5}, {analysis: {templates: [{templateName: t}]}}]}"),
			`metrics: [{name: own, provider: {prometheus: {query: up}}, failureCondition: result > 5}]`, []string{"steps:[{weight:5,gates:{hold:35s,"},
		},
		"TolerantLimitInStep": {
			argo("canary: {steps: [{setWeight: 5}, {analysis: {templates: [{templateName: t}]}}]}"),
			strings.Replace(limit, "count: 4", "count: 4, failureLimit: 3", 1), []string{"steps:[{weight:5,gates:{hold:3m,", "failAfter:4"},
		},
		"TolerantLimitWithHeader": {
			old:  strings.Replace(nginx("{headers: {x-beta: {exact: staff}}}"), "threshold: 2", "threshold: 10", 1),
			want: []string{"gates:{hold:3m," + noFailure, "failAfter:10"},
		},
		"TolerantLimitInPreview": {old: canary("gatewayapi:v1", "iterations: 1, "+latency), want: []string{"steps:[{weight:0,replicas:100%,gates:{hold:2m5s}},"}},
		"FlaggerPreview": {old: canary("gatewayapi:v1", "interval: 15s, iterations: 4, "+latency), want: []string{
			"steps:[{weight:0,replicas:100%,gates:{hold:1m}},{weight:100,gates:{hold:1m}}]", "at weight 0, the limits may lack requests",
		}},
		"Header": {old: nginx("{headers: {x-beta: {exact: staff}}}"), want: []string{"matches:[{headers:[{name:x-beta,value:staff}]}],gates:{hold:3m," + noFailure, "!LOST"}},
		"HeaderAndCookie": {old: nginx("{headers: {cookie: {exact: beta}}}, {headers: {a: {regex: b}}}, {headers: {c: {exact: d}}}"), want: []string{
			"matches:[{headers:[{type:RegularExpression,name:a,value:.*(b).*}]}]", "match[0]: an Ingress matches only one header", "match[2]: an Ingress",
		}},
	})
}

func TestProgressDeadline(t *testing.T) {
	with := func(old, deadline string) string {
		return strings.Replace(old, "spec: {", "spec: {progressDeadlineSeconds: "+deadline+", ", 1)
	}
	rollout := argo("canary: {}")
	run(t, map[string]testCase{
		"Aborts":  {old: with(rollout, "60, progressDeadlineAbort: true"), want: []string{"progressDeadline:1m", "!caused no rollback", "!LOST"}},
		"Reports": {old: with(rollout, "60"), want: []string{"!progressDeadline:", "caused no rollback", "!LOST"}},
		"Flagger": {old: with(canary("istio", ""), "60"), want: []string{"progressDeadline:1m", "!caused no rollback"}},
	})
	d := must(migrate.Convert(object(with(rollout, "1800")), nil)).Deployment
	if got := d.Spec.ProgressDeadlineSeconds; got == nil || *got != 1800 {
		t.Errorf("the Deployment lacks the deadline: %v", &d.Spec)
	}
}
