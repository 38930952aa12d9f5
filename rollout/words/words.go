// Package words puts what Weir knows into the words that people read: in conditions,
// events and messages.
package words

import (
	"fmt"
	"strings"
	"time"
	"unicode"
)

// MaxNote is how long the API server lets an event be.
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

// Clip shortens a text to what its field may hold, in whole characters.
func Clip(s string, n int) string {
	if len(s) <= n {
		return s
	}
	n -= len("…")
	for n > 0 && s[n]&0xC0 == 0x80 { // The byte continues a character.
		n--
	}
	return s[:n] + "…"
}

// Clock prints a time the same however often it is printed.
func Clock(t time.Time) string { return t.UTC().Format(time.RFC3339) }

// Since prints since when something is so, if that is known.
func Since(t time.Time) string {
	if t.IsZero() {
		return ""
	}
	return " since " + Clock(t)
}

// Because adds a reason, if there is one, on one line.
func Because(reason string) string {
	if reason == "" {
		return ""
	}
	return ": " + Line(reason)
}

// Headline is the first sentence of a text, without its full stop.
func Headline(text string) string {
	first, _, _ := strings.Cut(text, ". ")
	return strings.TrimSuffix(first, ".")
}

// Span prints a duration as people write it: 30m rather than 30m0s.
func Span(d time.Duration) string {
	text := d.String()
	for _, zero := range [...]string{"m0s", "h0m"} {
		if strings.HasSuffix(text, zero) {
			text = text[:len(text)-2]
		}
	}
	return text
}

// Count prints a number of things: 1 pod, 2 pods.
func Count(n int32, thing string) string {
	if n == 1 {
		return "1 " + thing
	}
	return fmt.Sprintf("%d %ss", n, thing)
}

// Reference is an object as commands take it, from whatever namespace.
func Reference(namespace, name string) string {
	if namespace == "" {
		return name
	}
	return name + " -n " + namespace
}

// Command is a command that people can run on a Rollout, by its Reference.
func Command(verb, reference string) string { return "'kubectl weir " + verb + " " + reference + "'" }

// Kubectl is a command about an object of a namespace.
func Kubectl(command, namespace string) string {
	return "'kubectl " + Reference(namespace, command) + "'"
}

// List prints names: a, b and c. Of more than most it prints those, and how many there are
// beside.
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
