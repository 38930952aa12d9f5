package dashboard

import (
	"slices"
	"strings"
	"time"

	"k8s.io/apimachinery/pkg/api/meta"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/cmd/weir/progress"
	"github.com/weir-dev/weir/rollout/words"
)

// gate is a row in the list of gates or of approvals.
type gate struct {
	Badge      progress.Badge
	Name, Text string
	// Approvers are the users whose approval counts.
	Approvers []string
}

// gatesOf returns the gates of the current step, except approvals.
func gatesOf(s *subject, now time.Time) []gate {
	var rows []gate
	for i := range s.Gates {
		if g := &s.Gates[i]; g.Type != v1alpha1.GateApproval {
			name, text := progress.GateText(g)
			rows = append(rows, gate{Badge: progress.GateBadge(g), Name: name, Text: progress.RelativeTimes(s.Text(text), now)})
		}
	}
	return rows
}

// approvalsOf returns who has approved each gate of the latest release. The status names only the approvers of
// the current step and of a finished release, so the others come from decisions.
func approvalsOf(s *subject, decisions []v1alpha1.Approval, now time.Time) []gate {
	if !s.describesChange() {
		return nil
	}
	var rows []gate
	row := func(name string) *gate {
		if i := slices.IndexFunc(rows, func(g gate) bool { return g.Name == name }); i >= 0 {
			return &rows[i]
		}
		rows = append(rows, gate{Name: name, Badge: progress.Badge{Text: "Incomplete", Tone: progress.ToneStable, Symbol: "○"}})
		return &rows[len(rows)-1]
	}
	passed := progress.GateBadge(&v1alpha1.GateStatus{State: v1alpha1.GatePassed})
	for i := range decisions {
		a := &decisions[i]
		// A ring asks again in each datacenter, under another revision.
		if a.Spec.Gate == "" || a.Spec.Revision != s.Revision || !meta.IsStatusConditionTrue(a.Status.Conditions, v1alpha1.ConditionAccepted) {
			continue
		}
		g, spec := row(a.Spec.Gate), s.Approval(a.Spec.Gate)
		if a.Spec.Action == v1alpha1.ActionReject {
			g.Badge, g.Text = progress.GateBadge(&v1alpha1.GateStatus{State: v1alpha1.GateFailed}), "rejected by "+words.Line(a.Spec.Approver.Username)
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
		rows = append(rows, gate{Approvers: end.Approvers})
	}
	for _, name := range s.Release.ClassApprovals {
		row(name).Badge = passed
	}
	for _, name := range s.SkippedApprovals() {
		row(name).Badge = progress.Badge{Text: "Skipped", Tone: progress.ToneStable, Symbol: "–"}
	}
	if s.Release.Stage == v1alpha1.StageProgressing {
		for _, name := range s.Release.PendingApprovals {
			row(name).Badge = progress.Badge{Text: "Later", Tone: progress.ToneStable, Symbol: "○"}
		}
	}
	for i := range s.Gates {
		if g := &s.Gates[i]; g.Type == v1alpha1.GateApproval {
			text := progress.RelativeTimes(s.Text(g.Message), now) + progress.ApprovalTimeout(g, now)
			*row(g.Name) = gate{Badge: progress.GateBadge(g), Name: g.Name, Text: text, Approvers: g.Approvers}
		}
	}
	return rows
}

// evidenceView is the table of the latest analysis.
type evidenceView struct {
	Rows []evidenceRow
	// Lines are the findings that belong to no metric.
	Lines []string
	// AsOf is the time of the newest data. IsEarlier is true if that was before the current step.
	AsOf      time.Time
	IsEarlier bool
}

type evidenceRow struct {
	Name, Canary, Stable, Message string
	Verdict                       progress.Badge
}

// evidenceOf returns the table for the evidence of an explanation, or nil. It omits messages that are in shown.
func evidenceOf(s *subject, evidence []string, shown string, now time.Time) *evidenceView {
	if len(evidence) == 0 {
		return nil
	}
	view := &evidenceView{IsEarlier: s.IsAnalysisFromEarlierStep()}
	if end := s.Analysis.WindowEnd; end != nil {
		view.AsOf = end.Time
	}
	for _, m := range s.Analysis.Metrics {
		row := evidenceRow{Name: m.Name, Canary: words.Line(m.Canary), Stable: words.Line(m.Stable), Verdict: progress.VerdictBadge(m.Verdict)}
		if message := progress.RelativeTimes(s.Text(m.Message), now); !strings.Contains(shown, message) {
			row.Message = message
		}
		view.Rows = append(view.Rows, row)
	}
	if s.Kind != v1alpha1.KindRollout { // The evidence of a ring is only a shortened list of its metrics.
		return view
	}
	for _, line := range evidence {
		if !slices.ContainsFunc(s.Analysis.Metrics, func(m v1alpha1.MetricStatus) bool { return strings.HasPrefix(line, m.Name+": "+string(m.Verdict)) }) {
			view.Lines = append(view.Lines, progress.RelativeTimes(line, now))
		}
	}
	return view
}
