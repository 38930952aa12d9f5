package dashboard

import (
	"slices"

	"k8s.io/apimachinery/pkg/api/meta"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/rollout/explain"
	"github.com/weir-dev/weir/rollout/words"
)

// approvalsOf returns who has approved each gate of the latest release. The status names only the approvers of
// the current step and of a finished release, so the others come from decisions.
func approvalsOf(s *subject, decisions []v1alpha1.Approval) []explain.Gate {
	if !s.DescribesChange() {
		return nil
	}
	var rows []explain.Gate
	row := func(name string) *explain.Gate {
		if i := slices.IndexFunc(rows, func(g explain.Gate) bool { return g.Title == name }); i >= 0 {
			return &rows[i]
		}
		rows = append(rows, explain.Gate{GateStatus: &v1alpha1.GateStatus{}, Title: name, Badge: explain.Badge{Text: "Incomplete", Tone: explain.ToneStable, Symbol: "○"}})
		return &rows[len(rows)-1]
	}
	passed := explain.GateBadge(&v1alpha1.GateStatus{State: v1alpha1.GatePassed})
	for i := range decisions {
		a := &decisions[i]
		// A ring asks again in each datacenter, under another revision.
		if a.Spec.Gate == "" || a.Spec.Revision != s.Revision || !meta.IsStatusConditionTrue(a.Status.Conditions, v1alpha1.ConditionAccepted) {
			continue
		}
		g, spec := row(a.Spec.Gate), s.Approval(a.Spec.Gate)
		if a.Spec.Action == v1alpha1.ActionReject {
			g.Badge, g.Text = explain.GateBadge(&v1alpha1.GateStatus{State: v1alpha1.GateFailed}), "rejected by "+words.Line(a.Spec.Approver.Username)
			continue
		}
		g.Approvers = append(g.Approvers, a.Spec.Approver.Username)
		if spec == nil { // The number of approvals that the gate needs is unknown.
			g.Badge.Text = "Answered"
		} else if g.Text == "" && len(g.Approvers) >= int(spec.MinApprovals) {
			g.Badge = passed
		}
	}
	if end := s.Ending(); end != nil && len(rows) == 0 && len(end.Approvers) > 0 {
		rows = append(rows, explain.Gate{GateStatus: &v1alpha1.GateStatus{Approvers: end.Approvers}})
	}
	for _, name := range s.Release.ClassApprovals {
		row(name).Badge = passed
	}
	for _, name := range s.SkippedApprovals() {
		row(name).Badge = explain.Badge{Text: "Skipped", Tone: explain.ToneStable, Symbol: "–"}
	}
	if s.Release.Stage == v1alpha1.StageProgressing {
		for _, name := range s.Release.PendingApprovals {
			row(name).Badge = explain.Badge{Text: "Later", Tone: explain.ToneStable, Symbol: "○"}
		}
	}
	for _, g := range s.StepGates {
		if g.Title = g.Name; g.Type == v1alpha1.GateApproval {
			*row(g.Name) = g
		}
	}
	return rows
}
