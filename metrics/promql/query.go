package promql

import (
	"fmt"
	"regexp"
	"slices"
	"strings"

	"github.com/prometheus/prometheus/promql/parser"
	"github.com/prometheus/prometheus/util/strutil"

	"github.com/weir-dev/weir/metrics/internal/placeholder"
)

// Check returns an error unless the query parses and yields an instant vector or a scalar. The query may
// contain placeholders.
func Check(query string) error {
	expr, err := grammar.ParseExpr(query)
	if err != nil {
		if strings.Contains(query, "{{") {
			return fmt.Errorf("%w (placeholders stand inside string literals, as in up{namespace=\"{{namespace}}\"})", err)
		}
		return withQuoteHint(query, err)
	}
	if t := expr.Type(); t != parser.ValueTypeVector && t != parser.ValueTypeScalar {
		return fmt.Errorf("the query gives a %s, not a number: put a function such as rate() around it", parser.DocumentedType(t))
	}
	return nil
}

// withQuoteHint adds the remedy to a parse error if the text has an unquoted name with dots.
func withQuoteHint(text string, err error) error {
	if name := dottedName.FindString(quotedText.ReplaceAllString(text, `""`)); name != "" {
		return fmt.Errorf("%w (a name with dots goes in quotes inside the braces: %q)", err, name)
	}
	return err
}

var (
	dottedName = regexp.MustCompile(`[a-zA-Z_]\w*(\.[a-zA-Z_]\w*)+`)
	quotedText = regexp.MustCompile(`"(\\.|[^"\\])*"|'(\\.|[^'\\])*'`)
)

// Placeholders returns the sorted, unique names of the placeholders in a query's string literals.
func Placeholders(query string) []string {
	var names []string
	for _, l := range literals(query) {
		names = append(names, placeholder.Names(l.text)...)
	}
	slices.Sort(names)
	return slices.Compact(names)
}

// Expand replaces the placeholders in a query's string literals with their values. It requotes each
// literal, so a value cannot escape it. The error for an unknown placeholder lists the available names.
func Expand(query string, values map[string]string) (string, error) {
	var out strings.Builder
	done := 0
	for _, l := range literals(query) {
		if len(placeholder.Names(l.text)) == 0 {
			continue
		}
		text, err := placeholder.Expand(l.text, values)
		if err != nil {
			return "", err
		}
		out.WriteString(query[done:l.start])
		out.WriteString(quote(text))
		done = l.end
	}
	out.WriteString(query[done:])
	expanded := out.String()
	// A value can still make the query invalid, for example inside a regular expression.
	if err := Check(expanded); err != nil {
		return "", err
	}
	return expanded, nil
}

// literal holds the position and unquoted text of a string literal.
type literal struct {
	start, end int
	text       string
}

// itemsOf returns the tokens of a query that have the given type. It stops at the first lexical error, which Check reports.
func itemsOf(query string, typ parser.ItemType) (found []parser.Item) {
	var item parser.Item
	for lexer := parser.Lex(query); item.Typ != parser.EOF && item.Typ != parser.ERROR; {
		if lexer.NextItem(&item); item.Typ == typ {
			found = append(found, item)
		}
	}
	return found
}

// Comments returns the comments of a query.
func Comments(query string) (found []string) {
	for _, item := range itemsOf(query, parser.COMMENT) {
		found = append(found, item.Val)
	}
	return found
}

// literals returns the string literals of a query, up to the first invalid one.
func literals(query string) (found []literal) {
	for _, item := range itemsOf(query, parser.STRING) {
		text, err := strutil.Unquote(item.Val)
		if err != nil {
			break
		}
		found = append(found, literal{start: int(item.Pos), end: int(item.Pos) + len(item.Val), text: text})
	}
	return found
}
