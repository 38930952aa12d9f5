// Package words formats text for conditions, events and notifications.
package words

import (
	"fmt"
	"strings"
	"time"
	"unicode"
)

// MaxNote is the API server's length limit for an event's message.
const MaxNote = 1024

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

// Plain is like [Line], for text that a user wrote. No part of the result has the form of a [Command].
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

// Clock formats t as an absolute UTC time, so that a message does not change as time passes.
func Clock(t time.Time) string { return t.UTC().Format(time.RFC3339) }

// Since returns " since " followed by t, or "" if t is zero.
func Since(t time.Time) string {
	if t.IsZero() {
		return ""
	}
	return " since " + Clock(t)
}

// Because returns ": " followed by reason on one line, or "" if reason is empty.
func Because(reason string) string {
	if reason == "" {
		return ""
	}
	return ": " + Line(reason)
}

// Headline returns the first sentence of text, without its period.
func Headline(text string) string {
	first, _, _ := strings.Cut(text, ". ")
	return strings.TrimSuffix(first, ".")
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

// Count formats a number with a noun: 1 pod, 2 pods.
func Count(n int32, thing string) string {
	if n == 1 {
		return "1 " + thing
	}
	return fmt.Sprintf("%d %ss", n, thing)
}

// Reference formats an object's name and namespace as kubectl arguments.
func Reference(namespace, name string) string {
	if namespace == "" {
		return name
	}
	return name + " -n " + namespace
}

// Command returns a quoted "kubectl weir" command for the given [Reference].
func Command(verb, reference string) string { return "'kubectl weir " + verb + " " + reference + "'" }

// Kubectl returns a quoted kubectl command with a namespace flag.
func Kubectl(command, namespace string) string {
	return "'kubectl " + Reference(namespace, command) + "'"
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
