package generate

import (
	"strings"
	"testing"
	"time"

	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/cmd/weir/cli/plan"
	fake "github.com/weir-dev/weir/cmd/weir/internal/discovery/discoverytest"
	"github.com/weir-dev/weir/metrics"
	"github.com/weir-dev/weir/metrics/evaluate"
	"github.com/weir-dev/weir/metrics/exporters"
)

func TestForOld(t *testing.T) {
	const (
		argo = `{apiVersion: argoproj.io/v1alpha1, kind: Rollout, metadata: {name: web, namespace: shop, generation: 1, annotations: {rollout.argoproj.io/revision: "3", team: a}},
  status: {phase: Healthy, observedGeneration: "1", workloadObservedGeneration: "0"}, spec: {replicas: 4, selector: {matchLabels: {app: web}},
  template: {metadata: {labels: {app: web}}, spec: {containers: [{name: web, image: "web:1"}]}}, strategy: {blueGreen: {activeService: front, antiAffinity: {}}}}}`
		autoscaler = `{apiVersion: autoscaling/v2, kind: HorizontalPodAutoscaler, metadata: {name: a, namespace: shop}, spec: {scaleTargetRef: {kind: Rollout, name: web}}}`
		rollout    = `{apiVersion: weir.dev/v1alpha1, kind: Rollout, metadata: {name: web, namespace: shop}, spec: {workloadRef: {kind: Deployment, name: web}}}`
		canary     = `{apiVersion: flagger.app/v1beta1, kind: Canary, metadata: {name: c, namespace: shop}, status: {phase: Initialized}, spec: {targetRef: {kind: Deployment, name: web},
  provider: istio, analysis: {stepWeight: 50, metrics: [{name: request-success-rate, threshold: 99}, {name: request-duration, threshold: 500}]}}}`
		route = `{apiVersion: networking.istio.io/v1, kind: VirtualService, metadata: {name: web, namespace: shop},
  spec: {hosts: [web], http: [{route: [{destination: {host: web-primary}, weight: 100}, {destination: {host: web-canary}, weight: 0}]}]}}`
		mesh = `istio_requests_total{reporter="source",destination_service_name="web-primary",destination_service_namespace="shop",response_code="200"} 90`
	)
	service := strings.Replace(fake.Service, "selector: {", "selector: {rollouts-pod-template-hash: a, ", 1)
	primary := strings.NewReplacer("web", "web-primary", "front", "web-primary").Replace
	flagger := []string{canary, route, fake.Deployment, primary(fake.Deployment), primary(fake.Service)}
	for name, tc := range map[string]struct {
		objects []string
		series  string
		want    []string
	}{
		"Argo": {[]string{argo, service}, fake.FastAPI, []string{
			"apiVersion: apps/v1 kind: Deployment metadata: name: web namespace: shop annotations: team: a spec: replicas: 4", "image: web:1", "total: http_requests_total",
			"Warning: not carried over: Rollout web: spec.strategy.blueGreen.antiAffinity.", "!nothing compares", "!no release starts",
		}},
		"Autoscaler": {[]string{argo, service, autoscaler}, fake.FastAPI, []string{"apps/v1", "!replicas: 4"}},
		"WorkloadRef": {
			[]string{strings.NewReplacer("name: web, namespace", "name: old, namespace", "replicas:", "workloadRef: {kind: Deployment, name: web}, replicas:").Replace(argo), service, fake.Deployment},
			strings.ReplaceAll(fake.FastAPI, "web-", "old-"), []string{"!apps/v1", "kind: Deployment name: web", "needs the 4 replicas", "total: http_requests_total"},
		},
		"NoMetrics":       {[]string{argo, service}, fake.Up, []string{"nothing compares the two versions: the pods export no counter", "!analysis:", "!kind: AnalysisTemplate", "take 30s, as they did"}},
		"Moved":           {[]string{argo, strings.Replace(rollout, "spec: {", "spec: {steps: [{weight: 5}], ", 1)}, fake.Up, nil},
		"Moving":          {[]string{argo, rollout}, fake.Up, []string{"ERROR the move from Argo Rollout web has begun"}},
		"StaleDeployment": {[]string{argo, fake.Deployment}, fake.Up, []string{"ERROR", "but one exists"}},
		"UnseenPush":      {[]string{strings.NewReplacer(`"0"`, `"7"`, "replicas: 4", "workloadRef: {kind: Deployment, name: web}").Replace(argo), fake.Deployment}, fake.Up, []string{"ERROR", "has not seen"}},
		"OtherImage":      {[]string{canary, strings.Replace(fake.Deployment, "readiness", "image: new, readiness", 1), primary(fake.Deployment)}, fake.Up, []string{"ERROR", "has other images"}},
		"FlaggerPods":     {flagger, primary(fake.FastAPI), []string{"!apps/v1", "!name: web-primary", "maxRatio: 1%", "highr_seconds_bucket", "!not carried"}},
		"FlaggerMesh":     {flagger, primary(fake.Up) + mesh, []string{"signal: RequestErrors maxRatio: 1%", "istio_request_duration_milliseconds_bucket", "!1000", "!not carried"}},
	} {
		t.Run(name, func(t *testing.T) {
			c := fake.New(t, append(tc.objects, fake.Source("")), tc.series)
			old, err := FindOld(t.Context(), c, client.ObjectKey{Namespace: "shop", Name: "web"})
			if err != nil || (old == nil) != (tc.want == nil) {
				t.Fatalf("FindOld returned %v, %v", old, err)
			} else if old == nil {
				return
			}
			m, err := ForOld(t.Context(), c, old, nil, time.Now())
			if err != nil {
				fake.Expect(t, "ERROR "+err.Error(), tc.want...)
				return
			}
			text, err := m.YAML()
			if err != nil {
				t.Fatal(err)
			}
			fake.Expect(t, string(text), tc.want...)
		})
	}
}

