package evaluate

import (
	"context"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/metrics"
	"github.com/weir-dev/weir/metrics/promql"
)

// proxies is a fake source with the series of the callers' proxies.
type proxies struct {
	metrics.Source
	series     []metrics.Series
	histograms []metrics.Histogram
	asked      []string
}

func (p *proxies) Histograms(_ context.Context, selector v1alpha1.Selector, owners metrics.Owners, start, end time.Time) ([]metrics.Histogram, error) {
	s, err := promql.ParseSelector(string(selector))
	if err != nil {
		return nil, err
	}
	var found []metrics.Histogram
	for _, one := range p.histograms {
		one.Owner = one.Labels[owners.Label]
		if !s.Matches(one.Labels) || one.Labels[owners.NamespaceLabel] != owners.Namespace || !slices.Contains(owners.Names, one.Owner) {
			continue
		}
		one.Samples = slices.DeleteFunc(slices.Clone(one.Samples), func(d metrics.Distribution) bool { return !d.Time.After(start) || d.Time.After(end) })
		if len(one.Samples) > 0 {
			found = append(found, one)
		}
	}
	return found, nil
}

func (p *proxies) Counters(_ context.Context, selector v1alpha1.Selector, owners metrics.Owners, start, end time.Time) ([]metrics.Series, error) {
	p.asked = append(p.asked, string(selector))
	s, err := promql.ParseSelector(string(selector))
	if err != nil {
		return nil, err
	}
	var found []metrics.Series
	for _, one := range p.series {
		one.Owner = one.Labels[owners.Label]
		if !s.Matches(one.Labels) || one.Labels[owners.NamespaceLabel] != owners.Namespace || !slices.Contains(owners.Names, one.Owner) {
			continue
		}
		one.Samples = slices.DeleteFunc(slices.Clone(one.Samples), func(s metrics.Sample) bool { return !s.Time.After(start) || s.Time.After(end) })
		if len(one.Samples) > 0 {
			found = append(found, one)
		}
	}
	return found, nil
}

// meshCounters describes a mesh with separate metrics for HTTP and gRPC.
var meshCounters = &metrics.RequestCounters{
	Total:        []v1alpha1.Selector{`http_answers_total{side="caller"}`, "grpc_answers_total"},
	Failed:       []v1alpha1.Selector{`http_answers_total{side="caller",code=~"5.."}`, `http_answers_total{side="caller",flags!=""}`, `grpc_answers_total{status="INTERNAL"}`},
	Durations:    []v1alpha1.Selector{`http_answer_milliseconds{side="caller"}`},
	ServiceLabel: "backend", NamespaceLabel: "backend_namespace",
}

// sent returns a caller's request counter for a Service, with one value every 15 seconds starting at
// from. labels holds additional name=value pairs.
func sent(caller, service, labels string, from float64, values ...float64) metrics.Series {
	s := metrics.Series{Labels: map[string]string{"__name__": "http_answers_total", "side": "caller", "backend_namespace": "shop", "backend": service, "instance": caller}}
	for _, l := range strings.Fields(labels) {
		name, value, _ := strings.Cut(l, "=")
		s.Labels[name] = value
	}
	for i, v := range values {
		s.Samples = append(s.Samples, metrics.Sample{Time: after(from + 15*float64(i)), Value: v})
	}
	return s
}

func signal() v1alpha1.Metric {
	return v1alpha1.Metric{Name: "errors", Type: v1alpha1.MetricRatio, Ratio: &v1alpha1.RatioMetric{Signal: v1alpha1.SignalRequestErrors, MaxRatio: "1%"}}
}

