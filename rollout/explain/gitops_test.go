package explain

import (
	"fmt"
	"strings"
	"testing"

	"github.com/weir-dev/weir/apis/v1alpha1"
)

func TestAdviceUnderGit(t *testing.T) {
	for _, tool := range []v1alpha1.Tool{"", v1alpha1.ToolHelm, v1alpha1.ToolArgoCD, v1alpha1.ToolFlux} {
		at := func(stage v1alpha1.Stage, next string) *Subject {
			r := pay(nil)
			r.Status.Workload.ManagedBy, r.Status.Release.Stage, r.Status.Next.Revision = tool, stage, next
			return SubjectOf(r)
		}
		for name, advice := range map[string]any{
			"Actions":   at(v1alpha1.StageProgressing, "").View(noon).Actions,
			"Decisions": at(v1alpha1.StageProgressing, "").Decisions(),
			"TooEarly":  at(v1alpha1.StageIdle, "w8").Applicable(v1alpha1.ActionAbort, ""),
			"TooLate":   at(v1alpha1.StageAdopting, "").Applicable(v1alpha1.ActionAbort, ""),
		} {
			got := fmt.Sprint(advice)
			edits := strings.Contains(got, "--revert") || strings.Contains(got, "weir undo")
			if strings.Contains(got, "revert the change in Git") != tool.SyncsFromGit() || edits && tool.SyncsFromGit() {
				t.Errorf("%s: %q does not fit the tool %q", name, got, tool)
			}
		}
	}
}

func TestWithdrawals(t *testing.T) {
	// Each letter is a release of that version, newest first. A revert has ended the lowercase ones.
	for releases, want := range map[string]string{"": "", "b": "", "bc": "", "Bbb": "", "bBb": "", "bbbbc": "4 times in a row, in releases 4 to 7"} {
		r := pay(nil)
		r.Status.Workload.ManagedBy, r.Status.Release.Stage, r.Status.History = v1alpha1.ToolFlux, v1alpha1.StageIdle, nil
		for i, letter := range strings.Split(releases, "") {
			h := v1alpha1.HistoryEntry{Number: int64(7 - i), Revision: fmt.Sprint(i), VersionHash: strings.ToLower(letter)}
			if letter == h.VersionHash {
				h.Cause = v1alpha1.CauseReverted
			}
			r.Status.History = append(r.Status.History, h)
		}
		got := strings.Join(SubjectOf(r).View(noon).Warnings, " ")
		if !strings.Contains(got, want) || strings.Contains(got, "RetryOnFailure") != (want != "") {
			t.Errorf("%q: got %q, want %q", releases, got, want)
		}
	}
}
