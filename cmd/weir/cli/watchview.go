package cli

import (
	"cmp"
	"fmt"
	"regexp"
	"slices"
	"strings"
	"time"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/cmd/weir/cli/terminal"
	"github.com/weir-dev/weir/cmd/weir/progress"
	"github.com/weir-dev/weir/rollout/explain"
	"github.com/weir-dev/weir/rollout/words"
)

// draw sets the lines of the view.
func (v *view) draw() {
	if v.err != nil {
		v.drawStale()
		return
	}
	if v.subject == nil {
		return
	}
	v.heading()
	switch r := v.subject.Object.(type) {
	case *v1alpha1.Rollout:
		e := v.subject.Explain(v.now)
		v.rolloutStatus(r, e.Next)
		v.warnings(slices.Concat(e.Warnings, e.Pods))
		v.steps()
		v.traffic(&e)
		v.gates(e.Gates)
		v.versionLines()
		v.evidence()
		v.next(e.Next)
	case *v1alpha1.CassandraRollout:
		e := explain.NewRing(r)
		v.section("Status")
		v.prose("", terminal.Plain, e.Message)
		v.warnings(e.Warnings)
		v.steps()
		v.gates(e.Gates)
		v.datacenters(r)
		v.evidence()
		v.section("Checks")
		for _, check := range e.Checks {
			v.prose("", terminal.Plain, fmt.Sprintf("%s %s: %s", check.Result, check.Name, check.Message))
		}
		if at := r.Status.CheckedAt; at != nil && len(e.Checks) > 0 {
			v.prose("", terminal.Faint, "as of "+age(v.now, at.Time)+" ago")
		}
		v.next(e.Next)
	}
	if last := len(v.lines) - 1; v.lines[last] == "" {
		v.lines, v.nextAt = v.lines[:last], last
	}
}

// drawStale draws the error, and below it the last view without colors, countdowns and commands.
func (v *view) drawStale() {
	old := view{snapshot: v.snapshot, detail: v.detail, now: v.readAt, width: v.width}
	old.err = nil
	old.draw()
	banner := "✕ Not live"
	if v.subject != nil {
		banner += ": last read " + age(v.now, v.readAt) + " ago"
	}
	v.lines = append(v.lines, v.Paint(terminal.Bad, banner))
	v.section("Error")
	v.prose("", terminal.Bad, v.err.Error())
	v.gap()
	for _, line := range old.lines[:old.nextAt] {
		v.lines = append(v.lines, v.Paint(terminal.Faint, line))
	}
	v.nextAt = len(v.lines)
}

func (v *view) heading() {
	s := v.subject
	parts := []string{v.paint(terminal.Bold, s.Namespace+"/"+s.Name), v.badge(progress.State(s, v.now))}
	if progress.HasRelease(s) {
		parts = append(parts, v.Paint(terminal.Faint, fmt.Sprintf("release %d", s.Release.Number)))
	}
	if left := progress.TimeLeft(s, v.now); left != "" && v.outage == "" {
		parts = append(parts, v.Paint(terminal.Faint, "time left: "+left))
	}
	v.lines = terminal.Fill(parts, "  ", v.width)
	v.gap()
	v.section("Warning")
	v.prose("", terminal.Bad, v.outage)
	if v.state.staleNote != "" && v.state.outcome != outcomeFailed {
		v.prose("", terminal.Plain, "This may be outdated: "+v.state.staleNote+".")
	}
	if progress.HasRelease(s) {
		v.section("Change")
		v.prose("", terminal.Plain, s.Change())
	}
}

