package cli

import (
	"cmp"
	"slices"
	"strings"
	"time"

	"github.com/weir-dev/weir/apis/v1alpha1"
	wording "github.com/weir-dev/weir/rollout/explain"
)

// explanation is what is said of a Rollout, with what is seen in the cluster now.
type explanation struct{ wording.Explanation }

// explain makes the explanation from a Rollout alone.
func explain(r *v1alpha1.Rollout, now time.Time) explanation {
	return explanation{wording.New(r, now)}
}

func orNone(s string) string { return cmp.Or(s, "nothing yet") }

// textWidth is how wide the paragraphs of an explanation are. Commands are not folded.
const textWidth = 100

// text prints the explanation for people.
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
		writef(&b, "\n%s: %s\n", wording.SharesTitle, strings.Join(facts, ", "))
	}
	if e.Split != "" {
		writef(&b, "%s.\n", e.Split)
	}
	if len(e.Gates) > 0 {
		b.WriteString("\n" + wording.GatesTitle + ":\n")
		gateLines(&b, e.Gates)
	}
	printParts(&b, e.Parts())
	return b.String()
}

// printParts prints parts, with paragraphs folded: commands are left as they are.
func printParts(b *strings.Builder, parts []wording.Part) {
	for _, part := range parts {
		lines := slices.Clone(part.Lines)
		for i := range lines {
			if part.IsProse {
				lines[i] = strings.Join(folded(lines[i], textWidth), "\n    ")
			}
		}
		section(b, part.Title, lines)
	}
}

// gateLines prints gates, a line each.
func gateLines(b *strings.Builder, gates []v1alpha1.GateStatus) {
	for i := range gates {
		g := &gates[i]
		writef(b, "  %-8s %s\n", g.State, wording.GateLine(g))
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

// outcome is what a waiting script wants to know of a Rollout.
type outcome int

const (
	outcomeDone outcome = iota
	outcomeWaiting
	outcomeFailed
)

// outcomeOf reads the reason of Ready, which is the state of the release. A status that
// does not answer the newest spec counts as waiting.
func outcomeOf(r *v1alpha1.Rollout) outcome {
	if r.Status.ObservedGeneration != r.Generation {
		return outcomeWaiting
	}
	switch state, _ := wording.State(r); {
	case state == v1alpha1.ReasonStable:
		return outcomeDone
	case state == v1alpha1.ReasonRolledBack, state == v1alpha1.ReasonKnownBad, wording.SubjectOf(r).IsDown(), wording.IsRefusal(state):
		return outcomeFailed
	default:
		return outcomeWaiting
	}
}