// TestSignal checks a fixed limit on the per-Service counters of the callers' proxies.
func TestSignal(t *testing.T) {
	stable := sent("a", "web", "code=200", -15, 5000, 5500, 6000, 6500, 7000)
	earlier := sent("a", "web", "code=200", -20, 5000, 5500, 6000, 6500) // No scrape coincides with the start.
	good := sent("a", "web-canary", "code=200", 15, 100, 300, 500)
	cases := map[string]struct {
		reason     string
		series     []metrics.Series
		unknown    bool
		services   []string
		at         float64
		value      v1alpha1.VerdictValue
		wantReason string
		message    string
		canary     string
		stable     string
	}{
		"Good":      {reason: "all answers are good", series: []metrics.Series{stable, good}, at: 46, value: pass, wantReason: ReasonMetricsPassed, canary: "0/500"},
		"Bad":       {reason: "answers with 5xx", series: []metrics.Series{stable, good, sent("a", "web-canary", "code=503", 15, 10, 30, 50)}, at: 46, value: fail, wantReason: ReasonLimitExceeded, message: "50 bad of 550", canary: "50/550", stable: "0/1500"},
		"Flag":      {reason: "an undelivered request counts as one failure, whatever its code", series: []metrics.Series{stable, good, sent("a", "web-canary", "code=503 flags=UF", 15, 10, 30, 50)}, at: 46, value: fail, wantReason: ReasonLimitExceeded, message: "50 bad of 550"},
		"GRPC":      {reason: "gRPC calls are counted under another name", series: []metrics.Series{stable, good, sent("a", "web-canary", "__name__=grpc_answers_total status=INTERNAL", 15, 10, 30, 50)}, at: 46, value: fail, wantReason: ReasonLimitExceeded, message: "50 bad of 550"},
		"Stable":    {reason: "errors of the stable version are not the canary's", series: []metrics.Series{good, sent("a", "web", "code=500", -15, 0, 500, 1000, 1500)}, at: 46, value: pass, wantReason: ReasonMetricsPassed, canary: "0/500"},
		"Others":    {reason: "errors of a Service with the same name in another namespace are ignored", series: []metrics.Series{stable, good, sent("a", "web-canary", "code=500 backend_namespace=bank", 15, 100, 200, 300)}, at: 46, value: pass, wantReason: ReasonMetricsPassed, canary: "0/500"},
		"Before":    {reason: "requests from the previous release are ignored", series: []metrics.Series{stable, sent("a", "web-canary", "code=500", -15, 900, 900, 900, 900), sent("a", "web-canary", "code=200", -15, 100, 100, 300, 600)}, at: 46, value: pass, wantReason: ReasonMetricsPassed, canary: "0/500"},
		"Across":    {reason: "requests between the two scrapes around the start of the release are ignored", series: []metrics.Series{earlier, sent("a", "web-canary", "code=500", -20, 900, 900, 960, 960), sent("a", "web-canary", "code=200", -20, 100, 100, 110, 610)}, at: 46, value: pass, wantReason: ReasonMetricsPassed, canary: "0/500"},
		"AcrossNew": {reason: "a series that appears in the first scrape of the release does not count from zero", series: []metrics.Series{earlier, sent("a", "web-canary", "code=500", 10, 60, 60), sent("a", "web-canary", "code=200", 10, 10, 510)}, at: 46, value: pass, wantReason: ReasonMetricsPassed, canary: "0/500"},
		"Restart":   {reason: "a restarted caller counts from zero", series: []metrics.Series{earlier, sent("a", "web-canary", "code=500", -20, 900, 900, 960, 90, 110), sent("a", "web-canary", "code=200", -20, 100, 100, 110, 110, 110)}, at: 46, value: fail, wantReason: ReasonLimitExceeded, message: "110 bad of 110"},
		"NewOne":    {reason: "the first sample of a newly scraped proxy is ignored, because its counts may be old", series: []metrics.Series{stable, good, sent("b", "web-canary", "code=500", 30, 900, 900), sent("b", "web", "code=200", 30, 900, 900)}, at: 46, value: pass, wantReason: ReasonMetricsPassed, canary: "0/500"},
		"NewJob":    {reason: "a second scrape job creates new series for old counters, so their first samples are ignored", series: []metrics.Series{stable, good, sent("a", "web", "job=second code=200", 30, 6500, 7000), sent("a", "web-canary", "job=second code=500", 30, 900, 900)}, at: 46, value: pass, wantReason: ReasonMetricsPassed, canary: "0/500"},
		"Callers":   {reason: "the counts of all callers are added up", series: []metrics.Series{stable, good, sent("b", "web", "code=200", 0, 10, 20, 30, 40), sent("b", "web-canary", "code=500", 30, 25, 50)}, at: 46, value: fail, wantReason: ReasonLimitExceeded, message: "50 bad of 450", canary: "50/450"},
		"Idle":      {reason: "the proxies are scraped, and sent nothing to the canary", series: []metrics.Series{stable}, at: 46, value: inconclusive, wantReason: ReasonNoRequests, message: "no request yet", canary: "0/0"},
		"NotYet":    {reason: "no proxy has been scraped yet", at: 46, value: inconclusive, wantReason: ReasonNotSeenYet, message: "no proxy has counted a request yet"},
		"Nothing": {
			reason: "no proxy is scraped, and the message names the queried series", at: 200, value: noData, wantReason: string(metrics.NoSeries),
			message: `no series http_answers_total{side="caller",backend_namespace="shop",backend=~"web|web-canary"} or grpc_answers_total{backend_namespace="shop",backend=~"web|web-canary"}: check that callers and gateways are in the mesh`,
		},
		"Stale":     {reason: "the proxies are no longer scraped", series: []metrics.Series{stable, good}, at: 200, value: noData, wantReason: string(metrics.StaleData), message: "2m35s old"},
		"StaleFail": {reason: "a proven failure stands after scraping stops", series: []metrics.Series{stable, sent("a", "web-canary", "code=500", 15, 50, 90)}, at: 200, value: fail, wantReason: ReasonLimitExceeded},
		"Unknown":   {reason: "the data plane is not known yet", unknown: true, at: 46, value: noData, wantReason: string(metrics.NoSeries), message: "signal RequestErrors: no mesh that counts requests has accepted the routes yet"},
		"NoService": {reason: "no Service identifies the canary's requests", services: []string{}, at: 46, value: inconclusive, wantReason: ReasonNotSeenYet, message: "the canary has no Service yet"},
	}
	for name, tc := range cases {
		t.Run(name, func(t *testing.T) {
			p := &proxies{series: tc.series}
			request := (&fixture{}).request(tc.at, template(signal()))
			request.StableServices, request.CanaryServices, request.Requests = []string{"web"}, []string{"web-canary"}, meshCounters
			if tc.unknown {
				request.Requests = nil
			}
			if tc.services != nil {
				request.CanaryServices = tc.services
			}
			got, err := New(func(context.Context, string) (metrics.Source, error) { return p, nil }).Evaluate(t.Context(), request)
			if err != nil {
				t.Fatal(err)
			}
			if got.Value != tc.value || got.Reason != tc.wantReason || !strings.Contains(got.Message, tc.message) {
				t.Errorf("%s: got %s, %s %q, want %s, %s %q", tc.reason, got.Value, got.Reason, got.Message, tc.value, tc.wantReason, tc.message)
			}
			checkSeen(t, tc.reason, got, tc.canary, tc.stable)
			for _, s := range p.asked {
				if !slices.Contains(meshCounters.Total, v1alpha1.Selector(s)) {
					t.Errorf("%s: %s was queried although the total includes the bad requests", tc.reason, s)
				}
			}
		})
	}
}