// rolloutStatus draws the Ready message, unless it only repeats the step and what the release waits for.
func (v *view) rolloutStatus(r *v1alpha1.Rollout, advice []string) {
	s := v.subject
	_, notes, waits := strings.Cut(s.Message, "; waiting for "+r.Status.WaitingFor)
	v.section("Status")
	if waits && (s.Release.Stage.GoesUp() || s.Release.Stage == v1alpha1.StageAdopting) && s.State != v1alpha1.ReasonHeld && !strings.ContainsAny(notes, ";.") {
		atGate := slices.ContainsFunc(s.Gates, func(g v1alpha1.GateStatus) bool { return g.State == v1alpha1.GateWaiting })
		if !atGate || s.Release.VerifiedAt == nil || s.IsPaused {
			v.prose("", terminal.Plain, progress.Phrase(s, v.now))
		}
		return
	}
	if end := s.Ending(); end != nil && end.EndTime != nil && end.Result == v1alpha1.ResultPromoted && s.State == v1alpha1.ReasonStable {
		v.prose("", terminal.Plain, fmt.Sprintf("Release %d was promoted %s", end.Number, progress.Relative(end.EndTime.Time, v.now)))
		if !strings.Contains(s.Message, ";") {
			return
		}
	}
	message := s.Text(s.Message)
	if s.Release.Stage == v1alpha1.StageAborted {
		message = withoutAdvice(message, strings.Join(advice, " "))
	}
	v.prose("", terminal.Plain, message)
}

// adviceClause matches a clause of a message that quotes commands.
var adviceClause = regexp.MustCompile(`; [^;.']*(?:'kubectl weir [^']*'[^;.']*)+`)

// withoutAdvice removes the clauses of message whose commands are all in advice.
func withoutAdvice(message, advice string) string {
	return adviceClause.ReplaceAllStringFunc(message, func(clause string) string {
		for i, part := range strings.Split(clause, "'") {
			if isQuoted := i%2 == 1; isQuoted && !strings.Contains(advice, part) {
				return clause
			}
		}
		return ""
	})
}

func (v *view) warnings(lines []string) {
	v.statusEnd = len(v.lines)
	if v.classErr != nil {
		lines = append(lines, v.classErr.Error())
	}
	for _, line := range lines {
		v.section("Warning")
		v.prose("", terminal.Plain, line)
	}
}

func (v *view) steps() {
	var steps []string
	for _, step := range progress.Steps(v.subject, v.now) {
		style := terminal.Bold
		if step.State == progress.StepDone || step.State == progress.StepPending {
			style = terminal.Plain
		}
		steps = append(steps, v.symbol(step.State)+v.paint(style, strings.TrimSpace(step.Label+" "+step.Name)))
	}
	v.section("Steps")
	v.add(terminal.Fill(steps, v.Paint(terminal.Faint, " ─ "), v.room())...)
}

// traffic draws the configured share of the canary, and the other shares where they add to it.
func (v *view) traffic(e *explain.Explanation) {
	x := e.Exposure
	if x.Desired == "" {
		return
	}
	share := "canary " + cmp.Or(x.Configured, "unknown")
	if v.section("Traffic"); e.ByPods {
		v.section("Share")
		share += " of the pods"
	}
	facts := []string{v.paint(terminal.Canary, share)}
	var percent float64
	if _, err := fmt.Sscanf(x.Configured, "%f%%", &percent); err == nil {
		facts = terminal.Fill([]string{v.bar(int(percent*100), int(v1alpha1.FullWeight)), facts[0]}, " ", v.room())
	}
	if x.Desired != x.Configured {
		facts = append(facts, v.paint(terminal.Plain, "allowed "+x.Desired))
	}
	if x.Accepted != x.Configured && !e.ByPods {
		facts = append(facts, v.paint(terminal.Plain, "accepted "+cmp.Or(x.Accepted, "unknown")))
	}
	if x.Measured != "" {
		facts = append(facts, v.paint(terminal.Plain, "measured "+x.Measured))
	}
	v.facts(facts...)
}

