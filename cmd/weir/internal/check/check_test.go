package check

import (
	"cmp"
	"fmt"
	"strings"
	"testing"
	"time"

	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/yaml"

	"github.com/weir-dev/weir/apis/v1alpha1"
	fake "github.com/weir-dev/weir/cmd/weir/internal/discovery/discoverytest"
)

func TestAwaitsController(t *testing.T) {
	const since = `lastTransitionTime: "2026-01-01T00:00:`
	for status, want := range map[string]bool{
		"": true,
		"conditions: [{type: Ready, reason: Stable}]":                                   false,
		"conditions: [{type: Ready, reason: Stable}], observedGeneration: 1":            true,
		"conditions: [{type: Ready, reason: Releasing}], release: {stage: Idle}":        true,
		"conditions: [{type: Ready, reason: Releasing}], release: {stage: Progressing}": false,
		"conditions: [{type: Ready, reason: InvalidSpec, " + since + `55Z"}]`:           true,
		"conditions: [{type: Ready, reason: InvalidSpec, " + since + `00Z"}]`:           false,
	} {
		var r v1alpha1.Rollout
		if err := yaml.UnmarshalStrict([]byte("{"+status+"}"), &r.Status); err != nil {
			t.Fatal(err)
		}
		if got := awaitsController(&r, time.Date(2026, 1, 1, 0, 1, 0, 0, time.UTC)); got != want {
			t.Errorf("%s: got %t, want %t", status, got, want)
		}
	}
}

