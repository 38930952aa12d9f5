package cli

import (
	"fmt"
	"io"
	"reflect"
	"strings"
	"unicode"
	"unicode/utf16"

	"github.com/spf13/cobra"

	"github.com/weir-dev/weir/rollout/words"
)

// multiline is text whose line breaks printf preserves.
type multiline string

// String returns the text without unprintable characters other than its line breaks.
func (p multiline) String() string {
	lines := strings.Split(string(p), "\n")
	for i := range lines {
		lines[i] = words.Line(lines[i])
	}
	return strings.Join(lines, "\n")
}

// printf is like fmt.Fprintf, but puts each string and error among args on one line, without
// unprintable characters. Only the format and a multiline can break a line.
func printf(w io.Writer, format string, args ...any) error {
	clean := make([]any, len(args))
	for i, arg := range args {
		clean[i] = arg
		_, isError := arg.(error)
		if _, isMultiline := arg.(multiline); isError || !isMultiline && reflect.ValueOf(arg).Kind() == reflect.String {
			clean[i] = words.Line(fmt.Sprint(arg))
		}
	}
	_, err := fmt.Fprintf(w, format, clean...)
	return err
}

// writef is printf for a Builder, which cannot fail.
func writef(b *strings.Builder, format string, args ...any) { _ = printf(b, format, args...) }

// wrapped returns text wrapped at textWidth.
func wrapped(text string) multiline { return multiline(strings.Join(wrapLines(text, textWidth), "\n")) }

// isHidden reports whether r is neither printable nor white space.
func isHidden(r rune) bool { return !unicode.IsPrint(r) && !unicode.IsSpace(r) }

// escapeJSON escapes the unprintable characters that encoding/json leaves as they are.
func escapeJSON(text []byte) []byte {
	var out []byte
	for _, r := range string(text) {
		if r == '\n' || unicode.IsPrint(r) {
			out = append(out, string(r)...)
			continue
		}
		for _, unit := range utf16.AppendRune(nil, r) {
			out = fmt.Appendf(out, `\u%04x`, unit)
		}
	}
	return out
}

// printableError is an error whose message has no unprintable characters.
type printableError struct{ error }

// Error returns the cleaned message.
func (e printableError) Error() string { return multiline(e.error.Error()).String() }

// Unwrap returns the original error.
func (e printableError) Unwrap() error { return e.error }

// cleanErrors makes the errors of a command printable. They may quote what a server has sent.
func cleanErrors(c *cobra.Command) {
	run := c.RunE
	c.RunE = func(cmd *cobra.Command, args []string) error {
		if err := run(cmd, args); err != nil {
			return printableError{err}
		}
		return nil
	}
}
