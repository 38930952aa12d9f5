package render

import (
	"io"
	"strings"

	"github.com/weir-dev/weir/cmd/weir/internal/terminal"
	"github.com/weir-dev/weir/rollout/explain"
)

// printReport prints text without unprintable characters. On a terminal, it highlights the state that begins it.
func printReport(w io.Writer, state explain.Standing, text string) error {
	painted := terminal.PaletteFor(w).Paint(toneStyle(state.Badge.Tone), state.Status)
	_, err := io.WriteString(w, strings.Replace(Multiline(text).String(), state.Status, painted, 1))
	return err
}

// toneStyle returns the style that has the meaning of tone.
func toneStyle(tone explain.Tone) terminal.Style {
	return map[explain.Tone]terminal.Style{
		explain.ToneCanary: terminal.Canary, explain.ToneWait: terminal.Wait, explain.ToneBad: terminal.Bad, explain.ToneGood: terminal.Good,
	}[tone]
}