func (v *view) gates(gates []v1alpha1.GateStatus) {
	v.section("Gates")
	for i := range gates {
		g := &gates[i]
		name, message := progress.GateText(g)
		text := strings.TrimSuffix(name+": "+message, ": ")
		if g.Type == v1alpha1.GateHold && g.Deadline != nil { // Count down in seconds.
			left := max(g.Deadline.Sub(v.now), 0).Round(time.Second)
			text = strings.Replace(text, "until "+words.Clock(g.Deadline.Time), left.String()+" left", 1)
		}
		if len(g.Approvers) > 0 {
			text += " (" + strings.Join(g.Approvers, ", ") + ")"
		}
		state := progress.GateBadge(g)
		v.prose(v.Paint(toneStyle(state.Tone), state.Symbol)+" ", terminal.Plain, text+progress.ApprovalTimeout(g, v.now))
	}
}

// evidence draws the verdict and the values of each metric, and the notices.
func (v *view) evidence() {
	s, a := v.subject, v.subject.Analysis
	if v.gap(); !progress.HasRelease(s) {
		return
	}
	v.section("Evidence")
	var rows [][]string
	for _, m := range a.Metrics {
		row := []string{v.paint(terminal.Plain, m.Name), v.badge(progress.VerdictBadge(m.Verdict))}
		for _, value := range [][2]string{{"canary", m.Canary}, {"stable", m.Stable}} {
			if value[1] != "" {
				row = append(row, v.Paint(terminal.Faint, value[0])+" "+v.paint(terminal.Plain, value[1]))
			}
		}
		rows = append(rows, row)
	}
	said := s.Message
	for i, line := range terminal.Table(rows, 2) {
		if terminal.Width(line) <= v.room() {
			v.add(line)
		} else {
			v.add(terminal.Fill(rows[i], "  ", v.room())...)
		}
		m := &a.Metrics[i]
		if (v.reasons && m.Verdict != v1alpha1.VerdictPass || m.Verdict == v1alpha1.VerdictFail) && !strings.Contains(s.Message, m.Message) {
			v.prose("  ", terminal.Faint, s.Text(m.Message))
		}
		said += m.Name + ": " + m.Message
	}
	if (v.reasons || len(rows) == 0) && !strings.Contains(said, a.Message) {
		v.prose("", terminal.Faint, s.Text(a.Message))
	}
	if a.WindowEnd != nil && len(rows) > 0 { // The controller does not record every evaluation.
		asOf := "as of " + age(v.now, a.WindowEnd.Time) + " ago"
		if s.IsAnalysisFromEarlierStep() {
			asOf += ", before this step"
		}
		v.prose("", terminal.Faint, asOf)
	}
	v.section("Noticed")
	for _, notice := range s.Release.Notices {
		v.prose("", terminal.Plain, notice.Message)
	}
}

// next draws the commands for the waiting approvals, or else advice if the release does not advance by itself.
func (v *view) next(advice []string) {
	s := v.subject
	v.gap()
	v.nextAt = len(v.lines)
	if gates := s.PendingApprovals(); len(gates) > 0 && !s.IsPaused && s.State != v1alpha1.ReasonHeld {
		for _, gate := range gates {
			text := "To approve, run:"
			if channel := s.ChannelOf(gate); channel != "" {
				text = "Channel " + channel + " decides. To approve it yourself, run:"
			}
			for _, d := range s.Decisions() {
				if d.Action == v1alpha1.ActionApprove && d.Gate == gate {
					text = d.Consequence + " " + text
				}
			}
			v.section("Next")
			v.prose("", terminal.Wait, text)
			v.lines = append(v.lines, v.paint(terminal.Bold, s.DecisionCommand("approve", gate)+v.clusterFlags))
		}
		return
	}
	if s.Attention(v.now) < explain.UnderWay || progress.HasFault(s) || s.IsPaused || s.HasWaitingVersion() || s.State == v1alpha1.ReasonFrozen {
		v.section("Next")
		for _, line := range advice {
			v.prose("", terminal.Plain, line)
		}
	}
}
