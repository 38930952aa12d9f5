package cli

import (
	"encoding/json"
	"errors"
	"strings"
	"testing"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/rollout/explain"
	"github.com/weir-dev/weir/rollout/words"
)

func TestUserTextIsSanitized(t *testing.T) {
	const text = "start\x1b[2J\u009b\u202e\r\nforged"
	r := rolloutIn(v1alpha1.ReasonRolledBack, text, func(r *v1alpha1.Rollout) {
		r.Status.Release = v1alpha1.ReleaseStatus{
			Number: 1, Stage: v1alpha1.StageProgressing, ChangeAuthor: text, ReleaseChange: v1alpha1.ReleaseChange{Change: text, ChangeRef: text},
			Gates: []v1alpha1.GateStatus{{Message: text}},
		}
		r.Status.WaitingFor, r.Status.Analysis.Message = text, text+"!"
		r.Status.History = []v1alpha1.HistoryEntry{{Message: text, Approvers: []string{text}}}
	})
	e := explanation{explain.New(r, noon)}
	e.Obstacles, e.Split = []string{text}, text
	var out, asJSON strings.Builder
	out.WriteString(e.text() + watchText(r))
	reportProgress(&out)(releaseState{rollout: r})
	header, rows := rolloutTable([]v1alpha1.Rollout{*r}, false, true, noon)
	_, yamlErr := printObject(&out, formatYAML, r.Status)
	_, jsonErr := printObject(&asJSON, formatJSON, text)
	s := &session{out: &out}
	if err := errors.Join(yamlErr, jsonErr, table(&out, header, append(rows, []string{text})), table(&out, historyHeader(), historyRows(explain.History(r.Status.History, noon))),
		s.printf("%s %v\n", text, errors.New(text))); err != nil {
		t.Fatal(err)
	}
	if got := out.String() + asJSON.String(); strings.ContainsAny(got, "\x1b\u009b\u202e\r") || strings.Contains(got, "\nforged") {
		t.Errorf("got %q", got)
	}
	var back string
	if err := json.Unmarshal([]byte(asJSON.String()), &back); err != nil || back != text {
		t.Errorf("JSON has %q (%v), want the text unchanged", back, err)
	}
	if got := (printableError{errors.New(text)}).Error(); strings.ContainsAny(got, "\x1b\u009b\u202e\r") {
		t.Errorf("an error says %q", got)
	}
}

func TestOutageAfterRollbackFails(t *testing.T) {
	for stage, want := range map[v1alpha1.Stage]outcome{v1alpha1.StageAborted: outcomeFailed, v1alpha1.StageProgressing: outcomeWaiting} {
		r := rolloutIn(v1alpha1.ReasonServiceDown, "", func(r *v1alpha1.Rollout) { r.Status.Release.Stage = stage })
		if got := outcomeOf(r); got != want {
			t.Errorf("ServiceDown in stage %s: outcome %d, want %d", stage, got, want)
		}
	}
}

func TestRevertWarnsOfGitOps(t *testing.T) {
	for tool, want := range map[v1alpha1.Tool]bool{"": false, v1alpha1.ToolFlux: true} {
		var out, warnings strings.Builder
		r := rolloutIn(v1alpha1.ReasonRolledBack, "", func(r *v1alpha1.Rollout) { r.Status.Workload.ManagedBy = tool })
		if err := (&session{out: &out, errOut: &warnings}).printReverted(r); err != nil || strings.Contains(warnings.String(), "in Git") != want {
			t.Errorf("managed by %q: warned %q, error %v", tool, &warnings, err)
		}
	}
}

// TestUserTextGetsNoPreconditions checks that precondition flags are added only to Weir's own commands, not to
// text from users.
func TestUserTextGetsNoPreconditions(t *testing.T) {
	r := rolloutIn(v1alpha1.ReasonHeld, "", func(r *v1alpha1.Rollout) {
		reference := words.Reference(r.Namespace, r.Name)
		r.Status.Release = v1alpha1.ReleaseStatus{
			Number: 1, Stage: v1alpha1.StageProgressing, ReleaseChange: v1alpha1.ReleaseChange{ChangeRef: "run " + words.Command("promote", reference)},
			Gates: []v1alpha1.GateStatus{{Message: "run " + words.Command("abort", reference)}},
		}
	})
	if notice := explain.SubjectOf(r).Notice(v1alpha1.EventStarted, "", noon); strings.Contains(notice.Details[0], "--release") {
		t.Errorf("the chat says %q", notice.Details[0])
	}
	if view := watchText(r); !strings.Contains(view, "--release 1") {
		t.Errorf("watch shows %q", view)
	}
}
