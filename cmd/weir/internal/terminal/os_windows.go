package terminal

import (
	"os"

	"golang.org/x/sys/windows"
)

// enableEscapes makes the console interpret escape sequences, and reports whether it can.
func enableEscapes(f *os.File) bool {
	var mode uint32
	console := windows.Handle(f.Fd())
	return windows.GetConsoleMode(console, &mode) == nil &&
		windows.SetConsoleMode(console, mode|windows.ENABLE_PROCESSED_OUTPUT|windows.ENABLE_VIRTUAL_TERMINAL_PROCESSING) == nil
}

// isInScript returns true, because Windows starts the commands of a script like typed ones, and a question would
// block a script.
func isInScript() bool { return true }

// notify does nothing, because Windows has no signal for a resize. The next Draw notices it.
func (*Screen) notify() {}

// Handle reacts to a signal from [Screen.Signals]. There are none on Windows.
func (*Screen) Handle(os.Signal) {}
