package terminal

import (
	"fmt"
	"io"
	"os"
	"os/signal"
	"strings"

	"golang.org/x/term"
)

const (
	enterScreen = "\x1b[?1049h\x1b[?25l" // alternate screen, no cursor
	leaveScreen = wrapOn + "\x1b[?25h\x1b[?1049l"
	// A terminal with synchronized output shows all between beginUpdate and endUpdate at once.
	beginUpdate, endUpdate = "\x1b[?2026h", "\x1b[?2026l"
	wrapOn, wrapOff        = "\x1b[?7h", "\x1b[?7l"
	eraseRight, eraseBelow = "\x1b[K", "\x1b[J"
	moveTo                 = "\x1b[%d;%dH"
)

// repaintEvery is the number of draws after which all lines are written again, in case another program
// has written to the terminal.
const repaintEvery = 30

// A Picture returns the lines to show on a terminal of the given size. The terminal wraps a line that is
// too long, so that it can be copied in one piece.
type Picture func(width, height int) []string

// A Screen shows a picture that changes in place. It uses the alternate screen, because on the main
// screen a resize moves lines into the scrollback, where they cannot be erased. It leaves the input alone.
type Screen struct {
	out     io.Writer
	size    func() (width, height int)
	signals chan os.Signal

	picture Picture
	// shown holds the lines on the screen by their first row.
	shown                map[int]string
	width, height, draws int
	entered, suspended   bool
}

// NewScreen returns a screen on w, or nil if w is not a terminal that can move its cursor.
// The caller must close the screen.
func NewScreen(w io.Writer) *Screen {
	f := terminalOf(w)
	if f == nil {
		return nil
	}
	s := &Screen{out: f, signals: make(chan os.Signal, 8), size: func() (int, int) {
		if width, height, err := term.GetSize(int(f.Fd())); err == nil && width > 0 && height > 0 {
			return width, height
		}
		return 80, 24 // Serial lines and some containers report no size.
	}}
	s.notify()
	return s
}

// Signals delivers the signals that affect the screen. The caller must pass each to [Screen.Handle], and draw again.
func (s *Screen) Signals() <-chan os.Signal { return s.signals }

// Draw shows as many lines of picture as fit. It overwrites only those that have changed, so that
// nothing flickers and selected text stays selected.
func (s *Screen) Draw(picture Picture) error {
	if s.picture = picture; s.suspended {
		return nil
	}
	width, height := s.size()
	if s.draws++; width != s.width || height != s.height {
		s.width, s.height, s.shown = width, height, nil
	}
	var b strings.Builder
	if !s.entered {
		s.entered = true
		b.WriteString(enterScreen)
	}
	b.WriteString(beginUpdate + wrapOn)
	row, shown := 1, map[int]string{}
	for _, line := range picture(width, height) {
		rows, columns := extent(line, width)
		if row+rows-1 > height {
			break
		}
		if old, ok := s.shown[row]; !ok || old != line || row == 1 || s.draws%repaintEvery == 0 {
			// A terminal joins a row that has wrapped to the next, until the whole row is erased.
			if !ok || rows > 1 || Width(old) > width {
				for i := range rows {
					fmt.Fprintf(&b, moveTo+eraseRight, row+i, 1)
				}
			}
			fmt.Fprintf(&b, moveTo+"%s", row, 1, line)
			if columns < width { // In a full row, the cursor is still on the last character.
				b.WriteString(eraseRight)
			}
		}
		shown[row] = line
		row += rows
	}
	if row <= height {
		fmt.Fprintf(&b, moveTo+eraseBelow, row, 1)
	}
	// In the top right corner, the echo of a key neither scrolls the picture nor outlasts the next draw.
	fmt.Fprintf(&b, moveTo+wrapOff+endUpdate, 1, width)
	s.shown = shown
	_, err := io.WriteString(s.out, b.String())
	return err
}

// leave returns to the main screen.
func (s *Screen) leave() error {
	if !s.entered {
		return nil
	}
	s.entered = false
	_, err := io.WriteString(s.out, leaveScreen)
	return err
}

// Close restores the terminal, and prints the last picture as ordinary output.
func (s *Screen) Close() error {
	signal.Stop(s.signals)
	if err := s.leave(); err != nil || s.picture == nil {
		return err
	}
	width, height := s.size()
	_, err := fmt.Fprintln(s.out, strings.Join(s.picture(width, max(height-1, 1)), "\n")) // The prompt needs a row.
	return err
}
