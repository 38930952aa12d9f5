// Package terminal colors, measures and redraws text on a terminal.
package terminal

import (
	"io"
	"os"

	"golang.org/x/term"
)

// A Style is the appearance of text with a given meaning. Its value is the parameter of an SGR sequence.
type Style string

// The styles use only the 16 standard colors, which a terminal's theme adapts to its background.
const (
	Plain  Style = ""
	Bold   Style = "1"
	Faint  Style = "2"  // labels and details
	Stable Style = "39" // the stable version; no shade of gray is legible in every theme
	Canary Style = "94" // the new version, and progress
	Wait   Style = "33" // a person must act
	Bad    Style = "31"
	Good   Style = "32"
)

const reset = "\x1b[0m"

// A Palette applies styles to text. The zero value leaves text as it is.
type Palette struct{ enabled bool }

// PaletteFor returns the palette for w. It has colors if w is a terminal that supports them, unless
// NO_COLOR is set.
func PaletteFor(w io.Writer) Palette {
	return Palette{enabled: os.Getenv("NO_COLOR") == "" && terminalOf(w) != nil}
}

// Paint returns text in the given style.
func (p Palette) Paint(s Style, text string) string {
	if !p.enabled || s == Plain || text == "" {
		return text
	}
	return "\x1b[" + string(s) + "m" + text + reset
}

// terminalOf returns w if it is a terminal that interprets escape sequences, and otherwise nil.
func terminalOf(w io.Writer) *os.File {
	f, ok := w.(*os.File)
	if !ok || os.Getenv("TERM") == "dumb" || !term.IsTerminal(int(f.Fd())) || !enableEscapes(f) {
		return nil
	}
	return f
}
