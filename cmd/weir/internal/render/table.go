package render

import (
	"io"
	"slices"
	"strings"

	"github.com/weir-dev/weir/cmd/weir/internal/terminal"
	"github.com/weir-dev/weir/rollout/explain"
	"github.com/weir-dev/weir/rollout/words"
)

// Table prints rows under a header, in columns, as kubectl does.
func Table(w io.Writer, header []string, rows [][]string) error {
	return NewColumns(w, header, true).Print(rows)
}

// Columns prints a table in parts. A column grows as needed, and never shrinks.
type Columns struct {
	out         io.Writer
	header      []string
	needsHeader bool
	// ruler has a blank cell with the width of each column.
	ruler []string
}

// NewColumns returns a table that prints to w.
func NewColumns(w io.Writer, header []string, withHeader bool) *Columns {
	return &Columns{out: w, header: header, needsHeader: withHeader, ruler: make([]string, len(header))}
}

// Reserve makes the column with a title at least width wide.
func (c *Columns) Reserve(title string, width int) {
	if i := slices.Index(c.header, title); i >= 0 && width > len(c.ruler[i]) {
		c.ruler[i] = strings.Repeat(" ", width)
	}
}

// Print prints rows, with each cell on one line. On a terminal, states, verdicts and results have colors.
func (c *Columns) Print(rows [][]string) error {
	if c.needsHeader {
		rows, c.needsHeader = append([][]string{c.header}, rows...), false
	}
	palette, painted := terminal.PaletteFor(c.out), [][]string{c.ruler}
	for _, row := range rows {
		row = slices.Clone(row)
		for i := range row {
			row[i] = words.Line(row[i])
			if i >= len(c.header) {
				continue
			}
			c.Reserve(c.header[i], terminal.Width(row[i]))
			if slices.Contains([]string{"STATUS", "VERDICT", "RESULT"}, c.header[i]) {
				state := row[i][strings.LastIndexByte(row[i], ',')+1:] // The last of several states decides.
				row[i] = palette.Paint(toneStyle(explain.ToneOf(state)), row[i])
			}
		}
		painted = append(painted, row)
	}
	const gap = 3
	_, err := io.WriteString(c.out, strings.Join(append(terminal.Table(painted, gap)[1:], ""), "\n"))
	return err
}

// WrapRow returns a row that ends with paragraphs, which continue in the last column of further rows.
func WrapRow(cells []string, paragraphs ...string) (rows [][]string) {
	const width = 80
	for _, text := range paragraphs {
		for _, line := range wrapLines(text, width) {
			rows, cells = append(rows, append(slices.Clone(cells), line)), make([]string, len(cells))
		}
	}
	if rows == nil {
		return [][]string{append(slices.Clone(cells), "")}
	}
	return rows
}
