package gate

import (
	"strings"
	"testing"

	"github.com/weir-dev/weir/apis/v1alpha1"
)

func TestRenameIsNotCalledHarm(t *testing.T) {
	step := Step{Terms: Terms{IsEnforced: true}, Verdict: &Verdict{Doubt: "errors: b instead of a", Findings: []v1alpha1.Finding{{Type: v1alpha1.FindingRenamed}}}}
	first := step.Harm()
	for _, g := range []*Gate{first, RecordedHarm([]v1alpha1.GateStatus{first.GateStatus}, "web")} {
		for _, text := range []string{g.Summary(), g.Wait.Message} {
			if strings.Contains(text, "harm") || !strings.Contains(text, "renamed a metric") {
				t.Errorf("got %q, want it to speak of a renamed metric", text)
			}
		}
	}
}
