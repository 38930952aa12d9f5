package cli

import (
	"encoding/json"
	"fmt"
	"io"
	"reflect"
	"regexp"
	"slices"
	"strings"
	"time"

	"k8s.io/apimachinery/pkg/util/duration"
	"sigs.k8s.io/yaml"

	"github.com/weir-dev/weir/cmd/weir/cli/terminal"
	"github.com/weir-dev/weir/rollout/words"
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

// table prints rows under a header, in columns, as kubectl does.
func table(w io.Writer, header []string, rows [][]string) error {
	return newColumns(w, header, true).print(rows)
}

// columns prints a table in parts. A column grows as needed, and never shrinks.
type columns struct {
	out         io.Writer
	header      []string
	needsHeader bool
	// ruler has a blank cell with the width of each column.
	ruler []string
}

func newColumns(w io.Writer, header []string, withHeader bool) *columns {
	return &columns{out: w, header: header, needsHeader: withHeader, ruler: make([]string, len(header))}
}

// reserve makes the column with a title at least width wide.
func (c *columns) reserve(title string, width int) {
	if i := slices.Index(c.header, title); i >= 0 && width > len(c.ruler[i]) {
		c.ruler[i] = strings.Repeat(" ", width)
	}
}

// print prints rows, with each cell on one line. On a terminal, states, verdicts and results have colors.
func (c *columns) print(rows [][]string) error {
	if c.needsHeader {
		rows, c.needsHeader = append([][]string{c.header}, rows...), false
	}
	palette, painted := terminal.PaletteFor(c.out), [][]string{c.ruler}
	for _, row := range rows {
		row = slices.Clone(row)
		for i := range row {
			row[i] = words.Line(row[i])
			if i >= len(c.header) {
				continue
			}
			c.reserve(c.header[i], terminal.Width(row[i]))
			if slices.Contains([]string{"STATUS", "VERDICT", "RESULT"}, c.header[i]) {
				row[i] = palette.Paint(styleOf(row[i]), row[i])
			}
		}
		painted = append(painted, row)
	}
	const gap = 3
	_, err := io.WriteString(c.out, strings.Join(append(terminal.Table(painted, gap)[1:], ""), "\n"))
	return err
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
