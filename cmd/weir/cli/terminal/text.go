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
