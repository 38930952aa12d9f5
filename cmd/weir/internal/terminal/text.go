package terminal

import (
	"strings"

	"github.com/clipperhouse/displaywidth"
)

var measure = displaywidth.Options{ControlSequences: true}

// Width returns the number of columns that text occupies. Colors occupy none, and wide characters two.
func Width(text string) int { return measure.String(text) }

// Table returns a line for each row, with the cells aligned in columns that are gap spaces apart.
// Cells may be painted. The last cell of a row does not widen its column.
func Table(rows [][]string, gap int) []string {
	widths := map[int]int{}
	for _, row := range rows {
		for i := range len(row) - 1 {
			widths[i] = max(widths[i], Width(row[i]))
		}
	}
	lines := make([]string, len(rows))
	for n, row := range rows {
		var b strings.Builder
		for i, cell := range row {
			b.WriteString(cell + strings.Repeat(" ", max(widths[i]-Width(cell), 0)+gap))
		}
		lines[n] = strings.TrimRight(b.String(), " ")
	}
	return lines
}

// Truncate shortens text to at most width columns, including an ellipsis.
func Truncate(text string, width int) string { return measure.TruncateString(text, width, "…") }

// Fill joins items with sep into lines of at most width columns. A wider item gets a line of its own.
func Fill(items []string, sep string, width int) []string {
	var lines []string
	for _, item := range items {
		switch last := len(lines) - 1; {
		case item == "":
		case last >= 0 && Width(lines[last]+sep+item) <= width:
			lines[last] += sep + item
		default:
			lines = append(lines, item)
		}
	}
	return lines
}

// Height returns the number of rows that lines occupy on a terminal that wraps them at width.
func Height(lines []string, width int) int {
	total := 0
	for _, line := range lines {
		rows, _ := extent(line, width)
		total += rows
	}
	return total
}

// extent returns the number of rows that line occupies, and of columns in the last row. A terminal
// moves a wide character that does not fit to the next row.
func extent(line string, width int) (rows, columns int) {
	rows = 1
	for g := measure.StringGraphemes(line); g.Next(); columns += g.Width() {
		if columns+g.Width() > width {
			rows, columns = rows+1, 0
		}
	}
	return rows, columns
}
