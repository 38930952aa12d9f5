package chart

import (
	"regexp"
	"testing"

	"github.com/weir-dev/weir/charts"
)

// TestArgoCDReasonIsRequired checks the label in the forms and in the scripts that read them. Argo CD's page
// omits an empty field, and its API then refuses the action.
func TestArgoCDReasonIsRequired(t *testing.T) {
	text, err := charts.FS.ReadFile("weir/files/argocd-actions.yaml")
	if err != nil {
		t.Fatal(err)
	}
	labels := regexp.MustCompile(`"(Reason[^"]*) for `).FindAllSubmatch(text, -1)
	if len(labels) == 0 {
		t.Fatal("no form asks for a reason")
	}
	for _, label := range labels {
		if got, want := string(label[1]), "Reason (required)"; got != want {
			t.Errorf("got the label %q, want %q", got, want)
		}
	}
}
