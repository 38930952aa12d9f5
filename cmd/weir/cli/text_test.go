package cli

import (
	"encoding/json"
	"errors"
	"strings"
	"testing"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/cmd/weir/internal/fixture"
	"github.com/weir-dev/weir/cmd/weir/internal/inspect"
	"github.com/weir-dev/weir/cmd/weir/internal/render"
	"github.com/weir-dev/weir/rollout/explain"
)

func TestUserTextIsSanitized(t *testing.T) {
	const text = "start\x1b[2J\u009b\u202e\r\nforged"
	r := fixture.Rollout(v1alpha1.ReasonRolledBack, text, func(r *v1alpha1.Rollout) {
		r.Status.Release = v1alpha1.ReleaseStatus{
			Number: 1, Stage: v1alpha1.StageProgressing, ChangeAuthor: text, ReleaseChange: v1alpha1.ReleaseChange{Change: text, ChangeRef: text},
			Gates: []v1alpha1.GateStatus{{Message: text}},
		}
		r.Status.WaitingFor, r.Status.Analysis.Message = text, text+"!"
		r.Status.History = []v1alpha1.HistoryEntry{{Message: text, Approvers: []string{text}}}
	})
	var shot inspect.Snapshot
	shot.Subject = explain.SubjectOf(r)
	report := &inspect.Report{View: shot.Subject.View(fixture.Noon), Facts: explain.Explanation{Obstacles: []string{text}, Split: text}}
	var out, asJSON strings.Builder
	render.Progress(&out)(shot.State)
	header, rows := render.List{Wide: true}.States([]*explain.Subject{explain.SubjectOf(r)}, fixture.Noon)
	_, yamlErr := printObject(&out, formatYAML, r.Status)
	_, jsonErr := printObject(&asJSON, formatJSON, text)
	s := &session{out: &out}
	if err := errors.Join(yamlErr, jsonErr, render.Table(&out, header, append(rows, []string{text})), render.History(&out, shot.Subject, fixture.Noon),
		render.Why(&out, report, "", true, fixture.Noon), render.Status(&out, report.View, fixture.Noon), render.ChangeLog(&out, "")(shot, fixture.Noon),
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

func TestRevertWarnsOfGitOps(t *testing.T) {
	for tool, want := range map[v1alpha1.Tool]bool{"": false, v1alpha1.ToolFlux: true} {
		var out, warnings strings.Builder
		r := fixture.Rollout(v1alpha1.ReasonRolledBack, "", func(r *v1alpha1.Rollout) { r.Status.Workload.ManagedBy = tool })
		if err := (&session{out: &out, errOut: &warnings}).printReverted(r); err != nil || strings.Contains(warnings.String(), "in Git") != want {
			t.Errorf("managed by %q: warned %q, error %v", tool, &warnings, err)
		}
	}
}
