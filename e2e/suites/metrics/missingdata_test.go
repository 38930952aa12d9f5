package metrics

import (
	"strings"
	"testing"
	"time"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/metrics"
)

// TestMissingData checks that empty results from a real Prometheus count as missing data, and that a healthy
// service reports none. An idle canary must not pass.
func TestMissingData(t *testing.T) {
	t.Parallel()
	pods := []string{"seen-1", "seen-2", "seen-3"}
	for _, name := range pods {
		startLoad(t, name, "http://"+runPod(t, name, nil)+":8080/", 50)
	}
	runPod(t, "idler", nil)
	ratio := func(bad, total v1alpha1.Selector, limit string) v1alpha1.Metric {
		m := errorRate(limit)
		m.Ratio.Bad, m.Ratio.Total = bad, total
		return m
	}
	latency := v1alpha1.Metric{Name: "latency", Type: v1alpha1.MetricLatency, Latency: &v1alpha1.LatencyMetric{Histogram: "http_requests_duration_seconds"}}
	const (
		rate     = `sum(rate(http_requests_total{pod=~"{{canaryPods}}"}[10s]))`
		quotient = `sum(rate(http_requests_total{pod=~"{{canaryPods}}",code=~"50[234]"}[10s])) / ` + rate
	)
	began := time.Now()
	cases := map[string]struct {
		reason  string
		canary  string
		metric  v1alpha1.Metric
		word    string
		message string
	}{
		"Healthy":      {"no request has failed with this code", "seen-1", ratio(`http_requests_total{code=~"50[234]"}`, "http_requests_total", "1%"), "", ""},
		"Histogram":    {"a histogram that does not exist", "seen-1", latency, string(metrics.NoSeries), "is it http_request_duration_seconds?"},
		"NoFailureYet": {"a quotient without failures", "seen-1", condition(quotient, "0.01"), string(metrics.NoSeries), "or vector(0)"},
		"NoWork":       {"a canary that no work reaches", "idler", ratio(`http_requests_total{code=~"5.."}`, "http_requests_total", ""), "NoWork", "while most stable pods have"},
	}
	// The advice for the quotient depends on its divisor, which has no value until the second scrape.
	watch(t, newEvaluator(t), request(pods[:1], condition(rate, "1000")), "a rate", is(v1alpha1.VerdictPass))
	for name, tc := range cases {
		t.Run(name, func(t *testing.T) {
			r := request([]string{tc.canary}, tc.metric)
			r.StablePods = pods
			if tc.canary != "idler" {
				r.StablePods = pods[1:]
			}
			r.Start, r.StepStart = began.Add(-4*time.Minute), began.Add(-4*time.Minute) // Long enough for first samples to be there.
			verdict, _ := watch(t, newEvaluator(t), r, tc.reason, func(v metrics.Verdict) bool {
				return tc.word == "" && v.Value == v1alpha1.VerdictPass || tc.word != "" && v.Reason == tc.word
			})
			if !strings.Contains(verdict.Message, tc.message) {
				t.Errorf("%s: got %s %q, want %q", tc.reason, verdict.Value, verdict.Message, tc.message)
			}
		})
	}
}
