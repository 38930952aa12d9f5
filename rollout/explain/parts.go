package explain

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/rollout/words"
)

// Part is some of an explanation: lines under a title.
type Part struct {
	Title string
	Lines []string
	// IsProse says that its lines may be long paragraphs.
	IsProse bool
}

// Share is one of the facts about the canary's share of the traffic.
type Share struct{ Name, Value string }

// Titles of what is said of the traffic and of gates.
const (
	SharesTitle    = "The canary's share of the traffic"
	GatesTitle     = "Gates of this step"
	RingGatesTitle = "Gates"
)

const pendingTitle = "Commands that have not been carried out"

// Standing is where a Rollout stands, in a few words.
func (e *Explanation) Standing() string {
	if e.Position == "" || e.State == v1alpha1.ReasonStable {
		return e.State
	}
	return e.State + " at step " + e.Position
}

// Shares are what is known of the canary's share, while it may have one.
func (e *Explanation) Shares() []Share {
	x := e.Exposure
	if x.Desired == "" {
		return nil
	}
	measured := cmp.Or(x.Measured, "nothing yet")
	if x.MeasuredRequests > 0 {
		measured += fmt.Sprintf(" of %d requests", x.MeasuredRequests)
	}
	return []Share{{"allowed", x.Desired}, {"configured", cmp.Or(x.Configured, "unknown")}, {"accepted by the data plane", cmp.Or(x.Accepted, "unknown")}, {"measured", measured}}
}

// Parts are the rest of the explanation.
func (e *Explanation) Parts() []Part {
	return filled([]Part{
		{Title: "Warnings", Lines: e.Warnings, IsProse: true},
		{Title: "Evidence", Lines: e.Evidence, IsProse: true},
		{Title: "Pods", Lines: e.Pods, IsProse: true},
		{Title: "Problems", Lines: e.Obstacles},
		{Title: pendingTitle, Lines: e.Pending},
		{Title: "Missing permissions", Lines: e.Unseen},
		{Title: "Next steps", Lines: e.Next},
	})
}

// Standing is where a CassandraRollout stands, in a few words.
func (e *Ring) Standing() string {
	if e.Release == 0 {
		return e.State
	}
	return fmt.Sprintf("%s: release %d, %s %s", e.State, e.Release, e.Datacenter, e.Updated)
}

// Parts are the rest of the explanation.
func (e *Ring) Parts() []Part {
	found := make([]string, len(e.Checks))
	for i, check := range e.Checks {
		found[i] = strings.TrimSuffix(fmt.Sprintf("%s %s: %s", check.Result, check.Name, check.Message), ": ")
	}
	return filled([]Part{
		{Title: "Warnings", Lines: e.Warnings, IsProse: true},
		{Title: "Evidence", Lines: e.Evidence, IsProse: true},
		{Title: "Checks", Lines: found, IsProse: true},
		{Title: "Problems", Lines: e.Obstacles},
		{Title: pendingTitle, Lines: e.Pending},
		{Title: "Missing permissions", Lines: e.Unseen},
		{Title: "Next steps", Lines: e.Next},
	})
}

// filled are the parts that have something to say, with each line on one line.
func filled(parts []Part) []Part {
	var all []Part
	for _, p := range parts {
		if len(p.Lines) > 0 {
			p.Lines = slices.Clone(p.Lines)
			for i := range p.Lines {
				p.Lines[i] = words.Line(p.Lines[i])
			}
			all = append(all, p)
		}
	}
	return all
}

// GateLine is a gate with what it says; its state is apart from it.
func GateLine(g *v1alpha1.GateStatus) string {
	line := strings.TrimSpace(fmt.Sprintf("%s %s %s", g.Type, g.Name, g.Message))
	if g.Job != "" && g.Reason == "" {
		line += " (job/" + g.Job + ")"
	}
	return line
}