func TestRun(t *testing.T) {
	const (
		ref     = "analysis: {templateRefs: [{name: web}]}"
		ratio   = `bad: 'http_requests_total{status="5xx"}', total: http_requests_total`
		rollout = `{apiVersion: weir.dev/v1alpha1, kind: Rollout, metadata: {name: web, namespace: shop}, status: {conditions: [{type: Ready, reason: Stable, message: text}]},
  spec: {workloadRef: {kind: Deployment, name: web}, traffic: {routeRefs: [{kind: HTTPRoute, name: public}]}, ` + ref + `}}`
		template = `{apiVersion: weir.dev/v1alpha1, kind: AnalysisTemplate, metadata: {name: web, namespace: shop}, spec: {metrics: [{name: errors, type: Ratio, ratio: {` + ratio + `}}]}}`
		binding  = `{apiVersion: admissionregistration.k8s.io/v1, kind: MutatingAdmissionPolicyBinding, metadata: {name: weir-hold}}`
	)
	series := func(start string) string { return strings.Replace(fake.Up, "up{", start, 1) }
	// The fake does not evaluate the query for all counters, which names only those of the pods' job that are above zero.
	jobs := fake.Up + series(`jobs_total{weir_name="jobs_total",result="ok",`)
	const condition = `Condition, condition: {query: lag, failWhen: {operator: GreaterThan, value: "5"}`
	const errorsMetric, counters = "Ratio, ratio: {" + ratio + "}", "Counters"
	const twoClusters = `up{cluster="eu",instance="1"} 1
up{cluster="us",instance="2"} 1
lag{cluster="eu",instance="1"} 1
lag{cluster="us",instance="2"} 1`
	for name, tc := range map[string]struct {
		// Each object has from replaced with to.
		from, to, series, forbidden, url, outage string
		want                                     []string
	}{
		"Works": {want: []string{
			"Pass controller", "Pass hold", "Pass route", "Pass source", "Pass metric errors", "Pass share: it is measured by", "!Fail", "!incomplete", "Warn endpoints", "by: [handler]",
			`refused: http_requests_total{status=~"4.."}`, "Warn hangs", "should_instrument_requests_inprogress", "histogram: http_request_duration_highr_seconds",
		}},
		"MissingPredecessor":  {from: ref, to: ref + ", releaseAfter: [{name: api}]", want: []string{"Fail order: Rollout api does not exist"}},
		"MissingCluster":      {from: ref, to: ref + ", releaseAfter: [{name: web, clusterRef: {name: eu}}]", want: []string{"Fail order: RemoteCluster eu does not exist"}},
		"Cycle":               {from: ref, to: ref + ", releaseAfter: [{name: web}]", want: []string{"Fail order", "web after web"}},
		"Leftover":            {from: "selector: {app: web}", to: "selector: {app: web, rollouts-pod-template-hash: a}", want: []string{"Fail migration: Service front: spec.selector.rollouts-"}},
		"Content":             {want: []string{"Pass analysis: it judges requests, but no metric reads the content", "!panics", "!migration"}},
		"Go":                  {series: fake.Up + series(`http_requests_total{handler="app",status="5xx",`) + series("go_goroutines{"), want: []string{"Warn panics", "recover inside"}},
		"Signal":              {from: ratio, to: "signal: RequestErrors", series: fake.FastAPI + fake.Gateway, want: []string{"Pass metric", "at the gateway", "Warn refusals", "!hangs", "!Warn errors"}},
		"SignalWithoutSeries": {from: ratio, to: "signal: RequestErrors", want: []string{"Fail metric errors"}},
		"By":                  {from: ratio, to: ratio + ", by: [handler]", want: []string{"Pass metric errors", "!endpoints"}},
		"ByWrongLabel":        {from: ratio, to: ratio + ", by: [route]", want: []string{`Fail metric errors: by: http_requests_total has no label "route": choose from handler, namespace`}},
		"ByLabelOfCounter": {
			from: "Ratio, ratio: {" + ratio, to: "Latency, latency: {by: [handler], histogram: http_request_duration_highr_seconds", want: []string{"Fail metric", `no label "handler"`},
		},
		"OnlyLatency": {
			from: "Ratio, ratio: {" + ratio, to: "Latency, latency: {histogram: http_request_duration_highr_seconds",
			series: strings.ReplaceAll(fake.FastAPI, "status", "kind"), want: []string{"Pass metric", "Warn errors"},
		},
		"OneOfTwoProtocols": {series: fake.FastAPI + series(`grpc_server_handled_total{grpc_code="OK",grpc_service="Cart",`), want: []string{"add one with bad: grpc_server_handled_total"}},
		"StatusClasses":     {from: `status="5xx"`, to: `status=~"4xx|5xx"`, want: []string{"Pass metric", "!refusals"}},
		"SpringOutcome": {
			from: ratio, to: `bad: 'http_server_requests_seconds_count{outcome="SERVER_ERROR"}', total: http_server_requests_seconds_count`,
			series: fake.Up + series(`http_server_requests_seconds_count{uri="/",status="500",outcome="SERVER_ERROR",`), want: []string{"Warn refusals", "!Warn errors"},
		},
		"OnlyProbes": {
			from: "total: http_requests_total", to: `total: 'http_requests_total{handler!~"/healthz"}'`,
			series: fake.Up + series(`http_requests_total{handler="/healthz",status="2xx",`), want: []string{"send other requests", "!labels right"},
		},
		"Condition":        {from: "Ratio, ratio: {" + ratio, to: condition, series: fake.Up + "lag 3", want: []string{"Pass metric errors: the query gives 3"}},
		"ConditionIsEmpty": {from: "Ratio, ratio: {" + ratio, to: condition, want: []string{"Unknown metric errors", "has no value", "!incomplete"}},
		"ConditionIsMixed": {from: "Ratio, ratio: {" + ratio, to: condition, series: fake.Up + twoClusters, want: []string{"Fail metric errors: the source mixes"}},
		"NeighborsAreMixed": {
			from: "Ratio, ratio: {" + ratio, to: "Neighbors, neighbors: {calls: calls_total",
			series: fake.Up + series(`calls_total{instance="1",prometheus_replica="0",`) + series(`calls_total{instance="1",prometheus_replica="1",`), want: []string{"Fail metric errors: the source mixes"},
		},
		"Counters": {from: errorsMetric, to: counters, series: jobs + series("audit_log_writes_total{") + series(`logins_total{level="admin",`),
			want: []string{"Pass metric errors: the pods count", "Warn logs", "!Fail"}},
		"CountersOfOtherJob": {from: errorsMetric, to: counters, series: jobs + series(`edge_total{job="gateway",`), want: []string{"the pods count jobs_total", "!edge_total"}},
		"CountersAtZero":     {from: errorsMetric, to: counters, series: fake.Up + strings.Replace(series("jobs_total{"), "} 1", "} 0", 1), want: []string{"Warn metric errors: the pods have counted nothing", "!Fail"}},
		"Work":               {from: errorsMetric, to: counters + ", counters: {work: [jobs_total]}", series: jobs, want: []string{"Pass metric errors"}},
		"WrongWork": {from: errorsMetric, to: counters + `, counters: {work: [jobs_total, jobs_typo_total, 'jobs_total{result="done"}']}`, series: jobs,
			want: []string{"Warn metric errors: counters.work", "not counted jobs_typo_total", `result="done"`, "the pods count jobs_total", "!Fail"}},
		"CountersOfLogs":       {from: errorsMetric, to: counters, series: fake.Up + series(`logback_events_total{level="info",`), want: []string{"Pass logs: logback_events_total"}},
		"CountersNotScraped":   {from: errorsMetric, to: counters, series: fake.Gateway, want: []string{"Fail analysis: nothing judges", "!logs"}},
		"CountersBesideSignal": {from: errorsMetric, to: "Ratio, ratio: {signal: RequestErrors}}, {name: all, type: Counters", series: fake.Gateway, want: []string{"Warn metric all", "!Fail"}},
		"NoAnalysis":           {from: ref, want: []string{"Fail analysis: No analysis", "'kubectl weir init web -n shop'", "Warn share"}},
		"OnlyReports":          {from: "analysis: {", to: "analysis: {enforcement: Report, ", want: []string{"Fail analysis"}},
		"OnlyAdvisory":         {from: "type: Ratio", to: "type: Ratio, role: Advisory", want: []string{"Fail analysis: nothing judges", "it is Advisory, and rolls nothing back"}},
		"OnlyGuardrail":        {from: "type: Ratio", to: "type: Ratio, role: Guardrail", want: []string{"!nothing judges"}},
		"NoTemplate":           {from: "[{name: web}]", to: "[{name: wbe}]", want: []string{`Fail analysis: AnalysisTemplate "wbe" does not exist`}},
		"WrongLabel":           {from: `status="5xx"`, to: `code="5xx"`, want: []string{"Fail metric errors", `write status="5xx"`}},
		"NotScraped":           {series: fake.Gateway, want: []string{"Fail metric errors", "PodMonitor"}},
		"ControllerDown":       {outage: "down", want: []string{"Fail controller: down"}},
		"Refused":              {from: "reason: Stable", to: "reason: Unsupported", want: []string{"Fail controller: text"}},
		"LetGo":                {from: "rollout: web", to: `rollout: "off"`, want: []string{"Fail hold", "weir.dev/rollout-"}},
		"NoPolicy":             {from: "weir-hold", to: "other", want: []string{"Fail hold"}},
		"RouteRejected":        {from: `Accepted, status: "True"`, to: `Accepted, status: "False"`, want: []string{"Fail route"}},
		"SourceNotReady":       {from: `Ready, status: "True"`, to: `Ready, status: "False"`, want: []string{"Fail source"}},
		"Unreachable":          {from: ".monitoring", to: ".other", want: []string{"Unknown source", "--prometheus", "Unknown metric errors", "Unknown share", "incomplete", "!Fail"}},
		"SourceForbidden":      {forbidden: "MetricSource", want: []string{"Unknown metric errors", "incomplete"}},
		"AddressGiven":         {forbidden: "MetricSource", url: "http://localhost:9090", want: []string{"Unknown source", "Pass metric errors", "!incomplete"}},
		"PolicyForbidden":      {forbidden: "MutatingAdmissionPolicyBinding", want: []string{"Unknown hold"}},
		"RouteForbidden":       {forbidden: "HTTPRoute", want: []string{"Unknown route", "Unknown share"}},
	} {
		t.Run(name, func(t *testing.T) {
			objects := []string{fake.Deployment, fake.Service, fake.Route, fake.Source(fake.GatewayFields), rollout, template, binding}
			for i := range objects {
				objects[i] = strings.ReplaceAll(objects[i], tc.from, tc.to)
			}
			c, r := fake.New(t, objects, cmp.Or(tc.series, fake.FastAPI), tc.forbidden), &v1alpha1.Rollout{}
			if err := c.Get(t.Context(), client.ObjectKey{Namespace: "shop", Name: "web"}, r); err != nil {
				t.Fatal(err)
			}
			c.Flags.URL = tc.url
			report, text := Run(t.Context(), c, Input{Rollout: r, HasLease: true, Outage: tc.outage, Now: time.Now()}), ""
			for _, l := range report.Lines {
				text += fmt.Sprintf("%s %s: %s\n", l.Result, l.Name, l.Message)
			}
			if report.IsIncomplete {
				text += "incomplete"
			}
			fake.Expect(t, text, tc.want...)
		})
	}
}
