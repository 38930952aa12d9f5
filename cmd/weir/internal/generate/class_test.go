package generate

import (
	"testing"

	"github.com/weir-dev/weir/apis/v1alpha1"
	fake "github.com/weir-dev/weir/cmd/weir/internal/discovery/discoverytest"
)

func TestAnalysisOfClass(t *testing.T) {
	const class = `{apiVersion: weir.dev/v1alpha1, kind: RolloutClass, metadata: {name: house},
  spec: {defaults: {analysis: {templateRefs: [{kind: ClusterAnalysisTemplate, name: house}]}}}}`
	const rollout = `{apiVersion: weir.dev/v1alpha1, kind: Rollout, metadata: {name: web, namespace: shop}, spec: {workloadRef: {kind: Deployment, name: web}`
	template := func(metric string) string {
		return `{apiVersion: weir.dev/v1alpha1, kind: ClusterAnalysisTemplate, metadata: {name: house}, spec: {metrics: [{name: house, type: ` + metric + `}]}}`
	}
	ofPods, ofGateway := template(`Ratio, ratio: {bad: 'http_requests_total{status="5xx"}', total: http_requests_total}`), template("Ratio, ratio: {signal: RequestErrors}")
	source := fake.Source(fake.GatewayFields)
	inherited := []string{"kind: Rollout", "The analysis is that of RolloutClass house", "!kind: AnalysisTemplate", "!analysis:", "!Warning"}
	replaced := []string{"kind: AnalysisTemplate", "templateRefs: - name: web", "replaces the default of RolloutClass house"}
	run(t, map[string]testCase{
		"Pods":           {objects: []string{source, ofPods}, want: inherited},
		"SecondRun":      {objects: []string{source, ofPods, rollout + "}}"}, want: inherited},
		"NoPrometheus":   {objects: []string{ofPods}, want: []string{"!kind: AnalysisTemplate", "no release starts until", "there is no default MetricSource"}},
		"Signals":        {objects: []string{source, ofGateway, fake.Route}, series: fake.FastAPI + fake.Gateway, want: inherited},
		"StepsFollowIt":  {objects: []string{source, template("Counters")}, want: append(inherited, "steps: - weight: 50 gates: hold: 6m")},
		"SignalsMissing": {objects: []string{source, ofGateway}, want: replaced},
		"Unreadable":     {objects: []string{source, ofPods}, forbidden: "ClusterAnalysisTemplate", want: replaced},
		"NotScraped":     {objects: []string{source, ofPods}, series: fake.Gateway, want: []string{"ERROR", "has no samples"}},
		"OwnAnalysis":    {objects: []string{source, ofPods, rollout + ", analysis: {templateRefs: [{name: web}]}}}"}, want: []string{"kind: AnalysisTemplate", "!RolloutClass"}},
	}, class, `{apiVersion: v1, kind: Namespace, metadata: {name: shop, labels: {`+v1alpha1.RolloutClassLabel+`: house}}}`)
}
