package render

import (
	"io"
	"strings"

	"github.com/weir-dev/weir/cmd/weir/internal/terminal"
	"github.com/weir-dev/weir/rollout/explain"
)

// printReport prints text without unprintable characters. On a terminal, it highlights the state in the
// first line.
func printReport(w io.Writer, state explain.Standing, text string) error {
	palette, lines := terminal.PaletteFor(w), strings.Split(Multiline(text).String(), "\n")
	lines[0] = strings.Replace(lines[0], state.Status, palette.Paint(toneStyle(state.Badge.Tone), state.Status), 1)
	_, err := io.WriteString(w, strings.Join(lines, "\n"))
	return err
}

// toneStyle returns the style that has the meaning of tone.
func toneStyle(tone explain.Tone) terminal.Style {
	return map[explain.Tone]terminal.Style{
		explain.ToneCanary: terminal.Canary, explain.ToneWait: terminal.Wait, explain.ToneBad: terminal.Bad, explain.ToneGood: terminal.Good,
	}[tone]
}