// TestTimeOfConvertedRelease plans a Canary that takes five minutes, at 100 requests a second.
func TestTimeOfConvertedRelease(t *testing.T) {
	const canary = `{apiVersion: flagger.app/v1beta1, kind: Canary, metadata: {name: web, namespace: shop}, status: {phase: Succeeded},
  spec: {provider: "gatewayapi:v1", targetRef: {kind: Deployment, name: web}, service: {name: front}, analysis: {interval: 30s, threshold: 5, stepWeight: 5, maxWeight: 50,
  metrics: [{name: request-success-rate, thresholdRange: {min: 99}}, {name: request-duration, thresholdRange: {max: 500}}]}}}`
	saved, err := exporters.Parse(strings.NewReader(`# TYPE http_requests_total counter
http_requests_total{code="200"} 5000
http_requests_total{code="503"} 2
# TYPE http_request_duration_seconds histogram
http_request_duration_seconds_bucket{le="0.01"} 1000
http_request_duration_seconds_bucket{le="0.05"} 4000
http_request_duration_seconds_bucket{le="+Inf"} 5002
http_request_duration_seconds_count 5002
`))
	if err != nil {
		t.Fatal(err)
	}
	primary := strings.ReplaceAll(fake.Deployment, "web", "web-primary")
	c := fake.New(t, []string{canary, fake.Deployment, primary, fake.Service, strings.Replace(fake.Route, "public", "front", 1), fake.Source("")}, "")
	old, _ := FindOld(t.Context(), c, client.ObjectKey{Namespace: "shop", Name: "web"})
	m, err := ForOld(t.Context(), c, old, &saved, time.Now())
	if err != nil {
		t.Fatal(err)
	}
	fake.Expect(t, strings.Join(m.Messages(), " "), "the steps of a good release took 5m. In a simulation, a good release takes about", "at 100 requests", "!not carried over")

	service := plan.Service{Rate: 100, Replicas: 4, Baseline: plan.DefaultBaseline, Scrape: plan.DefaultScrape}
	p, err := plan.Make(t.Context(), m.Rollout, []metrics.Template{{Spec: m.Template.Spec}}, service)
	if err != nil {
		t.Fatal(err)
	}
	t.Log(p.Lasts.Duration, m.Messages())
	if p.Lasts.Duration > 12*time.Minute || len(p.Steps) != 11 || len(p.Warnings) > 0 {
		t.Errorf("%d steps take %s, with the warnings %v", len(p.Steps), p.Lasts.Duration, p.Warnings)
	}
	// Advisory limits delay nothing. The first step also waits for their first values.
	for i := range m.Template.Spec.Metrics {
		if limit := &m.Template.Spec.Metrics[i]; strings.HasPrefix(limit.Name, "request-") {
			limit.Role = v1alpha1.RoleAdvisory
		}
	}
	without, err := plan.Make(t.Context(), m.Rollout, []metrics.Template{{Spec: m.Template.Spec}}, service)
	if err != nil {
		t.Fatal(err)
	}
	for i, s := range p.Steps {
		if gate := m.Rollout.Spec.Steps[i].Gates.Analysis; (gate == nil) != (i >= 9) {
			t.Errorf("step %d has the gate %v, want the default from 50 percent on", i+1, gate)
		}
		if want := without.Steps[i].Lasts.Duration; s.End != plan.EndPassed || i > 0 && s.Lasts.Duration > want {
			t.Errorf("step %d ends as %s after %s, and without the limits after %s", i+1, s.End, s.Lasts.Duration, want)
		}
	}
}

// TestConversionNamesWhatLintAdvises converts queries that init cannot mend, because they never selected the canary.
func TestConversionNamesWhatLintAdvises(t *testing.T) {
	const canary = `{apiVersion: flagger.app/v1beta1, kind: Canary, metadata: {name: web, namespace: shop}, status: {phase: Succeeded}, spec: {provider: kubernetes,
  targetRef: {kind: Deployment, name: web}, service: {name: front}, analysis: {metrics: [{name: own, threshold: 5, query: 'QUERY'}]}}}`
	primary := strings.ReplaceAll(fake.Deployment, "web", "web-primary")
	for query, want := range map[string]string{
		`sum(rate(failures_total{namespace="shop"}[1m]))`:                   "the query counts both versions",
		`sum(rate(nginx_ingress_controller_requests{ingress="front"}[1m]))`: "the query does not select the canary",
	} {
		c := fake.New(t, []string{strings.Replace(canary, "QUERY", query, 1), fake.Deployment, primary, fake.Service, fake.Source("")}, fake.Up)
		old, _ := FindOld(t.Context(), c, client.ObjectKey{Namespace: "shop", Name: "web"})
		m, err := ForOld(t.Context(), c, old, nil, time.Now())
		if err != nil {
			t.Fatal(err)
		}
		messages := strings.Join(m.Messages(), " ")
		fake.Expect(t, messages, "Warning: metric own: "+want)
		for _, advice := range evaluate.Suspect(m.Template.Spec, nil) {
			fake.Expect(t, messages, advice.Detail)
		}
	}
}
