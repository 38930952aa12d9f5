package generate

import (
	"testing"

	"github.com/weir-dev/weir/apis/v1alpha1"
	fake "github.com/weir-dev/weir/cmd/weir/internal/discovery/discoverytest"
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
