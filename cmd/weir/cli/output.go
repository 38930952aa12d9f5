package cli

import (
	"encoding/json"
	"fmt"
	"io"
	"reflect"
	"slices"
	"unicode"
	"unicode/utf16"

	"github.com/spf13/cobra"
	"sigs.k8s.io/yaml"

	"github.com/weir-dev/weir/cmd/weir/internal/render"
)

// format is the value of the -o flag.
type format string

const (
	formatHuman format = ""
	formatWide  format = "wide"
	formatName  format = "name"
	formatJSON  format = "json"
	formatYAML  format = "yaml"
)

// Set implements pflag.Value.
func (f *format) Set(value string) error {
	switch format(value) {
	case formatHuman, formatWide, formatJSON, formatYAML:
		*f = format(value)
		return nil
	case formatName: // Only lists have it.
	}
	return fmt.Errorf("%q is not one of json and yaml", value)
}

func (f *format) choices() []string { return []string{string(formatJSON), string(formatYAML)} }

// String implements pflag.Value.
func (f *format) String() string { return string(*f) }

// Type implements pflag.Value.
func (f *format) Type() string { return "format" }

// listFormat is the value of the -o flag of get, which has more formats.
type listFormat struct{ format }

// Set implements pflag.Value.
func (f *listFormat) Set(value string) error {
	if value != "" && !slices.Contains(f.choices(), value) {
		return fmt.Errorf("%q is not one of json, yaml, wide and name", value)
	}
	f.format = format(value)
	return nil
}

func (f *listFormat) choices() []string {
	return append(f.format.choices(), string(formatWide), string(formatName))
}

func (f *listFormat) isTable() bool { return f.format == formatHuman || f.format == formatWide }

// printObject prints v as JSON or YAML, and a nil slice as an empty list. For other formats it prints
// nothing and returns false.
func printObject(w io.Writer, f format, v any) (bool, error) {
	if value := reflect.ValueOf(v); value.Kind() == reflect.Slice && value.IsNil() {
		v = []any{}
	}
	var (
		text []byte
		err  error
	)
	switch f {
	case formatJSON:
		text, err = json.MarshalIndent(v, "", "  ")
		text = append(escapeJSON(text), '\n')
	case formatYAML:
		// JSON escapes only ASCII control characters. Drop the other unprintable characters, which YAML
		// would reject or print unescaped.
		if text, err = json.Marshal(v); err == nil {
			text, err = yaml.JSONToYAML([]byte(string(slices.DeleteFunc([]rune(string(text)), isHidden))))
		}
	default:
		return false, nil
	}
	if err != nil {
		return true, fmt.Errorf("cannot print: %w", err)
	}
	_, err = w.Write(text)
	return true, err
}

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
func (e printableError) Error() string { return render.Multiline(e.error.Error()).String() }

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