// TestSignalIsReadOnce checks that cached and uncached evaluations of a signal agree.
func TestSignalIsReadOnce(t *testing.T) {
	var stable, good, bad []float64
	for i := range 200 {
		stable, good, bad = append(stable, 1000*float64(i)), append(good, 100*float64(i)), append(bad, float64(i/10))
	}
	p := &proxies{series: []metrics.Series{
		sent("a", "web", "code=200", -15, stable...), sent("a", "web-canary", "code=200", 15, good...),
		sent("a", "web-canary", "code=500", 30, bad...), sent("b", "web-canary", "code=500", 100, 700, 700, 700),
	}}
	evaluator := func() *Evaluator { return New(func(context.Context, string) (metrics.Source, error) { return p, nil }) }
	e := evaluator()
	for at := 20.0; at < 2900; at += 137 {
		request := (&fixture{}).request(at, template(signal()))
		request.StableServices, request.CanaryServices, request.Requests = []string{"web"}, []string{"web-canary"}, meshCounters
		got, err := e.Evaluate(t.Context(), request)
		if err != nil {
			t.Fatal(err)
		}
		want, err := evaluator().Evaluate(t.Context(), request)
		if err != nil {
			t.Fatal(err)
		}
		if diff := cmp.Diff(want, got); diff != "" {
			t.Fatalf("at %v s: -uncached, +cached:\n%s", at, diff)
		}
	}
}

// flow returns a proxy's counters and histogram for steady traffic to a Service.
func flow(service string, from, rate, share float64, times []metrics.Bucket) (series []metrics.Series, histogram metrics.Histogram) {
	p := steady(service, from, rate, share)
	good, bad := sent("a", service, "code=200", 0), sent("a", service, "code=500", 0)
	histogram.Labels = map[string]string{"__name__": "http_answer_milliseconds", "side": "caller", "backend_namespace": "shop", "backend": service, "instance": "a"}
	p.times = times
	for t := -3990.0; t < 1200; t += 15 {
		if p.served(t) == 0 {
			continue
		}
		good.Samples = append(good.Samples, metrics.Sample{Time: after(t), Value: p.served(t) - p.failed(t)})
		if p.failed(t) > 0 {
			bad.Samples = append(bad.Samples, metrics.Sample{Time: after(t), Value: p.failed(t)})
		}
		histogram.Samples = append(histogram.Samples, p.distribution(t))
	}
	return []metrics.Series{good, bad}, histogram
}

