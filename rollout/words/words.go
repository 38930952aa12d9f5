// Package words formats text for conditions, events and notifications.
package words

import (
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/weir-dev/weir/apis/plaintext"
)

// MaxNote is the API server's length limit for an event's message.
const MaxNote = 1024

// Line calls [plaintext.Line].
func Line(s string) string { return plaintext.Line(s) }

// Plain calls [plaintext.Plain].
func Plain(s string) string { return plaintext.Plain(s) }

// Clip calls [plaintext.Clip].
func Clip(s string, n int) string { return plaintext.Clip(s, n) }

// Sanitize calls [plaintext.Sanitize].
func Sanitize(s string, n int) string { return plaintext.Sanitize(s, n) }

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

// Sentence returns text with one final period.
func Sentence(text string) string { return strings.TrimSuffix(text, ".") + "." }

// Join joins the parts that are not empty.
func Join(separator string, parts ...string) string {
	return strings.Join(slices.DeleteFunc(slices.Clone(parts), func(part string) bool { return part == "" }), separator)
}

// Span calls [plaintext.Span].
func Span(d time.Duration) string { return plaintext.Span(d) }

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

// List calls [plaintext.List].
func List(names []string, most int) string { return plaintext.List(names, most) }

// Bytes formats a size in binary units, as in "10.2 MiB".
func Bytes(n int64) string {
	const base = 1024
	if n < base {
		return strconv.FormatInt(n, 10) + " B"
	}
	size, units := float64(n)/base, "KMGTPE"
	for ; size >= base; size /= base {
		units = units[1:]
	}
	return strconv.FormatFloat(size, 'f', 1, 64) + " " + units[:1] + "iB"
}
