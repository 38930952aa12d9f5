package explain

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"k8s.io/apimachinery/pkg/util/duration"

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

// Notice returns the notification for event. For EventWaiting, about names the waiting gate. For EventHeld, it
// is one of [Subject.Alerts], and defaults to the last.
func (s *Subject) Notice(event v1alpha1.ReleaseEvent, about string, now time.Time) Notice {
	v := s.View(now)
	n := Notice{Headline: words.Line(s.Title + " " + s.headline(event, about)), Commands: v.commands(event, about)}
	for _, line := range printable(v.details(event, about)) {
		n.Details = append(n.Details, words.Clip(line, maxDetail))
	}
	return n
}

// alert returns about if it is one of the current alerts, or else the last, which is about the release.
func (s *Subject) alert(about string) string {
	if all := s.Alerts(); len(all) > 0 && !slices.Contains(all, about) {
		return all[len(all)-1]
	}
	return about
}

// isBypass reports whether an event is about a version that rolled out without Weir.
func (s *Subject) isBypass(event v1alpha1.ReleaseEvent) bool {
	return event == v1alpha1.EventPromoted && s.Bypass() != nil
}

// headline returns a phrase that describes event, to be printed after the title.
func (s *Subject) headline(event v1alpha1.ReleaseEvent, about string) string {
	var where string
	if s.Datacenter != "" {
		where = " in " + s.Datacenter
	}
	switch event {
	case v1alpha1.EventStarted:
		return fmt.Sprintf("has started release %d", s.Release.Number)
	case v1alpha1.EventAdvanced:
		return "is at step " + s.Release.Position + strings.TrimSuffix(" ("+s.Release.StepName+")", " ()") + where
	case v1alpha1.EventWaiting:
		return "waits for approval " + about + where + s.approvalCount(about)
	case v1alpha1.EventHeld:
		switch alert := s.alert(about); {
		case alert == AlertNotManaged:
			return "is no longer managed by Weir"
		case alert == v1alpha1.ReasonServiceDown:
			return "is down"
		case alert == AlertDegraded && s.Release.Watch.Degraded != "" && s.isPromoted():
			return fmt.Sprintf("does worse since release %d was promoted", s.Release.Number)
		case alert == AlertDegraded:
			return "is degraded"
		case alert == AlertPodsKept:
			return s.rollbackHeadline()
		case alert == v1alpha1.ReasonKnownBad:
			return "runs a version that has failed before"
		case Unable(s.State):
			return "cannot release: " + s.State
		}
		return "is held" + where
	case v1alpha1.EventRolledBack:
		return s.rollbackHeadline()
	case v1alpha1.EventPromoted:
		if s.isBypass(event) {
			return "was bypassed: an unchecked version has rolled out"
		}
		return fmt.Sprintf("has promoted release %d", s.Release.Number)
	}
	return string(event)
}

