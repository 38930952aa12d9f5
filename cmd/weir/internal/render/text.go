// Package render lays out the output of commands for a terminal. It reads nothing from the cluster.
package render

import (
	"fmt"
	"io"
	"reflect"
	"slices"
	"strings"
	"time"

	"k8s.io/apimachinery/pkg/util/duration"

	"github.com/weir-dev/weir/cmd/weir/internal/terminal"
	"github.com/weir-dev/weir/rollout/words"
)

// Multiline is text whose line breaks Printf preserves.
type Multiline string

// String returns the text without unprintable characters other than its line breaks.
func (p Multiline) String() string {
	lines := strings.Split(string(p), "\n")
	for i := range lines {
		lines[i] = words.Line(lines[i])
	}
	return strings.Join(lines, "\n")
}

// Printf is like fmt.Fprintf, but puts each string and error among args on one line, without
// unprintable characters. Only the format and a Multiline can break a line.
func Printf(w io.Writer, format string, args ...any) error {
	clean := make([]any, len(args))
	for i, arg := range args {
		clean[i] = arg
		_, isError := arg.(error)
		if _, isMultiline := arg.(Multiline); isError || !isMultiline && reflect.ValueOf(arg).Kind() == reflect.String {
			clean[i] = words.Line(fmt.Sprint(arg))
		}
	}
	_, err := fmt.Fprintf(w, format, clean...)
	return err
}

// writef is Printf for a Builder, which cannot fail.
func writef(b *strings.Builder, format string, args ...any) { _ = Printf(b, format, args...) }

// Wrapped returns text wrapped at textWidth.
func Wrapped(text string) Multiline { return Multiline(strings.Join(wrapLines(text, textWidth), "\n")) }

// textWidth is the column at which paragraphs wrap. Commands are not wrapped.
const textWidth = 100

// wrapLines wraps text at spaces, except between single quotes. A part of a command could be copied as a whole one.
func wrapLines(text string, width int) []string {
	var items []string
	for fields := strings.Fields(words.Line(text)); len(fields) > 0; {
		n := 1
		if strings.LastIndexByte(fields[0], '\'') == 0 {
			n += 1 + slices.IndexFunc(fields[1:], func(field string) bool { return strings.Contains(field, "'") })
		}
		items, fields = append(items, strings.Join(fields[:n], " ")), fields[n:]
	}
	return terminal.Fill(items, " ", width)
}

// Section writes a list of wrapped paragraphs under a title, unless the list is empty.
func Section(b *strings.Builder, title string, paragraphs ...string) {
	if len(paragraphs) > 0 {
		writef(b, "\n%s:\n", title)
	}
	for _, text := range paragraphs {
		writef(b, "  - %s\n", Multiline(strings.Join(wrapLines(text, textWidth), "\n    ")))
	}
}

// age formats the time since then, or returns "" if then is zero.
func age(now, then time.Time) string {
	if then.IsZero() {
		return ""
	}
	return duration.HumanDuration(now.Sub(then))
}