// TestSignalsCompared checks that a signal without a limit compares the Services of both versions.
func TestSignalsCompared(t *testing.T) {
	errors, durations := signal(), slowness()
	errors.Ratio.MaxRatio, durations.Latency = "", &v1alpha1.LatencyMetric{Signal: v1alpha1.SignalRequestDuration}
	durations.Latency.Tolerance = &v1alpha1.Tolerance{Absolute: "10us"} // These requests take less than the default.
	cases := map[string]struct {
		reason     string
		metric     v1alpha1.Metric
		share      float64 // The canary's error ratio.
		times      []metrics.Bucket
		none       bool // No histogram at all.
		at         float64
		value      v1alpha1.VerdictValue
		wantReason string
		message    string
	}{
		"Good":     {reason: "as many errors as the stable version has", metric: errors, share: 0.001, at: 900, value: pass, wantReason: ReasonMetricsPassed, message: "errors: 0.1% bad (9 of 9000), stable 0.1% (81 of 81000)"},
		"Bad":      {reason: "fifty times as many errors as the stable version has", metric: errors, share: 0.05, at: 100, value: fail, wantReason: ReasonWorseThanStable, message: "errors: 5.0% bad (45 of 900), stable "},
		"Fast":     {reason: "as fast as the stable version", metric: durations, times: fast, at: 900, value: pass, wantReason: ReasonMetricsPassed, message: "slower than"},
		"Slow":     {reason: "twice as many slow requests", metric: durations, times: slow, at: 300, value: fail, wantReason: ReasonWorseThanStable, message: "20% slower than 250µs"},
		"Unproven": {reason: "it is too early to pass or fail", metric: errors, share: 0.001, at: 40, value: noFailure, wantReason: ReasonNotProven},
		"None":     {reason: "the proxies record no durations, and the message names the queried series", metric: durations, none: true, at: 300, value: noData, wantReason: string(metrics.NoSeries), message: `http_answer_milliseconds{side="caller",backend_namespace="shop",backend=~"web-canary|web"}`},
	}
	for name, tc := range cases {
		t.Run(name, func(t *testing.T) {
			stable, stableTimes := flow("web", -5000, 90, 0.001, fast)
			canary, canaryTimes := flow("web-canary", 0, 10, tc.share, tc.times)
			p := &proxies{series: slices.Concat(stable, canary)}
			if !tc.none {
				p.histograms = []metrics.Histogram{stableTimes, canaryTimes}
			}
			request := (&fixture{}).request(tc.at, template(tc.metric))
			request.StableServices, request.CanaryServices, request.Requests = []string{"web"}, []string{"web-canary"}, meshCounters
			got, err := New(func(context.Context, string) (metrics.Source, error) { return p, nil }).Evaluate(t.Context(), request)
			if err != nil {
				t.Fatal(err)
			}
			if got.Value != tc.value || got.Reason != tc.wantReason || !strings.Contains(got.Message, tc.message) {
				t.Errorf("%s: got %s, %s %q, want %s, %s %q", tc.reason, got.Value, got.Reason, got.Message, tc.value, tc.wantReason, tc.message)
			}
		})
	}
}

// TestSignalAdvice checks that the provider's advice on missing series is shown even if the selectors are long.
func TestSignalAdvice(t *testing.T) {
	counters := *meshCounters
	counters.Advice, counters.Total = "set --a-flag", slices.Repeat(counters.Total, 20)
	for _, metric := range []v1alpha1.Metric{
		signal(), {Name: "latency", Type: v1alpha1.MetricLatency, Latency: &v1alpha1.LatencyMetric{Signal: v1alpha1.SignalRequestDuration}},
	} {
		request := (&fixture{}).request(600, template(metric))
		request.StableServices, request.CanaryServices, request.Requests = []string{"web"}, []string{"web-canary"}, &counters
		got, err := New(func(context.Context, string) (metrics.Source, error) { return &proxies{}, nil }).Evaluate(t.Context(), request)
		if err != nil || got.Value != noData || !strings.Contains(got.Message, counters.Advice) || strings.Contains(got.Message, "mesh") {
			t.Errorf("%s: got %s %q, %v", metric.Name, got.Value, got.Message, err)
		}
	}
}
