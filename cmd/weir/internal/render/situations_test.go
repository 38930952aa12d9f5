package render

import (
	"encoding/json"
	"os"
	"regexp"
	"strings"
	"testing"

	"github.com/weir-dev/weir/cmd/weir/internal/fixture"
	"github.com/weir-dev/weir/cmd/weir/internal/inspect"
	"github.com/weir-dev/weir/cmd/weir/internal/terminal"
	"github.com/weir-dev/weir/rollout/explain"
	"github.com/weir-dev/weir/rollout/statustest"
)

// situation returns what why prints about a status that the controller has written: in an end-to-end suite, or
// for the ring in a simulation.
func situation(t *testing.T, name string, withDetails bool) string {
	t.Helper()
	var sample statustest.Sample
	text, err := os.ReadFile("testdata/" + name + ".json")
	if err == nil {
		err = json.Unmarshal(text, &sample)
	}
	if err != nil {
		t.Fatal(err)
	}
	var b strings.Builder
	s := explain.SubjectOf(sample.Object())
	if err := Why(&b, &inspect.Report{View: s.View(sample.Now), Facts: s.Explain(sample.Now)}, "", withDetails, sample.Now); err != nil {
		t.Fatal(err)
	}
	return b.String()
}

// TestWhyFitsOneScreen checks the size of common reports, and that no two of their lines have the same figure.
func TestWhyFitsOneScreen(t *testing.T) {
	figure := regexp.MustCompile(`[\d.]*[1-9][\d.]*(%|ms| of \d+)`)
	for name, want := range map[string][]string{
		"analyzing":      {"Analyzing Weir acts next", "Users No sign", "latency p95", "Nothing to do", "kubectl logs -l pod-template-hash="},
		"looks-worse":    {"Looks worse a person should look", "Users May be affected", "(0/1045) Looks worse", "kubectl weir abort"},
		"rolled-back":    {"Rolled back a person must act", "Users Not affected", `because of the metric "latency"`, "p95 409ms p95 319ms Fail", "stable v1 serves"},
		"held":           {"Held a person must act", "redirected 0% Needs a decision", "Users Not affected", "kubectl weir approve shop finding-"},
		"approval":       {"Needs approval a person must act", "Users No sign", "Pass", "kubectl weir approve"},
		"no-metrics":     {"Metrics are missing", "Users Unknown", "No data", "kubectl weir check"},
		"stable-failing": {"Degraded a person must act", "Users Affected", "The stable version fails", "The failing stable version then serves all users", "kubectl weir promote"},
		"predecessor":    {"Waiting Weir acts next", "Users Not affected", "kubectl weir expedite"},
		"wrong-share":    {"does not match the weight", "79.87%", "kubectl weir check"},
		"ring":           {"Held a person must act", "timeouts 6.4% 0.1% Fail", "still runs on 1 node", "Users May be affected", "kubectl weir abort wcr/"},
	} {
		t.Run(name, func(t *testing.T) {
			text := situation(t, name, false)
			t.Log("\n" + text)
			fixture.WantTexts(t, text, want...)
			lines, lineOf := strings.Split(strings.TrimSpace(text), "\n"), map[string]int{}
			if height := terminal.Height(lines, 100); height > 20 {
				t.Errorf("got %d lines of 100 columns, want at most 20", height)
			}
			for i, line := range lines {
				for _, f := range figure.FindAllString(line, -1) {
					if first, ok := lineOf[f]; ok && first != i {
						t.Errorf("%s is in lines %d and %d", f, first+1, i+1)
					}
					lineOf[f] = i
				}
			}
		})
	}
}

func TestWhyDetails(t *testing.T) {
	for name, detail := range map[string]string{"rolled-back": "% bad (", "held": "kubectl weir promote", "approval": "✓ Analysis"} {
		if brief, full := situation(t, name, false), situation(t, name, true); strings.Contains(brief, detail) || !strings.Contains(full, detail) {
			t.Errorf("want %q only in the second:\n%s\n%s", detail, brief, full)
		}
	}
}

// TestWhyInManual checks that the manual shows the actual output, for a Caddy with a wrong root.
func TestWhyInManual(t *testing.T) {
	out := situation(t, "caddy", false)
	if manual, err := os.ReadFile("../../../../docs/operate/plugin.md"); err != nil || !strings.Contains(string(manual), out+"```") {
		t.Errorf("docs/operate/plugin.md lacks this output (%v):\n%s", err, out)
	}
}
