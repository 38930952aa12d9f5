package cli

import (
	"encoding/json"
	"fmt"
	"io"
	"regexp"
	"slices"
	"strings"
	"text/tabwriter"
	"time"

	"k8s.io/apimachinery/pkg/util/duration"
	"sigs.k8s.io/yaml"

	"github.com/weir-dev/weir/rollout/words"
)

// format is the value of the -o flag.
type format string

const (
	formatHuman format = ""
	formatWide  format = "wide"
	formatJSON  format = "json"
	formatYAML  format = "yaml"
)

// Set implements pflag.Value.
func (f *format) Set(value string) error {
	switch format(value) {
	case formatHuman, formatWide, formatJSON, formatYAML:
		*f = format(value)
		return nil
	}
	return fmt.Errorf("%q is not one of json, yaml and wide", value)
}

// String implements pflag.Value.
func (f *format) String() string { return string(*f) }

// Type implements pflag.Value.
func (f *format) Type() string { return "format" }

// printObject prints v as JSON or YAML. For other formats it prints nothing and returns false.
func printObject(w io.Writer, f format, v any) (bool, error) {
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

// table prints rows under a header, in columns, as kubectl does.
func table(w io.Writer, header []string, rows [][]string) error {
	tw := tabwriter.NewWriter(w, 0, 8, 3, ' ', 0)
	for _, row := range append([][]string{header}, rows...) {
		if _, err := fmt.Fprintln(tw, cells(row)); err != nil {
			return err
		}
	}
	return tw.Flush()
}

// cells joins a row for a tabwriter, with each cell on one line.
func cells(row []string) string {
	clean := make([]string, len(row))
	for i := range row {
		clean[i] = words.Line(row[i])
	}
	return strings.Join(clean, "\t")
}

// unbreakable matches a word or a quoted decision command. A wrapped command could be copied without its
// preconditions.
var unbreakable = regexp.MustCompile(`'kubectl weir [^']* --release [^']*'\S*|\S+`)

// wrapLines wraps text at word boundaries into lines of at most width bytes.
func wrapLines(text string, width int) []string {
	var lines []string
	line := ""
	for _, word := range unbreakable.FindAllString(words.Line(text), -1) {
		if line != "" && len(line)+1+len(word) > width {
			lines, line = append(lines, line), ""
		}
		line = strings.TrimPrefix(line+" "+word, " ")
	}
	return append(lines, line)
}

// age formats the time since then, or returns "" if then is zero.
func age(now, then time.Time) string {
	if then.IsZero() {
		return ""
	}
	return duration.HumanDuration(now.Sub(then))
}
