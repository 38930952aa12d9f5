package evaluate

import (
	"context"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/weir-dev/weir/apis/evidence"
	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/metrics"
	"github.com/weir-dev/weir/metrics/judge"
)

// TestFigures checks that a metric's values are those that its verdict rests on.
func TestFigures(t *testing.T) {
	of := func(f fixture, m v1alpha1.Metric, at float64, changes ...func(*metrics.Request)) metrics.Verdict {
		f.scrape = 15
		r := f.request(at, template(m))
		for _, change := range changes {
			change(&r)
		}
		return verdictOf(t, f.evaluator(), r)
	}
	ofApp := func(m v1alpha1.Metric, series ...exported) metrics.Verdict {
		source := &app{series: series}
		return verdictOf(t, New(func(context.Context, string) (metrics.Source, error) { return source, nil }), metrics.Request{
			Namespace: "shop", Workload: "web", Start: begin, StepStart: begin, Now: after(480), WarmUp: time.Minute, Weight: 5000,
			StablePods: strings.Fields(stablePair), CanaryPods: strings.Fields(canaryPair), Templates: []metrics.Template{template(m)},
			StableServices: []string{"web"}, CanaryServices: []string{"web-canary"},
			Requests: &metrics.RequestCounters{
				Total: []v1alpha1.Selector{"http_requests_total"}, Failed: []v1alpha1.Selector{`http_requests_total{status=~"5.."}`},
				Started: []v1alpha1.Selector{"started_total"}, ServiceLabel: "backend",
			},
		})
	}
	ofCalls := func(behaviors ...behavior) metrics.Verdict {
		f := newCallers(600, []string{"c1"}, behaviors...)
		return verdictOf(t, f.evaluator(), f.request(490, clientCalls()))
	}
	stable := fleet(3, -4000, 10, 0.002)
	beside := func(pods ...pod) fixture { return fixture{pods: withPods(stable, pods...)} }
	ok := func(owners string, rate float64) exported { return answers(owners, "/items", "200", rate) }
	open := func(owners string, n float64) exported {
		return exported{owners: owners, labels: "open", value: func(float64) float64 { return n }}
	}
	active := httpErrors(func(m *v1alpha1.RatioMetric) { m.Active = "open" })
	late := beside(failingOnly(steady("canary-1", 0, 10, 0.5), 900, 1e9))
	// A want has the canary's value, the stable value and the note. # stands for digits.
	for name, tc := range map[string]struct {
		got   metrics.Verdict
		value v1alpha1.VerdictValue
		want  string
	}{
		"Errors":      {of(beside(canaries(0.064)...), errorRate(""), 600), fail, "6.4%|0.19%|"},
		"NoErrors":    {of(beside(canaries(0)...), errorRate(""), 600), pass, "0%|0.19%|"},
		"NoRequests":  {of(beside(steady("canary-1", 0, 0, 0)), errorRate("1%"), 30), inconclusive, "||"},
		"Late":        {of(late, errorRate(""), 1000), fail, "4#%|0.#%|in the worst period"},
		"OnePod":      {of(beside(steady("canary-1", 0, 10, 0.8), steady("canary-2", 0, 10, 0)), errorRate(""), 600), fail, "40%|0.19%|nearly all from pod canary-1"},
		"Limit":       {of(beside(canaries(0.064)...), errorRate("1%"), 600), fail, "6.4%|0.19%|limit 1%"},
		"LateLimit":   {of(late, errorRate("10%"), 1000), fail, "50%|0.#%|in the worst period; limit 10%"},
		"WithinLimit": {of(beside(canaries(0)...), errorRate("1%"), 600), pass, "0%|0.19%|limit 1%"},
		"Before":      {of(fixture{pods: withPods(untilStart(0, stable...), canaries(0.5)...)}, errorRate(""), 90, withAllTraffic), fail, "50%|0.2%|measured earlier"},
		"Rolling":     {newRollingUpdate(30, 0.5, rollingFrom).verdict(t, signal(), nil), fail, "46%||limit 1%; the new version's value includes the remaining stable pods"},
		"Count":       {of(beside(canaries(0.05)...), crashes(), 600), fail, "30 per minute and pod|1.2|"},
		"Gauge":       {of(fixture{pods: withPods(using("stable", 6, -4000, 100e6), using("canary", 6, 0, 300e6)...)}, inUse(), 310), fail, "3#M|1#M|"},
		"Condition":   {of(fixture{pods: canaries(0), value: between(0, 95, always(0.9), always(0.2))}, latency(), 122), fail, "0.9||must be at most 0.5"},
		"Latency":     {ofApp(httpLatency(), durations(stablePair, "", 20, 0.25, 0.02), durations(canaryPair, "", 20, 0.25, 0.4)), fail, "40% over 250ms|2.0%|"},
		"Refused":     {ofApp(httpErrors(withRefused), ok(stablePair, 5), ok(canaryPair, 4), answers(canaryPair, "none", "404", 1)), fail, "20% refused|0%|"},
		"Hangs":       {ofApp(active, ok(everyPod, 5), open(stablePair, 1), open(canaryPair, 90)), fail, "90 open requests|1|in the busiest pod of each"},
		"MayHang":     {ofApp(active, ok(everyPod, 5), open(stablePair+" canary-1", 1), open("canary-2", 90)), noFailure, "90 open requests|1|in the busiest pod of each"},
		"Unanswered":  {ofApp(signal(), counter("web web-canary", "started_total", 20), ok("web", 20), ok("web-canary", 14)), fail, "30% unanswered|0%|"},
		"FailedCalls": {ofCalls(when("c", 0, callersEnd, "payments", callsFail(1))), fail, "100% failed calls to payments|0.#%|"},
		"Flood": {
			ofCalls(when("c", 0, callersEnd, "payments", callsPerRequest(3)), when("", 300, callersEnd, "payments", callsFail(0.2))),
			fail, "3.0 calls to payments per request|1.0|now #% of the stable pods' calls to payments fail, 0.#% before",
		},
	} {
		m := tc.got.Metrics[0]
		got, want := m.CanaryValue+"|"+m.StableValue+"|"+m.Note, "^"+strings.ReplaceAll(regexp.QuoteMeta(tc.want), "#", `\d+`)+"$"
		if m.Verdict != tc.value || !regexp.MustCompile(want).MatchString(got) {
			t.Errorf("%s: got %s %q (%s), want %s %q", name, m.Verdict, got, m.Message, tc.value, tc.want)
		}
		for _, d := range tc.got.Declines {
			if tc.got.Metric(d.Metric) != &tc.got.Metrics[0] {
				t.Errorf("%s: the decline in %s has no metric", name, d.Metric)
			}
		}
	}
}

