package explain

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/rollout/words"
)

// Notice is a self-contained notification about one release event.
type Notice struct {
	// Headline says what happened to which Rollout.
	Headline string
	// Details describe the release and its measurements.
	Details []string
	// Commands let the reader respond or get more information.
	Commands []Command
}

// Command is a shell command line and its purpose.
type Command struct{ Purpose, Line string }

const (
	// maxDetail is the maximum length of one detail. Chat messages are limited to about 4,000 characters.
	maxDetail = 700
	// maxEvidence is the maximum number of metrics in a notice.
	maxEvidence = 4
)

// Notice returns the notification for event. For EventWaiting, gate names the waiting gate.
func (s *Subject) Notice(event v1alpha1.ReleaseEvent, gate string, now time.Time) Notice {
	n := Notice{Headline: words.Line(s.Title + " " + s.headline(event, gate)), Commands: s.commands(event, gate)}
	if s.isAboutRelease(event) {
		n.Details = append(n.Details, s.releaseLine(event, now))
	}
	n.Details = append(n.Details, s.details(event, gate)...)
	for i := range n.Details {
		n.Details[i] = s.Text(clipOutsideCommands(n.Details[i], maxDetail))
	}
	return n
}

// clipOutsideCommands shortens a text, and drops a command that would be cut in two.
func clipOutsideCommands(text string, n int) string {
	clipped := words.Clip(text, n)
	if at := strings.LastIndex(clipped, "'kubectl "); clipped != text && at >= 0 && !strings.Contains(clipped[at+1:], "'") {
		return clipped[:at] + "…"
	}
	return clipped
}

// isAboutRelease reports whether event concerns the latest release. A problem that blocks the next
// version does not concern a finished release.
func (s *Subject) isAboutRelease(event v1alpha1.ReleaseEvent) bool {
	if event == v1alpha1.EventHeld && !s.Release.Stage.UnderWay() && (s.IsLetGo || Unable(s.State) || s.IsDown() && s.HasWaitingVersion()) {
		return false
	}
	return s.Release.Number > 0 && !s.isBypass(event)
}

// isBypass reports whether an event is about a version that rolled out without Weir.
func (s *Subject) isBypass(event v1alpha1.ReleaseEvent) bool {
	return event == v1alpha1.EventPromoted && s.Bypass() != nil
}

// headline returns a phrase that describes event, to be printed after the title.
func (s *Subject) headline(event v1alpha1.ReleaseEvent, gate string) string {
	var where string
	if s.Datacenter != "" {
		where = " in " + s.Datacenter
	}
	switch event {
	case v1alpha1.EventStarted:
		return fmt.Sprintf("has started release %d", s.Release.Number)
	case v1alpha1.EventAdvanced:
		return "is at step " + s.Release.Position + named(s.Release.StepName) + where
	case v1alpha1.EventWaiting:
		return "waits for approval " + gate + where + s.approvalCount(gate)
	case v1alpha1.EventHeld:
		switch {
		case s.IsLetGo:
			return "is no longer managed by Weir"
		case s.IsDown():
			return "is down: no stable pod is available"
		case Unable(s.State):
			return "cannot release: " + s.State
		case s.KeepsUpdatedPods:
			headline, _ := s.rollback()
			return headline
		case s.Degraded() != "":
			return fmt.Sprintf("does worse since release %d was promoted", s.Release.Number)
		}
		return "is held" + where
	case v1alpha1.EventRolledBack:
		if end := s.Ending(); end != nil && end.Refused {
			return fmt.Sprintf("has refused release %d, because its version failed before", s.Release.Number)
		}
		headline, _ := s.rollback()
		return headline
	case v1alpha1.EventPromoted:
		if s.isBypass(event) {
			return "was bypassed: an unchecked version has rolled out"
		}
		return fmt.Sprintf("has promoted release %d", s.Release.Number)
	}
	return string(event)
}

// named returns a step's name in parentheses, or "" if it has no name.
func named(step string) string {
	if step == "" {
		return ""
	}
	return " (" + step + ")"
}

// Unable reports whether no release can start in a state.
func Unable(state string) bool {
	return IsRefusal(state) || state == v1alpha1.ReasonBlocked
}

// approvalCount formats the current and required number of approvals for gate.
func (s *Subject) approvalCount(gate string) string {
	spec, status := s.Approval(gate), s.Waiting(gate)
	if spec == nil || status == nil {
		return ""
	}
	return fmt.Sprintf(", %d of %d", len(status.Approvers), max(spec.MinApprovals, 1))
}

// releaseLine describes the version and the progress of its release.
func (s *Subject) releaseLine(event v1alpha1.ReleaseEvent, now time.Time) string {
	what, revision := s.Change(), s.Revision
	if end := s.Ending(); end != nil {
		revision = end.Revision
	}
	if s.Release.Change == "" { // The images are unchanged, or an older controller did not record them.
		what = strings.TrimSuffix("revision "+revision+", "+what, ", ")
	}
	line := fmt.Sprintf("Release %d: %s.", s.Release.Number, what)
	if event == v1alpha1.EventStarted || s.Release.Stage != v1alpha1.StageProgressing {
		return line
	}
	return strings.TrimSpace(line + " " + s.progress(now))
}

