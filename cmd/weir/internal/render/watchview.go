package render

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/cmd/weir/internal/terminal"
	"github.com/weir-dev/weir/rollout/explain"
)

// draw sets the lines of the view.
func (v *view) draw() {
	if v.Err != nil {
		v.drawStale()
		return
	}
	if v.Subject == nil {
		return
	}
	v.release = v.Subject.View(v.now)
	v.release.SetPlan(v.Plan)
	v.release.OmitRepeats()
	if v.Outage != "" {
		v.release.SetControllerDown()
	}
	v.heading(v.Outage, v.Outdated())
	v.status()
	v.paragraphs("Pods", v.release.Pods...)
	v.steps()
	switch r := v.Subject.Object.(type) {
	case *v1alpha1.Rollout:
		v.traffic(r)
		v.gates(v.release.StepGates)
		v.versionLines()
		v.evidence()
	case *v1alpha1.CassandraRollout:
		v.paragraphs("Finished", v.release.Finished...)
		v.gates(v.release.StepGates)
		v.datacenters(r)
		v.evidence()
		v.paragraphs("Checks", explain.CheckLines(v.release.Checks)...)
		if at := r.Status.CheckedAt; at != nil && len(v.release.Checks) > 0 {
			v.prose("", terminal.Faint, "as of "+age(v.now, at.Time)+" ago")
		}
	}
	v.next()
	if last := len(v.lines) - 1; v.lines[last] == "" {
		v.lines, v.nextAt = v.lines[:last], last
	}
}

// drawStale draws the error, and below it the last view without colors, countdowns and commands.
func (v *view) drawStale() {
	old := view{Snapshot: v.Snapshot, detail: v.detail, now: v.ReadAt, width: v.width}
	old.Err = nil
	old.draw()
	banner := "✕ Not live"
	if v.Subject != nil {
		banner += ": last read " + age(v.now, v.ReadAt) + " ago"
	}
	v.lines = append(v.lines, v.Paint(terminal.Bad, banner))
	v.section("Error")
	v.prose("", terminal.Bad, v.Err.Error())
	v.gap()
	for _, line := range old.lines[:old.nextAt] {
		v.lines = append(v.lines, v.Paint(terminal.Faint, line))
	}
	v.nextAt = len(v.lines)
}

// heading draws the state, and the warnings that the controller is down or that a newer status is due.
func (v *view) heading(outage, outdated string) {
	s := v.release
	parts := []string{v.paint(terminal.Bold, s.Namespace+"/"+s.Name), v.badge(s.Badge), s.WhoActs()}
	if s.HasRelease() {
		parts = append(parts, v.paint(terminal.Faint, position(s)))
	}
	if s.TimeLeft != "" {
		parts = append(parts, v.Paint(terminal.Faint, "time left: "+s.TimeLeft))
	}
	v.lines = terminal.Fill(parts, "  ", v.width)
	v.gap()
	v.section("Warning")
	v.prose("", terminal.Bad, outage)
	v.prose("", terminal.Plain, outdated)
}

// status draws what has happened, what was changed, and the warnings.
func (v *view) status() {
	s := v.release
	v.paragraphs("Status", headline(s, v.now), s.Detail)
	if end := s.Ending(); end != nil && end.EndTime != nil && end.Result == v1alpha1.ResultPromoted && !s.HasWaitingVersion() {
		v.prose("", terminal.Plain, fmt.Sprintf("Release %d was promoted %s.", end.Number, explain.Relative(end.EndTime.Time, v.now)))
	}
	v.paragraphs("Users", s.Impact)
	v.statusEnd = len(v.lines)
	if s.HasRelease() {
		v.paragraphs("Change", s.Change())
	}
	for _, line := range s.Warnings {
		v.paragraphs("Warning", line)
	}
	if v.ClassErr != nil {
		v.paragraphs("Warning", v.ClassErr.Error())
	}
}

func (v *view) steps() {
	var steps []string
	for _, step := range v.release.Steps {
		style := terminal.Bold
		if step.State == explain.StepDone || step.State == explain.StepPending {
			style = terminal.Plain
		}
		steps = append(steps, v.symbol(step.State)+v.paint(style, strings.TrimSpace(step.Label+" "+step.Name)))
	}
	v.section("Steps")
	v.add(terminal.Fill(steps, v.Paint(terminal.Faint, " ─ "), v.room())...)
}

// traffic draws the configured share of the canary, and the other shares where they add to it.
func (v *view) traffic(r *v1alpha1.Rollout) {
	x := r.Status.Exposure
	if x.Desired == "" || !r.Status.Release.Stage.UnderWay() {
		return
	}
	share := "canary " + cmp.Or(x.Configured, "unknown")
	if v.section("Traffic"); explain.ByPods(r) {
		v.section("Share")
		share += " of the pods"
	}
	facts := []string{v.paint(terminal.Canary, share)}
	var percent float64
	if _, err := fmt.Sscanf(x.Configured, "%f%%", &percent); err == nil {
		facts = terminal.Fill([]string{v.bar(int(percent*100), int(v1alpha1.FullWeight)), facts[0]}, " ", v.room())
	}
	for _, note := range shareNotes(x, explain.ByPods(r)) {
		facts = append(facts, v.paint(terminal.Plain, note))
	}
	if x.Measured != "" {
		facts = append(facts, v.paint(terminal.Plain, "measured "+x.Measured))
	}
	v.facts(facts...)
}

func (v *view) gates(gates []explain.Gate) {
	v.section("Gates")
	for _, g := range gates {
		until := g.Until.Relative(v.now)
		if g.Type == v1alpha1.GateHold && until != "" { // Count down in seconds.
			until = g.Until.At.Sub(v.now).Round(time.Second).String() + " left"
		}
		v.prose(v.Paint(toneStyle(g.Badge.Tone), g.Badge.Symbol)+" ", terminal.Plain, gateText(g, until))
	}
}

// next draws the actions unless all is well. It leaves out those that follow the approvals.
func (v *view) next() {
	v.gap()
	v.nextAt = len(v.lines)
	s := v.release
	if s.NothingToDo || s.Group == explain.GroupStable && s.Wait.Remedy == "" {
		return
	}
	actions := s.Actions
	for i, a := range s.Actions {
		if a.Decision == v1alpha1.ActionApprove {
			actions = s.Actions[:i+1]
		}
	}
	v.actions(actions)
}

// ShortUID is the number of characters of a UID that commands have on a terminal.
const ShortUID = 8

// actions draws the actions and the way to the logs. Each command has a line of its own.
func (v *view) actions(actions []explain.Action) {
	if logs := v.release.Logs; logs != nil && v.logs {
		actions = append(slices.Clip(actions), *logs)
	}
	v.section("Next")
	for _, a := range actions {
		if a.Command == "" {
			v.prose("", terminal.Plain, a.Note)
			continue
		}
		text := a.Purpose + ", run:"
		if a.Note != "" { // It precedes the command, so that cropping cannot hide a risk.
			text = a.Purpose + ", run the command below. " + a.Note
		}
		v.prose("", terminal.Wait, text)
		uid := string(v.release.UID)
		v.lines = append(v.lines, v.paint(terminal.Bold, strings.Replace(a.CommandWith(v.clusterFlags), "--uid "+uid, "--uid "+uid[:min(len(uid), ShortUID)], 1)))
	}
}