// rollbackHeadline does not claim that a ring's release was undone: finished datacenters keep the new template.
func (s *Subject) rollbackHeadline() string {
	format, isUnderWay := "has rolled back release %d", s.Release.Stage == v1alpha1.StageRollingBack
	switch end := s.Ending(); {
	case end == nil && !s.hasFailed() && s.Release.Cause == "":
		return "is " + s.State
	case end != nil && end.Refused:
		format = "has refused release %d, because its version failed before"
	case s.ring != nil && isUnderWay:
		format = "is stopping release %d"
	case s.ring != nil:
		format = "has stopped release %d"
	case s.KeepsUpdatedPods:
		format = "has stopped release %d, which has failed"
	case s.Release.Recheck.Outage != "":
		format += " during an outage"
	case isUnderWay:
		format = "is rolling back release %d"
	}
	return fmt.Sprintf(format, s.Release.Number)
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
	// A fault between releases does not concern the finished one.
	if s.Release.Number == 0 || s.isBypass(event) || event == v1alpha1.EventHeld && !s.Release.Stage.UnderWay() && !s.KeepsUpdatedPods && s.Release.Watch.Degraded == "" {
		return ""
	}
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

// progress returns a sentence about the progress of the release, or "".
func (s *Subject) progress(now time.Time) string {
	share := s.Weight + " of the traffic"
	switch {
	case s.ring != nil:
		return fmt.Sprintf("Nodes updated in %s: %s.", s.Datacenter, s.Updated)
	case s.Weight == "":
		return ""
	case s.rollout.Status.Traffic.Provider == v1alpha1.ProviderKubernetes, InPlace(s.rollout):
		share = s.Weight + " of the pods"
	}
	if since := s.Release.VerifiedAt; since != nil && now.Sub(since.Time) >= time.Minute {
		return fmt.Sprintf("It has had %s for %s.", share, duration.HumanDuration(now.Sub(since.Time)))
	}
	return "It has " + share + "."
}

// details returns the lines below the headline. For a fault, they begin with what has happened and the next step.
func (v *View) details(event v1alpha1.ReleaseEvent, about string) []string {
	if event == v1alpha1.EventHeld && len(v.Evidence.Metrics) <= maxEvidence {
		v.OmitRepeats()
	}
	lines := []string{v.releaseLine(event, v.now)}
	fault := []string{words.Sentence(v.Headline), v.Detail}
	if v.Impact != "" && event == v1alpha1.EventHeld { // In the message about a rollback, it would soon be out of date.
		fault = append(fault, "Users: "+v.Impact)
	}
	if len(v.Actions) > 0 && v.Actions[0].Command == "" {
		fault = slices.Insert(fault, 1, v.Actions[0].Note)
	}
	switch end := v.Ending(); event {
	case v1alpha1.EventStarted:
		return append(lines, v.expedited()...)
	case v1alpha1.EventWaiting:
		return slices.Concat(lines, v.approvalDetails(about), v.crashes(), v.finishedDetails(), v.metrics(), abridged(v.differences()))
	case v1alpha1.EventHeld:
		if v.alert(about) == AlertDegraded {
			fault[0] = words.Sentence(v.finding())
		}
		return slices.Concat(fault, []string{v.Evidence.Message}, lines, v.metrics(), abridged(v.differences()))
	case v1alpha1.EventRolledBack:
		if c := v.Release.Cause; v.goesOn() && (c == v1alpha1.CauseFailed || c == v1alpha1.CauseDeadlineExceeded || c == v1alpha1.CauseUserAbort) {
			fault = []string{fault[0], revertOrFix, v.Detail} // No message follows when the rollback has ended.
		}
		if v.hasFailed() && v.Health != Down && !Unable(v.State) && !v.hasFault() { // Otherwise the headline is about something else.
			return slices.Concat(fault, abridged(v.SuspectSlices()), lines)
		}
		if reason := cmp.Or(v.Release.Message, cmp.Or(end, &v1alpha1.HistoryEntry{}).Message); reason != "" {
			return append(lines, "Reason: "+reason)
		}
	case v1alpha1.EventPromoted:
		lines = slices.Concat(lines, v.warnings(), abridged(v.differences()))
		if c := v.Release.Command; c.Action == v1alpha1.ActionPromote && !v.isBypass(event) {
			return append(lines, "Promoted by "+c.Username+", who skipped the remaining steps.")
		}
	case v1alpha1.EventAdvanced:
	}
	return lines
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

// finishedDetails returns how the latest finished datacenters of a ring have fared, and what it takes to undo them
// besides commands.
func (v *View) finishedDetails() []string {
	if len(v.finishedDatacenters()) == 0 {
		return nil
	}
	lines := slices.Clone(v.Finished)
	slices.Reverse(lines)
	lines = append(abridged(lines), "A rejection stops the release. "+v.ringAbortEffect())
	for _, a := range v.takeBack() {
		if a.Command == "" {
			lines = append(lines, a.Note)
		}
	}
	return lines
}

// metrics returns the verdict and values of up to maxEvidence metrics, and of as many slices.
func (v *View) metrics() (lines []string) {
	for _, m := range v.Evidence.Metrics {
		values := m.Canary
		if m.Stable != "" {
			values += " on " + v.Evidence.Header[1] + ", " + m.Stable + " on " + v.Evidence.Header[2]
		}
		lines = append(lines, words.Capitalize(m.Name)+": "+words.Join(". ", values, withNote(m.Verdict.Text, m.Note)))
	}
	return append(abridged(lines), abridged(v.SuspectSlices())...)
}

// abridged replaces the lines beyond maxEvidence with their number.
func abridged(lines []string) []string {
	if len(lines) <= maxEvidence {
		return lines
	}
	return append(lines[:maxEvidence], fmt.Sprintf("And %d more.", len(lines)-maxEvidence))
}

// commands returns the commands to suggest for event.
func (v *View) commands(event v1alpha1.ReleaseEvent, gate string) (all []Command) {
	if event == v1alpha1.EventPromoted && !v.isBypass(event) {
		return nil
	}
	var actions []Action
	switch event {
	case v1alpha1.EventHeld, v1alpha1.EventRolledBack:
		actions = v.Actions
	case v1alpha1.EventWaiting:
		for _, a := range v.Actions {
			if a.Gate == gate { // A request for approval has the risk in its details.
				actions = append(actions, Action{Purpose: a.Purpose, Command: a.Command})
			}
		}
		if v.ring != nil {
			actions = append(actions, v.takeBack()...)
		}
	default:
	}
	if v.Logs != nil && event == v1alpha1.EventHeld && v.looksHarmful() {
		actions = append(actions, *v.Logs)
	}
	for _, a := range actions {
		if a.Note != "" {
			a.Purpose += " (" + a.Note + ")"
		}
		if a.Command != "" {
			all = append(all, Command{words.Line(a.Purpose), words.Line(a.Command)})
		}
	}
	return append(all, Command{"To see more", v.command("why")})
}