// details returns the reason and the evidence for event.
func (s *Subject) details(event v1alpha1.ReleaseEvent, gate string) []string {
	switch event {
	case v1alpha1.EventStarted:
		return s.expedited()
	case v1alpha1.EventWaiting:
		return slices.Concat(s.approvalDetails(gate), s.metrics(), s.differences())
	case v1alpha1.EventHeld:
		switch {
		case s.IsLetGo:
			return []string{fmt.Sprintf("The workload has the label %s=%s and rolls out its template without steps. To hand it back to Weir, remove the label.",
				v1alpha1.RolloutLabel, v1alpha1.RolloutOff)}
		case s.IsDown(), Unable(s.State):
			return []string{s.Message}
		case s.KeepsUpdatedPods:
			return s.rollbackDetails()
		case s.Degraded() != "":
			return []string{s.Degraded()}
		}
		_, why := s.Hold()
		return slices.Concat([]string{why}, s.metrics(), s.differences())
	case v1alpha1.EventRolledBack:
		return s.rollbackDetails()
	case v1alpha1.EventPromoted:
		lines := append(s.warnings(), s.differences()...)
		if c := s.Release.Command; c.Action == v1alpha1.ActionPromote && !s.isBypass(event) {
			lines = append(lines, "Promoted by "+c.Username+", who skipped the remaining steps.")
		}
		return lines
	default:
		return nil
	}
}

// approvalDetails returns the details that approvers need to decide on gate.
func (s *Subject) approvalDetails(gate string) []string {
	g := s.Waiting(gate)
	if g == nil {
		return nil
	}
	var lines []string
	if s.Occasion(gate) != 0 { // A safety gate is not in the spec, so only its message explains it.
		lines = append(lines, g.Message)
	}
	if channel := s.ChannelOf(gate); channel != "" {
		lines = append(lines, "Weir has asked Channel "+channel+" and is waiting for its decision.")
	}
	if len(g.Approvers) > 0 {
		lines = append(lines, "Approved so far by "+strings.Join(g.Approvers, ", ")+".")
	}
	if g.Deadline != nil {
		lines = append(lines, "The gate times out at "+g.Deadline.UTC().Format("2006-01-02 15:04 MST")+".")
	}
	return lines
}

// rollbackDetails describes why a release was rolled back and what remains of it.
func (s *Subject) rollbackDetails() []string {
	var lines []string
	reason := s.Release.Message
	if end := s.Ending(); end != nil {
		reason = cmp.Or(reason, end.Message)
	}
	_, detail := s.rollback()
	if !strings.Contains(detail, reason) {
		lines = append(lines, "Reason: "+reason)
	}
	if detail != "" {
		lines = append(lines, detail)
	}
	return lines
}

// metrics returns the verdict and values of up to maxEvidence metrics.
func (s *Subject) metrics() []string {
	var lines []string
	for _, metric := range s.Analysis.Metrics {
		lines = append(lines, fmt.Sprintf("%s: %s%s", metric.Name, metric.Verdict, numbers(metric)))
	}
	return abridged(lines)
}

// differences returns up to maxEvidence entries of status.release.notices.
func (s *Subject) differences() []string { return abridged(noticed(s.Release, "")) }

// abridged replaces the lines beyond maxEvidence with their number.
func abridged(lines []string) []string {
	if len(lines) <= maxEvidence {
		return lines
	}
	return append(lines[:maxEvidence], fmt.Sprintf("And %d more.", len(lines)-maxEvidence))
}

// purposes holds the caption for each command that acts on a whole release.
var purposes = map[v1alpha1.ApprovalAction]string{
	v1alpha1.ActionPromote: "To skip the remaining steps", v1alpha1.ActionAbort: "To roll it back", v1alpha1.ActionRetry: "To release the same version again",
}

// commands returns the commands to suggest for event in the current state.
func (s *Subject) commands(event v1alpha1.ReleaseEvent, gate string) []Command {
	all := []Command{{"To see more", s.command("why")}}
	switch event {
	case v1alpha1.EventWaiting:
		return append([]Command{{"To approve", s.DecisionCommand("approve", gate)}}, all...)
	case v1alpha1.EventHeld, v1alpha1.EventRolledBack:
		if s.IsDown() && s.HasWaitingVersion() {
			all = append([]Command{{"To release the waiting version now", s.DecisionCommand("expedite")}}, all...)
		} else if s.IsDown() && !s.KeepsUpdatedPods {
			all = append([]Command{{"To restart the stable pods", s.command("restart")}}, all...)
		}
		for _, d := range s.Decisions() {
			if purpose, ok := purposes[d.Action]; ok {
				all = append(all, Command{purpose, s.DecisionCommand(strings.ToLower(string(d.Action)))})
			}
		}
		return all
	case v1alpha1.EventPromoted:
		if s.isBypass(event) {
			return all
		}
		return nil
	default:
		return all
	}
}
