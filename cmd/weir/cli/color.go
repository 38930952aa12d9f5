package cli

import (
	"io"
	"strings"

	"github.com/weir-dev/weir/cmd/weir/cli/terminal"
	"github.com/weir-dev/weir/cmd/weir/progress"
)

// styleOf returns the style of a state, a verdict, or the result of a release or a check.
func styleOf(word string) terminal.Style { return toneStyle(progress.ToneOf(word)) }

// printReport prints text without unprintable characters. On a terminal, it highlights the state in the
// first line, and the headings of sections.
func (s *session) printReport(state, text string) error {
	palette, lines := terminal.PaletteFor(s.out), strings.Split(multiline(text).String(), "\n")
	lines[0] = strings.Replace(lines[0], state, palette.Paint(styleOf(state), state), 1)
	for i := 1; i < len(lines); i++ {
		if lines[i-1] == "" && strings.HasSuffix(lines[i], ":") {
			lines[i] = palette.Paint(terminal.Bold, lines[i])
		}
	}
	_, err := io.WriteString(s.out, strings.Join(lines, "\n"))
	return err
}
