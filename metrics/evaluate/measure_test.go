package evaluate

import (
	"testing"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/metrics"
)

// TestRenamedMetric checks that a canary with a renamed label or metric neither passes nor counts as
// having low traffic.
func TestRenamedMetric(t *testing.T) {
	renamed := steady("canary-1", 0, 10, 0.5)
	renamed.code = "status"
	good := steady("canary-1", 0, 10, 0)
	byError := errorRate("")
	byError.Ratio.Bad = `requests_total{error!=""}`
	for name, tc := range map[string]struct {
		reason     string
		canary     pod
		metric     v1alpha1.Metric
		weight     int32
		value      v1alpha1.VerdictValue
		wantReason string
		message    string
		// unknown is true if no SoonestPass is expected.
		unknown bool
	}{
		"Label":      {reason: "a canary that renamed the label would appear to have no bad requests", canary: renamed, metric: errorRate(""), value: noData, wantReason: string(metrics.NoSeries), message: "the counters of the canary have no label code, but bad selects", unknown: true},
		"LabelLimit": {reason: "a renamed label is also detected with a limit", canary: renamed, metric: errorRate("1%"), value: noData, wantReason: string(metrics.NoSeries), message: "have no label code", unknown: true},
		"ErrorLabel": {reason: "a label that only errors have is not missing", canary: good, metric: byError, value: pass, wantReason: ReasonMetricsPassed},
		"Name":       {reason: "a canary that renamed the counter gets its share of the requests", canary: idle("canary-1"), metric: errorRate(""), weight: 1000, value: inconclusive, wantReason: ReasonNoWork, message: "0 events where its share of the traffic should give 5867: check that callers use the route instead of the Service, that they reach the canary", unknown: true},
		"NameLimit":  {reason: "a renamed counter is also detected with a limit", canary: idle("canary-1"), metric: errorRate("1%"), weight: 1000, value: inconclusive, wantReason: ReasonNoWork, message: "exports requests_total", unknown: true},
		"NoWeight":   {reason: "without a known weight, the canary just appears to have no requests", canary: idle("canary-1"), metric: errorRate(""), value: inconclusive, wantReason: ReasonNoRequests, message: "no request yet"},
		"Small":      {reason: "a canary with a tiny weight is not expected to have requests", canary: idle("canary-1"), metric: errorRate(""), weight: 1, value: inconclusive, wantReason: ReasonNoRequests, message: "no request yet"},
	} {
		t.Run(name, func(t *testing.T) {
			f := fixture{scrape: 15, pods: withPods(fleet(9, -4000, 10, 0.001), tc.canary)}
			request := f.request(601, template(tc.metric))
			request.Weight, request.CanaryServices = tc.weight, []string{"web-canary"}
			got, err := f.evaluator().Evaluate(t.Context(), request)
			if err != nil {
				t.Fatal(err)
			}
			checkVerdict(t, tc.reason, got, tc.value, tc.wantReason, tc.message)
			if got.WindowEnd.IsZero() {
				t.Errorf("%s: without the time of its data, the status would keep an earlier message", tc.reason)
			}
			if unknown := got.SoonestPass.IsZero(); unknown != tc.unknown && tc.value != pass {
				t.Errorf("%s: a pass is expected at %s", tc.reason, got.SoonestPass)
			}
		})
	}
}
