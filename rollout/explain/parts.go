package explain

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/rollout/words"
)

// Part is a titled section of an explanation.
type Part struct {
	Title string
	Lines []string
	// IsProse is true if the lines can be long paragraphs.
	IsProse bool
}

// Share is one measure of the canary's share of the traffic, such as the configured weight.
type Share struct{ Name, Value string }

// Titles of the traffic and gate sections.
const (
	SharesTitle    = "The canary's share of the traffic"
	GatesTitle     = "Gates of this step"
	RingGatesTitle = "Gates"
)

const pendingTitle = "Commands that have not been carried out"

// Standing returns the state and the current step in a few words.
func (e *Explanation) Standing() string {
	if e.Position == "" || e.State == v1alpha1.ReasonStable {
		return e.State
	}
	return e.State + " at step " + e.Position
}

// SharesHeading returns the title for [Explanation.Shares].
func (e *Explanation) SharesHeading() string {
	if e.ByPods {
		return "The canary's share of the pods"
	}
	return SharesTitle
}

// Shares returns the canary's allowed, configured, accepted and measured share of the traffic, or nil if
// the release has no exposure.
func (e *Explanation) Shares() []Share {
	x := e.Exposure
	if x.Desired == "" {
		return nil
	}
	if e.ByPods {
		shares := []Share{{"allowed", x.Desired}, {"updated", cmp.Or(x.Configured, "unknown")}}
		if x.MeasuredRequests > 0 {
			shares = append(shares, Share{"measured", fmt.Sprintf("%s of %d events", x.Measured, x.MeasuredRequests)})
		}
		return shares
	}
	measured := Share{"measured", cmp.Or(x.Measured, "nothing at this weight")}
	if x.MeasuredRequests > 0 {
		measured.Value += fmt.Sprintf(" of %d requests", x.MeasuredRequests)
	} else if x.NotMeasured != "" {
		measured = Share{"not measured", words.Line(x.NotMeasured)}
	}
	return []Share{{"allowed", x.Desired}, {"configured", cmp.Or(x.Configured, "unknown")}, {"accepted by the data plane", cmp.Or(x.Accepted, "unknown")}, measured}
}

// Parts returns the non-empty sections that follow the gates.
func (e *Explanation) Parts() []Part {
	return nonEmpty([]Part{
		{Title: "Warnings", Lines: e.Warnings, IsProse: true},
		{Title: "Evidence", Lines: e.Evidence, IsProse: true},
		{Title: "Pods", Lines: e.Pods, IsProse: true},
		{Title: "Class", Lines: e.Class.Lines(), IsProse: true},
		{Title: "Freezes and the queue", Lines: e.Waiting, IsProse: true},
		{Title: "Problems", Lines: e.Obstacles},
		{Title: pendingTitle, Lines: e.Pending},
		{Title: "Missing permissions", Lines: e.Unseen},
		{Title: "Next steps", Lines: e.Next},
	})
}

// Standing returns the state and the progress in a few words.
func (e *Ring) Standing() string {
	if e.Release == 0 {
		return e.State
	}
	return fmt.Sprintf("%s: release %d, %s %s", e.State, e.Release, e.Datacenter, e.Updated)
}

// Parts returns the non-empty sections that follow the gates.
func (e *Ring) Parts() []Part {
	return nonEmpty([]Part{
		{Title: "Warnings", Lines: e.Warnings, IsProse: true},
		{Title: "Evidence", Lines: e.Evidence, IsProse: true},
		{Title: FinishedTitle, Lines: e.Finished, IsProse: true},
		{Title: "Checks", Lines: CheckLines(e.Checks), IsProse: true},
		{Title: "Problems", Lines: e.Obstacles},
		{Title: pendingTitle, Lines: e.Pending},
		{Title: "Missing permissions", Lines: e.Unseen},
		{Title: "Next steps", Lines: e.Next},
	})
}

// CheckLines describes checks of a ring.
func CheckLines(checks []v1alpha1.CassandraCheck) (lines []string) {
	for _, c := range checks {
		lines = append(lines, words.Join(": ", string(c.Result)+" "+c.Name, c.Message))
	}
	return lines
}

// nonEmpty returns the non-empty parts, with [words.Line] applied to each line.
func nonEmpty(parts []Part) []Part {
	var all []Part
	for _, p := range parts {
		if len(p.Lines) > 0 {
			p.Lines = printable(slices.Clone(p.Lines))
			all = append(all, p)
		}
	}
	return all
}

// GateLine formats a gate's type, name and message, without its state.
func GateLine(g *v1alpha1.GateStatus) string {
	line := strings.TrimSpace(fmt.Sprintf("%s %s %s", g.Type, g.Name, g.Message))
	if g.Job != "" && g.Reason == "" {
		line += " (job/" + g.Job + ")"
	}
	return line
}
