package analysis

import (
	"context"
	"net/http"
	"testing"
	"testing/synctest"
	"time"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/metrics"
	"github.com/weir-dev/weir/metrics/datadog"
	"github.com/weir-dev/weir/metrics/datadog/datadogtest"
	"github.com/weir-dev/weir/metrics/evaluate"
	"github.com/weir-dev/weir/rollout/gate"
)

// datadogRelease returns a release that begins in a second, and whose Condition in Datadog stays good.
func datadogRelease(t *testing.T) (*evaluate.Evaluator, metrics.Request) {
	t.Helper()
	double, pipes, start := datadogtest.New(), make(datadogtest.Pipes), time.Now().Add(time.Second)
	double.Lag = 40 * time.Second
	for at := time.Duration(0); at < time.Hour; at += 10 * time.Second {
		double.Count("http.requests", time.Now().Add(at), 10, "pod_name:web-1")
	}
	server := &http.Server{Handler: double}
	go func() { _ = server.Serve(pipes) }()
	t.Cleanup(func() { _ = server.Close() })
	keys := map[string][]byte{"api-key": []byte(datadogtest.APIKey), "app-key": []byte(datadogtest.AppKey)}
	source, err := datadog.New(v1alpha1.DatadogSource{URL: "http://datadog.test"}, keys, pipes.Dial, &datadog.Budget{})
	if err != nil {
		t.Fatal(err)
	}
	metric := v1alpha1.Metric{Name: "requests", Type: v1alpha1.MetricCondition, Condition: &v1alpha1.ConditionMetric{
		Datadog:  &v1alpha1.DatadogQuery{Query: "sum:http.requests{pod_name:{{canaryPods}}}.as_count()"},
		FailWhen: v1alpha1.Limit{Operator: v1alpha1.LessThan, Value: "1"}, Interval: "50s",
	}}
	return evaluate.New(func(context.Context, string) (metrics.Source, error) { return source, nil }), metrics.Request{
		Namespace: "shop", Workload: "web", Start: start, StepStart: start, CanaryPods: []string{"web-1"},
		Templates: []metrics.Template{{Spec: v1alpha1.AnalysisTemplateSpec{Metrics: []v1alpha1.Metric{metric}}}},
	}
}

// TestStepWaitsForDatadog checks that no setting ends a step before its fifth measurement, which is complete after 7m.
func TestStepWaitsForDatadog(t *testing.T) {
	for name, tc := range map[string]struct {
		exposure gate.Exposure
		gate     v1alpha1.AnalysisGate
	}{
		"Default":           {exposure: gate.Partial},
		"AllTraffic":        {exposure: gate.Everybody},
		"NoFailure":         {gate.Partial, v1alpha1.AnalysisGate{Require: v1alpha1.RequireNoFailure}},
		"AdvanceOnTimeout":  {gate.Partial, v1alpha1.AnalysisGate{Timeout: "1m", OnTimeout: v1alpha1.OnTimeoutAdvance}},
		"RollbackOnTimeout": {gate.Partial, v1alpha1.AnalysisGate{Timeout: "1m", OnTimeout: v1alpha1.OnTimeoutRollback}},
	} {
		synctest.Test(t, func(t *testing.T) {
			start := time.Now()
			evaluator, r := datadogRelease(t)
			step := gate.Step{Terms: gate.TermsOf(&v1alpha1.Gates{Analysis: &tc.gate}, &v1alpha1.Analysis{}, tc.exposure), Since: r.StepStart}
			state := v1alpha1.GateWaiting
			for state == v1alpha1.GateWaiting && time.Since(start) < 8*time.Minute {
				time.Sleep(15 * time.Second)
				r.Now = time.Now()
				verdict, err := evaluator.Evaluate(t.Context(), r)
				if err != nil {
					t.Fatal(err)
				}
				step.Now, step.Verdict = time.Now(), &verdict
				g := gate.Analysis(step.Evaluate().Gates)
				state, step.Recorded = g.State, []v1alpha1.GateStatus{g.GateStatus}
			}
			if took := time.Since(start); state != v1alpha1.GatePassed || took < 7*time.Minute {
				t.Errorf("%s: got %v after %s, want a passed gate after 7m", name, step.Recorded, took)
			}
			if m := step.Verdict.Metrics[0]; m.CanaryValue != "50" || m.Note != "must be at least 1" {
				t.Errorf("%s: got %+v, want the requests of one interval and the limit", name, m)
			}
		})
	}
}