func TestDecisive(t *testing.T) {
	advisory, unconfirmed, final := outcome{value: fail}, outcome{value: fail, needsSecondPod: true}, outcome{value: fail}
	for want, outcomes := range map[string][]outcome{
		"":  {advisory, {value: pass}},
		"b": {advisory, unconfirmed, unconfirmed},
		"c": {advisory, unconfirmed, final, final},
	} {
		c := newCombination(metrics.Request{})
		for i, o := range outcomes {
			m := v1alpha1.Metric{Name: "abcd"[i : i+1]}
			if i == 0 {
				m.Role = v1alpha1.RoleAdvisory
			}
			c.add(template(m), m, o)
		}
		if got := evidence.Decisive(c.verdict().Metrics); (got == nil) != (want == "") || got != nil && got.Name != want {
			t.Errorf("got %+v, want the metric %q", got, want)
		}
	}
}

func TestRoundingKeepsTheSide(t *testing.T) {
	for want, got := range map[string]string{
		"10.3%":    shareText(judge.Counts{Bad: 103, Total: 1000}, 0.1),
		"99.9%":    shareText(judge.Counts{Bad: 999, Total: 1000}, 1),
		"0.00001%": shareText(judge.Counts{Bad: 1, Total: 1e7}, 1),
		"0.99899":  roundBeside(0.998991, 0.999, 4),
		"1235000":  roundBeside(1234567, 1000, 4),
		"1e+300":   roundBeside(1e300, 0, 4),
	} {
		if got != want {
			t.Errorf("got %s, want %s", got, want)
		}
	}
}
