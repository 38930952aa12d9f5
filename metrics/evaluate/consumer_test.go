package evaluate

import (
	"testing"
	"time"

	"github.com/weir-dev/weir/apis/v1alpha1"
)

func TestHandled(t *testing.T) {
	const rate, scrape = 10, 15
	good, bad := steady("canary-1", 0, rate, 0), steady("canary-1", 0, rate, 0.5)
	for name, tc := range map[string]struct {
		canary  pod
		metrics []v1alpha1.Metric
		weight  int32
		series  string
	}{
		"Good":      {canary: good, metrics: []v1alpha1.Metric{errorRate("")}, series: "requests_total"},
		"Failed":    {canary: bad, metrics: []v1alpha1.Metric{errorRate("")}, series: "requests_total"},
		"OverLimit": {canary: bad, metrics: []v1alpha1.Metric{errorRate("1%")}, series: "requests_total"},
		"OnlyFirst": {canary: good, metrics: []v1alpha1.Metric{slowness(), errorRate("")}, series: "request_seconds"},
		"Idle":      {canary: idle("canary-1"), metrics: []v1alpha1.Metric{errorRate("")}},
		"Routed":    {canary: good, metrics: []v1alpha1.Metric{errorRate("")}, weight: v1alpha1.FullWeight / 4},
	} {
		t.Run(name, func(t *testing.T) {
			f := fixture{scrape: scrape, pods: timed(fast, withPods(fleet(3, -4000, rate, 0), tc.canary)...)}
			r := f.request(600, template(tc.metrics...))
			r.Weight, r.WarmUp, r.StepStart = tc.weight, time.Minute, r.Start.Add(5*time.Minute)
			v, err := f.evaluator().Evaluate(t.Context(), r)
			if err != nil {
				t.Fatal(err)
			}
			got := v.Handled
			if got.Series != tc.series || (got.Events > 0) != (tc.series != "") {
				t.Fatalf("got %+v, want the events of %q", got, tc.series)
			}
			done := int64(rate*got.End.Sub(got.Start).Seconds()) + 1
			if tc.series != "" && (!got.Start.Equal(r.Start) || got.Events > done || got.Events < rate*(600-scrape)) {
				t.Errorf("got %+v, want %d events a second from %s until the last scrape", got, rate, r.Start)
			}
		})
	}
}

// TestNoWorkAfterAnotherMetric checks that the order of the metrics does not hide an idle canary from the gate.
func TestNoWorkAfterAnotherMetric(t *testing.T) {
	lag := v1alpha1.Metric{Name: "lag", Type: v1alpha1.MetricCondition, Condition: &v1alpha1.ConditionMetric{Query: "sum(lag)", Interval: "15m"}}
	lag.Condition.FailWhen.Operator, lag.Condition.FailWhen.Value = "GreaterThan", "1"
	f := fixture{scrape: 15, pods: withPods(fleet(4, -4000, 10, 0), idle("canary-1"))}
	got, err := f.evaluator().Evaluate(t.Context(), f.request(600, template(lag, errorRate(""))))
	if err != nil || !got.IsIdle() {
		t.Errorf("got %s, %q, %v, want %s", got.Reason, got.Message, err, ReasonNoWork)
	}
}

// TestNoWorkInNewStep checks that no verdict lets an idle canary through, from the first second of a step.
func TestNoWorkInNewStep(t *testing.T) {
	for _, metric := range []v1alpha1.Metric{errorRate(""), errorRate("1%"), slowness()} {
		for _, begin := range []time.Duration{0, 5 * time.Minute} {
			for age := time.Duration(0); age <= 70*time.Second; age += 7 * time.Second {
				f := fixture{scrape: 15, pods: timed(fast, withPods(fleet(4, -4000, 10, 0), idle("canary-1"))...)}
				r := f.request(0, template(metric))
				r.StepStart, r.Now = r.Start.Add(begin), r.Start.Add(begin+age)
				if got, err := f.evaluator().Evaluate(t.Context(), r); err != nil || !got.IsIdle() {
					t.Errorf("%s after %s: got %s, %s %q, %v", age, begin, got.Step, got.Reason, got.Message, err)
				}
			}
		}
	}
}
