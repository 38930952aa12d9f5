package datadog_test

import (
	"context"
	"fmt"
	"net/http"
	"slices"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/metrics"
	"github.com/weir-dev/weir/metrics/datadog"
	"github.com/weir-dev/weir/metrics/datadog/datadogtest"
	"github.com/weir-dev/weir/metrics/evaluate"
)

const (
	requests  = "sum:http.requests{pod_name:{{canaryPods}}}.as_count()"
	errorRate = "default_zero(sum:http.requests{pod_name:{{canaryPods}},code:5*}.as_count()) / " + requests

	pass, fail, noData = v1alpha1.VerdictPass, v1alpha1.VerdictFail, v1alpha1.VerdictNoData
)

// A fixture connects the evaluator to the test double. Its clock starts at a full hour.
type fixture struct {
	*testing.T
	server  *datadogtest.Server
	handler http.HandlerFunc
	pipes   datadogtest.Pipes
	budget  datadog.Budget
	source  atomic.Pointer[datadog.Source]
	start   time.Time
}

func run(t *testing.T, name string, test func(*fixture)) {
	t.Run(name, func(t *testing.T) {
		synctest.Test(t, func(t *testing.T) {
			f := &fixture{T: t, server: datadogtest.New(), pipes: make(datadogtest.Pipes), start: time.Now()}
			f.server.Lag, f.handler = 40*time.Second, f.server.ServeHTTP
			server := &http.Server{Handler: http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
				time.Sleep(300 * time.Millisecond)
				f.handler(w, r)
			})}
			go func() { _ = server.Serve(f.pipes) }()
			defer func() { _ = server.Close() }()
			f.setKey(datadogtest.AppKey + "\n")
			test(f)
		})
	})
}

// setKey replaces the source, as the controller does when the Secret changes.
func (f *fixture) setKey(key string) {
	spec := v1alpha1.DatadogSource{URL: "http://datadog.test", NamespaceIsolation: &v1alpha1.DatadogNamespaceIsolation{}}
	source, err := datadog.New(spec, map[string][]byte{"api-key": []byte(datadogtest.APIKey), "app-key": []byte(key)}, f.pipes.Dial, &f.budget)
	if err != nil {
		f.Fatal(err)
	}
	f.source.Store(source)
}

// A release has three canary pods in its own namespace, and fails if a query exceeds 0.05.
type release struct {
	metrics.Request
	// first holds how long it took until each verdict for the step, and maxAge the age of the oldest
	// data that a verdict ended with.
	first    map[v1alpha1.VerdictValue]time.Duration
	maxAge   time.Duration
	last     metrics.Verdict
	messages []string
}

func (f *fixture) release(number int, queries ...string) *release {
	start := f.start.Add(time.Second)
	r := &release{first: map[v1alpha1.VerdictValue]time.Duration{}, Request: metrics.Request{
		Namespace: fmt.Sprintf("team-%02d", number), Workload: "checkout", Start: start, StepStart: start,
		CanaryPods: []string{"checkout-6d4cf56db6-2xk8p", "checkout-6d4cf56db6-9fj4w", "checkout-6d4cf56db6-tq7zn"},
		Templates:  []metrics.Template{{Ref: "AnalysisTemplate/health"}},
	}}
	for i, query := range queries {
		spec := &r.Templates[0].Spec
		spec.Metrics = append(spec.Metrics, v1alpha1.Metric{Name: fmt.Sprint("m", i), Type: v1alpha1.MetricCondition, Condition: &v1alpha1.ConditionMetric{
			Datadog: &v1alpha1.DatadogQuery{Query: query}, FailWhen: v1alpha1.Limit{Operator: v1alpha1.GreaterThan, Value: "0.05"},
		}})
	}
	return r
}

func (r *release) condition(i int) *v1alpha1.ConditionMetric {
	return r.Templates[0].Spec.Metrics[i].Condition
}

// serve lets each pod report 10 responses with a code every 10 seconds, for a time from the start.
func (f *fixture) serve(r *release, code string, length time.Duration) *release {
	for _, pod := range r.CanaryPods {
		for at := time.Duration(0); at < length; at += 10 * time.Second {
			f.server.Count("http.requests", f.start.Add(at), 10, "kube_namespace:"+r.Namespace, "pod_name:"+pod, "code:"+code)
		}
	}
	return r
}

// follow evaluates releases and probes the source on the controller's schedule.
func (f *fixture) follow(length time.Duration, releases ...*release) {
	evaluator := evaluate.New(func(context.Context, string) (metrics.Source, error) { return f.source.Load(), nil })
	end, done := time.Now().Add(length), make(chan bool)
	repeat := func(do func() time.Duration) {
		for time.Now().Before(end) {
			wait := do()
			time.Sleep(min(max(wait, time.Second), time.Minute, time.Until(end)))
		}
		done <- true
	}
	go repeat(func() time.Duration {
		if f.source.Load().Check(f.Context()) != nil {
			return 15 * time.Second
		}
		return time.Minute
	})
	for _, r := range releases {
		go repeat(func() time.Duration {
			r.Now = time.Now()
			v, err := evaluator.Evaluate(f.Context(), r.Request)
			if err != nil {
				f.Error(err)
			}
			if _, ok := r.first[v.Step]; !ok {
				r.first[v.Step] = time.Since(f.start)
			}
			if !r.last.WindowEnd.IsZero() {
				r.maxAge = max(r.maxAge, time.Since(r.last.WindowEnd))
			}
			r.last, r.messages = v, slices.Compact(append(r.messages, v.Message))
			return v.NextLook.Sub(r.Now)
		})
	}
	for range len(releases) + 1 {
		<-done
	}
}

// expect checks that a release got a verdict in time and still has it, and that it never got others.
func (f *fixture) expect(r *release, want v1alpha1.VerdictValue, within time.Duration, never ...v1alpha1.VerdictValue) {
	f.Helper()
	had := func(v v1alpha1.VerdictValue) bool { _, ok := r.first[v]; return ok }
	if r.last.Step != want || r.first[want] > within || slices.ContainsFunc(never, had) {
		f.Errorf("%s: got %v and lastly %q, want %s within %s and never %v", r.Namespace, r.first, r.last.Message, want, within, never)
	}
}
