package render

import (
	"math"
	"slices"
	"strings"
	"time"

	"github.com/weir-dev/weir/cmd/weir/internal/inspect"
	"github.com/weir-dev/weir/cmd/weir/internal/terminal"
	"github.com/weir-dev/weir/rollout/explain"
	"github.com/weir-dev/weir/rollout/words"
)

// labelWidth is the width of the column of labels.
const labelWidth = 10

// detail is how much a view shows.
type detail struct {
	// pods limits the lines for the pods of a version or the nodes of a datacenter, and proseLines those of a message.
	pods, proseLines int
	// statistics explains the verdict of each metric. spacing puts empty lines between sections. logs adds the way to the logs.
	statistics, spacing, logs bool
}

// A view lays a snapshot out in lines.
type view struct {
	inspect.Snapshot
	detail
	terminal.Palette
	now   time.Time
	width int
	// clusterFlags is appended to each command.
	clusterFlags string

	release *explain.View
	lines   []string
	// label is the label of the next line.
	label string
	// labeled has the indexes of the lines with a label.
	labeled []int
	// nextAt is the index of the first line that says what to do.
	nextAt int
	// statusEnd is the index of the first line after the status.
	statusEnd int
}

// Picture returns the most detailed view of s that fits a terminal.
func Picture(s inspect.Snapshot, clusterFlags string, palette terminal.Palette, now time.Time) terminal.Picture {
	return func(width, height int) []string {
		const all, few = math.MaxInt, 3
		var details []detail
		for pods := height; pods > few; pods -= 1 + pods/8 {
			details = append(details, detail{pods, all, false, true, true})
		}
		details = append(details, detail{few + 1, all, false, true, true}, detail{few, all, false, true, true},
			detail{few, all, false, false, false}, detail{0, all, false, false, false}, detail{0, few, false, false, false})
		var v view
		for _, d := range details {
			v = view{Snapshot: s, clusterFlags: clusterFlags, detail: d, Palette: palette, now: now, width: width}
			if v.draw(); terminal.Height(v.lines, width) <= height {
				return v.lines
			}
		}
		return v.cropped(height)
	}
}

// cropped drops lines until the view fits. It keeps the status and the commands longest.
func (v *view) cropped(height int) []string {
	headLines := 4
	if v.Subject != nil && len(v.Subject.PendingApprovals()) == 0 { // The reason for a failure matters more than advice.
		headLines = max(headLines, v.statusEnd)
	}
	top, next := v.lines[:v.nextAt], v.lines[v.nextAt:]
	mark := []string{v.Paint(terminal.Faint, terminal.Truncate("… enlarge the window for more", v.width))}
	for {
		switch lines := slices.Concat(top, next, mark); {
		case terminal.Height(lines, v.width) <= height:
			return lines
		case len(top) <= headLines && len(next) > 0:
			next = next[:len(next)-1]
		case len(top) > 1:
			top = top[:len(top)-1]
		default:
			return []string{terminal.Truncate(top[0], v.width)}
		}
	}
}

// room returns the number of columns beside the labels.
func (v *view) room() int { return max(v.width-labelWidth, 1) }

// paint returns text from the cluster in a style, without unprintable characters.
func (v *view) paint(style terminal.Style, text string) string {
	return v.Paint(style, words.Line(text))
}

// section sets the label for the next line. A section without lines does not appear.
func (v *view) section(label string) { v.label = v.Paint(terminal.Faint, label) }

// gap separates sections.
func (v *view) gap() {
	if v.spacing && v.lines[len(v.lines)-1] != "" {
		v.lines = append(v.lines, "")
	}
}

// add appends painted lines beside the labels.
func (v *view) add(lines ...string) {
	for _, line := range lines {
		if v.label != "" {
			v.labeled = append(v.labeled, len(v.lines))
		}
		v.lines = append(v.lines, v.label+strings.Repeat(" ", max(labelWidth-terminal.Width(v.label), 1))+line)
		v.label = ""
	}
}

// facts appends painted phrases on as few lines as possible.
func (v *view) facts(phrases ...string) {
	v.add(terminal.Fill(phrases, v.Paint(terminal.Faint, " · "), v.room())...)
}

// prose appends a message, wrapped after a painted prefix. It never breaks a command.
func (v *view) prose(prefix string, style terminal.Style, text string) {
	indent := terminal.Width(prefix)
	for i, line := range wrapLines(text, v.room()-indent) {
		if i == v.proseLines {
			v.add(prefix + "…")
			return
		}
		v.add(prefix + v.Paint(style, line))
		prefix = strings.Repeat(" ", indent)
	}
}

// Table appends rows of painted cells. It drops columns from the right to fit, but keeps the first two.
func (v *view) table(rows [][]string) {
	lines := terminal.Table(rows, 2)
	for len(rows) > 0 && len(rows[0]) > 2 && terminal.Height(lines, v.room()) > len(lines) {
		for i, row := range rows {
			rows[i] = row[:len(row)-1]
		}
		lines = terminal.Table(rows, 2)
	}
	v.add(lines...)
}

func (v *view) badge(b explain.Badge) string { return v.paint(toneStyle(b.Tone), b.Text) }

// symbol returns the painted symbol for a state, and a space. Pods use those of the steps.
func (v *view) symbol(state explain.StepState) string {
	switch state {
	case explain.StepDone:
		return v.Paint(terminal.Good, "✓") + " "
	case explain.StepCurrent:
		return v.Paint(terminal.Canary, "●") + " "
	case explain.StepWaiting:
		return v.Paint(terminal.Wait, "!") + " "
	case explain.StepFailed:
		return v.Paint(terminal.Bad, "✕") + " "
	default:
		return v.Paint(terminal.Faint, "○") + " "
	}
}

// bar returns a bar in which the canary has part of whole. Each version with a share gets at least one cell.
func (v *view) bar(part, whole int) string {
	const maxCells = 20
	cells := min(maxCells, max(v.room(), 2))
	filled := min(max(part, 0), whole) * cells / max(whole, 1)
	if part > 0 {
		filled = max(filled, 1)
	}
	return v.Paint(terminal.Canary, strings.Repeat("█", filled)) + v.Paint(terminal.Stable, strings.Repeat("░", cells-filled))
}

// paragraphs appends a section of plain messages.
func (v *view) paragraphs(label string, texts ...string) {
	v.section(label)
	for _, text := range texts {
		v.prose("", terminal.Plain, text)
	}
}
