package cli

import (
	"slices"
	"strings"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/rollout/explain"
)

// explanation extends a Rollout's explanation with live cluster state and text formatting.
type explanation struct{ explain.Explanation }

// textWidth is the column at which paragraphs wrap. Commands are not wrapped.
const textWidth = 100

// text formats the explanation for a terminal.
func (e *explanation) text() string {
	var b strings.Builder
	writef(&b, "%s is %s.\n%s\n", e.Rollout, e.Standing(), wrapped(e.Message))
	if e.Change != "" {
		writef(&b, "Change: %s\n", e.Change)
	}
	if shares := e.Shares(); len(shares) > 0 {
		facts := make([]string, len(shares))
		for i, share := range shares {
			facts[i] = share.Name + " " + share.Value
		}
		writef(&b, "\n%s: %s\n", e.SharesHeading(), strings.Join(facts, ", "))
	}
	if e.Split != "" {
		writef(&b, "%s.\n", e.Split)
	}
	if len(e.Gates) > 0 {
		b.WriteString("\n" + explain.GatesTitle + ":\n")
		gateLines(&b, e.Gates)
	}
	printParts(&b, e.Parts())
	return b.String()
}

// printParts prints the sections of an explanation. It wraps prose, but not commands.
func printParts(b *strings.Builder, parts []explain.Part) {
	for _, part := range parts {
		lines := slices.Clone(part.Lines)
		for i := range lines {
			if part.IsProse {
				lines[i] = strings.Join(wrapLines(lines[i], textWidth), "\n    ")
			}
		}
		section(b, part.Title, lines)
	}
}

// gateLines prints one line per gate.
func gateLines(b *strings.Builder, gates []v1alpha1.GateStatus) {
	for i := range gates {
		g := &gates[i]
		writef(b, "  %-8s %s\n", g.State, explain.GateLine(g))
	}
}

func section(b *strings.Builder, title string, lines []string) {
	if len(lines) == 0 {
		return
	}
	writef(b, "\n%s:\n", title)
	for _, line := range lines {
		writef(b, "  - %s\n", multiline(line))
	}
}

// outcome is the result of a release. It determines the exit code of the status command.
type outcome int

const (
	outcomeDone outcome = iota
	outcomeWaiting
	outcomeFailed
)

// outcomeOf returns the outcome according to the Ready condition. A status for an older generation
// counts as waiting.
func outcomeOf(r *v1alpha1.Rollout) outcome {
	if r.Status.ObservedGeneration != r.Generation {
		return outcomeWaiting
	}
	switch state, _ := explain.State(r); {
	case r.Status.Next.Revision != "" && !explain.IsRefusal(state): // Any failure is that of an earlier release.
		return outcomeWaiting
	case state == v1alpha1.ReasonStable:
		return outcomeDone
	case state == v1alpha1.ReasonRolledBack, state == v1alpha1.ReasonKnownBad, explain.SubjectOf(r).IsDown(), explain.IsRefusal(state):
		return outcomeFailed
	case r.Status.Release.Stage == v1alpha1.StageAborted && explain.SubjectOf(r).KeepsUpdatedPods:
		return outcomeFailed
	default:
		return outcomeWaiting
	}
}
