// Package plaintext fits text into the messages of the API, for the analysis and the controllers.
package plaintext

import (
	"fmt"
	"strings"
	"time"
	"unicode"
)

// Line returns s on one line: white space becomes a space, and control characters, bidirectional
// marks and other unprintable characters are dropped. It is for text that Weir did not write.
func Line(s string) string {
	return strings.Map(func(r rune) rune {
		switch {
		case unicode.IsSpace(r):
			return ' '
		case !unicode.IsPrint(r):
			return -1
		}
		return r
	}, s)
}

// Plain is like [Line], for text that a user wrote. No part of the result has the form of a quoted command.
func Plain(s string) string { return strings.ReplaceAll(Line(s), "'kubectl", "’kubectl") }

// Clip truncates s to at most n bytes, including an ellipsis, without splitting a character.
func Clip(s string, n int) string {
	if len(s) <= n {
		return s
	}
	n -= len("…")
	for n > 0 && s[n]&0xC0 == 0x80 { // A UTF-8 continuation byte.
		n--
	}
	return s[:n] + "…"
}

// Sanitize is like [Clip], but first replaces unprintable characters and invalid UTF-8 with spaces.
func Sanitize(s string, n int) string {
	return Clip(strings.Map(func(r rune) rune {
		if !unicode.IsPrint(r) || r == unicode.ReplacementChar {
			return ' '
		}
		return r
	}, strings.ToValidUTF8(s, " ")), n)
}

// Span formats a duration without trailing zero units: 30m rather than 30m0s.
func Span(d time.Duration) string {
	text := d.String()
	for _, zero := range [...]string{"m0s", "h0m"} {
		if strings.HasSuffix(text, zero) {
			text = text[:len(text)-2]
		}
	}
	return text
}

// List formats names as "a, b and c". Names beyond the limit most are summarized as "and N more".
func List(names []string, most int) string {
	switch {
	case len(names) > most:
		return fmt.Sprintf("%s and %d more", strings.Join(names[:most], ", "), len(names)-most)
	case len(names) < 2:
		return strings.Join(names, "")
	}
	last := len(names) - 1
	return strings.Join(names[:last], ", ") + " and " + names[last]
}
