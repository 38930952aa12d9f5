package evaluate

import (
	"testing"

	"github.com/weir-dev/weir/apis/evidence"
	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/metrics"
)

func guardrail(m v1alpha1.Metric) v1alpha1.Metric {
	m.Name, m.Role = "guardrail", v1alpha1.RoleGuardrail
	return m
}

// holdsAnyStep reports whether v also keeps a step that needs no Pass from ending.
func holdsAnyStep(v metrics.Verdict) bool {
	return v.Reason == evidence.ReasonMeasuring || v.Wait.Until.After(v.NextLook)
}

// TestGuardrail checks the verdict of a Guardrail beside a required metric, which passes at 100 requests a second.
func TestGuardrail(t *testing.T) {
	good, bad := always(0.2), always(0.9)
	for name, tc := range map[string]struct {
		metric            v1alpha1.Metric
		value             func(float64) metrics.Value
		at, rate, failing float64
		want              v1alpha1.VerdictValue
		holds             bool
	}{
		"NotDue":        {latency(), good, 20, 100, 0, inconclusive, true},
		"NotSeen":       {latency(), lacks(metrics.NoSeries), 92, 100, 0, inconclusive, true},
		"Missing":       {latency(), lacks(metrics.NoSeries), 300, 100, 0, noData, false},
		"Good":          {latency(), good, 62, 100, 0, pass, false},
		"GoodIsNoProof": {latency(), good, 300, 0.01, 0, inconclusive, false},
		"Bad":           {latency(), between(0, 50, good, bad), 91, 100, 0, inconclusive, true},
		"BadInLongStep": {latency(), between(0, 290, good, bad), 302, 100, 0, pass, true},
		"Recovered":     {latency(), between(50, 70, bad, good), 92, 100, 0, pass, false},
		"Fails":         {latency(), bad, 92, 100, 0, fail, false},
		"StrictLimit":   {errorRate("0.001%"), nil, 62, 100, 0, pass, false},
		"AboveLimit":    {errorRate("1%"), nil, 62, 100, 0.011, pass, true},
		"FarAboveLimit": {errorRate("1%"), nil, 62, 100, 0.1, fail, true},
	} {
		t.Run(name, func(t *testing.T) {
			f := fixture{scrape: 15, value: tc.value, pods: []pod{steady("canary-1", 0, tc.rate, tc.failing)}}
			r := f.request(tc.at, template(errorRate("50%"), guardrail(tc.metric)))
			r.StepStart = begin
			if got := verdictOf(t, f.evaluator(), r); got.Step != tc.want || holdsAnyStep(got) != tc.holds {
				t.Errorf("got %s (%s) %q and the wait %+v, want %s", got.Step, got.Reason, got.Message, got.Wait, tc.want)
			}
			r.Templates = []metrics.Template{template(tc.metric)}
			if got := verdictOf(t, f.evaluator(), r); holdsAnyStep(got) {
				t.Errorf("as a required metric, got the reason %s and the wait %+v", got.Reason, got.Wait)
			}
		})
	}
}

func TestGuardrailAloneIsNoEvidence(t *testing.T) {
	f := fixture{scrape: 15, value: always(0.2)}
	r := f.request(62, template(guardrail(latency())))
	r.StepStart = begin
	if got := verdictOf(t, f.evaluator(), r); got.Step != pass || !got.NoControl {
		t.Errorf("got %s %q, and NoControl is %t", got.Step, got.Message, got.NoControl)
	}
}

func TestGuardrailAloneNeedsRequests(t *testing.T) {
	f := fixture{scrape: 15, pods: []pod{steady("canary-1", 0, 0.01, 0)}}
	r := f.request(300, template(guardrail(errorRate("1%"))))
	r.StepStart = begin
	if got := verdictOf(t, f.evaluator(), r); got.Step != inconclusive {
		t.Errorf("got %s %q, want %s", got.Step, got.Message, inconclusive)
	}
}

func TestGuardrailWaitsWhileBothVersionsFail(t *testing.T) {
	f := fixture{scrape: 15, pods: []pod{steady("canary-1", 0, 100, 0.1), steady("stable-1", -4000, 100, 0.1)}}
	r := f.request(120, template(errorRate("50%"), guardrail(errorRate("1%"))))
	r.StepStart = begin
	if got := verdictOf(t, f.evaluator(), r); got.Step == fail || !holdsAnyStep(got) {
		t.Errorf("got %s %q and the wait %+v", got.Step, got.Message, got.Wait)
	}
}
