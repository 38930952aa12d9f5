package evaluate

import (
	"strings"
	"testing"
)

func TestPassSaysWhatItRulesOut(t *testing.T) {
	// Ten failures in two minutes are 8.3% of one request a second.
	for rate, want := range map[float64]string{1: "rules out more than 8.3% errors", 100: ""} {
		f := fixture{scrape: 15, pods: withPods(fleet(2, -4000, rate/2, 0), steady("canary-1", 0, rate/2, 0))}
		got := verdictOf(t, f.evaluator(), f.request(1200, template(errorRate(""))))
		if m := got.Metrics[0]; got.Step != pass || m.Note != want || !strings.Contains(m.Message, want) {
			t.Errorf("at %g requests a second, got %+v, want a Pass with the note %q", rate, m, want)
		}
	}
}
